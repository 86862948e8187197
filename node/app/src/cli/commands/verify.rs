//! `distchat verify`: checks every byte of the histories, or a person's key.

use clap::Args;
use distchat_client::features::private::PrivateAction;
use distchat_client::model::command::Command;
use distchat_client::model::report::Report;
use distchat_client::rpc::{Problem, Step};
use distchat_node::{Code, Trust};

use super::Context;
use super::progress::ProgressDisplay;

/// Check who a person is, or check your history for damage
///
/// With WHO, shows a code to compare with that person. Without WHO, checks all stored messages.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Verify {
    /// A name or a key
    who: Option<String>,

    /// Remember whether both of you saw the same code
    #[arg(value_parser = ["yes", "no"])]
    same: Option<String>,
}

impl Verify {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let Some(who) = self.who.clone() else { return verify_histories(context).await };
        let trust = self.same.as_ref().map(|same| if same == "yes" { Trust::Verified } else { Trust::Mismatch });
        context.run(None, Command::Private(PrivateAction::Verify(who, trust))).await
    }
}

async fn verify_histories(context: &mut Context) -> Result<(), Problem> {
    let mut is_intact = true;
    let mut progress = None;
    while let Some(step) = context.client.verify_step().await? {
        match step {
            Step::Store { problems } => {
                is_intact &= problems.is_empty();
                context.say_if_read(&Report::Damaged { problems }).await?;
            }
            Step::Progress { room, done, of } => {
                progress.get_or_insert_with(|| ProgressDisplay::new(room.as_str(), of)).set(done, of);
            }
            Step::Room(judged) => {
                progress = None;
                is_intact &= judged.problems.is_empty();
                context.say_if_read(&Report::Judged(judged)).await?;
            }
        }
    }
    if is_intact { Ok(()) } else { Err(Problem::already_told(Code::Damaged)) }
}
