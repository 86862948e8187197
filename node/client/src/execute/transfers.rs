//! The files that a chat is sharing and saving. They may take hours, so they run beside what is typed next.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{AUTO_FETCH, ByteSize, Code, FileError, FileState, Key, RoomName, SharedFile};
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::execute::profile;
use crate::features::files::batch::{Batch, SaveNews};
use crate::features::files::export::{self, ExportProgress, ExportRequest};
use crate::features::files::get::SaveTarget;
use crate::features::files::plan::SharePlan;
use crate::features::files::report::FileReport;
use crate::features::files::{FileAction, TransferProgress, blocking, downloads, find, share, source};
use crate::model::policy::Policy;
use crate::model::question;
use crate::model::report::Report;
use crate::rpc::{Client, Problem, Room};

/// How many transfers may run.
const MAX_TRANSFERS: usize = 64;
/// How many files are listed, and looked at for fetches to cancel.
pub const LISTED: usize = 1_000;
/// From which size on the user is told that a file is being read.
const MIN_SIZE_TO_ANNOUNCE: u64 = 50_000_000;
/// How often the user is told how far an export has come.
const EXPORT_NEWS_INTERVAL: Duration = Duration::from_secs(10);

pub struct Transfers {
    running: FuturesUnordered<BoxFuture<'static, Vec<Report>>>,
    /// What transfers report before they end.
    news: mpsc::Receiver<Report>,
    news_sender: mpsc::Sender<Report>,
    /// Cancels the transfers of each room.
    stops: BTreeMap<RoomName, CancellationToken>,
    /// The token that cancels each share, oldest first. A share cancels its token when it ends, so a token that is not
    /// cancelled stands for a share under way.
    shares: Vec<(RoomName, CancellationToken)>,
    /// Cancelled when the user quits the chat. From then on, a file without a holder fails instead of waiting.
    leaving: CancellationToken,
    /// The latest shared files that are small enough for others to fetch unasked. [`Self::handed_over`] waits for them.
    shared: VecDeque<(RoomName, SharedFile)>,
    /// `None` for the usual folder.
    pub download_dir: Option<PathBuf>,
    policy: Policy,
}

impl Transfers {
    pub(super) fn new(policy: Policy) -> Self {
        let (news_sender, news) = mpsc::channel(MAX_TRANSFERS);
        Self {
            running: FuturesUnordered::new(),
            news,
            news_sender,
            stops: BTreeMap::new(),
            shares: Vec::new(),
            leaving: CancellationToken::new(),
            shared: VecDeque::new(),
            download_dir: None,
            policy,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.running.is_empty()
    }

    pub fn leave(&self) {
        self.leaving.cancel();
    }

    /// Cancels the newest share that is under way in a room. Returns whether there is one.
    pub(crate) fn cancel_share(&mut self, room: &RoomName) -> bool {
        let newest = self.shares.iter().rfind(|(to, stop)| to == room && !stop.is_cancelled());
        let Some((_, stop)) = newest else { return false };
        stop.cancel();
        true
    }

    /// Drops all transfers. The node goes on with the fetches, also after its next start.
    pub fn abandon(&mut self) {
        self.running.clear();
    }

    /// Waits for something to report. Returns `None` if no transfer runs. Cancel safe.
    pub async fn next(&mut self) -> Option<Vec<Report>> {
        let reports = tokio::select! {
            biased;
            Some(report) = self.news.recv() => vec![report],
            reports = self.running.next() => {
                let reports = reports?;
                // A transfer may have sent news just before its end.
                let last_news = std::iter::from_fn(|| self.news.try_recv().ok());
                last_news.chain(reports).collect()
            }
        };
        for report in &reports {
            if let Report::File(report) = report
                && let FileReport::Shared { room, file } = &**report
                && file.size <= AUTO_FETCH
            {
                self.shared.truncate(MAX_TRANSFERS);
                self.shared.push_front((room.clone(), file.clone()));
            }
        }
        Some(reports)
    }

    /// Waits until somebody else holds each small file that was shared. Waits for nothing if the node outlives this program.
    pub(crate) fn handed_over(&self, node: &Client) -> impl Future<Output = ()> + use<> {
        let mut shared = Vec::new();
        let runs_own_node = node.attached_to().is_none();
        if runs_own_node {
            for (name, file) in &self.shared {
                if let Some(room) = node.room(name) {
                    shared.push((room, file.clone()));
                }
            }
        }
        async move {
            let wanted_holders = 1;
            for (room, file) in shared {
                // This fails if the file was deleted, or the room was left.
                let _ = share::holders(&room, &file, wanted_holders, None, Vec::new()).await;
            }
        }
    }

    pub fn start(&mut self, node: &Client, room: Option<RoomName>, action: FileAction) {
        if self.is_empty() {
            // No transfer uses these tokens any more.
            self.stops.clear();
        }
        let job = self.register_job(node, room, &action);
        self.running.push(Box::pin(async move {
            let mut reports = Vec::new();
            let done = match job {
                Ok(job) => job.run(action, &mut reports).await,
                Err(problem) => Err(problem),
            };
            // A cancellation is not reported: the `/cancel` or `/delete` that caused it has its own answer.
            if let Err(problem) = done
                && problem.code != FileError::Cancelled.code()
            {
                reports.push(Report::from(problem));
            }
            reports
        }));
    }

    /// Prepares an action, and registers the token that cancels it. A `/cancel` without a name first cancels the room's jobs.
    fn register_job(
        &mut self,
        node: &Client,
        room: Option<RoomName>,
        action: &FileAction,
    ) -> Result<TransferJob, Problem> {
        let room = room.ok_or_else(|| Problem::no_room(self.policy.hints))?;
        if self.running.len() >= MAX_TRANSFERS && !matches!(action, FileAction::Cancel(_)) {
            let why = format!("{MAX_TRANSFERS} transfers run, which is the limit: /cancel stops them");
            return Err(Problem::new(Code::TooManyTransfers, why));
        }
        let cancels_all = *action == FileAction::Cancel(None);
        if cancels_all && let Some(stop) = self.stops.remove(&room) {
            stop.cancel();
        }
        let stop = self.stops.entry(room.clone()).or_default().child_token();
        self.shares.retain(|(_, stop)| !stop.is_cancelled());
        if matches!(action, FileAction::Share { .. } | FileAction::Send(_)) {
            self.shares.push((room.clone(), stop.clone()));
        }
        Ok(TransferJob {
            stop,
            policy: self.policy,
            room: Room::new(node.clone(), room),
            news: self.news_sender.clone(),
            leaving: self.leaving.clone(),
            download_dir: self.download_dir.clone(),
        })
    }
}

/// One action that is under way. [`Transfers`] describes the fields.
struct TransferJob {
    room: Room,
    news: mpsc::Sender<Report>,
    stop: CancellationToken,
    policy: Policy,
    leaving: CancellationToken,
    download_dir: Option<PathBuf>,
}

impl TransferJob {
    async fn run(self, action: FileAction, reports: &mut Vec<Report>) -> Result<(), Problem> {
        let _cancel_at_end = self.stop.drop_guard_ref();
        let report = match action {
            FileAction::Share { text, thread } => return self.share(text, thread, reports).await,
            FileAction::Send(plan) => return self.send(plan, reports).await,
            FileAction::Get(text) => return self.get(text.unwrap_or_default()).await,
            FileAction::Cancel(which) => self.cancel(which).await?,
            FileAction::Export(request) => return self.export(request, reports).await,
            FileAction::List => Report::File(crate::features::files::list(&self.room, LISTED).await?.into()),
        };
        reports.push(report);
        Ok(())
    }

    async fn share(&self, text: String, thread: Option<Key>, reports: &mut Vec<Report>) -> Result<(), Problem> {
        let line = format!("/share {text}");
        let asks = self.policy.has_dialogs();
        let (mut plan, remarks) = self.read_disk(move || SharePlan::read(&text, asks)).await?;
        plan.thread = thread;
        if asks && !remarks.is_empty() {
            let question = question::share::before(plan, &remarks, &self.room).await?;
            reports.push(Report::Question(question.holding(line).into()));
            return Ok(());
        }
        for text in remarks {
            self.tell(Report::Notice(text)).await;
        }
        self.send(plan, reports).await
    }

    /// Reports something before the job ends.
    async fn tell(&self, report: Report) {
        // The receiver lives as long as this job.
        let _ = self.news.send(report).await;
    }

    /// Looks at the user's files. That takes long in a large folder, so it can be cancelled.
    async fn read_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let found = self.stop.run_until_cancelled(blocking(work)).await;
        match found {
            Some(result) if !self.stop.is_cancelled() => result,
            _ => Err(FileError::Cancelled.into()),
        }
    }

    async fn send(&self, plan: SharePlan, reports: &mut Vec<Report>) -> Result<(), Problem> {
        // Only the first file gets the caption.
        let mut caption = plan.caption.clone();
        let thread = plan.thread;
        let mut cleared = Vec::new();
        for source in self.read_disk(move || plan.sources()).await? {
            if let Some(size) = source.size.filter(|size| *size >= MIN_SIZE_TO_ANNOUNCE) {
                let text = format!("reading {} ({}); /cancel stops that", source.name, ByteSize(size));
                self.tell(Report::Notice(text)).await;
            }
            let mut upload =
                share::upload(&self.room, source, std::mem::take(&mut caption), &self.stop, |_| {}).await?;
            cleared.append(&mut upload.cleared);
            if self.policy.is_person_in_chat() {
                profile::take_login_name(&self.room).await?;
            }
            let file = share::publish(&self.room, upload, thread, &self.stop).await?;
            reports.push(Report::File(FileReport::Shared { room: self.room.name().clone(), file }.into()));
        }
        reports.extend(source::removal_notice(cleared).map(Report::Notice));
        Ok(())
    }

    async fn get(&self, text: String) -> Result<(), Problem> {
        let typed = find::among(&self.room, move |files| files.read(&text)).await?;
        let usual = self.download_dir.clone();
        let target = blocking(move || match typed.folder {
            // `./new.txt` is the new name of one file.
            Some(path) if path.extension().is_some() => SaveTarget::at(path),
            folder => Ok(SaveTarget::Folder(folder.or(usual).unwrap_or_else(downloads::folder))),
        })
        .await?;
        let is_for_script = !self.policy.asks_in_doubt();
        let mut batch = Batch::new(typed.wanted, target, typed.extracts, is_for_script)?;
        while let Some(file) = batch.next_file() {
            for report in self.save(&mut batch, file).await? {
                self.tell(report.into()).await;
            }
        }
        batch.finish()
    }

    async fn save(&self, batch: &mut Batch, file: SharedFile) -> Result<Vec<SaveNews>, Problem> {
        let mut pending_notice = None;
        if !batch.is_told(&file) {
            let waiting = crate::features::files::no_holder_report(&self.room, &file).await;
            pending_notice = Some(Report::File(waiting.into()));
        }
        let progress = |progress| match progress {
            TransferProgress::NoHolder if self.leaving.is_cancelled() => {
                let why = format!("nobody who has {} is online, so it is not saved; /get it later", file.name);
                Err(Problem::new(Code::NoHolder, why))
            }
            TransferProgress::NoHolder => {
                // The notice is sent once. If the queue is full, the next call tries again.
                if let Some(report) = pending_notice.take()
                    && let Err(full) = self.news.try_send(report)
                {
                    pending_notice = Some(full.into_inner());
                }
                Ok(())
            }
            _ => Ok(()),
        };
        let Some(reports) = self.stop.run_until_cancelled(Box::pin(batch.save(&self.room, &file, progress))).await
        else {
            self.room.cancel_fetch(file.key).await?;
            return Err(FileError::Cancelled.into());
        };
        reports
    }

    async fn export(&self, request: ExportRequest, reports: &mut Vec<Report>) -> Result<(), Problem> {
        let activity = format!("exporting {}", request.team);
        self.tell(Report::Notice(format!("{activity}; /cancel in this room stops that"))).await;
        let progress = watch::Sender::new(ExportProgress::default());
        let mut exporting = Box::pin(export::run(self.room.client(), request, self.download_dir.clone(), &progress));
        let summary = loop {
            match self.stop.run_until_cancelled(timeout(EXPORT_NEWS_INTERVAL, &mut exporting)).await {
                None => return Err(FileError::Cancelled.into()),
                Some(Ok(summary)) => break summary?,
                Some(Err(_elapsed)) => {
                    let ExportProgress { done, of, bytes } = *progress.borrow();
                    let news = format!("{activity}: {done} of {of} messages, and {} of files", ByteSize(bytes));
                    self.tell(Report::Notice(news)).await;
                }
            }
        };
        let shortfall = summary.shortfall();
        reports.push(Report::TeamExported(summary.into()));
        shortfall.map_or(Ok(()), Err)
    }

    async fn cancel(&self, which: Option<String>) -> Result<Report, Problem> {
        if let Some(which) = which {
            let file = find::among(&self.room, move |files| files.one(&which)).await?;
            self.room.cancel_fetch(file.key).await?;
            return Ok(Report::Notice(format!("{} is no longer being downloaded", file.name)));
        }
        for status in self.room.files(LISTED).await? {
            if matches!(status.state, FileState::Queued | FileState::Waiting { .. } | FileState::Fetching { .. }) {
                self.room.cancel_fetch(status.file.key).await?;
            }
        }
        Ok(Report::Notice(format!("all transfers in {} are stopped", self.room.name())))
    }
}
