//! What the question before a removal, or before leaving a team, says about files that would be lost.

use std::time::Duration;

use super::Question;
use crate::features::team::{TeamAction, files};
use crate::model::command::{Agreed, Command};
use crate::model::policy::Policy;
use crate::rpc::{Client, Problem};

/// How long a removal waits for files, unless the user asks for all of them. A thief can read meanwhile.
pub(crate) const FILES_BEFORE_REMOVAL: Duration = Duration::from_secs(10);

/// Adds the files at risk to the question about `action`, which names people by their keys.
pub(crate) async fn with_files(
    node: &Client,
    question: Question,
    action: &TeamAction,
    policy: Policy,
) -> Result<Question, Problem> {
    match action {
        // With `--yes`, the files that could not be fetched are named afterwards. With `--fetch`, all are downloaded.
        TeamAction::Remove { team, who, fetch: false, yes: false } => {
            before_removal(node, question, team, who, policy).await
        }
        TeamAction::Leave { team, .. } => before_leaving(node, question, team).await,
        _ => Ok(question),
    }
}

async fn before_removal(
    node: &Client,
    mut question: Question,
    team: &str,
    who: &[String],
    policy: Policy,
) -> Result<Question, Problem> {
    let team = node.team(team.to_owned()).await?;
    let departing = files::departing(&team, who);
    let survey = files::survey(node, &team, &departing).await;
    if let Some(notice) = survey.unchecked_notice() {
        question.text += &format!(" {notice}");
    }
    if survey.at_risk.is_empty() {
        return Ok(question);
    }
    let names = files::names(&survey.at_risk);
    question.text += &format!(" The team may lose these files, which nobody else online seems to have: {names}.");

    if !files::has_source(&team, &departing) {
        question.text += " They cannot be downloaded now, because their sender is offline.";
        return Ok(question);
    }
    let seconds = FILES_BEFORE_REMOVAL.as_secs();
    question.text += &format!(" They are downloaded first, for at most {seconds} seconds.");
    if !policy.has_dialogs() {
        question.text += " To wait for all of them, repeat the command with --fetch.";
        return Ok(question);
    }
    let fetching = TeamAction::Remove { team: team.name, who: who.to_vec(), fetch: true, yes: false };
    Ok(question.answer("download the files, then remove", Command::Agreed(Agreed::Team(fetching.into()))))
}

async fn before_leaving(node: &Client, mut question: Question, team: &str) -> Result<Question, Problem> {
    let team = node.team(team.to_owned()).await?;
    let has_colleagues = team.members.len() > 1;
    if !has_colleagues {
        return Ok(question);
    }
    let survey = files::survey(node, &team, &[node.author()]).await;
    if let Some(notice) = survey.unchecked_notice() {
        question.text += &format!(" {notice}");
    }
    if !survey.at_risk.is_empty() {
        let names = files::names(&survey.at_risk);
        question.text +=
            &format!(" The team loses these files of yours, unless a colleague has downloaded them: {names}.");
    }
    Ok(question)
}
