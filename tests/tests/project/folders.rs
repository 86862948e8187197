//! The source trees keep their shape: imports point one way, and no folder grows beyond an overview.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use distchat_tests::binary::workspace;

/// The folders of a crate, from the top. A folder imports only from those in later groups.
type Layers = &'static [&'static [&'static str]];

const LIBRARY: Layers =
    &[&["node", "relay"], &["files"], &["room"], &["account", "net", "store"], &["model"], &["util"]];
const CLIENT: Layers = &[&["output"], &["execute"], &["model"], &["features"], &["rpc"], &["base"]];
const MAX_FILES: usize = 20;

/// A path from the crate's root.
type Module = Vec<String>;

fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let all = entries.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] });
    all.filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect()
}

/// Collects the paths that begin at `text`, with braces expanded. Returns the rest of the text.
fn expand<'a>(mut text: &'a str, mut path: Module, found: &mut Vec<Module>) -> &'a str {
    loop {
        if let Some(list) = text.trim_start().strip_prefix('{') {
            text = list;
            while !text.trim_start().starts_with('}') {
                text = expand(text, path.clone(), found);
                text = text[text.find([',', '}']).unwrap()..].trim_start_matches(',');
            }
            return &text.trim_start()[1..];
        }
        text = text.trim_start();
        let (name, rest) = text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap());
        match name {
            "crate" => path.clear(),
            "super" => {
                path.pop();
            }
            "self" => {}
            name => path.push(name.to_owned()),
        }
        let Some(rest) = rest.strip_prefix("::") else {
            found.push(path);
            return rest;
        };
        text = rest;
    }
}

/// Returns each module of a tree with each path that it names outside of comments and tests.
fn imports(tree: &Path) -> Vec<(Module, Module)> {
    let mut imports = Vec::new();
    for file in sources(tree) {
        let relative = file.strip_prefix(tree).unwrap().with_extension("");
        let parts = relative.iter().map(|part| part.to_str().unwrap().to_owned());
        let module: Module = parts.filter(|part| !["mod", "lib", "main"].contains(&&**part)).collect();
        if module.is_empty() || module.iter().any(|part| part.contains("test")) {
            continue;
        }
        let source = fs::read_to_string(&file).unwrap();
        let code = source.lines().take_while(|line| !line.ends_with("mod tests {"));
        let code: String =
            code.filter(|line| !line.trim_start().starts_with("//")).flat_map(|line| [line, "\n"]).collect();
        let starts = code.match_indices("crate::").chain(code.match_indices("super::"));
        let mut found = Vec::new();
        for (at, _) in starts {
            let is_inside_path = code[..at].ends_with(':');
            let is_visibility = code[..at].ends_with("(in ");
            if !is_inside_path && !is_visibility {
                expand(&code[at..], module.clone(), &mut found);
            }
        }
        imports.extend(found.into_iter().map(|path| (module.clone(), path)));
    }
    assert!(imports.len() > 50, "only {} imports in {}", imports.len(), tree.display());
    imports
}

fn check_layers(tree: &str, layers: Layers) {
    let layer = |path: &Module| layers.iter().position(|group| group.contains(&&*path[0]));
    for (from, to) in imports(&workspace().join(tree)) {
        let is_below = match (layer(&from), layer(&to)) {
            (Some(importer), Some(imported)) => importer < imported,
            _ => false,
        };
        assert!(from[0] == to[0] || is_below, "{} imports {}", from.join("::"), to.join("::"));
    }
}

#[test]
fn imports_point_down_the_layers() {
    check_layers("node/src", LIBRARY);
    check_layers("node/client/src", CLIENT);
}

#[test]
fn sibling_folders_form_no_circle() {
    let crates = ["crdt", "node", "node/app", "node/client", "node/lab", "node/tui", "node/web"];
    for tree in crates.map(|folder| workspace().join(folder).join("src")) {
        let mut edges: BTreeMap<PathBuf, BTreeSet<PathBuf>> = BTreeMap::new();
        for (from, to) in imports(&tree) {
            let Some(depth) = from.iter().zip(&to).position(|(from, to)| from != to) else { continue };
            let [from, to] = [from, to].map(|path| tree.join(path[..=depth].join("/")));
            if from.is_dir() && to.is_dir() {
                edges.entry(from).or_default().insert(to);
            }
        }
        // Folders that import none of the remaining ones are removed, until only circles are left.
        while let Some((leaf, _)) = edges.iter().find(|(_, to)| to.iter().all(|to| !edges.contains_key(to))) {
            let leaf = leaf.clone();
            edges.remove(&leaf);
        }
        assert!(edges.is_empty(), "a circle among {edges:#?}");
    }
}

#[test]
fn no_folder_of_tests_imports_another() {
    let mut imports = imports(&workspace().join("tests/tests"));
    // This file has the starts of paths in its strings.
    imports.retain(|(from, _)| from.join("::") != "project::folders");
    for (from, to) in imports {
        let importer = from.join("::");
        let imported = to.join("::");
        assert_eq!(from[0], to[0], "{importer} imports {imported}, which belongs in tests/src/helpers");
    }
}

#[test]
fn folders_stay_small() {
    let mut files: BTreeMap<PathBuf, usize> = BTreeMap::new();
    for file in ["crdt", "examples", "node", "tests"].iter().flat_map(|tree| sources(&workspace().join(tree))) {
        *files.entry(file.parent().unwrap().to_owned()).or_default() += 1;
    }
    files.retain(|_, count| *count > MAX_FILES);
    assert!(files.is_empty(), "split these by subject: {files:#?}");
}
