use super::*;

#[test]
fn payloads_become_readable_texts() {
    for (body, expect) in [
        (r#"{"text":"a\r\nb < c & <d> &amp;lt;","blocks":null,"attachments":[null]}"#, "a\nb < c & <d> &lt;"),
        (
            r#"{"text":"<!here|here> <@U1|ann> <#C1> <http://x/?a&amp;b|log> <http://y>"}"#,
            "@here @ann #C1 log (http://x/?a&b) http://y",
        ),
        (r#"{"text":"&lt;!channel&gt; <!date^1^{date} x|1970> <!-- a -->"}"#, "<!channel> 1970 <!-- a -->"),
        (
            r#"{"text":":x::+1::skin-tone-2: :large_green_circle: `:x:` 1:100:5 fd00::a:b:1"}"#,
            "❌👍 🟢 `:x:` 1:100:5 fd00::a:b:1",
        ),
        ("a=1&payload=%7B%22text%22%3a%22%C3%A9+%2B%22%7D", "é +"),
        ("{\n\"text\":\"a\\\"\n\\ud83d\\ude00\\ud83d\"}", "a\"\n😀\u{fffd}"),
        (r#"{"text":"a","fields":[{"title":"n","value":3}]}"#, "a\n*n*: 3"),
        (r#"{"text":"\u001b[1;31mred\u001b[0m"}"#, "red"),
        (r#"payload={"text":"R&D 5%"}"#, "R&D 5%"),
        (
            r#"{"attachments":[{"title":"Down","title_link":"http://x","fallback":"no"},{"fallback":"yes"}]}"#,
            "*Down* (http://x)\nyes",
        ),
        (
            r#"{"attachments":[{"pretext":"p","text":null,"fields":[{"title":"n","value":3}],"footer":"f"}]}"#,
            "p\n*n*: 3\nf",
        ),
        (r#"{"text":"Up","blocks":[{"type":"header","text":{"text":"Up"}},{"type":"divider"}]}"#, "*Up*"),
        (r#"{"text":"stub","blocks":[{"text":{"text":"a"},"fields":[{"text":"b"}]}]}"#, "stub\na\nb"),
        (
            r#"{"blocks":[{"type":"actions","elements":[{"type":"button","text":{"text":"Go"},"url":"http://x"}]}]}"#,
            "Go (http://x)",
        ),
        (
            r#"{"blocks":[{"type":"rich_text","elements":[{"type":"rich_text_list","elements":[{"type":"rich_text_section",
                "elements":[{"text":"a ","style":{"bold":true}},{"type":"emoji","name":"x"}]}]}]}]}"#,
            "- *a* ❌",
        ),
    ] {
        assert_eq!(read(body.as_bytes()).unwrap(), expect);
    }
}

#[test]
fn refusal_names_the_cause() {
    for (body, cause) in [
        ("hello", "JSON object"),
        ("payload=[]", "JSON object"),
        (r#"{"text":"#, "line 1"),
        (r#"{"text":["a"]}"#, "`text` must"),
        (r#"{"text":"a","blocks":"b"}"#, "`blocks` must"),
        (r#"{"text":" ","content":"a"}"#, "no text"),
    ] {
        assert!(read(body.as_bytes()).unwrap_err().to_string().contains(cause), "{body}");
    }
}

#[test]
fn split_keeps_lines_and_code_whole() {
    let line = "é".repeat(100);
    let parts = split(&"ci".parse().unwrap(), &format!("```\n{line}\n{line}\n```"), 300);
    assert_eq!(parts, vec![format!("[bot] ci: \n```\n{line}\n```"); 2]);
}
