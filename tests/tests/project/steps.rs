//! A misspelt step is found without a browser, also in a test that seldom runs.

use std::{
    fs,
    path::{Path, PathBuf},
};

use distchat_tests::binary::workspace;
use regex::Regex;

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// Returns each string that looks like a step: one that is passed to a browser, or has a name in camel case.
fn named_steps() -> Vec<String> {
    let passed = Regex::new(r#"\.(?:run|expect)(?:_with)?\(\s*"([a-z]+\.[a-zA-Z0-9]+)""#).unwrap();
    let camel_case = Regex::new(r#""([a-z]+\.[a-z]+[A-Z][a-zA-Z0-9]*)""#).unwrap();
    let mut steps = Vec::new();
    for folder in ["examples", "tests/src", "tests/tests"] {
        for file in rust_files(&workspace().join(folder)) {
            let source = fs::read_to_string(file).unwrap();
            for found in passed.captures_iter(&source).chain(camel_case.captures_iter(&source)) {
                steps.push(found[1].to_owned());
            }
        }
    }
    steps
}

fn is_exported(step: &str) -> bool {
    let (subject, name) = step.split_once('.').unwrap();
    let Ok(source) = fs::read_to_string(workspace().join(format!("tests/web/steps/{subject}.js"))) else {
        return false;
    };
    for export in source.lines().filter(|line| line.starts_with("export ")) {
        let declaration = export.split(['(', '=']).next().unwrap();
        if declaration.split([' ', ',']).any(|word| word == name) {
            return true;
        }
    }
    false
}

#[test]
fn every_step_that_a_test_names_exists() {
    let steps = named_steps();
    assert!(steps.len() > 100, "only {steps:?}");
    let missing: Vec<&String> = steps.iter().filter(|step| !is_exported(step)).collect();
    assert!(missing.is_empty(), "tests/web/steps/ does not export {missing:?}");
}
