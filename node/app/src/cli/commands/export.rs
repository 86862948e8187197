//! `distchat export`: writes a room to a file, which is called a *bundle*.

use std::fs::File;
use std::io::{BufWriter, ErrorKind, IsTerminal, Stdout, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::execute::slash::room_name;
use distchat_client::features::files::{blocking, secrets};
use distchat_client::features::private::roll;
use distchat_client::features::private::via::gaps;
use distchat_client::model::command::Command;
use distchat_client::model::counts;
use distchat_client::model::report::Report;
use distchat_client::rpc::{Problem, Room};
use distchat_node::RoomName;
use distchat_node::bundle::Writer;
use distchat_node::durable::{self, Readers, Replacement};

use super::Context;
use super::progress::ProgressDisplay;

/// Save a room to a file, for example to carry it on a USB stick.
///
/// The messages are signed, so `import` accepts only what their authors wrote.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Export {
    /// The room to export
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// Write to this file instead of stdout; an existing file is replaced once everything is written, unless it is a backup
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Where a bundle is written to.
enum Sink {
    Stdout(Stdout),
    File(Replacement),
    /// A pipe or a device, such as `/dev/null`. A rename would put a file in its place.
    Stream(File),
}

impl Sink {
    /// Blocks.
    fn open(path: Option<PathBuf>, readers: Readers) -> std::io::Result<Self> {
        let Some(path) = path else { return Ok(Self::Stdout(std::io::stdout())) };
        // The system refuses to follow a link, or to create over a pipe, that another user has put into a shared folder.
        let existing = match path.metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            metadata => Some(metadata?),
        };
        if existing.is_some_and(|metadata| !metadata.is_file() && !metadata.is_dir()) {
            return File::options().write(true).create(true).truncate(false).open(path).map(Self::Stream);
        }
        // A symbolic link stays, and the file that it leads to is replaced, or created.
        let target = path.canonicalize().or_else(|_| path.read_link().map(|target| path.with_file_name(target)));
        let path = target.unwrap_or(path);
        Replacement::begin(&path, durable::suffixed(&path, ".part"), readers).map(Self::File)
    }

    /// Blocks.
    fn finish(self) -> std::io::Result<()> {
        match self {
            Self::Stdout(mut stdout) => stdout.flush(),
            Self::File(replacement) => replacement.finish(),
            Self::Stream(_) => Ok(()),
        }
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        match self {
            Self::Stdout(stdout) => stdout.write(bytes),
            Self::File(replacement) => replacement.file().write(bytes),
            Self::Stream(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> std::io::Result<()> {
        match self {
            Self::Stdout(stdout) => stdout.flush(),
            Self::File(replacement) => replacement.file().flush(),
            Self::Stream(stream) => stream.flush(),
        }
    }
}

impl Export {
    /// Returns `None` for stdout.
    pub(super) fn file(&self) -> Option<&PathBuf> {
        self.output.as_ref().filter(|path| *path != Path::new("/dev/stdout"))
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let output = self.file();
        if output.is_none() && std::io::stdout().is_terminal() {
            return Err(Problem::usage("the output is binary: write it to a file with -o FILE".to_owned()));
        }
        if let Some(path) = output.cloned() {
            blocking(move || secrets::check_replaceable(&path)).await?;
        }
        // This opens the room, and fails if it is not stored here.
        context.run(Some(&self.target), Command::Visit).await?;
        let room = Room::new(context.client.clone(), self.target.clone());
        let path = output.cloned();
        let is_private = self.target.is_alias();
        let full_name = context.client.full_name(&self.target).await?;
        if is_private {
            let more =
                if self.target.is_notes() { ", and, if you have several devices, all your private rooms" } else { "" };
            context
                .notice(format!("an export is not encrypted: whoever has it can read and join {}{more}", self.target))
                .await?;
        }
        if let Some(earlier) = roll::earlier_messages(&context.client, &self.target).await {
            context.notice(format!("this export lacks {earlier}: export each room")).await?;
        }
        let open_gaps = gaps::of(&context.client, &self.target).await?;
        let readers = if is_private { Readers::Owner } else { Readers::Usual };
        let sink = self.blocking(move || Sink::open(path, readers)).await?;
        let mut messages = self.write(&room, full_name, sink).await?;
        if context.printer.is_text() {
            // Scripts get the number of all exported messages, and people the count that they know from other commands.
            messages = counts::in_room(&context.client, &self.target).await.unwrap_or(messages);
        }

        // A report in JSON goes to stdout, so it is left out if the bundle is there.
        let file = output.map(|path| path.display().to_string());
        if file.is_some() || !context.args.json {
            context.say(&Report::Exported { room: self.target.clone(), messages, file }).await?;
        }
        match gaps::notice(&open_gaps) {
            Some(missing_days) => Err(Problem::unconfirmed(missing_days)),
            None => Ok(()),
        }
    }

    /// Writes all pages, finishes the sink, and returns the number of messages.
    async fn write(&self, room: &Room, full_name: RoomName, sink: Sink) -> Result<u64, Problem> {
        let total = room.fingerprint().await?.messages;
        let progress = ProgressDisplay::new(self.target.as_str(), total);
        let mut writer = Writer::new(BufWriter::new(sink), full_name);
        let mut before = None;
        let mut messages = 0;
        loop {
            let page = room.export(before).await?;
            let page = distchat_node::ExportPage {
                messages: page.messages.into_iter().map(|bytes| bytes.0).collect(),
                next: page.next,
            };
            messages += page.count() as u64;
            let written = self.blocking(move || {
                for message in &page.messages {
                    writer.push(message)?;
                }
                Ok(writer)
            });
            writer = written.await?;
            progress.set(messages, total.max(messages));
            before = page.next;
            if before.is_none() {
                self.blocking(move || writer.finish()?.into_inner()?.finish()).await?;
                return Ok(messages);
            }
        }
    }

    /// Writes to the output without holding up other tasks.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
    ) -> Result<T, Problem> {
        let done = tokio::task::spawn_blocking(work).await.unwrap_or_else(|error| Err(std::io::Error::other(error)));
        done.map_err(|error| match &self.output {
            None => OutputClosed::from(error).into(),
            Some(path) => Problem::unexpected(format!("{} cannot be written: {error}", path.display())),
        })
    }
}
