//! Finds the files of a room that a user means by names, ids and patterns.

use std::collections::BTreeSet;
use std::path::{PathBuf, is_separator};

use distchat_crdt::file::safe_name;
use distchat_node::{AuthorId, Code, FileStatus, RoomName, SharedFile};
use unicode_normalization::UnicodeNormalization;

use super::paths;
use super::pattern::{Pattern, fold};
use crate::features::private::via::gaps;
use crate::rpc::{Problem, Room};

/// How many of a room's newest files are searched.
const MAX_SEARCHED: usize = 100_000;
/// How many similar names are offered for one that is not found.
const SUGGESTED_NAMES: usize = 3;
/// How many ids are offered for a name that several files have.
const SUGGESTED_IDS: usize = 10;
/// A shorter word is never taken for the start of an id.
const MIN_ID_DIGITS: usize = 8;
/// The forms in which names are compared, the strictest first.
const FORMS: [fn(&str) -> String; 3] = [|name| name.nfc().collect(), fold, without_accents];

/// The files of a room, the newest first.
pub struct Listing {
    room: RoomName,
    own_author: AuthorId,
    files: Vec<ListedFile>,
}

struct ListedFile {
    status: FileStatus,
    /// The file's name in each of the [`FORMS`].
    forms: [String; 3],
}

/// The files that a user has asked for.
#[derive(Debug, Default)]
pub struct RequestedFiles {
    pub files: Vec<FileStatus>,
    /// Whether the user gave several names, a pattern or `--all`, even if only one file matches.
    pub is_several: bool,
    /// Whether the user gave a pattern or `--all`, which take every version of a name.
    pub takes_versions: bool,
}

/// The argument of `/get`.
#[derive(Debug, Default)]
pub(crate) struct GetArguments {
    pub(crate) wanted: RequestedFiles,
    pub(crate) folder: Option<PathBuf>,
    pub(crate) extracts: bool,
}

/// Looks something up among the files of a room, on a thread that may block.
pub async fn among<T: Send + 'static>(
    room: &Room,
    find: impl FnOnce(&Listing) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let files = room.files(MAX_SEARCHED).await?;
    let own_author = room.own_author();
    let name = room.name().clone();
    let with_forms = |status: FileStatus| {
        let forms = FORMS.map(|form| form(&status.file.name));
        ListedFile { status, forms }
    };
    let search = move || find(&Listing { room: name, own_author, files: files.into_iter().map(with_forms).collect() });
    let mut problem = match super::blocking(search).await {
        Err(problem) if problem.code == Code::NoSuchFile => problem,
        found => return found,
    };
    if let Some(notice) = missing_days(room).await? {
        problem.message += &format!("; {notice}");
    }
    Err(problem)
}

/// Says of which days a room may lack messages, and so files.
pub async fn missing_days(room: &Room) -> Result<Option<String>, Problem> {
    let open = Box::pin(gaps::of(room.client(), room.name())).await?;
    Ok(gaps::notice(&open))
}

impl Listing {
    /// Finds the files that these words mean.
    ///
    /// Without words, `all` means every file. With neither, the newest file by somebody else is meant, or else the newest own.
    pub fn wanted(&self, words: &[String], all: bool) -> Result<RequestedFiles, Problem> {
        let mut wanted = RequestedFiles { files: Vec::new(), is_several: all || words.len() > 1, takes_versions: all };
        if words.is_empty() {
            let files = prefer_current_room(self.all().collect());
            let newest_by_others = files.iter().find(|status| status.file.author != self.own_author);
            let newest = newest_by_others.or(files.first()).copied();
            let newest = newest.ok_or_else(|| Problem::new(Code::NoSuchFile, format!("{} has no files", self.room)))?;
            wanted.files = if all { files.into_iter().cloned().collect() } else { vec![newest.clone()] };
        }
        for word in words {
            if let Some(status) = self.named(word)? {
                wanted.files.push(status.clone());
                continue;
            }
            let matching = self.matching(word);
            if matching.is_empty() {
                return Err(self.missing(word));
            }
            wanted.files.extend(matching);
            wanted.is_several = true;
            wanted.takes_versions = true;
        }
        remove_duplicates(&mut wanted.files);
        Ok(wanted)
    }

    /// Finds the one file with this name or id.
    pub(crate) fn one(&self, word: &str) -> Result<SharedFile, Problem> {
        Ok(self.named(word)?.ok_or_else(|| self.missing(word))?.file.clone())
    }

    /// Reads the argument of `/get`: options, names, and perhaps a folder. A name with spaces needs no quotes. Blocks.
    pub(crate) fn read(&self, text: &str) -> Result<GetArguments, Problem> {
        let mut typed = GetArguments::default();
        let mut words = Vec::new();
        let mut all = false;
        let mut rest = text.trim();
        // The loop would take an option after the folder for a part of the folder's name.
        if let Some(start) = rest.strip_suffix(" --extract") {
            rest = start.trim_end();
            typed.extracts = true;
        }
        let is_known = |word: &str| !self.candidates(word).is_empty() || !self.matching(word).is_empty();
        // A path with no name before it counts as the folder only if it exists. Otherwise it is probably a file's name.
        let is_lone_folder = |text: &str, folder: &PathBuf| paths::is_place(text) && folder.is_dir();
        while !rest.is_empty() {
            let (word, mut after) = paths::raw_word(rest);
            let has_chosen_files = all || !words.is_empty();
            if word == "--all" {
                all = true;
            } else if word == "--extract" {
                typed.extracts = true;
            } else if let Some(folder) = target_folder(rest)
                && (has_chosen_files || is_lone_folder(rest, &folder))
            {
                typed.folder = Some(folder);
                after = "";
            } else if let Some((name, end)) = paths::prefixes(rest).find(|(start, _)| is_known(start)) {
                words.push(name.to_owned());
                after = end;
            } else if is_known(&word) {
                words.push(word);
            } else {
                return Err(self.missing(rest));
            }
            rest = after.trim_start();
        }
        if all && !words.is_empty() {
            return Err(Problem::new(Code::Usage, "give either names or --all"));
        }
        Ok(GetArguments { wanted: self.wanted(&words, all)?, ..typed })
    }

    fn all(&self) -> impl Iterator<Item = &FileStatus> {
        self.files.iter().map(|file| &file.status)
    }

    fn matching(&self, word: &str) -> Vec<FileStatus> {
        let Some(pattern) = Pattern::in_word(word) else { return Vec::new() };
        let matching = self.all().filter(|status| pattern.matches(&status.file.name));
        prefer_current_room(matching.collect()).into_iter().cloned().collect()
    }

    /// Finds the newest file with this name, or with an id that begins with these digits.
    fn named(&self, word: &str) -> Result<Option<&FileStatus>, Problem> {
        let found = prefer_current_room(self.candidates(word));
        let Some((newest, older)) = found.split_first() else { return Ok(None) };
        // Anybody can share other content under the same name, so the newest file must not win silently.
        if older.iter().any(|other| other.file.author != newest.file.author && other.file.root != newest.file.root) {
            let ids: Vec<String> = found.iter().take(SUGGESTED_IDS).map(|status| status.file.key.id.short()).collect();
            let why = format!("several people have shared a file {word}: give one of the ids {}", ids.join(", "));
            return Err(Problem::new(Code::AmbiguousFile, why));
        }
        Ok(Some(newest))
    }

    /// Returns the files that a word names: by their id, or else by the strictest of the [`FORMS`] that finds any.
    fn candidates(&self, word: &str) -> Vec<&FileStatus> {
        let digits = word.to_lowercase();
        if digits.len() >= MIN_ID_DIGITS && digits.chars().all(|c| c.is_ascii_hexdigit()) {
            let by_id: Vec<_> =
                self.all().filter(|status| status.file.key.id.to_string().starts_with(&digits)).collect();
            if !by_id.is_empty() {
                return by_id;
            }
        }
        let bare = word.trim_end_matches('/');
        let mut names = vec![word.to_owned()];
        if !bare.is_empty() && !bare.contains(['/', '\\', '*', '?']) {
            // The names that the sender's file, or folder, got in the room.
            names.extend([safe_name(bare), safe_name(&format!("{bare}.tar"))]);
        }
        for name in &names {
            for (index, form) in FORMS.iter().enumerate() {
                let name = form(name);
                let same = self.files.iter().filter(|file| file.forms.get(index) == Some(&name));
                let found: Vec<_> = same.map(|file| &file.status).collect();
                if !found.is_empty() {
                    return found;
                }
            }
        }
        Vec::new()
    }

    fn missing(&self, word: &str) -> Problem {
        let fragment = without_accents(word);
        let mut names = BTreeSet::new();
        for file in &self.files {
            let [.., unaccented] = &file.forms;
            if unaccented.contains(&fragment) {
                names.insert(file.status.file.name.clone());
            }
        }
        let suggestion = if names.is_empty() {
            String::new()
        } else {
            format!(
                ", but it has {}",
                crate::base::enumeration::join_first(names.into_iter().collect(), SUGGESTED_NAMES)
            )
        };
        Problem::new(Code::NoSuchFile, format!("{} has no file {word}{suggestion}; `files` lists them", self.room))
    }
}

/// Keeps only the first of the files that have the same name and content.
fn remove_duplicates(files: &mut Vec<FileStatus>) {
    let mut seen = BTreeSet::new();
    for status in std::mem::take(files) {
        let is_new = seen.insert((status.file.name.clone(), status.file.root));
        if is_new {
            files.push(status);
        }
    }
}

/// Leaves out the files of earlier rooms, unless there are no others. Scripts written for releases that did not list
/// those files then get the same result.
fn prefer_current_room(mut files: Vec<&FileStatus>) -> Vec<&FileStatus> {
    if files.iter().any(|status| status.earlier.is_none()) {
        files.retain(|status| status.earlier.is_none());
    }
    files
}

/// Reads the end of `/get` as the folder to save into. It must exist or have a separator, so that a mistyped name of a
/// file does not become a new folder. Blocks.
fn target_folder(text: &str) -> Option<PathBuf> {
    let (word, after) = paths::word(text);
    let whole = if after.is_empty() { word.clone() } else { paths::expand(text) };
    let is_path = word.to_string_lossy().contains(is_separator);
    (whole.is_dir() || is_path).then_some(whole)
}

fn without_accents(name: &str) -> String {
    let combining_accents = '\u{300}'..='\u{36f}';
    fold(name).nfd().filter(|c| !combining_accents.contains(c)).collect()
}
