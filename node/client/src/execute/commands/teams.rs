//! The commands for teams: catching up, asking, acting, and letting the members hear of it.

use distchat_node::{AuthorId, Code, RoomName};
use futures::future::try_join_all;
use tokio::sync::watch;

use super::run::Run;
use super::{closed, people, private, unlisted};
use crate::base::room_kind::RoomKind;
use crate::execute::waiting::ANSWER_OF_MEMBERS;
use crate::features::catch_up;
use crate::features::files::FileAction;
use crate::features::files::export::{self, ExportProgress, ExportRequest};
use crate::features::private::invitees::{self, Invitee, Invitees};
use crate::features::private::people::gives_key;
use crate::features::private::report::PrivateReport;
use crate::features::private::{former, via};
use crate::features::team::lookup::{self, Purpose};
use crate::features::team::{self, TeamAction, TeamOutcome, TeamReport, sync};
use crate::model::command::{Agreed, Command};
use crate::model::policy::{Asking, Background};
use crate::model::question::departure::FILES_BEFORE_REMOVAL;
use crate::model::question::{self, Consent, Question};
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// Catches up with the team. Then carries out the action, or ends with a question if the user must agree first.
pub(super) async fn prepare(run: &mut Run, mut action: TeamAction) -> Result<(), Problem> {
    Box::pin(check_private_rooms(run, &mut action)).await?;
    catch_up_for(run, &action).await?;
    if let TeamAction::Rename { target, .. } | TeamAction::Hide { target, .. } = &mut action {
        let purpose = Purpose::writing(run.policy().is_person());
        Box::pin(lookup::expand(&run.node(), target, purpose)).await?;
    }
    if let TeamAction::Rename { target, .. } = &action
        && let Some(warning) = Box::pin(lookup::clash_warning(&run.node(), target)).await
    {
        return ask_before_renaming(run, action.clone(), warning).await;
    }
    if let TeamAction::Invite { team, who } = &action
        && !who.is_empty()
    {
        return invite(run, team, who).await;
    }
    let Some(question) = question::team::before(&run.node(), &mut action).await? else {
        return perform(run, action).await;
    };
    let question = Box::pin(question::departure::with_files(&run.node(), question, &action, run.policy())).await?;
    // A new room harms nobody, and a title that somebody gives another one must not stop a script.
    let is_room_of_script = !run.policy().is_person() && matches!(action, TeamAction::Room { from: None, .. });
    if action.has_yes() || is_room_of_script {
        // After `--yes`, a chat shows only one warning: that `--keep` does not apply to the history from `--from`.
        let brings_history_with_keep = matches!(action, TeamAction::Room { keep: Some(_), from: Some(_), .. });
        if run.policy().warns_despite_yes || is_room_of_script || brings_history_with_keep {
            run.notice(question.text).await;
        }
        return perform(run, action).await;
    }
    if run.policy().asking == Asking::Never {
        let change = question.answers.first().map_or("do it", |answer| &answer.label);
        return Err(Problem::new(Code::Usage, format!("{} Nothing was done: add --yes to {change}.", question.text)));
    }
    run.ask(question).await
}

/// Asks whether a title is meant for the open room, and not for its private namesake.
async fn ask_before_renaming(run: &mut Run, action: TeamAction, warning: String) -> Result<(), Problem> {
    if !run.policy().takes_answers() {
        let why = format!("{warning}; to rename the open room, use `distchat team rename` in a shell");
        return Err(Problem::new(Code::Usage, why));
    }
    let consent = Consent::RequiredInTime { fallback: "nothing is changed" };
    let question = Question::yes_or_no("rename the open room?", consent).without_yes_flag();
    let question = question.unchanged("nothing was changed: answer y to rename the open room");
    let question = Question { title: "open room", text: warning, ..question };
    run.ask(question.answer("rename the open room", Command::Agreed(Agreed::Team(action.into())))).await
}

/// Refuses what cannot be done with a private room.
async fn check_private_rooms(run: &Run, action: &mut TeamAction) -> Result<(), Problem> {
    let node = run.node();
    match action {
        TeamAction::Room { is_private: true, from: Some(_), .. } => {
            Err(Problem::new(Code::Usage, "a private room begins empty: it cannot bring a history along"))
        }
        TeamAction::Create { from: Some(source), .. } | TeamAction::Room { from: Some(source), .. } => {
            lookup::expand(&node, source, Purpose::Harmless).await?;
            team::private::refuse(&node, source, "its history stays there: `invite` adds colleagues to it").await
        }
        TeamAction::Archive { target, .. } => {
            lookup::expand(&node, target, Purpose::Harmless).await?;
            team::private::refuse(&node, target, "cannot be archived: each member can `/leave` it").await
        }
        _ => Ok(()),
    }
}

async fn invite(run: &mut Run, team: &str, who: &[String]) -> Result<(), Problem> {
    let node = run.node();
    // An unknown team is reported before an unknown name.
    let described = node.team(team.to_owned()).await?;
    let names = who.iter().map(|name| name.trim_end_matches(',').to_owned()).collect();
    let named = invitees::resolve(&node, Invitees::Listed(names)).await?;
    let authors: Vec<_> = named.iter().map(|invitee| invitee.author).collect();
    let warnings = team::private::return_warnings(&described, &authors);
    refuse_return_by_name(&node, &described.name, &named).await?;
    let keys = authors.iter().map(ToString::to_string).collect();
    Box::pin(perform(run, TeamAction::Invite { team: team.to_owned(), who: keys })).await?;
    run.notices(warnings).await;
    Ok(())
}

/// Only the key brings somebody back into a team, even if they are no wrong reader: dismissed, or still in another team.
async fn refuse_return_by_name(node: &Client, team: &str, invitees: &[Invitee]) -> Result<(), Problem> {
    let by_name = invitees.iter().filter(|invitee| !gives_key(&invitee.name));
    let authors: Vec<AuthorId> = by_name.map(|invitee| invitee.author).collect();
    for known in former::among(node, &authors).await {
        if known.former_teams.iter().any(|former| former == team) {
            let fact = former::notice(&known);
            let key = known.person.author.short();
            let why =
                format!("nobody was invited: {fact}: if you do mean them, give the key {key} instead of the name");
            return Err(Problem::new(Code::WrongReader, why));
        }
    }
    Ok(())
}

/// Fetches what the action depends on: the newest roster, the history that is brought along, or the people to invite.
async fn catch_up_for(run: &mut Run, action: &TeamAction) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    let patience = waiting.for_members();
    // A chat follows its teams all the time. It waits only before a right is taken away, since it may have just started.
    let is_new_node = waiting.ends_node(&node);
    if *action == TeamAction::List && is_new_node {
        let before = node.teams().await?;
        Box::pin(sync::catch_up_all(&node, patience)).await?;
        let after = node.teams().await?;
        run.notices(team::joining::new_joins(&before, &after)).await;
    }
    if let Some(team) = action.team() {
        let revokes_as_member =
            action.revokes() && node.team(team.to_owned()).await.is_ok_and(|team| team.role.is_some());
        if is_new_node || revokes_as_member {
            catch_up_team(run, team, action).await?;
        }
    }
    match action {
        TeamAction::Create { from: Some(source), .. } | TeamAction::Room { from: Some(source), .. }
            if RoomKind::of(source).has_invitation() =>
        {
            catch_up_source(run, source).await?;
        }
        TeamAction::Rename { .. } if is_new_node => catch_up_titles(run).await?,
        TeamAction::Invite { who, .. } if !who.is_empty() => waiting.find_peers(&node).await,
        _ => {}
    }
    Ok(())
}

/// Fetches the newest roster and, before somebody goes, their last messages.
async fn catch_up_team(run: &Run, team: &str, action: &TeamAction) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    let is_in_sync = sync::catch_up(&node, team, waiting.for_members()).await?;
    let ends_membership = action.removes() || matches!(action, TeamAction::Leave { .. });
    // Another process's node has been receiving all along. Without the roster in sync, there is nobody to fetch from.
    let can_fetch_more = is_in_sync && !node.is_attached();
    if !ends_membership || !can_fetch_more {
        return Ok(());
    }
    // The departing member's messages are fetched first. Any that come later are marked as written after the departure.
    waiting.fetch_mail(&node).await;
    let fetching = sync::rooms(&node, team, ANSWER_OF_MEMBERS);
    if let Ok(fetched) = tokio::time::timeout(waiting.for_last_messages(), fetching).await {
        fetched?;
    }
    Ok(())
}

/// Titles are messages, so a node that has just started needs more than the rosters to know them.
async fn catch_up_titles(run: &Run) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    let patience = waiting.for_members().min(ANSWER_OF_MEMBERS);
    let teams = node.teams().await?;
    let has_relay = teams.iter().any(|team| team.relay.is_some() && team.is_in_sync);
    let fetching = async {
        if has_relay {
            waiting.fetch_mail(&node).await;
        }
        let syncing = try_join_all(teams.iter().map(|team| sync::rooms(&node, &team.name, patience)));
        syncing.await
    };
    // A long history is not worth waiting for.
    if let Ok(fetched) = tokio::time::timeout(patience, fetching).await {
        fetched?;
    }
    // This request only serves to wait: the node answers it once the fetched titles are on disk.
    node.team_titles().await?;
    Ok(())
}

/// Fetches the newest messages of a room whose history comes into a team.
async fn catch_up_source(run: &mut Run, source: &RoomName) -> Result<(), Problem> {
    let node = run.node();
    let resolved = node.resolve(source).await?;
    node.visit_room(&resolved).await?;
    let timeout = run.policy().waiting.for_first_peer(&node);
    if let Err(why) = catch_up::wait_within(&node, &resolved, timeout).await {
        let mut text = format!("{why}: the new room may lack its newest messages");
        if resolved.team().is_some() {
            text += ", and may show messages that were hidden";
        }
        run.notice(text).await;
    }
    Ok(())
}

/// Carries out an action without asking, and gives the members time to hear of it.
pub(super) async fn perform(run: &mut Run, action: TeamAction) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    if team::introduces_user(&node, &action).await {
        people::name_before_meeting(run).await?;
    }
    match &action {
        TeamAction::Remove { team, who, fetch: true, .. } => Box::pin(fetch_all_files(run, team, who)).await?,
        TeamAction::Remove { team, who, .. } => Box::pin(fetch_files_briefly(run, team, who)).await?,
        _ => {}
    }
    let mut removed = Vec::new();
    match Box::pin(team::run(&node, action.clone())).await? {
        TeamOutcome::Created(room) => private::conclude(run, vec![PrivateReport::Joined(room)]).await?,
        TeamOutcome::ToExport { team, includes_private, folder } => {
            Box::pin(export_team(run, ExportRequest { team, includes_private, folder })).await?
        }
        // The roster does not change, so the team has nothing to hear of.
        TeamOutcome::ToCreatePrivate { short_name, lifetime, with } => {
            return Box::pin(unlisted::create(run, &short_name, lifetime, &with)).await;
        }
        TeamOutcome::Reported(reports) => {
            for report in reports {
                if let TeamReport::Removed { person, .. } = &report {
                    removed.push(person.author);
                }
                run.tell(Report::Team(report.into())).await;
            }
        }
    }
    let access = team::relay_access_notice(&node, &action).await;
    run.notices(access).await;
    match &action {
        TeamAction::List => closed::list(run).await?,
        // Otherwise the user sees the node's warning if the relay does not answer.
        TeamAction::Via { team, .. } if !run.policy().shows_events => test_relay(run, team).await?,
        _ => {}
    }
    if let Some(undelivered) = sync::spread(&node, &action, waiting.for_team()).await? {
        run.tell(Report::Team(undelivered.into())).await;
    } else if action.is_change() && !waiting.ends_node(&node) {
        warn_if_unheard(run, &action).await?;
    }
    if let TeamAction::Remove { team, .. } = &action {
        Box::pin(settle_files(run, team, &removed)).await?;
    }
    if action.is_change() {
        waiting.linger(&node).await;
    }
    Ok(())
}

/// Says so if a node that keeps running has yet to pass a change on. If the node ends, the exit code tells.
async fn warn_if_unheard(run: &mut Run, action: &TeamAction) -> Result<(), Problem> {
    let Some(team) = action.team() else { return Ok(()) };
    if sync::is_unheard(&run.node(), team).await? {
        let text = "no other member has heard of this yet: it takes effect for them once they are online while distchat \
                    runs here";
        let report = TeamReport::Undelivered { team: team.to_owned(), text: text.to_owned() };
        run.tell(Report::Team(report.into())).await;
    }
    Ok(())
}

/// Tries to reach a team's relay, and tells its state.
async fn test_relay(run: &mut Run, team: &str) -> Result<(), Problem> {
    let node = run.node();
    let all_rooms = Vec::new();
    let relays = node.exchange_mail(all_rooms).await?;
    let relay = relays.iter().find(|relay| relay.room.team() == Some(team));
    run.notices(relay.map(via::report::state)).await;
    Ok(())
}

/// Exports a team. That may take hours, so a chat and the page run it as a transfer, beside what the user does next.
async fn export_team(run: &mut Run, request: ExportRequest) -> Result<(), Problem> {
    let policy = run.policy();
    let can_transfer = match policy.background {
        Background::Never => false,
        Background::InRoom => run.context.current.is_some(),
        Background::Always => true,
    };
    if can_transfer {
        run.outcome.transfer = Some(FileAction::Export(request));
        return Ok(());
    }
    let node = run.node();
    let (sender, mut progress) = watch::channel(ExportProgress::default());
    let mut exporting = Box::pin(export::run(&node, request, run.context.download_dir.clone(), &sender));
    let summary = loop {
        tokio::select! {
            summary = &mut exporting => break summary?,
            Ok(()) = progress.changed(), if policy.shows_progress => {
                let latest = *progress.borrow_and_update();
                run.tell(Report::Exporting(latest)).await;
            }
        }
    };
    run.outcome.behind = summary.shortfall();
    run.tell(Report::TeamExported(summary.into())).await;
    Ok(())
}

/// Fetches the files that only these members hold, for at most [`FILES_BEFORE_REMOVAL`]. [`settle_files`] names the rest.
async fn fetch_files_briefly(run: &mut Run, team: &str, keys: &[String]) -> Result<(), Problem> {
    let node = run.node();
    let team = node.team(team.to_owned()).await?;
    let departing = team::files::departing(&team, keys);
    if !team::files::has_source(&team, &departing) {
        return Ok(());
    }
    let fetching = async {
        let survey = team::files::survey(&node, &team, &departing).await;
        // This comes first, because the downloads would evict spare copies.
        survey.keep_held(&node).await;
        team::files::fetch(&node, survey.at_risk).await
    };
    if let Ok(failures) = tokio::time::timeout(FILES_BEFORE_REMOVAL, fetching).await {
        run.notices(failures).await;
    }
    Ok(())
}

/// Fetches the files that only these members hold. A fetch that fails or stalls does not prevent their removal.
async fn fetch_all_files(run: &mut Run, team: &str, keys: &[String]) -> Result<(), Problem> {
    let node = run.node();
    let team = node.team(team.to_owned()).await?;
    let departing = team::files::departing(&team, keys);
    // A node that has just started may not have met them yet, and a removal loses their files for good.
    let is_new_node = run.policy().waiting.ends_node(&node);
    if !is_new_node && !team::files::has_source(&team, &departing) {
        return Ok(());
    }
    let survey = team::files::survey(&node, &team, &departing).await;
    // This comes first, because the downloads would evict spare copies.
    survey.keep_held(&node).await;
    let at_risk = survey.at_risk;
    if at_risk.is_empty() {
        return Ok(());
    }
    let names = team::files::names(&at_risk);
    // Otherwise this would be shown only after the removal.
    if run.policy().shows_progress {
        run.notice(format!("downloading {names}; to remove sooner, press Ctrl-C and leave out --fetch")).await;
    }
    let patience = run.policy().waiting.for_files();
    let Ok(failures) = tokio::time::timeout(patience, team::files::fetch(&node, at_risk)).await else {
        let why = format!("nobody is removed yet, because the download of {names} goes on: repeat the removal later");
        return Err(Problem::new(Code::Unconfirmed, why));
    };
    run.notices(failures).await;
    Ok(())
}

/// Keeps the files of these removed members that are here, and names those that nobody who stays is known to hold.
async fn settle_files(run: &mut Run, team: &str, removed: &[AuthorId]) -> Result<(), Problem> {
    let node = run.node();
    let team = node.team(team.to_owned()).await?;
    let survey = team::files::survey(&node, &team, removed).await;
    survey.keep_held(&node).await;
    run.notices(survey.unchecked_notice()).await;
    let missing = survey.at_risk;
    if !missing.is_empty() {
        let names = team::files::names(&missing);
        let fact = format!("no member of {} who is online seems to have these files", team.name);
        let first_try =
            if team.relay.is_some() { "download them now, while the relay may still have them, or " } else { "" };
        run.notice(format!("{fact}, so {first_try}ask their sender for them: {names}")).await;
    }
    Ok(())
}
