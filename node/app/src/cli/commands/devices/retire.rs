//! `distchat retire`: gives up the profile's key for a new one.
//!
//! 1. The new key is made in the profile `NAME.next`, while both nodes are offline.
//! 2. The folders are *swapped*: `NAME` becomes `NAME-retired`, and `NAME.next` becomes `NAME`.
//! 3. The old key's node spreads the retirement, catches up with the private rooms, and leaves its teams.
//! 4. The new key's node spreads the retirement, too, and replaces each private room with a successor.
//!
//! After step 1, a file in the new profile says what is left to do, so a command that was interrupted can be repeated.
//! The file also stays while a team *waits*, because the old profile could not catch up with it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use distchat_client::base::units::Moment;
use distchat_client::features::catch_up;
use distchat_client::features::devices::report::DeviceReport;
use distchat_client::features::devices::{RETIRING, old_key};
use distchat_client::features::private::former;
use distchat_client::features::private::report::{PrivateReport, moved_on};
use distchat_client::features::private::roll::Roll;
use distchat_client::model::question::{Consent, Question};
use distchat_client::model::report::Report;
use distchat_client::rpc::{Client, FrontEnd, Problem};
use distchat_node::{
    AuthorId, Builder, Code, DeviceError, Exclusion, Member, Move, Node, Person, RoomName, Secret, Timestamp,
};
use futures::future::join_all;
use tokio::task::block_in_place;

use super::retiring::{PendingRoom, Retiring};
use super::teams::Caution;
use crate::cli::commands::Context;

/// Replace your key after a computer is lost or stolen.
///
/// First close everything else that uses this profile. On a linked computer or after a restore, a member or the relay
/// must be online for each team in which you are an admin or the owner. Otherwise that team waits, the exit code is 7,
/// and running this again finishes it.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Retire {
    /// When the computer was lost, such as 2026-03-01 or 2d; messages written with your old key since then are marked,
    /// too
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Do not ask; replace each private room with a new one, and invite all its other members
    #[arg(short, long)]
    yes: bool,

    /// Finish even if no member of a team is online; this undoes your removals and invitations that this computer does
    /// not know of
    #[arg(long)]
    force: bool,
}

/// Whether step 3 has taken the old key out of its teams.
enum TeamsOutcome {
    Left,
    /// Some team waits, and the next run tries again.
    Waiting,
    /// There was an error, and the next run tries again.
    Failed,
    /// There was an error, and `--force` says not to try again.
    GivenUp,
}

fn with_profile(config: &Builder, profile: String) -> Builder {
    config.clone().profile(profile)
}

pub(super) fn profile_directory(config: &Builder) -> Result<PathBuf, Problem> {
    Ok(config.directory().map_err(DeviceError::from)?.ok_or(DeviceError::InMemory)?)
}

impl Retire {
    /// Carries out the four steps. `context` comes with the profile's node, started offline, and is given other nodes on the way.
    pub(in crate::cli::commands) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let config = crate::cli::builder(&context.args);
        let directory = profile_directory(&config)?;
        if let Some(process) = context.client.attached_to() {
            let message = format!("profile `{}` is in use by process {process}: stop that first", config.profile);
            return Err(Problem { message, code: Code::InUse });
        }
        let (mut retiring, is_resumed) = Box::pin(self.swap_in_new_key(context, &config, &directory)).await?;
        let old = retiring.old;
        let new = retiring.new;
        let old_profile = retiring.old_profile.clone();
        let old_directory = directory.with_file_name(&old_profile);
        let options = old_key::profile_options(&old_directory).unwrap_or_else(|| format!("--name {old_profile}"));
        let retired = DeviceReport::Retired { old, new, profile: old_profile.clone(), options };
        context.say_if_read(&Report::Device(retired)).await?;

        let waited_before = retiring.waiting_teams().to_vec();
        let mut awaiting_handover = Vec::new();
        let mut latest = BTreeMap::new();
        let mut failed = Vec::new();
        // Step 3, unless the user has deleted the old profile after an interruption.
        if old_directory.exists() {
            context.client = start(context, old_profile.clone()).await?;
            spread_retirement(context).await?;
            latest = self.catch_up_all(context, retiring.rooms()).await?;
            retiring.add_former_colleagues(former::list(&context.client).await);
            let caution = self.caution(context);
            let old_config = with_profile(&config, old_profile);
            let unfinished = Box::pin(super::teams::retire(context, old_config, config.clone(), caution)).await?;
            block_in_place(|| retiring.set_waiting_teams(unfinished.waiting, &directory))?;
            awaiting_handover = unfinished.awaiting_handover;
            failed.extend(unfinished.failure);
        } else if !retiring.waiting_teams().is_empty() {
            let teams = retiring.waiting_teams().join(", ");
            failed.push(format!("only the profile {old_profile} can take your old key out of {teams}, and it is gone"));
        }
        let teams = if failed.is_empty() {
            if retiring.waiting_teams().is_empty() { TeamsOutcome::Left } else { TeamsOutcome::Waiting }
        } else if self.force {
            TeamsOutcome::GivenUp
        } else {
            failed.push("run this again once that is solved, or add --force to give up".to_owned());
            TeamsOutcome::Failed
        };

        // Step 4.
        context.client = start(context, config.profile.clone()).await?;
        spread_retirement(context).await?;
        super::teams::report(context, old, &awaiting_handover).await?;
        retiring.add_former_colleagues(former::list(&context.client).await);
        failed.extend(Box::pin(self.replace_rooms(context, &mut retiring, latest, &directory)).await?);
        let is_finished = matches!(teams, TeamsOutcome::Left | TeamsOutcome::GivenUp);
        if is_finished {
            block_in_place(|| Retiring::end(&directory))?;
        }

        if is_resumed {
            context.notice(resumed_notice(&retiring, &waited_before, &teams)).await?;
        }
        context.policy.waiting.linger(&context.client).await;
        if matches!(teams, TeamsOutcome::Waiting) {
            let advice = super::teams::waiting_advice(context, retiring.waiting_teams());
            if failed.is_empty() {
                return Err(Problem::unconfirmed(advice));
            }
            failed.push(advice);
        }
        if failed.is_empty() { Ok(()) } else { Err(Problem::unexpected(failed.join("; "))) }
    }

    fn caution(&self, context: &Context) -> Caution {
        if self.force {
            Caution::Force
        } else if self.yes || !context.has_person() {
            Caution::Warn
        } else {
            Caution::Ask
        }
    }

    /// Steps 1 and 2, as far as they are not done. Returns what is left to do, and whether an earlier run had begun.
    async fn swap_in_new_key(
        &self,
        context: &mut Context,
        config: &Builder,
        directory: &Path,
    ) -> Result<(Retiring, bool), Problem> {
        let next = with_profile(config, format!("{}.next", config.profile));
        let next_directory = profile_directory(&next)?;

        if old_key::is_finished_by_others(&context.client).await {
            block_in_place(|| Retiring::end(directory))?;
        }

        // The folder in which an interrupted run has left its file tells whether that run has swapped the folders.
        let unswapped = block_in_place(|| Retiring::read(&next_directory))?;
        let swapped = block_in_place(|| Retiring::read(directory))?;
        let is_resumed = unswapped.is_some() || swapped.is_some();
        let needs_swap = !is_resumed || unswapped.is_some();
        let retiring = match unswapped.or(swapped) {
            Some(retiring) => {
                context.client.shutdown().await;
                retiring
            }
            None => {
                let old = self.ask(context).await?;
                let former_colleagues = former::list(&context.client).await;
                context.client.shutdown().await;
                let (new, rooms) = Box::pin(self.make_new_profile(context, config, &next)).await?;
                block_in_place(|| Retiring::begin(old, new, rooms, former_colleagues, directory, &next_directory))?
            }
        };

        if needs_swap {
            block_in_place(|| Retiring::swap(directory, &next_directory))?;
        }
        Ok((retiring, is_resumed))
    }

    /// Gives each remaining private room a successor. Returns what has failed.
    async fn replace_rooms(
        &self,
        context: &mut Context,
        retiring: &mut Retiring,
        mut latest: BTreeMap<RoomName, LatestRoom>,
        directory: &Path,
    ) -> Result<Vec<String>, Problem> {
        let old = retiring.old;
        let new = retiring.new;
        let mut failed = Vec::new();
        while let Some((room, invited)) = retiring.next_room() {
            if latest.get(&room).is_some_and(|known| known.lacks_own_successor) {
                failed.push(format!(
                    "another device of yours has made a newer {room}, which the old key still reads: ask a member there to `remove` {}, \
                     and to `invite` {new}",
                    old.short()
                ));
            }
            // If this room fails, the others must move on all the same.
            if let Err(problem) = self.move_on(context, &room, invited, latest.remove(&room), retiring).await? {
                failed.push(format!("{} ({problem})", still_readable_warning(&room, old)));
            }
            block_in_place(|| retiring.mark_room_done(directory))?;
        }
        Ok(failed)
    }

    /// Explains, and returns the key once the user has agreed to retire it.
    async fn ask(&self, context: &mut Context) -> Result<AuthorId, Problem> {
        for line in RETIRING.lines() {
            context.notice(line.to_owned()).await?;
        }
        let old = context.client.author();
        if let Some(earlier) = context.client.retirements().await?.iter().find(|retirement| retirement.author == old) {
            let keys = earlier.offered.iter().map(AuthorId::short).collect::<Vec<_>>().join(" and ");
            let advice = "if that key is yours, stop here, and link a new profile to the device that has it. Otherwise your \
                 contacts see two new keys, and must choose";
            context.notice(format!("this key has already been replaced by {keys}; {advice}")).await?;
        }
        if let Some(profile) = context.client.directory()
            && let Some(hooks) = distchat_client::rpc::hooks::names_in(profile).await
        {
            context
                .notice(format!(
                    "your webhooks end with this key; `distchat hook add` makes new URLs for them: {hooks}"
                ))
                .await?;
        }
        super::teams::warn_admin(context).await?;
        if !self.yes {
            let question = Question::yes_or_no(format!("replace your key {}?", old.short()), Consent::Required);
            context.confirm(&question.unchanged("your key stays as it is")).await?;
        }
        Ok(old)
    }

    /// Retires the old key. Returns the new one, and the private rooms that need a successor.
    async fn make_new_profile(
        &self,
        context: &mut Context,
        config: &Builder,
        next: &Builder,
    ) -> Result<(AuthorId, Vec<PendingRoom>), Problem> {
        let offline =
            async |config: &Builder| -> Result<Node, DeviceError> { Ok(config.clone().offline(true).start().await?) };
        let old = offline(config).await?;
        let new = offline(next).await?;
        let mut notices = old.subscribe_to_notices();
        let trusted_until = self.since.map_or(Timestamp::MAX, |since| Timestamp::from_millis(since.millis()));
        let retire = async {
            let mut rooms = Vec::new();
            for room in old.retire(&new, trusted_until).await? {
                rooms.push(PendingRoom { alias: room.to_string(), invited: old.invited(&room).await? });
            }
            Ok::<_, DeviceError>(rooms)
        };
        let rooms = retire.await;
        tokio::join!(old.shutdown(), new.shutdown());
        // Pass on the old node's warnings, except the expected one about this retirement.
        while let Some(update) = notices.next().await {
            if let distchat_node::Update::Warning { code, .. } = &update
                && *code != Code::KeyRetired
            {
                context.say_if_read(&Report::Event(update)).await?;
            }
        }
        Ok((new.author(), rooms?))
    }

    /// Catches up with each room. A room that fails is reported, and left out of the result.
    async fn catch_up_all(
        &self,
        context: &mut Context,
        rooms: Vec<RoomName>,
    ) -> Result<BTreeMap<RoomName, LatestRoom>, Problem> {
        let mut latest = BTreeMap::new();
        for room in rooms {
            match self.catch_up(context, &room).await {
                Ok(known) => {
                    latest.insert(room, known);
                }
                Err(failure) => context.notice(format!("{room} could not catch up: {}", failure.message)).await?,
            }
        }
        Ok(latest)
    }

    /// Joins the successors that other members have made meanwhile. Only the old profile has their invitations.
    async fn catch_up(&self, context: &mut Context, room: &RoomName) -> Result<LatestRoom, Problem> {
        let node = context.client.clone();
        let first_invitation = node.invitation(room.clone()).await?;
        loop {
            // A rival does not continue this room: it is another successor of the same earlier room.
            let moves: Vec<Move> =
                node.moves().await?.into_iter().filter(|moved| moved.room == *room && !moved.is_rival).collect();
            let Some(moved) = moves.first() else { break };
            // If another move removes this mover, only the user can tell whom to follow.
            let is_disputed = moves.iter().any(|other| other.left_out.contains(&moved.by));
            if is_disputed {
                break;
            }
            let Some(invitation_key) = moved.invitation else { break };

            context.notice(moved_on(moved)).await?;
            let consent = Consent::RequiredInTime { fallback: "you do not join it" };
            if !self.yes && !context.agrees(&Question::yes_or_no("join their new room first?", consent)).await? {
                break;
            }
            node.accept_invitation(invitation_key).await?;
        }
        // The answer does not matter: asking makes the node follow the moves of the user's other devices.
        node.successions().await?;
        node.visit_room(room).await?;
        let has_moved = node.invitation(room.clone()).await? != first_invitation;
        if has_moved {
            // The result is ignored: it is no error if no member is online.
            let _ = catch_up::wait(&node, room, context.args.linger).await;
        }
        let lacks_own_successor =
            node.moves().await?.iter().any(|moved| moved.room == *room && moved.by.author == node.author());
        let candidates = node.candidates(room.clone(), Vec::new(), Vec::new()).await?;
        Ok(LatestRoom { invitation: node.invitation(room.clone()).await?, candidates, lacks_own_successor })
    }

    /// Replaces a private room with one that the old key cannot read. The inner error concerns only this room.
    async fn move_on(
        &self,
        context: &mut Context,
        room: &RoomName,
        invited: Vec<Person>,
        latest: Option<LatestRoom>,
        retiring: &Retiring,
    ) -> Result<Result<(), Problem>, Problem> {
        let roll = match members_to_invite(context, room, invited, latest, retiring).await {
            Ok(roll) => roll,
            Err(problem) => return Ok(Err(problem)),
        };
        if !self.yes {
            tell(context, roll.reports(|members| PrivateReport::Remaining { room: room.clone(), members })).await?;
            let question = Question::yes_or_no("invite these people to the new room?", Consent::Required);
            if !roll.members.is_empty() && !context.agrees(&question).await? {
                return Ok(Err(Problem::new(Code::HeldBack, "you have not agreed to a new room")));
            }
        }
        let reports = match roll.replace(&context.client, room.clone()).await {
            Ok(reports) => reports,
            Err(problem) => return Ok(Err(problem)),
        };
        tell(context, reports).await?;
        Ok(Ok(()))
    }
}

/// A private room as the old profile knows it, after catching up.
struct LatestRoom {
    invitation: Secret<String>,
    /// Its members, each with the reason, if any, why they are not invited to a successor.
    candidates: Vec<(Member, Option<Exclusion>)>,
    /// Whether another of the user's devices has made a successor whose secret has not come. It cannot be joined from here,
    /// since members send nothing to a retired key.
    lacks_own_successor: bool,
}

/// Brings the new profile into the latest room, and returns the *roll*: who moves on from there, and who stays behind.
///
/// The new profile may not know all members, so it is told of those in `latest`, or else of the `invited` of step 1.
async fn members_to_invite(
    context: &Context,
    room: &RoomName,
    invited: Vec<Person>,
    latest: Option<LatestRoom>,
    retiring: &Retiring,
) -> Result<Roll, Problem> {
    let node = &context.client;
    let mut removed = Vec::new();
    let mut others: Vec<_> = invited.iter().map(|person| person.author).collect();
    if let Some(LatestRoom { invitation, candidates, .. }) = latest {
        if node.invitation(room.clone()).await? != invitation {
            let room = node.accept(invitation).await?;
            // The result is ignored: it is no error if no member is online.
            let _ = catch_up::wait(node, &room, context.args.linger).await;
        }
        others = candidates.iter().map(|(member, _)| member.author).collect();
        removed.extend(candidates.into_iter().filter(|(_, exclusion)| *exclusion == Some(Exclusion::Removed)));
    }
    node.open_room(room).await?;
    let removed_authors: Vec<_> = removed.iter().map(|(member, _)| member.author).collect();
    let mut candidates = node.candidates(room.clone(), removed_authors.clone(), others.clone()).await?;
    candidates.retain(|(member, _)| member.author != retiring.old);
    // The new key is in no team yet, so only the old profile knew who has left one.
    for (member, exclusion) in &mut candidates {
        let former_colleague = retiring.former_colleague(member.author);
        if former_colleague.is_some_and(|known| known.teams.is_empty()) {
            exclusion.get_or_insert(Exclusion::LeftTeam);
        }
    }
    // The node's list omits the removed, but the roll names them among those who stay behind.
    Ok(candidates.into_iter().chain(removed).collect())
}

/// Says that this run has only continued an earlier one.
fn resumed_notice(retiring: &Retiring, waited_before: &[String], teams: &TeamsOutcome) -> String {
    let old = retiring.old.short();
    let new = retiring.new.short();
    if matches!(teams, TeamsOutcome::Waiting | TeamsOutcome::Failed) {
        return format!(
            "this only continues the replacement of {old}; your key {new} can be replaced once that is finished"
        );
    }
    if waited_before.is_empty() {
        return format!(
            "the interrupted replacement of your key {old} is now finished; to replace {new}, too, run this again"
        );
    }
    let state = if matches!(teams, TeamsOutcome::Left) { "has left" } else { "may still be in" };
    let names = waited_before.join(", ");
    format!(
        "done: your old key {state} {names}. No further key was made, so yours is still {new}; if that one is lost, too, \
         another `retire` replaces it"
    )
}

fn still_readable_warning(room: &RoomName, old: AuthorId) -> String {
    format!("your old key can still read {room}: `distchat remove {room} {}` removes it", old.short())
}

async fn start(context: &Context, profile: String) -> Result<Client, Problem> {
    Ok(Client::open(crate::cli::builder(&context.args).profile(profile), FrontEnd::Command).await?)
}

/// Opens the user's rooms, and waits until the members who are online have synced, and so have the retirement.
async fn spread_retirement(context: &Context) -> Result<(), Problem> {
    let node = &context.client;
    for room in node.rooms_for_devices().await? {
        node.visit_room(&room).await?;
    }
    let rooms = node.rooms();
    // The result is ignored: it is no error if no member is online.
    join_all(rooms.iter().map(|room| catch_up::wait(node, &room.name, context.args.linger))).await;
    Ok(())
}

async fn tell(context: &mut Context, reports: Vec<PrivateReport>) -> Result<(), Problem> {
    for report in reports {
        context.say_if_read(&Report::Private(report)).await?;
    }
    Ok(())
}
