//! Writes what describes a whole export: its first page, the same as JSON, and the style sheet. Blocks.

use distchat_node::{Role, Team, TeamMember};
use serde_json::{Value, json};

use super::destination::{INDEX, Output, append};
use super::html::{self, escaped};
use super::pages::ExportedRoom;
use super::summary::LeftOut;
use crate::base::clock::{self, Clock};
use crate::base::escape;
use crate::base::plural::count;
use crate::rpc::Problem;

pub(super) fn write(output: &Output, team: &Team, rooms: &[ExportedRoom], left_out: &LeftOut) -> Result<(), Problem> {
    let members: Value = team.members.iter().map(member_json).collect();
    let time = clock::rfc3339(clock::now_millis());
    let described = json!({"team": team.name, "time": time, "members": members, "rooms": rooms, "left_out": left_out});
    output.write(|root| {
        append(&root.join("style.css"), include_str!("style.css"))?;
        append(&root.join("team.json"), &format!("{}\n", escape::json(described.to_string())))?;
        append(&root.join(INDEX), &first_page(team, rooms, left_out))
    })
}

fn member_json(member: &TeamMember) -> Value {
    json!({"author": member.person.author, "nick": member.person.nick, "role": member.role})
}

fn first_page(team: &Team, rooms: &[ExportedRoom], left_out: &LeftOut) -> String {
    let now = jiff::ZonedDateTime::now();
    let zone = now.time_zone().iana_name().unwrap_or("the exporting computer");
    let mut page = html::head(&team.name, "");
    page += &format!("<main>\n<h1><bdi>{}</bdi></h1>\n", escaped(&team.name));
    page += &format!(
        "<small>Exported from DistributedChat on {}. Times are those of {}.</small>\n",
        clock::day(now.date()),
        escaped(zone)
    );
    page += "<h2>Rooms</h2>\n";
    page.extend(rooms.iter().map(room_html));
    page += &list("Members", team.members.iter().map(member_html).collect());
    page += &list("Left out", left_out.phrases().iter().map(|phrase| escaped(phrase)).collect());
    page + "</main>\n"
}

/// The items are HTML. Without any, there is no heading either.
fn list(heading: &str, items: Vec<String>) -> String {
    if items.is_empty() {
        return String::new();
    }
    format!("<h2>{heading}</h2>\n<ul><li>{}</li></ul>\n", items.join("</li>\n<li>"))
}

fn member_html(member: &TeamMember) -> String {
    let role = match member.role {
        Role::Owner => "owner",
        Role::Admin => "admin",
        _ => "",
    };
    let name = member.person.nick.clone().unwrap_or_else(|| member.person.author.short());
    format!("<bdi>{}</bdi> <small>{role}</small>", escaped(&name))
}

fn room_html(room: &ExportedRoom) -> String {
    let folder = html::address(&room.folder);
    let mut facts = vec![count(room.messages, "message"), count(room.files, "file")];
    let has_title = room.heading() != room.room.as_str();
    if has_title && room.private.is_none() {
        facts.insert(0, escaped(room.room.as_str()));
    }
    if room.archived {
        facts.push("archived".to_owned());
    }
    let mut section = format!(
        r#"<section><h3><a href="{folder}/pages/1.html"><bdi>{}</bdi></a></h3><small>{}</small>"#,
        escaped(room.heading()),
        facts.join(" · ")
    );
    section += &room.private_mark();
    if let Some(topic) = &room.topic {
        section += &html::formatted(topic);
    }
    if room.page_starts.len() > 1 {
        section += &format!("<details><summary>{} pages, by date</summary><ol>", room.page_starts.len());
        for (index, start) in room.page_starts.iter().enumerate() {
            let time = Clock::local().date_time(start.time.millis());
            section += &format!(r#"<li><a href="{folder}/pages/{}.html">{time}</a></li>"#, index + 1);
        }
        section += "</ol></details>";
    }
    section + "</section>\n"
}
