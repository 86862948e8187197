//! What the user must know before a change of a team that cannot be taken back.

use distchat_node::{Person, Role, RoomName, Team, TeamChange};

use super::{
    Action,
    report::{name, names},
};
use crate::rpc::{Client, Problem};

pub struct Confirmation {
    /// Not yet escaped.
    pub text: String,
    /// What the user agrees to.
    pub label: String,
    /// It names people by their keys, so that nobody who takes a name meanwhile is meant.
    pub action: Action,
    /// Whether the user has agreed already.
    pub is_given: bool,
}

/// Fails if the user may not do it anyway.
pub async fn of(node: &Client, action: &Action) -> Result<Option<Confirmation>, Problem> {
    let mut action = action.clone();
    let (text, label, yes) = match &mut action {
        Action::Create { from: Some(from), yes, .. } => {
            (readers(node, from, None).await?, format!("bring {from} along"), yes)
        }
        Action::Room { target, from: Some(from), yes, .. } => {
            let team = node.team(super::team_of(target)?).await?;
            (readers(node, from, Some(&team)).await?, format!("bring {from} along"), yes)
        }
        Action::Remove { team, who, yes } => {
            let (mut people, known) = (Vec::<Person>::new(), node.team(team.clone()).await?);
            for typed in std::mem::take(who) {
                let person = node.team_member(team.clone(), typed).await?;
                node.check_team_change(team.clone(), TeamChange::Remove(person.author)).await?;
                if !people.contains(&person) {
                    who.push(person.author.to_string());
                    let others =
                        known.members.iter().filter(|it| it.role == Role::Member && it.came_with.contains(&person));
                    people.extend([&person].into_iter().chain(others.map(|it| &it.person)).cloned());
                }
            }
            let why =
                if people.len() > who.len() { " People who joined with the same invitation go together." } else { "" };
            let text = format!(
                "{} will get nothing new in any room of {}. They keep what they already have.{why}",
                names(&people),
                known.name
            );
            let open = Vec::from_iter(known.invitations.iter().filter(|it| it.to.is_none()).map(|it| it.id.short()))
                .join(", ");
            let open = if open.is_empty() {
                open
            } else {
                format!(" These invitations are still open, so cancel any that they may have: {open}.")
            };
            (text + &open + &undoing(&known, &people), format!("remove {}", names(&people)), yes)
        }
        Action::Owner { team, who, yes } => {
            let person = node.team_member(team.clone(), who.clone()).await?;
            node.check_team_change(team.clone(), TeamChange::Role(person.author, Role::Owner)).await?;
            *who = person.author.to_string();
            (
                format!("You stay an admin of {team}. Only {} can hand it back.", name(&person)),
                format!("make {} the owner", name(&person)),
                yes,
            )
        }
        Action::Admin { team, who, off: true, yes } => {
            let person = node.team_member(team.clone(), who.clone()).await?;
            node.check_team_change(team.clone(), TeamChange::Role(person.author, Role::Member)).await?;
            let warning = undoing(&node.team(team.clone()).await?, std::slice::from_ref(&person));
            if warning.is_empty() {
                return Ok(None);
            }
            *who = person.author.to_string();
            (warning.trim().to_owned(), format!("make {} an ordinary member", name(&person)), yes)
        }
        Action::Leave { team, yes } if node.team(team.clone()).await?.members.len() == 1 => {
            let text = "You are its only member, so the team ends on this computer. Its rooms stay readable; once you `forget` them, it is gone.";
            (text.to_owned(), format!("leave {team}"), yes)
        }
        Action::Leave { team, yes } if node.team(team.clone()).await?.role.is_some() => {
            node.check_team_change(team.clone(), TeamChange::Leave).await?;
            let text = "You leave on all your devices, and can still read what you have. What you have sent but nobody has received is not \
                        delivered. Coming back takes a new invitation.";
            (text.to_owned(), format!("leave {team}"), yes)
        }
        _ => return Ok(None),
    };
    let is_given = std::mem::replace(yes, true);
    Ok(Some(Confirmation { text, label, action, is_given }))
}

/// Warns if admins lose their role while this node may not know what they have done.
fn undoing(team: &Team, people: &[Person]) -> String {
    let admins =
        team.members.iter().filter(|it| it.role == Role::Admin && !team.is_in_sync && people.contains(&it.person));
    match names(admins.map(|it| &it.person)) {
        admins if admins.is_empty() => admins,
        admins => format!(
            " This computer is not up to date with the team. Whoever {admins} removed since comes back and can read \
             everything, and whoever they invited is out."
        ),
    }
}

/// Says who will read a room that is brought into a team, and who stays behind.
async fn readers(node: &Client, from: &mut RoomName, team: Option<&Team>) -> Result<String, Problem> {
    if from.is_conversation() || from.is_secret() {
        return Err(distchat_node::TeamError::Source(from.clone()).into());
    }
    *from = node.resolve(from, Vec::new()).await?;
    if from.is_public() {
        return Ok(format!(
            "{from} is public, and stays open. Members see its history in the new room once they have joined {from}, too."
        ));
    }
    let members = Vec::from_iter(team.iter().flat_map(|team| &team.members).filter(|it| !it.own).map(|it| &it.person));
    let now = if members.is_empty() { String::new() } else { format!("{}, and ", names(members.iter().copied())) };
    if let Some(old) = from.team()
        && node.team(old.to_owned()).await?.role == Some(Role::Member)
    {
        return Err(distchat_node::TeamError::ForeignSource(from.clone()).into());
    }
    let mut text = format!(
        "The whole history of {from} will be read by {now}everybody who ever joins the team. {from} becomes read-only for members, so give bots and scripts the new name."
    );
    let present = node.visit_room(from).await?.members(crate::rpc::MEMBERS).await?;
    let outside = Vec::from_iter(
        present
            .iter()
            .filter(|it| !it.own && members.iter().all(|member| member.author != it.author))
            .map(|it| &*it.nick),
    );
    if !outside.is_empty() {
        text += &format!(" Not in the team, and so left behind until they are invited: {}.", outside.join(", "));
    }
    Ok(text)
}
