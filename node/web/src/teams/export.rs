//! Exporting a team from the page. The export goes to the downloads of the computer that runs the program.

use std::path::PathBuf;

use distchat_client::features::files::export::{self, ExportProgress, ExportRequest};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Client, Problem, operations};
use tokio::sync::{Mutex, watch};

use crate::calls::Caller;
use distchat_node::Code;

/// Runs one export at a time, for all pages.
#[derive(Default)]
pub(crate) struct TeamExporter {
    download_dir: Option<PathBuf>,
    running: Mutex<()>,
    progress: watch::Sender<ExportProgress>,
}

impl TeamExporter {
    pub(crate) fn new(download_dir: Option<PathBuf>) -> Self {
        Self { download_dir, ..Self::default() }
    }

    pub(crate) async fn run(&self, node: &Client, request: ExportRequest) -> Result<Report, Problem> {
        let Ok(_running) = self.running.try_lock() else {
            let why = "an export is still running: it appears in the Downloads folder when it is done";
            return Err(Problem::new(Code::TooManyTransfers, why));
        };
        // The page saves only among the downloads.
        let request = ExportRequest { folder: None, ..request };
        let exported = Box::pin(export::run(node, request, self.download_dir.clone(), &self.progress)).await;
        self.progress.send_replace(ExportProgress::default());
        Ok(Report::TeamExported(exported?.into()))
    }

    fn progress(&self) -> ExportProgress {
        *self.progress.borrow()
    }
}

operations! {
    impl Caller, without stubs;

    /// Returns how many lines the running export has read, of how many, and its bytes of files. All are 0 at first.
    #[operation("team-export-progress", Read, page = Owner)]
    fn team_export_progress(&self) -> (u64, u64, u64) {
        let progress = self.web.exporter.progress();
        Ok((progress.done, progress.of, progress.bytes))
    }
}
