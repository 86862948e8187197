//! What a list in a popup shows, and how that is fetched from the node.

use std::collections::BTreeMap;

use distchat_client::execute::inbox;
use distchat_client::execute::transfers::LISTED;
use distchat_client::features::files;
use distchat_client::features::files::report::FileReport;
use distchat_client::features::search::{self, Results};
use distchat_client::features::team::report;
use distchat_client::model::question::addressee;
use distchat_client::rpc::{Client, MEMBERS, Problem};
use distchat_node::{
    AuthorId, Contact, InboxCards, Invitation, Line, Page, PrivateTeamRoom, RoomError, RoomName, Standing, Team,
};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ListSource {
    /// The first `pages` pages of a search's results.
    Search {
        words: String,
        pages: usize,
    },
    Lines(RoomName, Page),
    Files(RoomName),
    /// The people who can be invited to a room.
    Invitees(RoomName),
    Inbox,
    Rooms,
    /// The members of the current room.
    People,
    /// The menu of actions on one member.
    Person(AuthorId),
}

impl ListSource {
    /// Whether typing narrows the list.
    pub(super) fn has_filter(&self) -> bool {
        matches!(self, Self::Rooms | Self::People | Self::Invitees(_))
    }
}

/// The node's answer for a [`ListSource`].
#[derive(Debug)]
pub(crate) enum ListContent {
    Hits(Results),
    Lines(Vec<Line>),
    Files(Box<FileReport>),
    People(BTreeMap<AuthorId, String>),
    /// All rooms of the user's teams, and whether the node runs each. Only then can a room bring mentions.
    TeamRooms(Vec<(RoomName, bool)>),
    /// The answer is still to come, or the list shows only what the chat knows anyway.
    Unfetched,
}

pub(super) async fn fetch(
    node: &Client,
    current: Option<&RoomName>,
    source: &ListSource,
) -> Result<ListContent, Problem> {
    let room = |name: &RoomName| node.room(name).ok_or_else(|| RoomError::Left(name.clone()));
    Ok(match source {
        ListSource::Search { words, pages } => {
            let mut all = search::page(node, current, words, None).await?;
            for _ in 1..*pages {
                if !all.more {
                    break;
                }
                let Some(last) = all.found.hits.last() else { break };
                let next = search::page(node, current, words, Some(last.message.key)).await?;
                all.found.hits.extend(next.found.hits);
                all.more = next.more;
            }
            ListContent::Hits(all)
        }
        ListSource::Lines(name, page) => ListContent::Lines(room(name)?.lines(page.clone()).await?),
        ListSource::Files(name) => ListContent::Files(files::list(&room(name)?, LISTED).await?.into()),
        ListSource::Invitees(name) => {
            let mut left_out: Vec<AuthorId> = match name.team() {
                Some(team) => {
                    let team = node.team(team.to_owned()).await?;
                    if let Some(private) = team.private_rooms.iter().find(|private| private.room == *name) {
                        return Ok(ListContent::People(colleagues_outside(&team, private)));
                    }
                    team.members.iter().map(|member| member.person.author).collect()
                }
                None => room(name)?.members(MEMBERS).await?.iter().map(|member| member.author).collect(),
            };
            let blocked = node.contacts().await?.into_iter().filter(|contact| contact.standing == Standing::Blocked);
            left_out.extend(blocked.map(|contact| contact.author).chain([node.author()]));
            let known = addressee::people(node, current).await.into_values().flatten();
            ListContent::People(known.filter(|(author, _)| !left_out.contains(author)).collect())
        }
        ListSource::Rooms => {
            let teams = node.teams().await?;
            let private_rooms = teams.iter().flat_map(|team| &team.private_rooms).filter(|private| !private.is_left);
            let rooms = teams.iter().flat_map(|team| &team.rooms).chain(private_rooms.map(|private| &private.room));
            ListContent::TeamRooms(rooms.map(|room| (room.clone(), node.room_info(room).is_some())).collect())
        }
        ListSource::Inbox | ListSource::People | ListSource::Person(_) => ListContent::Unfetched,
    })
}

fn colleagues_outside(team: &Team, room: &PrivateTeamRoom) -> BTreeMap<AuthorId, String> {
    let people = team.members.iter().map(|member| &member.person);
    let outside = people.filter(|person| room.members.iter().all(|member| member.author != person.author));
    outside.map(|person| (person.author, report::name(person))).collect()
}

/// What concerns the user, in all rooms.
#[derive(Clone, Debug, Default)]
pub(crate) struct InboxContent {
    pub(crate) messages: InboxCards,
    pub(crate) invitations: Vec<Invitation>,
    pub(crate) requests: Vec<Contact>,
}

pub(super) async fn fetch_inbox(node: &Client, wanted: usize, mentions_only: bool) -> Result<InboxContent, Problem> {
    let messages = node.inbox_cards(wanted, mentions_only).await?;
    let no_items = 0;
    let mut unanswered = inbox::list(node, no_items).await?;
    // An invitation stands for its sender's request.
    let invitations = &unanswered.invitations;
    unanswered.requests.retain(|request| invitations.iter().all(|invitation| invitation.via != request.room));
    Ok(InboxContent { messages, invitations: unanswered.invitations, requests: unanswered.requests })
}

/// How many loads of one thing begin between two ticks. Without a limit, an arriving history would cause load after load.
const LOADS_PER_TICK: u8 = 4;

/// Decides when something that has changed is loaded again.
#[derive(Debug, Default)]
pub(super) struct Reload {
    pub(super) is_stale: bool,
    is_loading: bool,
    loads_since_tick: u8,
}

impl Reload {
    /// Notes that a load begins, if one is due. Returns whether the caller must request it.
    pub(super) fn begin(&mut self) -> bool {
        let is_due = self.is_stale && !self.is_loading && self.loads_since_tick < LOADS_PER_TICK;
        if is_due {
            *self = Self { is_stale: false, is_loading: true, loads_since_tick: self.loads_since_tick + 1 };
        }
        is_due
    }

    pub(super) fn is_up_to_date(&self) -> bool {
        !self.is_stale && !self.is_loading
    }

    pub(super) fn end(&mut self) {
        self.is_loading = false;
    }

    pub(super) fn tick(&mut self) {
        self.loads_since_tick = 0;
    }
}
