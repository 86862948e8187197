//! `distchat share`: shares files from a script.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use distchat_client::base::units;
use distchat_client::execute::slash::room_name;
use distchat_client::execute::warnings;
use distchat_client::features::files::deposit::{self, words};
use distchat_client::features::files::report::FileReport;
use distchat_client::features::files::selection::{self, Notes, ShareFilter};
use distchat_client::features::files::source::{self, PositionRule, ShareSource};
use distchat_client::features::files::{blocking, share};
use distchat_client::features::handover::Keeper;
use distchat_client::model::command::Command;
use distchat_client::model::policy::WaitPolicy;
use distchat_client::model::question::{Consent, Question};
use distchat_client::rpc::{Problem, Room};
use distchat_node::{AUTO_FETCH, AuthorId, ByteSize, Code, FileStatus, Key, RoomName, SharedFile};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::{Bars, report_file};
use crate::cli::commands::Context;
use crate::cli::commands::progress::ProgressDisplay;

/// After how long `--wait` says why it waits for a small file.
const EXPLAIN_WAIT_AFTER: Duration = Duration::from_secs(5);

/// Share files or folders in a room.
///
/// A folder's hidden files and the GPS position of photos and videos are left out. Each file is copied into your
/// profile. If the room has a relay, the command waits until the file is safe there, or tells you to stay online.
/// Otherwise, others can download it while you are online, or anybody else who has it.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Share {
    /// The room: a name, TEAM/ROOM, p/LABEL for a private room, or dm/WHO for a person
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(in crate::cli::commands) target: RoomName,

    /// A file, a folder (shared as one tar archive), or `-` for stdin
    #[arg(value_name = "PATH", required_unless_present = "file_name")]
    paths: Vec<PathBuf>,

    /// The name under which it is shared; without a PATH, stdin is shared
    #[arg(long = "as", value_name = "NAME")]
    file_name: Option<String>,

    /// A text about the file
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    caption: String,

    /// Leave out the files and folders with this name, path or pattern, such as build or '*.log'; may be repeated
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,

    /// Leave out what cannot be read, instead of sharing nothing
    #[arg(long)]
    skip_unreadable: bool,

    /// Also share a folder's hidden files, such as .git and .env
    #[arg(long)]
    hidden: bool,

    /// Share photos and videos with their GPS position
    #[arg(long)]
    keep_position: bool,

    /// Has no effect, since this is the default
    #[arg(long, hide = true, conflicts_with = "keep_position")]
    remove_position: bool,

    /// Share even if a position cannot be removed, the room is a new public one or may be mistaken for another, or the
    /// caption has an invitation, a link code or a command
    #[arg(short, long)]
    pub(in crate::cli::commands) yes: bool,

    /// Wait until N other members have downloaded the file
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(in crate::cli::commands) wait: usize,

    /// Stop waiting after this many seconds; with --wait, exit with 7
    #[arg(long, value_name = "SECS", value_parser = units::seconds)]
    timeout: Option<Duration>,
}

/// The sources, and what the user should know about them.
struct CheckedSources {
    sources: Vec<ShareSource>,
    notices: Vec<String>,
    position_doubt: Option<String>,
}

impl Share {
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let command = self.clone();
        let CheckedSources { mut sources, notices, position_doubt } =
            blocking(move || command.checked_sources()).await?;
        if let Some(doubt) = position_doubt {
            confirm_position(context, doubt).await?;
            sources.iter_mut().for_each(ShareSource::accept_position);
        }
        let opened = context.execute(context.execution_in(None), Command::WriteTo(self.target.clone())).await?;
        // The node's name for a conversation may differ from the typed one.
        let target = opened.current.unwrap_or_else(|| self.target.clone());
        if !self.yes {
            context.review_text(&target, &self.caption).await?;
        }
        if context.has_person() && target.is_public() && opened.is_new_room {
            context.notice(warnings::new_room(&target)).await?;
        }
        let room = Room::new(context.client.clone(), target.clone());
        for notice in notices {
            context.notice(notice).await?;
        }

        let mut files = Vec::new();
        let mut cleared = Vec::new();
        for source in sources {
            let file = self.share_one(&room, source, &mut cleared).await?;
            report_file(context, FileReport::Shared { room: target.clone(), file: file.clone() }).await?;
            files.push(file);
        }
        if let Some(notice) = source::removal_notice(cleared) {
            context.notice(notice).await?;
        }
        Box::pin(self.pass_on(context, &room, files)).await
    }

    /// Waits for members and for the relay, and says where the files are.
    async fn pass_on(&self, context: &mut Context, room: &Room, files: Vec<SharedFile>) -> Result<(), Problem> {
        let keys: Vec<Key> = files.iter().map(|file| file.key).collect();
        let begun = Instant::now();
        // Members come first, since one may leave again. The node deposits meanwhile.
        let confirmed = if self.wait > 0 { self.wait(context, room, files).await } else { Ok(()) };
        let mut time_left = self.timeout.unwrap_or(Duration::MAX).saturating_sub(begun.elapsed());
        if context.args.linger_is_given {
            time_left = time_left.min(context.args.linger);
        }
        if let Ok(waited) = timeout(time_left, wait_for_relay(room, &keys)).await {
            waited?;
        }

        let ends_node = context.client.attached_to().is_none();
        if ends_node && self.wait == 0 {
            let statuses = deposit::statuses(room, &keys).await?;
            let spent = if context.args.linger_is_given { begun.elapsed() } else { Duration::ZERO };
            linger(context, room, statuses, context.args.linger.saturating_sub(spent)).await?;
        }
        if confirmed.is_ok() {
            // Advice would mislead somebody who turns out to be removed.
            warnings::check_membership(&context.client, room.name()).await?;
        }
        let statuses = deposit::statuses(room, &keys).await?;
        let verdict = Box::pin(verdict(room, &statuses)).await;
        for status in statuses {
            let name = status.file.name.clone();
            let is_interrupted = ends_node && deposit::is_under_way(&status);
            if status.relay.is_some() {
                report_file(context, FileReport::Deposit { room: room.name().clone(), status }).await?;
            }
            if is_interrupted {
                context
                    .notice(format!("{name} goes to the relay while a chat or `distchat daemon` has the room open"))
                    .await?;
            }
        }
        if let Some(verdict) = verdict {
            context.notice(verdict).await?;
        }
        confirmed
    }

    /// Adds the names of the files that lose their GPS position to `cleared`.
    async fn share_one(
        &self,
        room: &Room,
        source: ShareSource,
        cleared: &mut Vec<String>,
    ) -> Result<SharedFile, Problem> {
        let name = source.name.clone();
        let stop = CancellationToken::new();
        let mut bars = Bars::new(&name, source.size);
        let show = move |done| bars.show("reading", Some(done));
        let mut upload = share::upload(room, source, self.caption.clone(), &stop, show).await?;
        cleared.append(&mut upload.cleared);

        let mut bars = Bars::new(&name, None);
        bars.show("hashing", None);
        let thread = None;
        let file = share::publish(room, upload, thread, &stop).await?;
        Ok(file)
    }

    /// Selects the files, and looks for GPS positions in them. Blocks.
    fn checked_sources(self) -> Result<CheckedSources, Problem> {
        let mut filter = ShareFilter::excluding(&self.exclude)?;
        filter.skips_unreadable = self.skip_unreadable;
        filter.includes_hidden = self.hidden;
        filter.positions = PositionRule::of(self.keep_position, self.yes);
        let (sources, notes) = self.sources(&filter)?;
        filter.check_used(&notes)?;
        let position_doubt = source::position_doubt(&sources)?;
        Ok(CheckedSources { sources, notices: notes.notices(), position_doubt })
    }

    /// Looks at all paths first, so that a typo shares nothing. Blocks.
    fn sources(&self, filter: &ShareFilter) -> Result<(Vec<ShareSource>, Notes), Problem> {
        // The shells of Windows leave patterns to the program. Other shells pass one on only if nothing matches it.
        let expand = |path| if cfg!(windows) { selection::expand(path) } else { Ok(vec![path]) };
        let paths = self.paths.iter().cloned().map(expand).collect::<Result<Vec<_>, _>>()?.concat();
        let is_stdin = |path: &PathBuf| path.as_os_str() == "-";
        match (&self.file_name, &paths[..]) {
            (Some(name), [path]) if !is_stdin(path) => {
                let (sources, notes) = filter.select(&paths)?;
                Ok((sources.into_iter().map(|source| source.named(name.clone())).collect(), notes))
            }
            // No path, or only `-`.
            (Some(name), [] | [_]) => Ok((vec![ShareSource::stdin(name.clone(), filter)?], Notes::default())),
            (Some(_), _) => Err(Problem::new(Code::Usage, "--as names one file, and several are given")),
            (None, paths) if paths.iter().any(is_stdin) => {
                Err(Problem::new(Code::Usage, "stdin needs a name: give --as NAME"))
            }
            (None, paths) => filter.select(paths),
        }
    }

    /// Waits until enough members have a file, and returns those who do. Explains the wait after a while, or at once if
    /// the file is too large to be fetched automatically.
    async fn wait_for_holders(
        &self,
        context: &mut Context,
        room: &Room,
        file: &SharedFile,
        until: Option<Instant>,
    ) -> Result<Vec<AuthorId>, Problem> {
        let name = &file.name;
        let size = ByteSize(file.size);
        let is_large = file.size > AUTO_FETCH;
        let explain_at = Instant::now() + if is_large { Duration::ZERO } else { EXPLAIN_WAIT_AFTER };
        let quiet_until = until.map_or(explain_at, |until| until.min(explain_at));
        let holders = share::holders(room, file, self.wait, Some(quiet_until), Vec::new()).await?;
        if holders.len() >= self.wait {
            return Ok(holders);
        }
        let why = if is_large {
            format!("{name} ({size}) is too large to be downloaded automatically: somebody must download it")
        } else {
            format!("too few others have {name} yet: somebody must come online in the room, or download it")
        };
        context.notice(format!("{why}, with /get or `distchat get`")).await?;
        let mut bars = Bars::new(name, None);
        bars.show("waiting for others to download", None);
        share::holders(room, file, self.wait, until, holders).await
    }

    async fn wait(&self, context: &mut Context, room: &Room, files: Vec<SharedFile>) -> Result<(), Problem> {
        let until = self.timeout.map(|timeout| Instant::now() + timeout);
        for file in files {
            let holders = self.wait_for_holders(context, room, &file, until).await?;
            if holders.len() < self.wait {
                let held = holders.len();
                let wanted = self.wait;
                let name = file.name;
                return Err(Problem::unconfirmed(format!(
                    "{held} of {wanted} other members have {name}; the others can download it while distchat runs here"
                )));
            }
            report_file(context, FileReport::Holders { room: room.name().clone(), file, holders }).await?;
        }
        Ok(())
    }
}

/// Fails unless a person agrees to share files that may keep their GPS position.
async fn confirm_position(context: &mut Context, doubt: String) -> Result<(), Problem> {
    context.notice(doubt).await?;
    let question = Question::yes_or_no("share anyway?", Consent::Withheld { fallback: "nothing is shared" });
    context.confirm(&question.unchanged("nothing was shared")).await
}

/// Says whether the user can go offline, in view of the `shared` files and all earlier ones. Without a relay, says nothing.
async fn verdict(room: &Room, shared: &[FileStatus]) -> Option<String> {
    let node = room.client();
    if shared.iter().all(|status| status.relay.is_none()) {
        return None;
    }
    let needing_sender = deposit::needing_sender(node).await;
    let needed: Vec<FileStatus> = needing_sender.into_iter().map(|(_, status)| status).collect();
    if !needed.is_empty() {
        return Some(format!("stay online for {}", words::names(&needed)));
    }
    let are_all_safe = shared.iter().all(deposit::is_safe);
    are_all_safe.then(|| "you can go offline".to_owned())
}

/// Waits for the files that the relay can take, with one progress bar for all.
async fn wait_for_relay(room: &Room, files: &[Key]) -> Result<(), Problem> {
    let mut statuses = deposit::statuses(room, files).await?;
    statuses.retain(|status| deposit::is_under_way(status) || deposit::is_safe(status));
    if statuses.is_empty() {
        return Ok(());
    }
    let keys: Vec<Key> = statuses.iter().map(|status| status.file.key).collect();
    let size: u64 = statuses.iter().map(|status| status.file.size).sum();
    let bar = ProgressDisplay::bytes("sending to the relay", Some(size));
    deposit::wait(room, &keys, |done| bar.advance_to(done)).await
}

/// Gives members time to fetch small files before the node ends.
async fn linger(context: &Context, room: &Room, statuses: Vec<FileStatus>, time: Duration) -> Result<(), Problem> {
    let are_all_safe = statuses.iter().all(deposit::is_safe);
    if are_all_safe {
        // A file is of no use to members who lack their invitation, as those of a new group message do.
        context.client.hand_over().await?;
    }
    let keeper = if are_all_safe { Keeper::MemberOrRelay } else { Keeper::Member };
    let waiting = WaitPolicy::ToTheEnd { linger: time, linger_is_given: true };
    waiting.linger_for(&context.client, keeper).await;
    // Nobody fetches a file whose message has not reached them.
    let time = if room.delivered().await? { time } else { Duration::ZERO };
    let until = Instant::now() + time;
    // Nobody fetches a large file automatically.
    for status in statuses.iter().filter(|status| status.file.size <= AUTO_FETCH) {
        let wanted_holders = 1;
        share::holders(room, &status.file, wanted_holders, Some(until), Vec::new()).await?;
    }
    Ok(())
}
