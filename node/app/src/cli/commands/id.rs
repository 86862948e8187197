//! `distchat id`: prints who the user is.

use distchat_client::exit::Failure;
use distchat_client::private;
use distchat_client::report::Report;

use super::Context;

pub(super) async fn run(context: &mut Context) -> Result<(), Failure> {
    let client = &context.client;
    let report = Report::Id {
        author: client.author(),
        profile: client.profile().to_owned(),
        directory: client.directory().map(ToOwned::to_owned),
        process: client.attached_to(),
    };
    let retired = private::own_retirement(client).await;
    context.say(&report).await?;
    match retired {
        Some(retired) => context.notice(retired).await,
        None => Ok(()),
    }
}
