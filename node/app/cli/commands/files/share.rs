//! `distchat share`: shares files from a script.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use distchat_node::{AUTO_FETCH, RoomName, SharedFile};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{Bars, mention};
use crate::cli::args;
use crate::cli::commands::{Context, private};
use crate::client::files::report::FileReport;
use crate::client::files::source::Source;
use crate::client::files::{Progress, blocking, share};
use crate::client::profile;
use crate::client::rpc::{Problem, Room};
use crate::process::exit::Failure;

/// Share files in a room.
///
/// A file is copied into the profile. Others can fetch it while this profile runs, or that of anybody else who has it.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Share {
    /// The room to share in: a name, p/LABEL for a private room, or dm/WHO for a person
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(in crate::cli::commands) target: RoomName,

    /// A file, a folder, which goes as one tar archive, or `-` for stdin
    #[arg(value_name = "PATH", required_unless_present = "file_name")]
    paths: Vec<PathBuf>,

    /// The name under which it is shared; without a PATH, stdin is shared
    #[arg(long = "as", value_name = "NAME")]
    file_name: Option<String>,

    /// A text about the file
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    caption: String,

    /// Share JPEG photos without their GPS position, also those in a folder
    #[arg(long)]
    remove_position: bool,

    /// Wait until N other members of the room hold the content
    #[arg(long, value_name = "N", default_value_t = 0)]
    wait: usize,

    /// Stop waiting after this many seconds, and exit with 7
    #[arg(long, value_name = "SECS", value_parser = args::seconds)]
    timeout: Option<Duration>,
}

impl Share {
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let command = self.clone();
        let sources = blocking(move || command.checked_sources()).await?;
        let target = private::destination(context, &self.target).await?;
        private::warnings::of_text(context, &target, &self.caption).await?;
        let nick = context.args.session(&context.client).nick;
        let (room, mut files) = (profile::open_as(&context.client, &target, nick.as_deref()).await?, Vec::new());
        for (source, warning) in sources {
            if let Some(warning) = warning {
                context.notice(warning).await?;
            }
            let mut bars = Bars::new(&source.name, source.size);
            let show = move |progress| match progress {
                Progress::Reading(done) => bars.show("reading", Some(done)),
                _ => bars.show("hashing", None),
            };
            let file = share::share(&room, source, self.caption.clone(), &CancellationToken::new(), show).await?;
            mention(context, FileReport::Shared { room: target.clone(), file: file.clone() }).await?;
            files.push(file);
        }
        if self.wait > 0 { self.wait(context, &room, files).await } else { linger(context, &room, files).await }
    }

    /// Returns each source with the warning about its photos, if it needs one. Blocks.
    fn checked_sources(self) -> Result<Vec<(Source, Option<String>)>, Problem> {
        let removes = self.remove_position;
        let check = |source: Source| {
            let has_position = !removes && source.contents()?.with_position > 0;
            let hint = "which tells where a photo was taken; --remove-position shares photos without it";
            let warning = has_position.then(|| format!("{} has a GPS position, {hint}", source.name));
            Ok((source.without_position(removes), warning))
        };
        self.sources()?.into_iter().map(check).collect()
    }

    /// Looks at all paths first, so that a typo shares nothing. Blocks.
    fn sources(self) -> Result<Vec<Source>, Problem> {
        let is_stdin = |path: &PathBuf| path.as_os_str() == "-";
        match (self.file_name, &self.paths[..]) {
            (Some(name), [path]) if !is_stdin(path) => Ok(vec![Source::at(path.clone())?.named(name)]),
            (Some(name), [] | [_]) => Ok(vec![Source::stdin(name)]),
            (Some(_), _) => Err(Problem::new("usage", "--as names one file, and several are given")),
            (None, paths) if paths.iter().any(is_stdin) => {
                Err(Problem::new("usage", "stdin needs a name: give --as NAME"))
            }
            (None, paths) => paths.iter().cloned().map(Source::at).collect(),
        }
    }

    async fn wait(&self, context: &mut Context, room: &Room, files: Vec<SharedFile>) -> Result<(), Failure> {
        let until = self.timeout.map(|timeout| Instant::now() + timeout);
        for file in files {
            let mut bars = Bars::new(&file.name, None);
            bars.show("waiting for others to fetch", None);
            let holders = share::holders(room, &file, self.wait, until).await?;
            drop(bars);
            if holders.len() < self.wait {
                let (held, wanted, name) = (holders.len(), self.wait, file.name);
                return Err(Failure::unconfirmed(format!(
                    "{held} of {wanted} other members hold {name}; it is stored here, and served while this profile runs"
                )));
            }
            mention(context, FileReport::Holders { room: room.name().clone(), file, holders }).await?;
        }
        Ok(())
    }
}

/// If the node ends with this command, gives others time to fetch small files, and says which are only here.
async fn linger(context: &mut Context, room: &Room, files: Vec<SharedFile>) -> Result<(), Failure> {
    if context.client.attached_to().is_some() {
        return Ok(());
    }
    context.linger().await;
    let time = if room.delivered().await? { context.args.linger } else { Duration::ZERO };
    let until = Instant::now() + time;
    for file in files {
        let until = if file.size <= AUTO_FETCH { until } else { Instant::now() };
        if share::holders(room, &file, 1, Some(until)).await?.is_empty() {
            let hint =
                "it is served while a chat or daemon of this profile is in the room; --wait 1 waits for a holder";
            context.notice(format!("nobody else holds {} yet: {hint}", file.name)).await?;
        }
    }
    Ok(())
}
