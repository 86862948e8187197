//! Computes what a power cut can leave of a data directory.
//!
//! The model is as harsh as POSIX allows, sector by sector:
//! - Until a file is synced, any part of what was written to it may have reached the disk, in any order.
//! - Until a directory is synced, any number of the first changes to its names may have reached the disk.
//! - Everything that was synced is there.
//! - Sectors of 512 bytes are written whole or not at all.
//! - Shared memory is lost.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use super::trace::Step;

/// The unit that a disk writes whole or not at all, in bytes.
const SECTOR: u64 = 512;

/// The content of a directory: files with their bytes, and directories with `None`.
pub type Image = BTreeMap<PathBuf, Option<Vec<u8>>>;

/// A disk with a write cache: what is on the disk for certain, and the changes that may not be.
#[derive(Debug, Default)]
pub struct Cache {
    /// The synced content of each file, by the file's number.
    contents: Vec<Vec<u8>>,
    durable: BTreeMap<PathBuf, Inode>,
    /// The names that the program sees.
    names: BTreeMap<PathBuf, Inode>,
    open: BTreeMap<u64, (PathBuf, Inode)>,
    /// Changes that are not synced, in the order in which the program made them.
    pending: Vec<UnsyncedChange>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Inode {
    File(usize),
    Directory,
}

#[derive(Clone, Debug)]
enum UnsyncedChange {
    Write { content: usize, at: u64, bytes: Vec<u8> },
    Length { content: usize, length: u64 },
    Name { path: PathBuf, inode: Option<Inode> },
}

/// A power cut, described by which pending changes have reached the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// This many of the first changes, completely.
    First(usize),
    /// All changes before this one, and this many of its sectors.
    Torn(usize, u64),
    /// Nothing but this many sectors of this change.
    Alone(usize, u64),
    /// Each sector with a chance of about one in the second number. The first number is the seed.
    Random(u64, u64),
}

impl Cache {
    /// Applies a step of the trace.
    pub fn step(&mut self, step: &Step) {
        match step {
            Step::Printed(_) => {}
            Step::Open { file, path, created, emptied } => {
                if *created {
                    let inode = self.new_file();
                    self.name(path.clone(), Some(inode));
                }
                // If the path was there before the trace began, it is a directory.
                let inode = self.names.get(path).copied().unwrap_or(Inode::Directory);
                self.open.insert(*file, (path.clone(), inode));
                if *emptied && let Inode::File(content) = inode {
                    self.pending.push(UnsyncedChange::Length { content, length: 0 });
                }
            }
            Step::Write { file, at, bytes } => {
                let content = self.content(*file);
                self.pending.push(UnsyncedChange::Write { content, at: *at, bytes: bytes.clone() });
            }
            Step::Truncate { file, length } => {
                let content = self.content(*file);
                self.pending.push(UnsyncedChange::Length { content, length: *length });
            }
            Step::Sync { file } => self.sync(*file),
            Step::Rename { from, to } => {
                let inode = self.names.get(from).copied();
                self.name(to.clone(), inode);
                self.name(from.clone(), None);
            }
            Step::Unlink(path) => self.name(path.clone(), None),
            Step::Mkdir(path) => self.name(path.clone(), Some(Inode::Directory)),
        }
    }

    fn new_file(&mut self) -> Inode {
        self.contents.push(Vec::new());
        Inode::File(self.contents.len() - 1)
    }

    fn content(&self, file: u64) -> usize {
        match self.open.get(&file) {
            Some((_, Inode::File(content))) => *content,
            other => panic!("{other:?} is written to"),
        }
    }

    fn name(&mut self, path: PathBuf, inode: Option<Inode>) {
        put(&mut self.names, &path, inode);
        self.pending.push(UnsyncedChange::Name { path, inode });
    }

    fn sync(&mut self, file: u64) {
        let (path, inode) = self.open.get(&file).expect("what is synced is open").clone();
        for pending in std::mem::take(&mut self.pending) {
            let is_synced = match &pending {
                UnsyncedChange::Write { content, .. } | UnsyncedChange::Length { content, .. } => {
                    inode == Inode::File(*content)
                }
                UnsyncedChange::Name { path: name, .. } => inode == Inode::Directory && name.parent() == Some(&path),
            };
            if is_synced {
                apply(&mut self.contents, &mut self.durable, &pending);
            } else {
                self.pending.push(pending);
            }
        }
    }

    /// Returns all cuts except random ones, from nothing pending on the disk to all of it.
    pub fn cuts(&self) -> Vec<Cut> {
        let mut cuts = vec![Cut::First(0)];
        for (number, pending) in self.pending.iter().enumerate() {
            if let UnsyncedChange::Write { at, bytes, .. } = pending {
                for sectors in 1..sectors(*at, bytes.len()) {
                    cuts.extend([Cut::Torn(number, sectors), Cut::Alone(number, sectors)]);
                }
                cuts.push(Cut::Alone(number, u64::MAX));
            }
            cuts.push(Cut::First(number + 1));
        }
        cuts
    }

    /// Returns whether nothing is pending.
    pub fn is_clean(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns what is on the disk after the cut.
    pub fn after(&self, cut: Cut) -> Image {
        let mut contents = self.contents.clone();
        let mut names = self.durable.clone();
        let mut take = |pending: &UnsyncedChange| apply(&mut contents, &mut names, pending);
        match cut {
            Cut::First(count) => {
                for pending in self.pending.iter().take(count) {
                    take(pending);
                }
            }
            Cut::Torn(number, sectors) => {
                for pending in self.pending.iter().take(number) {
                    take(pending);
                }
                take(&torn(&self.pending[number], |sector| sector < sectors));
            }
            Cut::Alone(number, sectors) => take(&torn(&self.pending[number], |sector| sector < sectors)),
            Cut::Random(seed, one_in) => self.take_at_random(seed, one_in, take),
        }
        names
            .into_iter()
            .map(|(path, inode)| match inode {
                Inode::File(content) => (path, Some(contents[content].clone())),
                Inode::Directory => (path, None),
            })
            .collect()
    }

    /// Passes to `take` the pending changes that reach the disk in a [`Cut::Random`].
    fn take_at_random(&self, seed: u64, one_in: u64, mut take: impl FnMut(&UnsyncedChange)) {
        let mut random = Random(seed);
        let name_changes = self.pending.iter().filter(|pending| matches!(pending, UnsyncedChange::Name { .. })).count();
        let mut names_left = random.below(name_changes as u64 + 1);
        for pending in &self.pending {
            match pending {
                UnsyncedChange::Write { at, bytes, .. } => {
                    for number in 0..sectors(*at, bytes.len()) {
                        let survives = random.below(one_in) == 0;
                        if survives {
                            take(&torn(pending, |sector| sector == number));
                        }
                    }
                }
                UnsyncedChange::Length { .. } => {
                    let survives = random.below(one_in) == 0;
                    if survives {
                        take(pending);
                    }
                }
                UnsyncedChange::Name { .. } if names_left > 0 => {
                    names_left -= 1;
                    take(pending);
                }
                UnsyncedChange::Name { .. } => {}
            }
        }
    }
}

/// Writes the image into a directory.
pub fn restore(image: &Image, into: &Path) {
    for (path, content) in image {
        let path = into.join(path);
        // The power cut may have lost the directory of this file. Then the file is lost, too.
        if !path.parent().is_some_and(Path::is_dir) {
            continue;
        }
        let made = match content {
            Some(bytes) => fs::write(path, bytes),
            None => fs::create_dir(path),
        };
        made.expect("the scratch directory can be written");
    }
}

fn put(names: &mut BTreeMap<PathBuf, Inode>, path: &Path, inode: Option<Inode>) {
    match inode {
        Some(inode) => names.insert(path.to_owned(), inode),
        None => names.remove(path),
    };
}

fn apply(contents: &mut [Vec<u8>], names: &mut BTreeMap<PathBuf, Inode>, pending: &UnsyncedChange) {
    match pending {
        UnsyncedChange::Write { content, at, bytes } if !bytes.is_empty() => {
            let content = &mut contents[*content];
            let at = usize::try_from(*at).expect("a length");
            let end = at + bytes.len();
            if content.len() < end {
                content.resize(end, 0);
            }
            content[at..end].copy_from_slice(bytes);
        }
        UnsyncedChange::Write { .. } => {}
        UnsyncedChange::Length { content, length } => {
            contents[*content].resize(usize::try_from(*length).expect("a length"), 0);
        }
        UnsyncedChange::Name { path, inode } => put(names, path, *inode),
    }
}

/// Returns how many sectors a write touches.
fn sectors(at: u64, length: usize) -> u64 {
    (at + length as u64).div_ceil(SECTOR) - at / SECTOR
}

/// Returns the part of a write that lies in the sectors to keep, which must be adjacent. Sectors are counted from the
/// first that the write touches.
fn torn(pending: &UnsyncedChange, keep: impl Fn(u64) -> bool) -> UnsyncedChange {
    let UnsyncedChange::Write { content, at, bytes } = pending else { return pending.clone() };
    let kept: Vec<u64> = (0..sectors(*at, bytes.len())).filter(|sector| keep(*sector)).collect();
    let (Some(first), Some(last)) = (kept.first(), kept.last()) else {
        return UnsyncedChange::Write { content: *content, at: *at, bytes: Vec::new() };
    };
    let begin = |sector: u64| ((at / SECTOR + sector) * SECTOR).max(*at);
    let from = begin(*first);
    let to = begin(last + 1).min(at + bytes.len() as u64);
    let part = &bytes[(from - at) as usize..(to - at) as usize];
    UnsyncedChange::Write { content: *content, at: from, bytes: part.to_vec() }
}

/// SplitMix64. It takes a few lines, and gives the same numbers everywhere.
pub struct Random(pub u64);

impl Random {
    /// Returns the next number, which is below `end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(name: &str, number: u64) -> Step {
        Step::Open { file: number, path: name.into(), created: true, emptied: false }
    }

    fn write(file: u64, at: u64, bytes: &[u8]) -> Step {
        Step::Write { file, at, bytes: bytes.to_vec() }
    }

    fn cache(steps: &[Step]) -> Cache {
        let mut cache = Cache::default();
        cache.step(&Step::Open { file: 99, path: "".into(), created: false, emptied: false });
        for step in steps {
            cache.step(step);
        }
        cache
    }

    #[test]
    fn only_synced_data_is_certain_to_survive() {
        let written = [file("a", 1), write(1, 0, b"hello")];
        assert_eq!(cache(&written).after(Cut::First(0)), Image::new());
        let named = [&written[..], &[Step::Sync { file: 99 }]].concat();
        assert_eq!(cache(&named).after(Cut::First(0)), Image::from([("a".into(), Some(Vec::new()))]));
        let synced = [&named[..], &[Step::Sync { file: 1 }, write(1, 5, b" there")]].concat();
        assert_eq!(cache(&synced).after(Cut::First(0)), Image::from([("a".into(), Some(b"hello".to_vec()))]));
        assert_eq!(cache(&synced).after(Cut::First(1)), Image::from([("a".into(), Some(b"hello there".to_vec()))]));
        let renamed = [&synced[..], &[Step::Rename { from: "a".into(), to: "b".into() }]].concat();
        let names = |cut| cache(&renamed).after(cut).into_keys().collect::<Vec<_>>();
        assert_eq!(names(Cut::First(1)), [PathBuf::from("a")]);
        assert_eq!(names(Cut::First(3)), [PathBuf::from("b")]);
    }

    #[test]
    fn a_write_is_torn_between_sectors() {
        let cache = cache(&[file("a", 1), Step::Sync { file: 99 }, write(1, 500, &[1; 600])]);
        let torn = |sectors| cache.after(Cut::Torn(0, sectors))[Path::new("a")].clone().unwrap();
        assert_eq!([torn(0).len(), torn(1).len(), torn(2).len(), torn(3).len()], [0, 512, 1024, 1100]);
        assert_eq!(torn(1)[499..502], [0, 1, 1]);
        assert_eq!(cache.cuts().len(), 1 + 4 + 1 + 1);
    }
}
