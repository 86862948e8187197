//! `distchat daemon`: runs a node for other programs.

use super::Context;
use distchat_client::execute::session;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::features::{notify, private};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Events, Notification, Problem};
use distchat_node::Update;

/// Runs until a signal ends it, with notifications for new messages. Prints only that it is ready, and what [`is_news`] selects.
pub(super) async fn run(context: &mut Context) -> Result<(), Problem> {
    let events = context.client.notices().await;
    notify::beside(context.client.clone(), context.args.notifications(), Box::pin(serve(context, events))).await
}

async fn serve(context: &mut Context, mut events: Events) -> Result<(), Problem> {
    let mut rooms = context.args.rooms.clone();
    if !context.args.rooms_are_given {
        // Only open rooms notify. The node opens the private ones by itself.
        let joined = context.client.profile_state().await?.joined.into_iter();
        rooms.extend(joined.filter(|room| room.is_public() && !context.args.rooms.contains(room)));
    }
    let is_person = false;
    let nick = None;
    let outcome = session::open(context.client.clone(), rooms, nick, is_person).await;
    context
        .say(&Report::Ready {
            author: context.client.author(),
            peer_id: context.client.peer_id(),
            name: context.client.profile().to_owned(),
            listen: context.client.listeners(),
        })
        .await?;
    for report in &outcome.reports {
        context.say(report).await?;
    }
    if let Some(failure) = outcome.failure {
        return Err(Problem::unexpected(failure));
    }
    // No update reports the invitations and moves that came before or during the start.
    for waiting in private::waiting(&context.client).await {
        if matches!(waiting, PrivateReport::Invited(_) | PrivateReport::MovedOn(_) | PrivateReport::Relay(_)) {
            context.say(&Report::Private(waiting)).await?;
        }
    }
    while let Some(notification) = events.next().await {
        let Notification::Update(update) = notification else { continue };
        if is_news(&update)
            && let Some(report) = Report::of(update)
        {
            context.say(&report).await?;
        }
    }
    Ok(())
}

/// Whether the person who runs the daemon should hear of an update.
fn is_news(update: &Update) -> bool {
    matches!(
        update,
        Update::Request(_)
            | Update::Invited(_)
            | Update::Held(_)
            | Update::Moved(_)
            | Update::Team { .. }
            | Update::RelayProposed(_)
            | Update::Room { .. }
            | Update::ClockOff { .. }
            | Update::Forked { .. }
            | Update::Warning { .. }
    )
}
