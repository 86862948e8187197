//! Links between the documents resolve, the pages that source files name exist, and the guide stays short.

use std::{
    fs,
    path::{Path, PathBuf},
};

use distchat_tests::binary::workspace;

/// Returns the project's text files below a folder, with their contents. What tools put there is left out.
fn texts(folder: &Path) -> Vec<(PathBuf, String)> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let own = paths.filter(|path| ![".git", "target", "node_modules"].iter().any(|name| path.ends_with(name)));
    own.flat_map(|path| match fs::read_to_string(&path) {
        Ok(text) => vec![(path, text)],
        Err(_) if path.is_dir() && !path.is_symlink() => texts(&path),
        Err(_) => Vec::new(),
    })
    .collect()
}

/// Returns a document without its code blocks.
fn prose(document: &str) -> String {
    document.split("\n```").step_by(2).collect()
}

/// Tells whether a heading of the document has this anchor, by GitHub's rule.
fn has_anchor(document: &str, anchor: &str) -> bool {
    prose(document).lines().filter(|line| line.starts_with('#')).any(|heading| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.replace(|c: char| !c.is_alphanumeric() && c != '-' && c != '_', "") == anchor
    })
}

#[test]
fn relative_links_and_anchors_resolve() {
    let mut checked = 0;
    let mut broken = Vec::new();
    for (path, text) in texts(workspace()).iter().filter(|(path, _)| path.extension().is_some_and(|end| end == "md")) {
        let prose = prose(text);
        let links = prose.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.parent().unwrap().join(file) };
            let has_place = anchor.is_empty() || fs::read_to_string(&target).is_ok_and(|to| has_anchor(&to, anchor));
            if !target.exists() || !has_place {
                broken.push(format!("{}: {link}", path.display()));
            }
            checked += 1;
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
    assert!(checked > 100, "only {checked} links");
}

#[test]
#[ignore = "slow"]
fn pages_named_in_source_files_exist() {
    for (path, text) in texts(workspace()) {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"/._-".contains(c));
        let names = words.map(|word| word.trim_matches(['.', '/']));
        for page in names.filter(|name| name.starts_with("docs/") && name.ends_with(".md")) {
            assert!(workspace().join(page).exists(), "{} names {page}", path.display());
        }
    }
}

#[test]
fn pages_of_the_guide_lead_to_their_reference() {
    let pages = "chat connecting devices files install private profile relay";
    for page in pages.split(' ') {
        let text = fs::read_to_string(workspace().join(format!("docs/guide/{page}.md"))).expect(page);
        assert!(text.contains(&format!("(../reference/{page}.md)")), "{page}");
    }
}

#[test]
fn guide_is_short_and_every_page_is_in_an_index() {
    let [guide, reference] = ["docs/guide", "docs/reference"].map(|folder| texts(&workspace().join(folder)));
    let words: usize = guide.iter().map(|(_, text)| text.split_whitespace().count()).sum();
    assert!(words <= 10_000, "the guide has {words} words: move details to the reference");
    let is_page = |(path, _): &&(PathBuf, String)| !path.ends_with("README.md");
    for (path, _) in guide.iter().chain(&reference).filter(is_page) {
        let index = fs::read_to_string(path.with_file_name("README.md")).unwrap();
        assert!(index.contains(&format!("({})", path.file_name().unwrap().display())), "no index has {path:?}");
    }
    for (path, text) in guide.iter().filter(is_page) {
        assert!(text.lines().take(8).any(|line| line == "```sh"), "{path:?} does not begin with commands");
    }
}
