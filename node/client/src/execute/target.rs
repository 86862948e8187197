//! Which line a post is about, if the user has not pointed at one.
//!
//! A person, their scripts and their webhooks all write with one key. So only a person may edit or delete "my latest message":
//! a script must name the message, or have posted it in this run.

use distchat_node::{Code, Key, Line, Page, Post, RoomName};

use crate::model::command::KEY_CHOSEN_LATER;
use crate::model::policy::{Asking, Policy, Stdin};
use crate::rpc::{Problem, Room};

/// How many lines are searched at once.
pub const LOOK_BACK: usize = 200;
/// The longest text that a refusal repeats in the command that it prints.
const MAX_REPEATED_TEXT_BYTES: usize = 200;

/// Returns the target of a post, if it has yet to be chosen.
pub fn unchosen_target(post: &mut Post) -> Option<&mut Key> {
    post.target_mut().filter(|target| **target == KEY_CHOSEN_LATER)
}

/// Whether the user can edit or delete a line that they have chosen. It may be their bot's.
pub fn is_revisable(line: &Line) -> bool {
    line.own && !line.is_retracted()
}

/// Which line a post is about, if the user has selected none: the newest that fits.
pub struct DefaultTarget {
    /// The lines that are searched first.
    pub among: Page,
    /// Whether older lines are searched, too.
    pub(crate) looks_further: bool,
    pub fits: fn(&Line) -> bool,
    /// What such a line is, for the error if there is none.
    pub wanted: &'static str,
    /// The code of that error.
    pub(crate) error_code: Code,
    /// The word for the confirmation, such as "pinned". `None` if the post needs no confirmation.
    pub past_participle: Option<&'static str>,
}

impl DefaultTarget {
    /// Returns the default for a person. The lines of their own bots count as somebody else's.
    pub fn of(post: &Post) -> Self {
        let for_reply = Self {
            among: Page::Newest(LOOK_BACK),
            looks_further: false,
            fits: |line| !line.is_by_user() && !line.future,
            wanted: "recent message by others",
            error_code: Code::NothingToAnswer,
            past_participle: None,
        };
        match post {
            Post::Edit { .. } | Post::Retraction { .. } => Self {
                looks_further: true,
                // A line that an admin has hidden still fits. Its author may be deleting it just then, and must not hit the
                // line before it instead.
                fits: |line| line.is_by_user() && !line.is_retracted(),
                wanted: "message of yours that is not deleted",
                error_code: Code::NothingToChange,
                past_participle: Some(if matches!(post, Post::Edit { .. }) { "changed" } else { "deleted" }),
                ..for_reply
            },
            Post::Pin { pinned: true, .. } => Self {
                looks_further: true,
                fits: |line| !line.body.is_deleted() && !line.future,
                wanted: "message that can be pinned",
                error_code: Code::NothingToChange,
                past_participle: Some("pinned"),
                ..for_reply
            },
            Post::Pin { pinned: false, .. } => Self {
                among: Page::Pinned,
                fits: |line| line.pinned,
                wanted: "message that is pinned",
                error_code: Code::NothingToChange,
                past_participle: Some("unpinned"),
                ..for_reply
            },
            _ => for_reply,
        }
    }

    /// Returns the default outside of a person's chat. There the user may mean their bot's line, so such lines fit, too.
    fn with_bots(post: &Post) -> Self {
        let in_chat = Self::of(post);
        if post.is_revision() { Self { fits: is_revisable, ..in_chat } } else { in_chat }
    }
}

/// Returns the line that a post is about: the one whose id begins with these digits, or else its [`DefaultTarget`].
pub(super) async fn find(room: &Room, post: &Post, id: Option<&str>, policy: Policy) -> Result<Line, Problem> {
    let is_in_chat = policy.is_person_in_chat();
    let target = if is_in_chat { DefaultTarget::of(post) } else { DefaultTarget::with_bots(post) };
    let Some(line) = newest_that_fits(room, &target, id, is_in_chat).await? else {
        let which = id.map(|id| format!(" and has the id {id}")).unwrap_or_default();
        return Err(Problem::new(target.error_code, format!("{} has no {}{which}", room.name(), target.wanted)));
    };
    if !post.is_revision() {
        return Ok(line);
    }
    if let Some(why) = objection(room, &line, id.is_some()).await? {
        return Err(Problem::new(target.error_code, why));
    }
    if id.is_none() {
        check_unnamed(room.name(), post, &line, policy)?;
    }
    Ok(line)
}

/// Whether a person may have typed the command, though it looks like a script's. Windows runs the commands of a batch file
/// exactly like typed ones, so there a terminal is asked before its latest message is changed.
pub fn may_be_person(policy: Policy) -> bool {
    cfg!(windows) && policy.asking == Asking::InShell(Stdin::Terminal) && policy.is_for_people()
}

async fn newest_that_fits(
    room: &Room,
    target: &DefaultTarget,
    id: Option<&str>,
    hides_muted: bool,
) -> Result<Option<Line>, Problem> {
    let is_meant = |line: &&Line| {
        let is_muted = hides_muted && line.muted;
        let has_id = id.is_none_or(|id| line.key.id.to_string().starts_with(id));
        (target.fits)(line) && !is_muted && has_id
    };
    let mut page = room.lines(target.among.clone()).await?;
    loop {
        if let Some(line) = page.iter().rfind(is_meant) {
            return Ok(Some(line.clone()));
        }
        match page.first() {
            Some(first) if target.looks_further => page = room.lines(Page::Before(first.key, LOOK_BACK)).await?,
            _ => return Ok(None),
        }
    }
}

/// Says why this line cannot be edited or deleted. `is_named` is whether the user has given its id.
async fn objection(room: &Room, line: &Line, is_named: bool) -> Result<Option<String>, Problem> {
    if !is_named && line.future && is_forked(room).await? {
        let why = "since this computer's clock was wrong, it is not known which message is your latest: give its id";
        return Ok(Some(why.to_owned()));
    }
    if let Some(earlier) = &line.earlier {
        return Ok(Some(format!("this message was written in {earlier}: it can only be deleted, and only there")));
    }
    Ok(None)
}

/// Refuses to edit or delete the latest line without its id, unless a person means a line of their own.
fn check_unnamed(room: &RoomName, post: &Post, latest: &Line, policy: Policy) -> Result<(), Problem> {
    let is_script = !policy.is_person() && !may_be_person(policy);
    let why = if policy.asking == Asking::Never {
        "this run has posted no message here, and the latest may be a person's or another program's"
    } else if is_script {
        "a script needs --id: the latest message may be a person's or another program's"
    } else if latest.bot.is_some() {
        "the latest message is a bot's"
    } else {
        return Ok(());
    };
    let command = command_with_id(room, post, latest);
    let advice = format!("`{command}` chooses the latest, and `send --json` and `history --json` print ids");
    Err(Problem::new(Code::HeldBack, format!("nothing was changed, since {why}; {advice}")))
}

/// Returns the command for a shell that makes this edit or deletion of a line.
fn command_with_id(room: &RoomName, post: &Post, line: &Line) -> String {
    let id = line.key.id.short();
    let Post::Edit { text, .. } = post else { return format!("distchat delete {room} --id {id}") };
    // Shells differ in what these characters mean between double quotes.
    let needs_escapes = text.contains(|character: char| character.is_control() || "\"$`\\!%".contains(character));
    if needs_escapes || text.len() > MAX_REPEATED_TEXT_BYTES {
        return format!("distchat edit {room} --id {id} TEXT");
    }
    let end_of_options = if text.starts_with('-') { "-- " } else { "" };
    format!("distchat edit {room} --id {id} {end_of_options}\"{text}\"")
}

/// Whether the user's messages in this room have several branches, so that none is known to be the latest.
async fn is_forked(room: &Room) -> Result<bool, Problem> {
    // The user is the first in the list.
    Ok(room.members(1).await?.iter().any(|member| member.own && member.forked))
}
