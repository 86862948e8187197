//! `distchat verify`: checks every byte of the histories.

use super::Context;
use super::progress::Progress;
use crate::client::report::Report;
use crate::client::rpc::Step;
use crate::process::exit::Failure;

pub(super) async fn run(context: &mut Context) -> Result<(), Failure> {
    let (mut fine, mut progress) = (true, None);
    while let Some(step) = context.client.verify_step().await? {
        match step {
            Step::Store { problems } => {
                fine &= problems.is_empty();
                context.mention(&Report::Damaged { problems }).await?;
            }
            Step::Progress { room, done, of } => {
                progress.get_or_insert_with(|| Progress::new(room.as_str(), of)).set(done, of);
            }
            Step::Room(judged) => {
                progress = None;
                fine &= judged.problems.is_empty();
                context.mention(&Report::Judged(judged)).await?;
            }
        }
    }
    if fine { Ok(()) } else { Err(Failure::damaged()) }
}
