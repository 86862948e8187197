//! A message's controls, several reactions, pasted documents, and links to rooms.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, Server, assert_accessible},
    skip,
};
use serde_json::json;

use crate::web::join;

const DOCUMENT: &str = r#"<style>p { color: red }</style><script>alert(1)</script>
    <p>See <a href="https://example.org/q 3">the plan</a>, &lt;b&gt;now&lt;/b&gt;
    <a href="javascript:alert(2)">or never</a><img src="/tracker" onerror="alert(3)"><span hidden>unseen</span></p>
    <ol start="3"><li><p>pack</p><ul><li>tent</li></ul></li><li>go</li></ol>
    <table><tr><th></th><th>Place</th><th>Cost</th></tr>
    <tr><td rowspan="2">May</td><td>東京</td><td>12</td></tr>
    <tr><td><a href="https://example.org/oslo">Oslo</a><br>west</td><td>7</td></tr></table>"#;
const PLAIN_DOCUMENT: &str = "See the plan, <b>now</b> or never\npack\ntent\ngo\nPlace Cost\nMay 東京 12\nOslo west 7";
const DOCUMENT_AS_TEXT: &str = "See the plan (https://example.org/q%203), <b>now</b> or never

3. pack
  - tent
4. go
```table
    | Place | Cost
May | 東京  | 12
    | Oslo  | 7
    | west  |
```
Oslo (https://example.org/oslo)";

#[test]
#[ignore = "slow"]
fn reactions_add_up_and_pasted_links_and_tables_are_kept() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    let mut cem = Browser::open_on_phone(&machine, &server.guest_url);
    join(&mut cem, "Cem");

    bob.say("lunch?");
    react_several_times(&mut ann, &mut cem);
    paste_document(&mut ann);
    bob.wait_text(DOCUMENT_AS_TEXT);
    cem.wait_visible("pre.table");
    cem.expect_with(
        "react.linksIn",
        json!([".text"]),
        json!(["https://example.org/q%203", "https://example.org/oslo"]),
    );
    cem.expect_count(".text :is(b, img, script)", 0);
    assert_accessible(&mut cem);
    follow_links(&mut ann);
}

fn react_several_times(ann: &mut Browser, cem: &mut Browser) {
    ann.expect_with("react.controlsOf", json!(["lunch?"]), json!(["Thumbs up", "React", "Reply", "More actions"]));
    ann.act_on("lunch?", "Thumbs up");
    ann.wait_button("👍 1");
    ann.act_on("lunch?", "React");
    ann.wait_button("Food");
    ann.expect("react.isPickerSmall", true);
    assert_accessible(ann);
    ann.click("🎉");

    cem.wait_button("🎉 1");
    cem.click("👍 1");
    cem.wait_button("👍 2");
    cem.click("🎉 1");
    ann.expect("react.reactions", json!(["🎉 2", "👍 2"]));
    ann.click("👍 2");
    cem.expect("react.reactions", json!(["🎉 2", "👍 1"]));
    ann.say("/react 👍");
    cem.expect("react.reactions", json!(["🎉 2", "👍 2"]));
}

fn paste_document(ann: &mut Browser) {
    ann.run_with("react.paste", json!(["#text", "a b", "<table><tr><td>a</td><td>b</td></tr></table>"]));
    ann.wait_draft("```table\na | b\n```\n");

    let styled = [
        ("Monday Friday, 103 H2O", "<s>Monday </s>Friday, 10<sup>3</sup> H<sub>2</sub>O", "~~Monday~~ Friday, 10³ H₂O"),
        (
            "pack\ngo\n  a\nb",
            "<ul><li><input type=checkbox checked> <b>pack</b><li><input type=checkbox><b>g</b>o</ul><pre>  a\nb</pre>",
            "- [x] *pack*\n- [ ] go\n```\n  a\nb\n```\n",
        ),
    ];
    for (plain, html, text) in styled {
        ann.run_with("react.paste", json!(["#text", plain, html]));
        ann.expect_with("common.inputValue", json!(["#text"]), text);
    }

    ann.run("react.watchRequests");
    ann.run_with("react.paste", json!(["#text", PLAIN_DOCUMENT, DOCUMENT]));
    ann.expect_with("common.inputValue", json!(["#text"]), DOCUMENT_AS_TEXT);
    ann.press("Control+z");
    ann.wait_draft(PLAIN_DOCUMENT);
    ann.press("Control+Shift+z");
    ann.wait_draft(DOCUMENT_AS_TEXT);
    ann.click("Send");
    ann.wait_visible("pre.table");
    ann.expect_with("react.requestsFor", json!(["tracker"]), json!([]));
}

fn follow_links(ann: &mut Browser) {
    ann.say("/join kitchen");
    ann.wait_room("kitchen");
    ann.say("/topic <i>menu</i>: https://example.org/menu, or #general");
    ann.expect_with("react.linksIn", json!(["#topic"]), json!(["https://example.org/menu", "#general"]));
    ann.say("ask in #General. Not #nowhere, a#general or `#general`");
    ann.expect_with("react.linksIn", json!([".text"]), json!(["#General"]));
    assert_accessible(ann);
    ann.click_on(".text a");
    ann.wait_room("general");
}
