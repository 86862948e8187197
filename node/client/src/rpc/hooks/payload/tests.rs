use serde_json::json;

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
        (r#"{'text': 'it's "None", isn\'t it', 'mrkdwn': True, 'blocks': None}"#, r#"it's "None", isn't it"#),
        (r#"payload={'text': "'a', b"}"#, "'a', b"),
        (r#"'{"text":"a"}'"#, "a"),
        (r#"{"text":"< http://x | the log > <http://y?q=a b|c>"}"#, "the log (http://x) c (http://y?q=a%20b)"),
        (r#"{"text":"a < #1 > b <see http://x | y>"}"#, "a < #1 > b <see http://x | y>"),
        (r#"{"text":"<!subteam^S1> <!subteam^S1|@ops> <!DOCTYPE>"}"#, "@S1 @ops <!DOCTYPE>"),
        (r#"{"fields":[{"title":"on","value":["a",2,null]},{"value":{"cpu":9}}]}"#, "*on*: a, 2\ncpu: 9"),
        (
            r#"{"text":":robot_face: :thinking_face: :star-struck: :flag-ch: :ladybug: :ours:"}"#,
            "🤖 🤔 🤩 🇨🇭 🐞 :ours:",
        ),
        (r#"payload={"text":"R&D 5%"}"#, "R&D 5%"),
        (r#"payload={"text":"3%failed"}"#, "3%failed"),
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
        assert_eq!(read(body.as_bytes(), None).unwrap(), expect);
    }
}

#[test]
fn refusal_names_the_cause() {
    for (body, cause) in [
        ("hello", "JSON object"),
        ("--b\r\nContent-Disposition: form-data; name=log\r\n\r\n{}\r\n--b--", "`payload`"),
        ("--b\r\nContent-Disposition: form-data; name=payload\r\n\r\n{}", "multipart form is not valid"),
        ("--b\r\n\r\n{}\r\n--b--", "multipart form is not valid"),
        (r#"{"attachments":[{"color":"good"}]}"#, "no text"),
        ("payload=[]", "JSON object"),
        (r#"{"text":"#, "line 1"),
        (r#"{"text":["a"]}"#, "`text` must"),
        (r#"{"text":"a","blocks":"b"}"#, "`blocks` must"),
        (r#"{"text":" ","content":"a"}"#, "no text"),
    ] {
        assert!(read(body.as_bytes(), None).unwrap_err().to_string().contains(cause), "{body}");
    }
}

#[test]
fn split_keeps_lines_and_code_whole() {
    let line = "é".repeat(100);
    let parts = split(&"ci".parse().unwrap(), &format!("```\n{line}\n{line}\n```"), 300);
    assert_eq!(parts, vec![format!("[bot] ci: \n```\n{line}\n```"); 2]);
}

/// Returns the messages of a payload, with `°` for the word joiner.
fn posted(payload: &Value) -> Vec<String> {
    let text = read(payload.to_string().as_bytes(), None).unwrap();
    let parts = split(&"ci".parse().unwrap(), &text, 300);
    parts.iter().map(|part| part.strip_prefix("[bot] ci: ").unwrap().replace('\u{2060}', "°")).collect()
}

#[test]
fn literal_room_mentions_are_silenced() {
    for expect in [
        "fix @°all, (@°HERE) *@°channel* @°everyone",
        "请@°all看",
        "@ann @allow @all-hands ops@all.org zoë@here.com",
        "to @°all https://x.org/@all/@here @°here",
        "run `yum install @all` or\n```\n@here\n```\nfor @°all",
        "don`t tell @°all, it`s fine",
        "` @°all",
    ] {
        let text = expect.replace('°', "");
        assert_eq!(posted(&json!({"text": text, "link_names": false})), [expect]);
        assert_eq!(posted(&json!({"attachments": [{"fields": [{"value": [text]}]}]})), [expect]);
        assert_eq!(posted(&json!({"blocks": [{"text": {"text": text}}]})), [expect]);
        for link_names in [json!(true), json!(1), json!("1")] {
            assert_eq!(posted(&json!({"text": text, "link_names": link_names})), [text.as_str()]);
        }
    }
    assert_eq!(posted(&json!({"text": "fix \x1b[1m@\x1b[0mall"})), ["fix @°all"]);
    assert_eq!(posted(&json!({"text": "\u{fdd0}@all\u{fdd0}"})), ["\u{fffd}@°all\u{fffd}"]);
}

#[test]
fn room_mention_notifies_at_the_start_of_a_line_of_the_text() {
    for expect in [
        "@channel prod is down",
        "@HERE: see @°all",
        "down\n@everyone look\n @all",
        "log:\n```\n@here\n```",
        "log:\n> @°channel down",
        "@all-hands\n@°here/maps\n@°all.example.com",
    ] {
        assert_eq!(posted(&json!({"text": expect.replace('°', "")})), [expect]);
    }
    assert_eq!(posted(&json!({"text": "a\r\x1b[31m@channel\x1b[0m down"})), ["a\n@channel down"]);

    let alert = "@channel down";
    assert_eq!(posted(&json!({"text": alert, "blocks": [{"text": {"text": alert}}]})), [alert]);
    assert_eq!(posted(&json!({"blocks": [{"text": {"text": alert}}]})), ["@°channel down"]);
    assert_eq!(posted(&json!({"text": "down", "blocks": [{"text": {"text": alert}}]})), ["@°channel down"]);
    let with_title = json!({"text": alert, "blocks": [{"text": alert}, {"text": "@all renamed"}]});
    assert_eq!(posted(&with_title), ["@channel down\n@°all renamed"]);
    assert_eq!(posted(&json!({"text": "<http://x|@all renamed> by bo"})), ["@°all renamed (http://x) by bo"]);
    assert_eq!(posted(&json!({"attachments": [{"text": alert}]})), ["@°channel down"]);
}

#[test]
fn names_of_fields_may_have_capitals() {
    let field = json!({"Title": "load", "Value": {"CPU": 9}});
    for (payload, expect) in [
        (json!({"Text": "up"}), "up"),
        (json!({"TEXT": "other", "text": "up"}), "up"),
        (json!({"text": "up", "Blocks": "none"}), "up"),
        (json!({"Attachments": [{"Color": "good", "Text": "up", "Fields": [field]}]}), "🟢 up\n*load*: CPU: 9"),
    ] {
        assert_eq!(posted(&payload), [expect]);
    }
}

#[test]
fn split_code_stays_silent() {
    let words = "word ".repeat(70);
    assert!(posted(&json!({"text": format!("`{words}@all`")}))[1].ends_with("@°all`"));
    assert!(posted(&json!({"text": format!("```\n{words}@all\n```")}))[1].ends_with("@all\n```"));
}

#[test]
fn explicit_mentions_stand_where_they_count() {
    for (text, expect) in [
        ("<!channel> fix @all", "@channel fix @°all"),
        ("\"a\" and `b` failed <@ann>", "\"a\" and `b` failed @ann"),
        ("&gt; <!here> down", "@here\n> @here down"),
        ("\"ask <@U1|Ann Lee>\"", "@Ann Lee\n\"ask @Ann Lee\""),
        ("```\n<!here>\n```", "@here\n```\n@here\n```"),
        ("<@ann><@bob>", "@bob\n@ann@bob"),
        ("<!here>-now", "@here\n@here-now"),
        ("it's down, <@ann>, isn't it", "it's down, @ann, isn't it"),
        ("fix @all <!here>", "fix @°all @here"),
        ("_<!here>_", "@here\n_@here_"),
    ] {
        assert_eq!(posted(&json!({"attachments": [{"text": text}]})), [expect]);
    }
    assert_eq!(posted(&json!({"text": "> @channel down", "link_names": true})), ["@channel\n> @channel down"]);
    let to_people = "> @ann, @bob.lee: `@cy` is full, see ops@x.org";
    assert_eq!(posted(&json!({"text": to_people, "link_names": true})), [format!("@ann @bob.lee\n{to_people}")]);
    let crowd = "@a ".repeat(64);
    assert_eq!(posted(&json!({"text": format!("{crowd}<!here>")})), [format!("@here\n{crowd}@here")]);
    let quote = json!({"type": "rich_text_quote", "elements": [{"type": "broadcast", "range": "here"}]});
    assert_eq!(posted(&json!({"blocks": [quote]})), ["@here\n> @here"]);
    assert_eq!(posted(&json!({"text": "<!here>", "blocks": [{"text": "@here"}]})), ["@here\n@°here"]);
}

#[test]
fn colour_shows_as_a_circle() {
    for (colours, expect) in [
        (["good", "#2EB886", "36a64f"], "🟢 db"),
        (["warning", "#ff0", "yellow"], "🟡 db"),
        (["danger", "#a30200", "#e01e5a"], "🔴 db"),
        (["blue", "#439FE0", "#00f"], "🔵 db"),
        (["#ccc", "€", ""], "db"),
    ] {
        for colour in colours {
            assert_eq!(posted(&json!({"attachments": [{"color": colour, "text": "db"}]})), [expect], "{colour}");
        }
    }
    assert_eq!(posted(&json!({"attachments": [{"color": "good", "text": "> db"}]})), ["🟢\n> db"]);
    assert_eq!(posted(&json!({"text": "db", "attachments": [{"color": "good"}]})), ["db\n🟢"]);
}

/// Returns what this text gives as JSON, in a URL-encoded form, and in a multipart form.
fn read_in_each_format(text: &[u8], content_type: &str) -> [Result<String, Invalid>; 3] {
    let json = [b"{\"text\":\"", text, b"\"}"].concat();
    let form = json.iter().fold("payload=".to_owned(), |form, byte| format!("{form}%{byte:02x}"));
    let head = format!("--b\r\nContent-Disposition: form-data; name=payload\r\nContent-Type: {content_type}\r\n\r\n");
    let multipart = [head.as_bytes(), &json, b"\r\n--b--\r\n"].concat();
    [read(&json, Some(content_type)), read(form.as_bytes(), Some(content_type)), read(&multipart, None)]
}

#[test]
fn declared_charset_counts() {
    let cases: [(&str, &[u8], &str); 6] = [
        ("text/plain; charset=windows-1251", b"\xc4\xe0", "Да"),
        ("text/plain; Charset=\"KOI8-R\"; a=b", b"\xe4\xc1", "Да"),
        // The second byte is a backslash in ASCII.
        ("text/plain; charset=Shift_JIS", b"\x95\x5c", "表"),
        // These bytes are valid UTF-8, too.
        ("text/plain; charset=ISO-2022-JP", b"\x1b$BF|K\\\x1b(B", "日本"),
        ("text/plain; charset=ISO-8859-1", b"\xe9", "é"),
        ("application/json;charset=UTF-8", "Да".as_bytes(), "Да"),
    ];
    for (content_type, text, expect) in cases {
        for result in read_in_each_format(text, content_type) {
            assert_eq!(result.unwrap(), expect, "{content_type}");
        }
    }
    let without_escapes = b"payload={\"text\":\"\xc4\xe0\"}";
    assert_eq!(read(without_escapes, Some("text/plain; charset=windows-1251")).unwrap(), "Да");
}

#[test]
fn payload_that_does_not_decode_is_refused() {
    let cases: [(&str, &[u8], &str); 5] = [
        ("text/plain", b"Gr\xfc\xdfe", "not valid UTF-8"),
        ("text/plain", b"\xc3\xa9\xc3", "not valid UTF-8"),
        ("text/plain; charset=utf-8", b"\xe9", "not valid UTF-8"),
        ("text/plain; charset=Shift_JIS", b"\x95", "not valid Shift_JIS"),
        ("text/plain; charset=unknown", b"a", "\"unknown\" is not supported"),
    ];
    for (content_type, text, cause) in cases {
        for result in read_in_each_format(text, content_type) {
            let refusal = result.unwrap_err().to_string();
            assert!(refusal.contains(cause), "{content_type}: {refusal}");
        }
    }
}

#[test]
fn encodings_are_read_in_json_and_in_forms() {
    let json = r#"{"text":"Grüße, 5 €"}"#;
    let saved = format!("\u{feff}{json}\r\n");
    let bodies = [
        json.as_bytes().to_vec(),
        saved.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        saved.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        saved.into_bytes(),
    ];
    let head = "--b\r\nContent-Disposition: form-data; name=\"log\"; filename=\"payload\"\r\n\r\nno\r\n\
                --b\r\nContent-Disposition: form-data; name=\"payload\"\r\nContent-Type: text/plain\r\n\r\n";
    for body in bodies {
        let multipart = [head.as_bytes(), &body, b"\r\n--b--\r\n"].concat();
        let form = body.iter().fold("payload=".to_owned(), |form, byte| format!("{form}%{byte:02x}"));
        for body in [body, multipart, form.into_bytes()] {
            assert_eq!(read(&body, None).unwrap(), "Grüße, 5 €", "{body:?}");
        }
    }
    let saved_form = format!("\u{feff}payload={json}\r\n");
    let saved_form: Vec<u8> = saved_form.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(read(&saved_form, None).unwrap(), "Grüße, 5 €");
}
