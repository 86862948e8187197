//! Which line a post is about, if the user has not pointed at one.

use distchat_node::{BotName, Key, Line, Page, Post};

use crate::model::command::KEY_CHOSEN_LATER;
use crate::model::policy::Policy;
use crate::rpc::{Problem, Room};

/// How many lines are searched at once.
pub const LOOK_BACK: usize = 200;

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
    pub(crate) error_code: &'static str,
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
            error_code: "nothing-to-answer",
            past_participle: None,
        };
        match post {
            Post::Edit { .. } | Post::Retraction { .. } => Self {
                looks_further: true,
                // A line that an admin has hidden still fits. Its author may be deleting it just then, and must not hit the
                // line before it instead.
                fits: |line| line.is_by_user() && !line.is_retracted(),
                wanted: "message of yours that is not deleted",
                error_code: "nothing-to-change",
                past_participle: Some(if matches!(post, Post::Edit { .. }) { "changed" } else { "deleted" }),
                ..for_reply
            },
            Post::Pin { pinned: true, .. } => Self {
                looks_further: true,
                fits: |line| !line.body.is_deleted() && !line.future,
                wanted: "message that can be pinned",
                error_code: "nothing-to-change",
                past_participle: Some("pinned"),
                ..for_reply
            },
            Post::Pin { pinned: false, .. } => Self {
                among: Page::Pinned,
                fits: |line| line.pinned,
                wanted: "message that is pinned",
                error_code: "nothing-to-change",
                past_participle: Some("unpinned"),
                ..for_reply
            },
            _ => for_reply,
        }
    }

    /// Returns the default for a script. The script may have written a bot's line itself, so such lines fit, too.
    fn of_script(post: &Post) -> Self {
        let of_person = Self::of(post);
        if post.is_revision() { Self { fits: is_revisable, ..of_person } } else { of_person }
    }
}

/// Returns the line that a post is about: the one whose id begins with these digits, or else its [`DefaultTarget`].
pub(super) async fn find(room: &Room, post: &Post, id: Option<&str>, policy: Policy) -> Result<Line, Problem> {
    let is_person = policy.is_person_in_chat();
    let target = if is_person { DefaultTarget::of(post) } else { DefaultTarget::of_script(post) };
    let wanted = target.wanted;
    let code = target.error_code;
    let mut found = newest_that_fits(room, &target, id, is_person, &[]).await?;
    // A webhook may have posted since the script did. Somebody who types the command may mean that post, and is refused.
    let is_unsure = id.is_none() && found.as_ref().is_some_and(|line| may_be_of_another_bot(post, line));
    if is_unsure && !policy.is_person() {
        found = newest_before_webhooks(room, &target, post).await?.or(found);
    }
    let Some(line) = found else {
        let which = id.map(|id| format!(" and has the id {id}")).unwrap_or_default();
        return Err(Problem::new(code, format!("{} has no {wanted}{which}", room.name())));
    };
    match objection(room, post, &line, id.is_some()).await? {
        Some(why) => Err(Problem::new(code, why)),
        None => Ok(line),
    }
}

/// Returns the newest line that fits, apart from those of the room's webhooks. An edit that names a bot finds only a line
/// of that bot, which may be a webhook.
async fn newest_before_webhooks(room: &Room, target: &DefaultTarget, post: &Post) -> Result<Option<Line>, Problem> {
    // Without the list, no line is skipped, and the bot's line is refused.
    let mut hooks = room.client().hooks().await.unwrap_or_default();
    hooks.retain(|hook| hook.room == *room.name());
    let mut skipped_bots: Vec<BotName> = hooks.iter().filter_map(|hook| hook.name.parse().ok()).collect();
    skipped_bots.retain(|bot| !is_edit_by(post, bot));

    let hides_muted = false;
    let found = newest_that_fits(room, target, None, hides_muted, &skipped_bots).await?;
    let names_bot = matches!(post, Post::Edit { text, .. } if text.starts_with("[bot] "));
    Ok(found.filter(|line| line.bot.is_some() || !names_bot))
}

async fn newest_that_fits(
    room: &Room,
    target: &DefaultTarget,
    id: Option<&str>,
    hides_muted: bool,
    skipped_bots: &[BotName],
) -> Result<Option<Line>, Problem> {
    let is_meant = |line: &&Line| {
        let is_muted = hides_muted && line.muted;
        let has_id = id.is_none_or(|id| line.key.id.to_string().starts_with(id));
        let is_skipped = line.bot.as_ref().is_some_and(|bot| skipped_bots.contains(bot));
        (target.fits)(line) && !is_muted && !is_skipped && has_id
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

/// Says why a post must not be about this line. `is_named` is whether the user has given its id.
async fn objection(room: &Room, post: &Post, line: &Line, is_named: bool) -> Result<Option<String>, Problem> {
    if !post.is_revision() {
        return Ok(None);
    }
    if !is_named && line.future && is_forked(room).await? {
        let why = "since this computer's clock was wrong, it is not known which message is your latest: give its id";
        return Ok(Some(why.to_owned()));
    }
    if let Some(earlier) = &line.earlier {
        return Ok(Some(format!("this message was written in {earlier}: it can only be deleted, and only there")));
    }
    if !is_named && may_be_of_another_bot(post, line) {
        let verb = if matches!(post, Post::Edit { .. }) { "edit" } else { "delete" };
        let name = room.name();
        let id = line.key.id.short();
        return Ok(Some(format!(
            "nothing was changed, since the latest message is a bot's, and another program may have sent it: \
             `distchat {verb} {name} --id {id}` chooses it, and `distchat history {name} --json` has all ids"
        )));
    }
    Ok(None)
}

/// Whether a script would change a bot's line that need not be its own. Webhooks and other scripts write with the same key.
/// An edit that names the same bot leaves no doubt.
fn may_be_of_another_bot(post: &Post, line: &Line) -> bool {
    post.is_revision() && line.bot.as_ref().is_some_and(|bot| !is_edit_by(post, bot))
}

fn is_edit_by(post: &Post, bot: &BotName) -> bool {
    matches!(post, Post::Edit { text, .. } if text.starts_with(&bot.prefix()))
}

/// Whether the user's messages in this room have several branches, so that none is known to be the latest.
async fn is_forked(room: &Room) -> Result<bool, Problem> {
    // The user is the first in the list.
    Ok(room.members(1).await?.iter().any(|member| member.own && member.forked))
}
