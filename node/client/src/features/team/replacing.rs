//! `team replace`: an admin puts a colleague's new key in the place of a lost one.

use distchat_node::{AuthorId, Code, Person, PrivateError, Role, Team, TeamError, TeamEvent, TeamEventKind};

use super::TeamReport;
use super::report::name;
use crate::features::private::{MIN_KEY_DIGITS, people};
use crate::rpc::{Client, Problem};

/// Reads the new key. Its first digits are not enough: a thief can make a key that begins alike, and offer that.
pub(crate) fn new_key(typed: &str) -> Result<AuthorId, Problem> {
    let why = "give all 64 digits of the new key, as `distchat id` prints them on that person's computer";
    AuthorId::from_hex(&typed.trim().to_ascii_lowercase()).ok_or_else(|| Problem::new(Code::BadKey, why))
}

/// Finds the key that `new` replaces. It may be out of the team already: it was removed, or has left when it was retired.
pub(crate) async fn old_key(node: &Client, team: &Team, who: &str, new: AuthorId) -> Result<Person, Problem> {
    if team.role.is_none() {
        return Err(TeamError::Outside(team.name.clone()).into());
    }
    let mut candidates: Vec<Person> = team.members.iter().map(|member| member.person.clone()).collect();
    candidates.extend(departed(node, team, new).await?);
    let digits = who.to_ascii_lowercase();
    let has_digits = |person: &Person| digits.len() >= MIN_KEY_DIGITS && person.author.to_string().starts_with(&digits);
    let is_meant = |person: &Person| has_digits(person) || people::goes_by(person.nick.as_deref(), who);
    candidates.retain(|person| person.author != new && is_meant(person));
    match &candidates[..] {
        [] => Err(TeamError::NoMember(who.to_owned()).into()),
        [only] => check_unused(node, team, only, new).await.map(|()| only.clone()),
        several => {
            let authors = several.iter().map(|person| person.author).collect();
            Err(PrivateError::Ambiguous { who: who.to_owned(), authors }.into())
        }
    }
}

/// Refuses the key of another colleague, or of a former one. The same person may have joined with it already.
async fn check_unused(node: &Client, team: &Team, old: &Person, new: AuthorId) -> Result<(), Problem> {
    let log = node.team_log(team.name.clone()).await?;
    let is_entry = |event: &&TeamEvent| matches!(event.kind, TeamEventKind::Created | TeamEventKind::Joined);
    let Some(holder) = log.iter().filter(is_entry).map(|event| &event.by).find(|person| person.author == new) else {
        return Ok(());
    };
    let has_joined_with_it = holder.nick == old.nick && role_of(team, new).is_some();
    if has_joined_with_it {
        return Ok(());
    }
    let why = format!("this is no new key: {} has been in {} with it", name(holder), team.name);
    Err(Problem::new(Code::BadKey, why))
}

/// Returns the former members, without those whose keys were replaced by another colleague's than `new`.
async fn departed(node: &Client, team: &Team, new: AuthorId) -> Result<Vec<Person>, Problem> {
    let mut people: Vec<Person> = Vec::new();
    let mut ever_joined = Vec::new();
    for event in node.team_log(team.name.clone()).await? {
        match event.kind {
            TeamEventKind::Removed(person) => people.push(person),
            TeamEventKind::Left => people.push(event.by),
            TeamEventKind::Joined if event.by.author != new => ever_joined.push(event.by.author),
            _ => {}
        }
    }
    people.sort_by_key(|person| person.author);
    people.dedup();
    people.retain(|person| role_of(team, person.author).is_none());
    for retirement in node.retirements().await? {
        let is_replaced = retirement.offered.iter().any(|key| ever_joined.contains(key));
        people.retain(|person| !is_replaced || person.author != retirement.author);
    }
    Ok(people)
}

pub(crate) fn role_of(team: &Team, author: AuthorId) -> Option<Role> {
    team.members.iter().find(|member| member.person.author == author).map(|member| member.role)
}

pub(super) async fn run(node: &Client, team: String, who: &str, key: &str) -> Result<TeamReport, Problem> {
    let before = node.team(team).await?;
    let team = before.name.clone();
    let new = new_key(key)?;
    let old = old_key(node, &before, who, new).await?;
    node.replace_team_key(team.clone(), old.author, new).await?;
    let who = name(&old);
    let text = format!(
        "{who} is an ordinary member of {team} with the new key {}. Once their computer has been online, colleagues send the \
         old key no more direct messages, and are asked to use the new one. Those whose distchat is out of date may go \
         on writing to the old key: tell them",
        new.short()
    );
    Ok(TeamReport::Changed { team, text })
}
