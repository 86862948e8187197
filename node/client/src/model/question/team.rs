//! The questions before a change of a team that cannot be taken back.

use distchat_node::{Lifetime, Person, Role, RoomName, Team, TeamChange, TeamError};

use super::{Consent, Question};
use crate::features::private::people;
use crate::features::team::report::{name, names};
use crate::features::team::titles::Titles;
use crate::features::team::{TeamAction, replacing, team_of};
use crate::model::command::{Agreed, Command};
use crate::rpc::{Client, MEMBERS, Problem};

/// What the user must know before a change.
struct Warning {
    text: String,
    /// What the user agrees to, such as "leave acme".
    change: String,
}

/// Returns the question about an action, if it needs one. Fails if the user may not do it anyway.
///
/// With a question, this replaces the names in `action` by keys. So the answer cannot hit somebody who takes such a
/// name meanwhile.
pub(crate) async fn before(node: &Client, action: &mut TeamAction) -> Result<Option<Question>, Problem> {
    let warning = match action {
        TeamAction::Room { is_private: true, .. } => None,
        TeamAction::Create { from: Some(source), .. } => Some(history_warning(node, source, None).await?),
        TeamAction::Room { target, from: Some(source), keep, .. } => {
            let team = node.team(team_of(target)?).await?;
            let mut warning = history_warning(node, source, Some(&team)).await?;
            if let Some(keep) = *keep {
                warning.text += &lifetime_warning(node, source, keep).await?;
            }
            if let Some(duplicate) = duplicate_warning(&team, target) {
                warning.text = format!("{} {}", duplicate.text, warning.text);
            }
            Some(warning)
        }
        TeamAction::Room { target, from: None, .. } => {
            let team = node.team(team_of(target)?).await?;
            duplicate_warning(&team, target)
        }
        TeamAction::Remove { team, who, .. } => Some(removal_warning(node, team, who).await?),
        TeamAction::Replace { team, who, key, .. } => Some(replacement_warning(node, team, who, key).await?),
        TeamAction::Owner { team, who, .. } => Some(new_owner_warning(node, team, who).await?),
        TeamAction::Admin { team, who, off: true, .. } => demotion_warning(node, team, who).await?,
        TeamAction::Leave { team, .. } => leave_warning(node, team).await?,
        _ => None,
    };
    let Some(Warning { text, change }) = warning else { return Ok(None) };
    let consent = Consent::RequiredInTime { fallback: "nothing is changed" };
    let question = Question::yes_or_no(format!("{change}?"), consent).unchanged("nothing was changed");
    let question = Question { title: "team", text, ..question };
    Ok(Some(question.answer(change, Command::Agreed(Agreed::Team(action.clone().into())))))
}

/// Warns if a new room is named like the title of another one.
fn duplicate_warning(team: &Team, target: &RoomName) -> Option<Warning> {
    let will_be_refused = team.role.is_none() || team.rooms.contains(target);
    if will_be_refused {
        return None;
    }
    let titles = Titles::new(team.titles.iter().filter(|(room, _)| team.rooms.contains(room)));
    let existing = titles.with_name(titles.find(target.label())?);
    let text = format!("The team already has {existing}. {target} is another room, and rooms cannot be deleted.");
    Some(Warning { text, change: format!("create {target}") })
}

async fn removal_warning(node: &Client, team: &str, who: &mut Vec<String>) -> Result<Warning, Problem> {
    let known = node.team(team.to_owned()).await?;
    let mut removed: Vec<Person> = Vec::new();
    for typed in std::mem::take(who) {
        let person = people::team_member(node, team, &typed).await?;
        node.check_team_change(team.to_owned(), TeamChange::Remove(person.author)).await?;
        if removed.contains(&person) {
            continue;
        }
        who.push(person.author.to_string());
        removed.push(person.clone());
        // Ordinary members who joined with the same invitation are removed together.
        let companions =
            known.members.iter().filter(|member| member.role == Role::Member && member.came_with.contains(&person));
        removed.extend(companions.map(|member| member.person.clone()));
    }
    let people = names(&removed);
    let mut text =
        format!("{people} will get nothing new in any room of {}. They keep what they already have.", known.name);
    let has_companions = removed.len() > who.len();
    if has_companions {
        text += " People who joined with the same invitation go together.";
    }
    let unaddressed = known.invitations.iter().filter(|invitation| invitation.to.is_none());
    let open: Vec<String> = unaddressed.map(|invitation| invitation.id.short()).collect();
    if !open.is_empty() {
        text += &format!(" These invitations are still open, so cancel any that they may have: {}.", open.join(", "));
    }
    if let Some(undoing) = out_of_sync_warning(&known, &removed) {
        text += &format!(" {undoing}");
    }
    Ok(Warning { text, change: format!("remove {people}") })
}

async fn replacement_warning(node: &Client, team: &str, who: &mut String, key: &str) -> Result<Warning, Problem> {
    let known = node.team(team.to_owned()).await?;
    let new = replacing::new_key(key)?;
    let old = replacing::old_key(node, &known, who, new).await?;
    *who = old.author.to_string();
    if known.role == Some(Role::Member) {
        return Err(TeamError::NeedsAdmin.into());
    }
    let owner = name(&old);
    let mut text = format!(
        "Whoever has the key {} will read all open rooms of {} as {owner}, so be sure that {owner} has told you of it.",
        new.short(),
        known.name
    );
    let retirements = node.retirements().await?;
    let retirement = retirements.iter().find(|retirement| retirement.author == old.author);
    let offered = retirement.map_or(&[][..], |retirement| &retirement.offered);
    for other in offered.iter().filter(|other| **other != new) {
        text +=
            &format!(" The old key has named {other} as its replacement: one of the two is mistyped, or a thief's.");
    }
    if replacing::role_of(&known, old.author).is_some() {
        let removal = removal_warning(node, team, &mut vec![who.clone()]).await?;
        text += &format!(" The old key {} is removed: {}", old.author.short(), removal.text);
    }
    Ok(Warning { text, change: format!("replace the key of {owner}") })
}

async fn new_owner_warning(node: &Client, team: &str, who: &mut String) -> Result<Warning, Problem> {
    let person = people::team_member(node, team, who).await?;
    node.check_team_change(team.to_owned(), TeamChange::Role(person.author, Role::Owner)).await?;
    *who = person.author.to_string();
    let heir = name(&person);
    let text = format!("You stay an admin of {team}. Only {heir} can hand it back.");
    Ok(Warning { text, change: format!("make {heir} the owner") })
}

async fn demotion_warning(node: &Client, team: &str, who: &mut String) -> Result<Option<Warning>, Problem> {
    let person = people::team_member(node, team, who).await?;
    node.check_team_change(team.to_owned(), TeamChange::Role(person.author, Role::Member)).await?;
    let known = node.team(team.to_owned()).await?;
    let Some(text) = out_of_sync_warning(&known, std::slice::from_ref(&person)) else { return Ok(None) };
    *who = person.author.to_string();
    Ok(Some(Warning { text, change: format!("make {} an ordinary member", name(&person)) }))
}

async fn leave_warning(node: &Client, team: &str) -> Result<Option<Warning>, Problem> {
    let known = node.team(team.to_owned()).await?;
    let is_member = known.role.is_some();
    let text = if known.members.len() == 1 {
        "You are its only member, so the team ends on this computer. Its rooms stay readable; once you `forget` them, it \
         is gone."
    } else if is_member {
        node.check_team_change(team.to_owned(), TeamChange::Leave).await?;
        "You leave on all your devices, and can still read what you have. What you have sent but nobody has received is \
         not delivered. Coming back takes a new invitation."
    } else {
        // The user is still joining, or is out already, and so loses nothing.
        return Ok(None);
    };
    Ok(Some(Warning { text: text.to_owned(), change: format!("leave {team}") }))
}

/// Warns if admins lose their role while this node may not know what they have done.
fn out_of_sync_warning(team: &Team, people: &[Person]) -> Option<String> {
    let admins = team.members.iter().filter(|member| member.role == Role::Admin && people.contains(&member.person));
    let admins = names(admins.map(|member| &member.person));
    if team.is_in_sync || admins.is_empty() {
        return None;
    }
    Some(format!(
        "This computer is not up to date with the team. Whoever {admins} removed since comes back and can read \
         everything, and whoever they invited is out."
    ))
}

async fn history_warning(node: &Client, source: &mut RoomName, team: Option<&Team>) -> Result<Warning, Problem> {
    if source.is_conversation() || source.is_secret() {
        return Err(TeamError::Source(source.clone()).into());
    }
    *source = node.resolve(source).await?;
    let text = if source.is_public() {
        format!(
            "{source} is public, and stays open. Members see its history in the new room once they have joined {source}, \
             too."
        )
    } else {
        new_readers(node, source, team).await?
    };
    Ok(Warning { text, change: format!("bring {source} along") })
}

/// Says that messages which are brought along keep their own lifetime. A private `source` must be open.
async fn lifetime_warning(node: &Client, source: &RoomName, keep: Lifetime) -> Result<String, Problem> {
    let fate = match node.full_name(source).await?.lifetime() {
        Some(old) if old == keep => return Ok(String::new()),
        Some(old) => format!("still disappear after {old}"),
        None => "never disappear".to_owned(),
    };
    Ok(format!(" Only new messages disappear after {keep}: the messages and files from {source} {fate}."))
}

/// Says who will read a private room that is brought into a team, and who stays behind.
async fn new_readers(node: &Client, source: &RoomName, team: Option<&Team>) -> Result<String, Problem> {
    // Only an admin may take a room's history out of its team.
    if let Some(old_team) = source.team()
        && node.team(old_team.to_owned()).await?.role == Some(Role::Member)
    {
        return Err(TeamError::ForeignSource(source.clone()).into());
    }
    let members = team.map_or(&[][..], |team| &team.members);
    let colleagues: Vec<&Person> = members.iter().filter(|member| !member.own).map(|member| &member.person).collect();
    let today =
        if colleagues.is_empty() { String::new() } else { format!("{}, and ", names(colleagues.iter().copied())) };
    let mut text = format!(
        "The whole history of {source} will be read by {today}everybody who ever joins the team. {source} becomes \
         read-only for members, so give bots and scripts the new name."
    );
    let mut outside = node.visit_room(source).await?.members(MEMBERS).await?;
    outside.retain(|member| !member.own && colleagues.iter().all(|colleague| colleague.author != member.author));
    if !outside.is_empty() {
        let nicks: Vec<&str> = outside.iter().map(|member| member.nick.as_str()).collect();
        text += &format!(" Not in the team, and so left behind until they are invited: {}.", nicks.join(", "));
    }
    Ok(text)
}
