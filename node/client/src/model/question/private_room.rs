//! The alerts of a team's private room, apart from its moves.

use distchat_node::RoomName;

use super::Answer;
use super::alert::Alert;
use crate::features::hooks::left_behind;
use crate::features::private::PrivateAction;
use crate::features::team::departures::{self, Consequence};
use crate::features::team::report::name;
use crate::model::command::Command;
use crate::rpc::Client;

/// `others` are the alerts so far, among which the room's moves are.
pub(super) async fn alerts(node: &Client, room: &RoomName, others: &[Alert]) -> Vec<Alert> {
    let mut alerts = Vec::new();
    let consequences = departures::consequences(node, room).await;
    let is_group_over = consequences.iter().any(Consequence::ends_group);
    let is_old_room = is_group_over || others.iter().any(|alert| alert.is_move_from(room));
    if is_old_room && let Some(warning) = left_behind::warnings(node, Some(room)).await.pop() {
        let alert = Alert::notice("webhooks", room, "your webhooks still post here".to_owned(), format!("{warning}."));
        alerts.push(Alert { hint: "`distchat hook move`", ..alert });
    }
    for consequence in consequences {
        alerts.push(of_consequence(room, &consequence));
    }
    alerts
}

fn of_consequence(room: &RoomName, consequence: &Consequence) -> Alert {
    let summary = consequence.summary();
    let text = format!("{summary}: {}.", consequence.details());
    let dismiss = Answer::to_alert("do not tell me again", PrivateAction::Dismiss.into()).typed_as("/dismiss");
    let (hint, answers) = match consequence {
        Consequence::Lapsed { .. } => {
            ("/leave", vec![Answer::to_alert("leave this room", Command::Leave(None)).typed_as("/leave")])
        }
        Consequence::Returned(person) => {
            let remove = PrivateAction::Remove { who: vec![person.author.to_string()], yes: false };
            let fresh_room = Answer::to_alert(format!("make a new room without {}", name(person)), remove.into());
            ("/invite, /remove or /dismiss", vec![fresh_room, dismiss])
        }
        Consequence::GroupIsOver(_) => ("/msg or /dismiss", vec![dismiss]),
        Consequence::LacksFiles(..) => ("/files or /dismiss", vec![dismiss]),
    };
    Alert { hint, answers, ..Alert::notice("former member", room, summary, text) }
}
