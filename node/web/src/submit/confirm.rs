//! Where a terminal says to repeat a command with `yes`, the page asks a question with buttons.

use distchat_client::devices;
use distchat_client::devices::report::DeviceReport;
use distchat_client::execute::Context;
use distchat_client::private::report::Private;
use distchat_client::private::via::report::{RelayReport, consequence, proposed};
use distchat_client::private::{Action, MEMBERS};
use distchat_client::question::{self, Question};
use distchat_client::report::Report;
use distchat_client::slash::Command;
use distchat_node::{Member, RoomName, Trust};

use super::read;

/// Returns the question that takes the place of a command's reports, if they wait for a confirmation.
pub(super) async fn question(context: &Context, command: &Command, reports: &[Report]) -> Option<Question> {
    let (mut asked, mut warnings) = (None, Vec::new());
    for report in reports {
        match (report, command) {
            (Report::Private(Private::Remaining { room, members }), Command::Private(Action::Remove { who, .. })) => {
                asked = Some(removal(context, room, who, members).await);
            }
            (Report::Private(Private::Code { contact, code }), _) => {
                let (name, key) = (contact.room.label(), contact.author);
                let text = format!("Meet or call {name} ({}), and compare this code with their screen:", key.short());
                let verdict = |trust| Command::Private(Action::Verify(key.to_string(), Some(trust)));
                let question = Question::new("verify", format!("{text}\n{code}"))
                    .answer("The codes match", verdict(Trust::Verified));
                asked = Some(question.answer("The codes differ", verdict(Trust::Mismatch)));
            }
            (Report::Device(DeviceReport::Asking { name, host }), _) => {
                let answer = |allow| Command::Device(devices::Action::Answer(allow));
                let question = Question::new("new device", devices::report::asking(name, host));
                asked = Some(question.answer("Refuse", answer(false)).answer(format!("Link {name}"), answer(true)));
            }
            (Report::Private(Private::Relay(RelayReport::Proposed(proposal))), Command::Private(Action::Via(..))) => {
                let answer = |word| read(format!("/via {} {word}", proposal.room)).ok();
                // An answer is chosen by its label, so it does not fit a relay that is proposed in the meantime.
                let follow = format!("Use {}", proposal.relay.as_deref().unwrap_or("no relay"));
                let question = Question::new("relay", format!("{}.\n{}.", proposed(proposal), consequence(proposal)));
                asked = Some(question.answer(follow, answer("yes")?).answer("Change nothing", answer("no")?));
            }
            (Report::Private(other), _) => warnings.extend(other.text("/").1),
            (Report::Notice(text), _) => warnings.push(text.clone()),
            _ => return None,
        }
    }
    asked.map(|asked| Question { text: [vec![asked.text], warnings].concat().join("\n"), ..asked })
}

async fn removal(context: &Context, room: &RoomName, who: &[String], staying: &[Member]) -> Question {
    // A person's menu gives their key. If the members cannot be read, the question shows that.
    let members = match context.node.room(room) {
        Some(room) => room.members(MEMBERS).await.unwrap_or_default(),
        None => Vec::new(),
    };
    let name =
        |who: &String| members.iter().find(|it| it.author.to_string() == *who).map_or(who, |it| &it.nick).clone();
    let names = Vec::from_iter(who.iter().map(name)).join(", ");
    let staying = Vec::from_iter(staying.iter().map(|it| format!("{} ({})", it.nick, it.author.short()))).join(", ");
    let others = match &*staying {
        "" => "Nobody else stays in the room.".to_owned(),
        _ => format!(
            "These people are invited to the new room: {staying}. Check that none of them is {names} under another name."
        ),
    };
    let text = format!(
        "Remove {names} from {room}? They keep the earlier messages, and cannot read the new room that takes its place.\n{others}"
    );
    let command = Command::Private(Action::Remove { who: who.to_vec(), confirmed: true });
    // Somebody else may have replaced the room already, which has answers of its own.
    let line = format!("/remove {} yes", who.join(" "));
    match question::about_line(&context.node, &line, Some(&command), Some(room)).await {
        Some(asked) => Question { text: format!("{text}\n{}", asked.text), ..asked },
        None => Question::new("remove", text).answer(format!("Remove {names}"), command),
    }
}
