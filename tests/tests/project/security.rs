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
fn variants_exist_and_hold_no_claim_or_promise() {
    let claims = fs::read_to_string(workspace().join("docs/internals/claims.md")).unwrap();
    let variants = fs::read_to_string(workspace().join(".ci/variants")).unwrap();
    for test in variants.lines().filter(|line| !line.starts_with('#')) {
        let (path, name) = source(test);
        let source = fs::read_to_string(&path).unwrap_or_default();
        assert!(source.contains(&format!("fn {name}(")), "there is no test {test}");
        let is_promise =
            ["release::", "snapshots::", "_of_the_preview", "older_profile"].iter().any(|mark| test.contains(mark));
        let is_claim = claims.contains(&format!("`{test}`"));
        assert!(!is_promise && !is_claim, "`.ci/run` must keep {test}");
    }
}
