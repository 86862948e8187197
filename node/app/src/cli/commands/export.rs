//! `distchat export`: writes a room to a file, which is called a *bundle*.

use std::fs::File;
use std::io::{BufWriter, ErrorKind, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::execute::slash::room_name;
use distchat_client::features::private::roll;
use distchat_client::features::private::via::gaps;
use distchat_client::model::command::Command;
use distchat_client::model::counts;
use distchat_client::model::report::Report;
use distchat_client::rpc::Room;
use distchat_client::rpc::exit::Failure;
use distchat_node::RoomName;
use distchat_node::bundle::Writer;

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

    /// Write to this file instead of stdout; an existing file is replaced once everything is written
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// The temporary file beside the final one, to which the bundle is written.
struct PartFile {
    file: Arc<File>,
    final_path: PathBuf,
    part: PathBuf,
}

impl PartFile {
    fn create(path: PathBuf, is_private: bool) -> std::io::Result<Self> {
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let part = PathBuf::from(part);
        let mut options = File::options();
        options.write(true).create(true).truncate(true);
        if is_private {
            #[cfg(unix)]
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
            // A file that exists would keep its permissions. If it cannot be removed, creating the new one fails.
            let _ = std::fs::remove_file(&part);
            options.create_new(true);
        }
        Ok(Self { file: Arc::new(options.open(&part)?), final_path: path, part })
    }

    /// Moves the file into place once it is on disk. When this returns, its name is on disk as well.
    fn finish(self) -> std::io::Result<()> {
        self.file.sync_all()?;
        drop(self.file);
        std::fs::rename(self.part, &self.final_path)?;
        sync_name(&self.final_path)
    }
}

/// Makes the name of a file durable. It is no error if the file system cannot do that, or if the directory can be
/// written to but not opened: the file is there all the same.
pub(super) fn sync_name(path: &Path) -> std::io::Result<()> {
    if !cfg!(unix) {
        return Ok(());
    }
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let impossible = [ErrorKind::InvalidInput, ErrorKind::Unsupported, ErrorKind::PermissionDenied];
    match File::open(directory).and_then(|directory| directory.sync_all()) {
        Err(error) if impossible.contains(&error.kind()) => {
            tracing::debug!(directory = %directory.display(), %error, "a directory cannot be synced");
            Ok(())
        }
        synced => synced,
    }
}

impl Export {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        if self.output.is_none() && std::io::stdout().is_terminal() {
            return Err(Failure::usage("the output is binary: write it to a file with -o FILE".to_owned()));
        }
        // This opens the room, and fails if it is not stored here.
        context.run(Some(&self.target), Command::Visit).await?;
        let room = Room::new(context.client.clone(), self.target.clone());
        let path = self.output.clone();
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
        if let Some(notice) = gaps::notice(&open_gaps) {
            context.notice(notice).await?;
        }
        let part = self.blocking(move || path.map(|path| PartFile::create(path, is_private)).transpose()).await?;
        let to: Box<dyn Write + Send> = match &part {
            Some(part) => Box::new(Arc::clone(&part.file)),
            None => Box::new(std::io::stdout()),
        };
        let mut messages = self.write(&room, full_name, to).await?;
        if context.printer.is_text() {
            // Scripts get the number of all exported messages, and people the count that they know from other commands.
            messages = counts::in_room(&context.client, &self.target).await.unwrap_or(messages);
        }
        if let Some(part) = part {
            self.blocking(move || part.finish()).await?;
        }

        // A report in JSON goes to stdout, so it is left out if the bundle is there.
        let file = self.output.as_ref().map(|path| path.display().to_string());
        if file.is_some() || !context.args.json {
            context.say(&Report::Exported { room: self.target.clone(), messages, file }).await?;
        }
        Ok(())
    }

    /// Writes all pages, and returns the number of messages.
    async fn write(&self, room: &Room, full_name: RoomName, to: Box<dyn Write + Send>) -> Result<u64, Failure> {
        let total = room.fingerprint().await?.messages;
        let progress = ProgressDisplay::new(self.target.as_str(), total);
        let mut writer = Writer::new(BufWriter::new(to), full_name);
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
                return self.blocking(move || writer.finish()?.flush().map(|()| messages)).await;
            }
        }
    }

    /// Writes to the output without holding up other tasks.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
    ) -> Result<T, Failure> {
        let done = tokio::task::spawn_blocking(work).await.unwrap_or_else(|error| Err(std::io::Error::other(error)));
        done.map_err(|error| match &self.output {
            None => OutputClosed::from(error).into(),
            Some(path) => Failure::unexpected(format!("{} cannot be written: {error}", path.display())),
        })
    }
}
