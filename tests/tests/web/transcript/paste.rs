//! A pasted document becomes what the user saw in it.

use distchat_tests::{
    Browser, Machine,
    helpers::page::{DESKTOP, Server},
    skip,
};
use serde_json::json;

/// As LibreOffice Calc copies a cell with a note.
const CELLS: &str = r#"<style>a.comment-indicator:hover + comment { display:block } comment { display:none; }
    .aside { display: none } @media print { td { display: none } }</style>
    <table><tr><td><a class="comment-indicator"></a><comment>too much</comment>Ann</td>
    <td>900<span class="aside">9</span></td></tr></table>"#;

const PICTURES: &str = "```table\ntea  | Yes\nmilk | [picture]\n```\n";

/// The clipboard's plain text, its HTML, and what the input gets.
const CASES: [(&str, &str, &str); 24] = [
    ("Run rm *log* now", "<p>Run <code>rm *log*</code> now</p>", "Run `rm *log*` now"),
    ("  a = 1\n  b = 2", "<pre>  a = 1\n  b = 2</pre>", "```\n  a = 1\n  b = 2\n```\n"),
    ("Ann\t900", CELLS, "```table\nAnn | 900\n```\n"),
    // Hidden in a way that only a browser would see.
    ("a\tb", "<table><tr><td>a<td>b<span style='font-size:0'>secret</span></table>", "a\tb"),
    ("see it", "see <a href='https://x.org/a'>it</a><img alt='a private chart'>", "see it (https://x.org/a)"),
    ("One\n\nTwo", "<p><a href='https://x.org/a'>One</a></p><p>Two</p>", "One (https://x.org/a)\n\nTwo"),
    (
        "One\nTwo",
        "<style>p { margin: 0cm; }</style><p><a href='https://x.org/a'>One</a></p><p>Two</p>",
        "One (https://x.org/a)\nTwo",
    ),
    ("a shown", "<style>i { display: none } i.on { display: block }</style>a <i class=on>shown</i>", "a _shown_"),
    (
        "a b shown",
        "<style>#on { display: block } i { display: none }</style>a <b>b</b> <i id=on>shown</i>",
        "a b shown",
    ),
    ("Do not go", "<p>Do <b>not</b> go</p>", "Do *not* go"),
    ("Heading", "<h1 style='font-weight:700'>Heading</h1>", "Heading"),
    (
        "let a",
        "<div style='font-family:Consolas, monospace'><span style='font-weight:bold'>let</span> a</div>",
        "```\nlet a\n```\n",
    ),
    ("//go:build\n* :100:", "<pre>//go:build\n* :100:</pre>", "```\n//go:build\n* :100:\n```\n"),
    ("_x_\n_y_", "<p style='font-family:Courier New'>_x_<br>_y_</p>", "```\n_x_\n_y_\n```\n"),
    ("```\na\n```", "<pre>```\na\n```</pre>", "````\n```\na\n```\n````\n"),
    ("/join rust", "<pre>/join rust</pre>", "/join rust"),
    ("a\t1\n200", "<table><tr><td>a<td>1<br>200</table>", "```table\na | 1\n  | 200\n```\n"),
    ("3. März\n9. Mai", "<ul><li>3. März<li>9. Mai</ul>", "- 3. März\n- 9. Mai"),
    ("tea\t\nmilk\t", "<table><tr><td>tea<td><img alt=Yes><tr><td>milk<td><img></table>", PICTURES),
    ("never\nI doubt it", "<blockquote>never</blockquote><p>I doubt it</p>", "> never\n\nI doubt it"),
    ("Save opens a window", "Save <span style='clip: rect(0px, 0px, 0px, 0px)'>opens a window</span>", "Save"),
    ("  a) tea\n  b) milk", "<ol type='a'><li>tea<li>milk</ol>", "a) tea\nb) milk"),
    ("tea\nmilk", "<ol style='list-style-type:upper-roman' start=4><li>tea<li>milk</ol>", "IV. tea\nV. milk"),
    ("tea\nmilk", "<ol><li>tea<li value=7>milk</ol>", "1. tea\n7. milk"),
];

#[test]
#[ignore = "slow"]
fn paste_has_what_the_document_showed_and_no_more() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_room("general");
    bob.say("hello");
    ann.wait_containing(".line", "bob");
    for (plain, html, expected) in CASES {
        ann.expect_with("sending.pasted", json!([plain, html]), expected);
    }

    // One long cell in each column would pad 3 kB to more than a message holds.
    let long = "x".repeat(70);
    let rows: Vec<Vec<&str>> =
        (0..100).map(|y| (0..6).map(|x| if x == y { long.as_str() } else { "cell" }).collect()).collect();
    let plain: Vec<String> = rows.iter().map(|row| row.join("\t")).collect();
    let html: String = rows.iter().map(|row| format!("<tr><td>{}", row.join("<td>"))).collect();
    ann.run_with("sending.pasted", json!([plain.join("\n"), format!("<table>{html}</table>")]));
    ann.click("Send");
    ann.wait_visible("pre.table");

    // An own line is drawn again when its receipt comes, which would end the selection.
    bob.say("ask in #general please");
    ann.wait_visible(".text a");
    ann.expect_with("sending.copiedFromChat", json!(["please"]), "ask in #general please");
}

#[test]
#[ignore = "slow"]
fn pasted_code_arrives_and_is_copied_as_it_was_written() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let bob = machine.chat("bob").room("general").start();
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);
    ann.wait_room("general");
    let code = "//go:build linux\nsteps:\n  - name: build\n  - run: `make` :100:\n\t_x_";
    ann.run_with("sending.pasted", json!([code, format!("<pre>{code}</pre>")]));
    ann.click("Send");
    bob.wait_text(&format!("```\n{code}\n```"));
    ann.expect_with("common.textOf", json!(["#log pre"]), code);

    let plain = code.replace("go:build", "plain").replace('`', "");
    ann.fill("#text", &plain);
    ann.click("Send");
    bob.wait_text(&plain);
    ann.expect_with("sending.copiedByMenu", json!(["//plain"]), plain);
}
