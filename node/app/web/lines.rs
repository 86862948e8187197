//! The lines of a transcript as the page shows them. Raw messages never reach a browser: they contain the room's id.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use distchat_node::{AuthorId, FILE_MARK, FileStatus, Form, Key, Message, Reaction};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::client::rpc::{Problem, Room};
use crate::process::escape::{visible, visible_start};

/// A key in hex, which sorts like the key. JavaScript's numbers cannot hold its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct HexKey(pub(super) Key);

impl From<HexKey> for String {
    fn from(HexKey(key): HexKey) -> Self {
        HEXLOWER.encode(&key.to_bytes())
    }
}

impl TryFrom<String> for HexKey {
    type Error = &'static str;

    fn try_from(hex: String) -> Result<Self, Self::Error> {
        let bytes = HEXLOWER.decode(hex.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        bytes.map(|bytes| Self(Key::from_bytes(&bytes))).ok_or("a key has 80 hex digits")
    }
}

/// Makes visible what could reorder or hide text. Line breaks and tabs stay.
pub(super) fn plain(text: &str) -> String {
    let part = |part: &str| match part.strip_suffix(['\n', '\t']) {
        Some(start) => format!("{}{}", visible(start), part.get(start.len()..).unwrap_or_default()),
        None => visible(part).into_owned(),
    };
    text.split_inclusive(['\n', '\t']).map(part).collect()
}

/// Returns a line without what has to be looked up.
pub(super) fn bare(line: &Message) -> Value {
    json!({
        "key": HexKey(line.key), "author": line.author, "nick": visible(&line.nick), "ambiguous": line.nick_shared,
        "time": line.time.millis(), "text": plain(&line.text), "action": line.form == Form::Action,
        "delay": line.delay.map(|delay| delay.as_secs()),
    })
}

/// Returns lines with their quotes, reactions and files.
pub(super) async fn render(room: &Room, lines: &[Message]) -> Result<Vec<Value>, Problem> {
    if lines.is_empty() {
        return Ok(Vec::new());
    }
    let keys: Vec<Key> = lines.iter().map(|line| line.key).collect();
    let (edited, reactions) = tokio::try_join!(Box::pin(room.edited(lines)), Box::pin(room.reactions(keys)))?;
    let may_be_file = |line: &&Message| line.text.starts_with(FILE_MARK) || edited.contains(&line.key);
    let candidates: Vec<Key> = lines.iter().filter(may_be_file).map(|line| line.key).collect();
    let files = if candidates.is_empty() { Vec::new() } else { room.files_among(candidates).await? };
    let mut rendered = Vec::new();
    for line in lines {
        let reply = match line.form {
            Form::Reply(to) => Some(quote(to, one(room, to).await?)),
            Form::Text | Form::Action => None,
        };
        let file = files.iter().find(|status| status.file.key == line.key).map(file);
        let more = [
            ("edited", json!(edited.contains(&line.key))),
            ("reactions", grouped(&reactions, line.key)),
            ("reply", json!(reply)),
            ("file", json!(file)),
        ];
        let mut object = bare(line);
        object
            .as_object_mut()
            .into_iter()
            .for_each(|object| object.extend(more.clone().map(|(name, value)| (name.into(), value))));
        rendered.push(object);
    }
    Ok(rendered)
}

/// Returns the line with this key, if it is here.
pub(super) async fn one(room: &Room, key: Key) -> Result<Option<Message>, Problem> {
    Ok(room.messages_before(key.next(), 1).await?.pop().filter(|line| line.key == key))
}

fn quote(key: Key, quoted: Option<Message>) -> Value {
    let nick = quoted.as_ref().map(|line| visible(&line.nick));
    let text = quoted.as_ref().map(|line| visible_start(line.text.lines().next().unwrap_or_default(), 200));
    json!({"key": HexKey(key), "nick": nick, "text": text})
}

fn file(FileStatus { file, state, .. }: &FileStatus) -> Value {
    json!({"name": visible(&file.name), "size": file.size, "type": file.media_type, "caption": plain(&file.caption), "status": state})
}

/// Returns the emoji of a line, the oldest first, each with its authors.
fn grouped(reactions: &[Reaction], to: Key) -> Value {
    let mut groups = BTreeMap::<&str, (Key, Vec<AuthorId>)>::new();
    for reaction in reactions.iter().filter(|reaction| reaction.to == to && !reaction.emoji.is_empty()) {
        groups.entry(&reaction.emoji).or_insert((reaction.key, Vec::new())).1.push(reaction.author);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, (first, _))| *first);
    groups
        .into_iter()
        .map(|(emoji, (_, authors))| json!({"emoji": visible_start(emoji, 12), "authors": authors}))
        .collect()
}
