//! The libraries' documentation matches the manual, and their interface exposes no foreign type by accident.

use std::{collections::BTreeSet, process::Command};

use distchat_tests::binary::{self, workspace};
use serde_json::Value;

/// Foreign types that belong to the interface on purpose. These are the network's addresses and identities, which the
/// library re-exports, and types of the async runtime, which an embedding program has anyway.
const MEANT: [&str; 4] = [
    "multiaddr::Multiaddr",
    "libp2p_identity::peer_id::PeerId",
    "tokio::time::instant::Instant",
    "tokio::net::udp::UdpSocket",
];

/// Returns what rustdoc writes about a library for other programs.
fn interface(library: &str) -> Value {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| env!("CARGO").into());
    let target = binary::target_directory().unwrap();
    let output = Command::new(cargo)
        .args(["doc", "--quiet", "--locked", "--no-deps", "--lib", "-p", "distchat-crdt", "-p", "distchat-node"])
        .args(["--target-dir".as_ref(), target.as_os_str()])
        .env("RUSTDOC", workspace().join(".ci/rustdoc-json"))
        .env("RUSTDOCFLAGS", "--cap-lints allow")
        .current_dir(workspace())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let file = target.join(format!("doc/distchat_{library}.json"));
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

/// Returns the library's own items. Private ones are not among them.
fn items(interface: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let items = interface["index"].as_object().unwrap().values().filter(|item| item["crate_id"] == 0);
    items.map(|item| (item["inner"].as_object().unwrap().keys().next().unwrap().as_str(), item))
}

fn place(item: &Value) -> String {
    let name = item["name"].as_str().unwrap_or_default();
    format!("{}:{} {name}", item["span"]["filename"].as_str().unwrap(), item["span"]["begin"][0])
}

/// Collects the paths of types that other crates define and that occur in a signature or a field. Types of the standard
/// library are left out.
fn foreign<'a>(part: &'a Value, interface: &'a Value, found: &mut BTreeSet<String>) {
    if let Some(id) = part["resolved_path"]["id"].as_u64() {
        let summary = &interface["paths"][id.to_string()];
        let of_crate = &interface["external_crates"][summary["crate_id"].to_string()]["name"];
        let own = ["std", "core", "alloc", "distchat_crdt"];
        if of_crate.as_str().is_some_and(|name| !own.contains(&name)) {
            let path = summary["path"].as_array().unwrap().iter().map(|name| name.as_str().unwrap());
            found.insert(path.collect::<Vec<_>>().join("::"));
        }
    }
    match part {
        Value::Array(parts) => {
            for part in parts {
                foreign(part, interface, found);
            }
        }
        Value::Object(parts) => {
            for part in parts.values() {
                foreign(part, interface, found);
            }
        }
        _ => {}
    }
}

/// Returns the lines that are shown of the first example after `start`.
fn shown(text: &str, start: &str, prefix: &str) -> Vec<String> {
    let (_, after_start) = text.split_once(start).unwrap();
    let lines = after_start.lines().map(|line| {
        let line = line.strip_prefix(prefix).unwrap_or(line);
        line.strip_prefix(' ').unwrap_or(line)
    });
    let example = lines.skip_while(|line| !line.starts_with("```")).skip(1).take_while(|line| !line.starts_with("```"));
    example.filter(|line| !line.trim_start().starts_with("# ")).map(str::to_owned).collect()
}

#[test]
fn the_manual_shows_the_program_of_the_front_page() {
    let read = |file| std::fs::read_to_string(workspace().join(file)).unwrap();
    let front = shown(&read("node/src/lib.rs"), "//!", "//!");
    assert!(front.len() > 10, "{front:?}");
    let page = read("docs/reference/library.md");
    let block = page.split("```rust\n").nth(1).unwrap().split("```").next().unwrap();
    assert_eq!(front, block.lines().collect::<Vec<_>>());
}

#[cfg(feature = "full")]
#[test]
#[ignore = "builds the documentation; `.ci/full interface` runs it"]
fn interface_exposes_no_foreign_type_by_accident() {
    let mut not_meant = Vec::new();
    for library in ["crdt", "node"] {
        let interface = interface(library);
        let mut checked = 0;
        for (kind, item) in items(&interface) {
            let is_public_function = kind == "function" && item["visibility"] == "public";
            if kind == "struct_field" || is_public_function {
                checked += 1;
                let mut found = BTreeSet::new();
                foreign(&item["inner"], &interface, &mut found);
                let strange = found.into_iter().filter(|path| !MEANT.contains(&path.as_str()));
                not_meant.extend(strange.map(|path| format!("{}: {path}", place(item))));
            }
        }
        assert!(checked > 100, "{library}: only {checked} items");
    }
    assert!(not_meant.is_empty(), "types of others in the interface:\n{}", not_meant.join("\n"));
}
