//! Linking this computer to one that the user already has. That replaces the server's own profile, so the program around
//! the server does the work: it takes the page's orders from [`Linking`], and reports its progress there.

use std::sync::Mutex;

use distchat_client::base::notice::Notice;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{Code, DeviceError, LinkCode, Secret};
use serde::Serialize;
use tokio::sync::Notify;

use crate::calls::Caller;
use crate::lines::escaped;
use crate::lock;

pub enum LinkOrder {
    Start(LinkCode),
    /// Go on after [`LinkProgress::Unfinished`].
    Finish,
    /// Give up, or forget the result.
    Cancel,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(tag = "step", rename_all = "snake_case")]
pub enum LinkProgress {
    #[default]
    Idle,
    Searching,
    /// The other computer asks its user about this one, under this name.
    Asking {
        name: String,
    },
    Copying,
    /// No key has come.
    Failed {
        problem: String,
    },
    /// The key has come, but the new profile is not in use yet.
    Unfinished {
        problem: String,
    },
    /// `kept` is the folder of the former profile.
    Done {
        from: String,
        missing: Vec<String>,
        /// [`Linking::report`] fills this from `missing`.
        missing_parts: Vec<Notice>,
        kept: String,
        keeps_disappearing: bool,
    },
}

impl LinkProgress {
    fn escape(&mut self) {
        match self {
            Self::Idle | Self::Searching | Self::Copying => {}
            Self::Asking { name } => *name = escaped(name),
            Self::Failed { problem } | Self::Unfinished { problem } => *problem = escaped(problem),
            Self::Done { from, missing, missing_parts, kept, .. } => {
                for text in missing.iter_mut().chain([from, kept]) {
                    *text = escaped(text);
                }
                *missing_parts = missing.iter().map(|text| Notice::read(text)).collect();
            }
        }
    }
}

#[derive(Default)]
pub struct Linking {
    progress: Mutex<LinkProgress>,
    /// The newest order, which overrules any before it.
    order: Mutex<Option<LinkOrder>>,
    has_order: Notify,
}

impl Linking {
    /// The texts may be raw.
    pub fn report(&self, mut progress: LinkProgress) {
        progress.escape();
        *lock(&self.progress) = progress;
    }

    /// Cancelling this loses no order.
    pub async fn next_order(&self) -> LinkOrder {
        loop {
            let waiting = lock(&self.order).take();
            if let Some(order) = waiting {
                return order;
            }
            self.has_order.notified().await;
        }
    }

    /// The progress changes at once, so that a double click cannot use a code twice.
    fn give(&self, order: LinkOrder) -> Result<(), Problem> {
        use LinkProgress::{Copying, Done, Failed, Idle, Searching, Unfinished};
        let mut progress = lock(&self.progress);
        *progress = match (&order, &*progress) {
            (LinkOrder::Start(_), Idle | Failed { .. } | Done { .. }) => Searching,
            (LinkOrder::Finish, Unfinished { .. }) => Copying,
            (LinkOrder::Cancel, step) if *step != Copying => Idle,
            _ => return Err(Problem::new(Code::Usage, "linking is at another step by now")),
        };
        *lock(&self.order) = Some(order);
        self.has_order.notify_one();
        Ok(())
    }
}

impl Caller {
    /// Fails for a phone, and without a profile on disk.
    fn linking(&self) -> Result<&Linking, Problem> {
        self.service()?;
        Ok(self.web.linking.as_ref())
    }
}

operations! {
    impl Caller, without stubs;

    /// Returns nothing if this page cannot link its computer.
    #[operation("link-progress", Read, page = Owner)]
    fn link_progress(&self) -> Option<LinkProgress> {
        let Ok(linking) = self.linking() else { return Ok(None) };
        let progress = lock(&linking.progress).clone();
        Ok(Some(progress))
    }

    #[operation("link-start", Once, page = Owner)]
    fn link_start(&self, code: Secret<String>) {
        let linking = self.linking()?;
        let code = LinkCode::read(code.expose()).ok_or(DeviceError::Code)?;
        linking.give(LinkOrder::Start(code))
    }

    #[operation("link-finish", Once, page = Owner)]
    fn link_finish(&self) {
        self.linking()?.give(LinkOrder::Finish)
    }

    #[operation("link-cancel", Once, page = Owner)]
    fn link_cancel(&self) {
        self.linking()?.give(LinkOrder::Cancel)
    }
}
