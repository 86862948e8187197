//! Writes the folder of one room: its numbered pages, a page for each thread, and its JSON lines. Everything here blocks.

use std::io;
use std::path::{Path, PathBuf};

use distchat_crdt::file::safe_name;
use distchat_node::{Key, Person, PrivateTeamRoom, RoomName, Team};
use jiff::civil::Date;
use serde::Serialize;

use super::destination::{INDEX, Output, append};
use super::entry::{Entry, Names, thread_path};
use super::html::{self, escaped};
use crate::base::clock::{self, Clock};
use crate::base::escape::visible;
use crate::base::system::owner_only;
use crate::features::files::part::with_free_name;
use crate::features::team::report::names;
use crate::rpc::Problem;

/// A page ends at either limit, so that a browser opens it at once.
const PAGE_LINES: usize = 1_000;
const PAGE_BYTES: usize = 1 << 20;
/// The size at which a thread's page ends. The rest of the thread is only on the room's pages.
const THREAD_BYTES: u64 = 4 << 20;
/// Leads from a page of a room or a thread to the export's folder.
const ROOT: &str = "../../../";
const JSON_LINES: &str = "messages.jsonl";
/// The list of the shared files that the export lacks.
pub(super) const MISSING_FILES: &str = "missing-files.txt";

/// Whom a private room or a group message is for.
#[derive(Serialize)]
pub(super) struct PrivateReaders {
    pub(super) group: bool,
    members: Vec<Person>,
    former: Vec<Person>,
}

impl PrivateReaders {
    fn of(room: &PrivateTeamRoom) -> Self {
        Self { group: room.is_group, members: room.members.clone(), former: room.former.clone() }
    }

    /// The result is raw.
    fn describe(&self) -> String {
        let kind = if self.group { "Group message" } else { "Private room" };
        let mut text = format!("{kind} of {}", names(&self.members));
        if !self.former.is_empty() {
            text += &format!("; formerly also {}", names(&self.former));
        }
        text
    }
}

/// What the export has of a room.
#[derive(Serialize)]
pub(super) struct ExportedRoom {
    pub(super) room: RoomName,
    title: Option<String>,
    pub(super) topic: Option<String>,
    pub(super) archived: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) private: Option<PrivateReaders>,
    /// Relative to the export's folder. Empty until [`RoomWriter::begin`] has created it.
    pub(super) folder: String,
    pub(super) messages: u64,
    pub(super) files: u64,
    /// The first line of each page.
    #[serde(skip)]
    pub(super) page_starts: Vec<Key>,
}

impl ExportedRoom {
    pub(super) fn new(team: &Team, room: &RoomName, topic: Option<String>) -> Self {
        Self {
            room: room.clone(),
            title: team.titles.get(room).cloned(),
            topic,
            archived: team.archived.contains(room),
            private: team.private_rooms.iter().find(|private| private.room == *room).map(PrivateReaders::of),
            folder: String::new(),
            messages: 0,
            files: 0,
            page_starts: Vec::new(),
        }
    }

    pub(super) fn heading(&self) -> &str {
        self.title.as_deref().unwrap_or(self.room.as_str())
    }

    /// Returns the HTML that marks a private room or a group message. It is empty for any other room.
    pub(super) fn private_mark(&self) -> String {
        match &self.private {
            Some(readers) => format!("<p>🔒 <bdi>{}</bdi></p>\n", escaped(&readers.describe())),
            None => String::new(),
        }
    }

    /// Returns the address of a line that has been added, from a page of the room or of a thread.
    fn link_to(&self, key: Key) -> String {
        // A line from before the first page was left out, and its link leads to page 1.
        let number = self.page_starts.partition_point(|start| *start <= key).max(1);
        format!("../pages/{number}.html#{}", key.id)
    }
}

/// The page that is being filled.
#[derive(Default)]
struct OpenPage {
    html: String,
    lines: usize,
    /// The day of its last line.
    day: Option<Date>,
}

pub(super) struct RoomWriter {
    output: Output,
    folder: PathBuf,
    room: ExportedRoom,
    names: Names,
    page: OpenPage,
}

impl RoomWriter {
    pub(super) fn begin(output: Output, mut room: ExportedRoom, names: Names) -> Result<Self, Problem> {
        let folder = output.write(|root| {
            owner_only::folder().recursive(true).create(root.join("rooms"))?;
            // `safe_name` may give two rooms the same name, so the second gets a number.
            room.folder = with_free_name(&safe_name(room.room.as_str()), |name| {
                let relative = format!("rooms/{name}");
                owner_only::folder().create(root.join(&relative))?;
                Ok(relative)
            })?;
            let folder = root.join(&room.folder);
            for name in ["pages", "threads", "files"] {
                owner_only::folder().create(folder.join(name))?;
            }
            append(&folder.join(JSON_LINES), "")?;
            Ok(folder)
        })?;
        Ok(Self { output, folder, room, names, page: OpenPage::default() })
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Adds lines, which follow those that were added before.
    pub(super) fn add(&mut self, entries: &[Entry]) -> Result<(), Problem> {
        let output = self.output.clone();
        output.write(|root| {
            let mut json_lines = String::new();
            for entry in entries {
                json_lines += &entry.json(&self.room.room, &self.names)?;
                json_lines.push('\n');
                self.add_to_pages(entry)?;
                self.note_file(entry, root)?;
                self.room.messages += 1;
            }
            append(&self.folder.join(JSON_LINES), &json_lines)
        })
    }

    pub(super) fn finish(mut self) -> Result<ExportedRoom, Problem> {
        if self.room.messages == 0 {
            self.page.html += "<h2>No messages</h2>";
        }
        self.output.write(|_| self.write_page(None))?;
        Ok(self.room)
    }

    fn add_to_pages(&mut self, entry: &Entry) -> io::Result<()> {
        let key = entry.line.key;
        let is_full = self.page.lines >= PAGE_LINES || self.page.html.len() >= PAGE_BYTES;
        if is_full {
            let next_number = self.room.page_starts.len() + 1;
            self.write_page(Some(next_number))?;
            self.page = OpenPage::default();
        }
        if self.page.lines == 0 {
            self.room.page_starts.push(key);
        }
        let day = Clock::local().date(key.time.millis());
        if self.page.day != Some(day) {
            self.page.day = Some(day);
            self.page.html += &format!("<h2 class=\"day\">{}</h2>\n", clock::day(day));
        }
        let article = entry.html(&self.names, |target| self.room.link_to(target));
        self.page.html += &article;
        self.page.lines += 1;
        match entry.thread() {
            Some(first) => self.add_to_thread(first, key, &article),
            None => Ok(()),
        }
    }

    /// A thread may go on after years, so it is collected in its file and not in memory.
    fn add_to_thread(&self, first: Key, key: Key, article: &str) -> io::Result<()> {
        let path = self.folder.join(thread_path(first));
        let size = path.metadata().map_or(0, |file| file.len());
        if size >= THREAD_BYTES {
            return Ok(());
        }
        let in_room = self.room.link_to(key);
        let mut text = String::new();
        if size == 0 {
            let title = format!("A thread in {}", self.room.heading());
            text += &page_start(&title, &format!(r#"<a href="{in_room}">Back to the room</a>"#));
            // `</main>` is never written, since more replies may be appended. Browsers supply it.
            text += "<main class=\"thread\">\n";
            text += &self.room.private_mark();
        }
        text += article;
        if size + text.len() as u64 >= THREAD_BYTES {
            text += &format!(r#"<p><a href="{in_room}">Later replies are in the room</a></p>"#);
        }
        append(&path, &text)
    }

    /// Writes the open page. `next` is the number of the page that follows it.
    fn write_page(&self, next: Option<usize>) -> io::Result<()> {
        // An empty room has one page, too.
        let number = self.room.page_starts.len().max(1);
        let mut links = String::new();
        if number > 1 {
            links += &format!(r#"<a rel="prev" href="{}.html">← Older</a>"#, number - 1);
        }
        links += &format!("<small>Page {number}</small>");
        if let Some(next) = next {
            links += &format!(r#"<a rel="next" href="{next}.html">Newer →</a>"#);
        }
        let mark = self.room.private_mark();
        let text = format!("{}<main>\n{mark}{}</main>\n", page_start(self.room.heading(), &links), self.page.html);
        append(&self.folder.join(format!("pages/{number}.html")), &text)
    }

    /// Counts the line's file, if it was saved. Otherwise adds it to [`MISSING_FILES`].
    fn note_file(&mut self, entry: &Entry, root: &Path) -> io::Result<()> {
        let Some(status) = entry.line.body.file() else { return Ok(()) };
        let Some(problem) = &entry.file_problem else {
            self.room.files += 1;
            return Ok(());
        };
        let time = Clock::local().date_time(entry.line.key.time.millis());
        let row = format!("{}  {time}  {}  {}: {problem}", self.room.room, entry.line.nick, status.file.name);
        append(&root.join(MISSING_FILES), &format!("{}\n", visible(&row)))
    }
}

/// Returns a page up to the end of its navigation bar. `links` is HTML.
fn page_start(title: &str, links: &str) -> String {
    let head = html::head(title, ROOT);
    format!("{head}<nav><a href=\"{ROOT}{INDEX}\">All rooms</a><h1><bdi>{}</bdi></h1>{links}</nav>\n", escaped(title))
}
