//! Every security claim in `docs/internals/claims.md` names tests, and all of these exist.

use std::{collections::BTreeSet, fs, path::PathBuf};

use distchat_tests::binary::workspace;

/// Returns the file and the name of a test. The index names tests by a path, or by a module of these tests.
fn source(test: &str) -> (PathBuf, &str) {
    match test.rsplit_once("::") {
        Some((path, name)) if path.contains('/') => (workspace().join(path), name),
        Some((module, name)) => {
            let path = workspace().join("tests/tests").join(module.replace("::", "/"));
            let file = if path.is_dir() { path.join("mod.rs") } else { path.with_extension("rs") };
            (file, name)
        }
        None => panic!("{test} names no test"),
    }
}

#[test]
fn every_claim_names_a_test_that_exists() {
    let text = fs::read_to_string(workspace().join("docs/internals/claims.md")).unwrap();
    let (_, table) = text.split_once("| Claim | Held by |").expect("it has a table of claims");
    let rows = table.lines().skip(2).take_while(|line| line.starts_with('|'));
    let mut claims = BTreeSet::new();
    for row in rows {
        let cells: Vec<&str> = row.split(" | ").flat_map(|part| part.split('|')).collect();
        let [_, claim, tests, _] = cells[..] else { panic!("not a claim and its tests: {row}") };
        let is_new = claims.insert(claim.trim().to_owned());
        assert!(is_new, "claimed twice: {claim}");
        let named: Vec<&str> = tests.split('`').skip(1).step_by(2).collect();
        assert!(!named.is_empty(), "nothing holds this: {row}");
        for test in named {
            let (path, name) = source(test);
            let source = fs::read_to_string(&path).unwrap_or_default();
            let is_test = source
                .split_once(&format!("fn {name}("))
                .is_some_and(|(before, _)| before.contains("#[test]") || before.contains("#[tokio::test"));
            assert!(is_test, "{claim}: there is no test {test} in {}", path.display());
        }
    }
    assert!(claims.len() > 30, "{}", claims.len());
}

#[test]
fn every_claim_has_a_test_that_each_change_runs() {
    let list = fs::read_to_string(workspace().join(".ci/slow")).unwrap();
    let chosen: Vec<&str> = list.lines().filter(|line| !line.starts_with('#')).collect();
    // A macro declares the tests of the snapshots.
    for test in chosen.iter().filter(|test| !test.starts_with("snapshots::")) {
        assert!(is_slow(test), "{test} is no slow test");
    }
    let claims = fs::read_to_string(workspace().join("docs/internals/claims.md")).unwrap();
    for row in claims.lines().filter(|line| line.starts_with('|')) {
        let Some((claim, tests)) = row.rsplit_once(" | ") else { continue };
        let named = tests.split('`').skip(1).step_by(2);
        let slow: Vec<&str> = named.filter(|test| !test.contains('/') && is_slow(test)).collect();
        let is_run = |test: &&str| chosen.contains(test) || test.starts_with("release::");
        assert!(slow.is_empty() || slow.iter().any(is_run), "`.ci/slow` needs one of {slow:?} for {claim}");
    }
}

/// Whether a test exists, and needs `--ignored`, but no feature.
fn is_slow(test: &str) -> bool {
    let (path, name) = source(test);
    let source = fs::read_to_string(path).unwrap_or_default();
    let Some((before, _)) = source.split_once(&format!("fn {name}(")) else { return false };
    let attributes = before.rsplit("\n\n").next().unwrap();
    attributes.contains("#[ignore") && !attributes.contains("\"full\"")
}
