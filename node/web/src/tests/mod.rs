//! The declarations of the page's operations.

mod shutdown;
mod typescript;

use std::collections::BTreeMap;
use std::path::Path;

use distchat_client::rpc::{self, Operation, PageAccess};

use super::{assets, calls};

struct Declaration {
    verb: &'static str,
    access: PageAccess,
    signature: &'static str,
}

fn declared<Host>(tables: &[&[Operation<Host>]]) -> Vec<Declaration> {
    let operations = tables.iter().copied().flatten();
    operations
        .map(|operation| Declaration { verb: operation.verb, access: operation.page, signature: operation.signature })
        .collect()
}

#[test]
fn page_types_follow_the_declarations() {
    // The page's own operations hide those of the node.
    let all = declared(rpc::TABLES).into_iter().chain(declared(calls::TABLES));
    let for_page = all.filter(|operation| operation.access != PageAccess::Nobody);
    let operations: BTreeMap<_, _> = for_page.map(|operation| (operation.verb, operation.signature)).collect();
    let web = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = web.join("page/types.d.ts");
    let generated = typescript::generate(web, &operations);
    if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
        std::fs::write(&path, &generated).unwrap();
    }
    assert!(std::fs::read_to_string(path).unwrap() == generated, "types.d.ts is stale: its top says how to update it");
}

#[test]
fn every_file_of_the_page_is_served() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("page");
    for path in glob::glob(&format!("{}/**/*.*", glob::Pattern::escape(page.to_str().unwrap()))).unwrap() {
        let path = path.unwrap();
        let is_listed = assets::SOURCES.iter().chain(assets::LAB_SOURCES).any(|(name, _)| page.join(name) == path);
        let needs_no_listing = ["types.d.ts", "loader.js", "retry.js"].iter().any(|name| path.ends_with(name));
        assert!(is_listed || needs_no_listing, "assets.rs lacks {}", path.display());
    }
}

#[test]
fn guests_have_only_these_operations_and_each_names_a_room() {
    let all = declared(rpc::TABLES).into_iter().chain(declared(calls::TABLES));
    let for_guests: Vec<_> = all.filter(|operation| operation.access == PageAccess::Guests).collect();
    let verbs: Vec<_> = for_guests.iter().map(|operation| operation.verb).collect();
    assert_eq!(
        verbs,
        [
            "lines",
            "folded-lines",
            "refresh",
            "fetch",
            "submit",
            "press",
            "review-caption",
            "about",
            "search-room",
            "search-room-page",
            "typing",
            "show",
            "commands",
            "has-secret",
            "emoji",
            "thread",
            "pins",
            "shared-files"
        ]
    );
    for Declaration { verb, signature, .. } in for_guests {
        assert!(signature.replace([' ', '\n'], "").contains("(room:"), "{verb} must act in the room that is checked");
    }
}
