use proptest::prelude::*;

use super::*;

/// Writes the blocks with `|` between them, and each styled span as the initials of its styles with its text in braces.
fn shown(text: &str) -> String {
    let span = |Span { text, styles }: &Span| {
        let initials: String = styles.iter().filter_map(|style| format!("{style:?}").chars().next()).collect();
        if styles.is_empty() { text.clone() } else { format!("{initials}{{{text}}}") }
    };
    let block = |Block { kind, quoted, label, depth, spans }: &Block| {
        let kind = if *kind == BlockKind::Text { String::new() } else { format!("{kind:?}({label})") };
        let quote = if *quoted { "Quote:" } else { "" };
        let spans = spans.iter().map(span).collect::<String>();
        format!("{quote}{}{kind}{spans}", "+".repeat(*depth))
    };
    parse(text).map_or("plain".to_owned(), |blocks| blocks.iter().map(block).collect::<Vec<_>>().join("|"))
}

#[test]
fn markers_of_slack_whatsapp_and_markdown_style_words() {
    for (text, expect) in [
        ("*a* **b** _c_ ~d~ ~~e~~ ***f***", "B{a} B{b} I{c} S{d} S{e} BI{f}"),
        ("(*two words*), _really?_", "(B{two words}), I{really?}"),
        ("*_both_* ~a *b* c~", "BI{both} S{a }SB{b}S{ c}"),
        ("*a _b* c_", "B{a _b} c_"),
        ("_use snake_case here_", "I{use snake_case here}"),
        ("*nix is *old*", "*nix is B{old}"),
        ("这是**重要**的，*중요*합니다 «_да_»", "这是B{重要}的，B{중요}합니다 «I{да}»"),
        ("`*a*` *`b`* ``c ` d``", "C{*a*} BC{b} C{c ` d}"),
        ("*https://x.org/* _see https://x.org/a_b_", "BL{https://x.org/} I{see }IL{https://x.org/a_b}"),
        ("(www.x.org/a), _WWW.y.org_ http://www.z.org", "(L{www.x.org/a}), IL{WWW.y.org} L{http://www.z.org}"),
        (
            "*a* awww.so.cute www.conf me@www.x.org /var/www.x.org",
            "B{a} awww.so.cute www.conf me@www.x.org /var/www.x.org",
        ),
        ("https://x.org/_a_ `https://y.org`", "L{https://x.org/_a_} C{https://y.org}"),
    ] {
        assert_eq!(shown(text), expect, "{text}");
    }
}

#[test]
fn quotes_lists_and_code_are_blocks() {
    for (text, expect) in [
        ("> a\n>\n> *b*\nc", "Quote:a\n\nB{b}|c"),
        ("> > a", "Quote:> a"),
        ("buy:\n- a\n  * b\n\n• c", "buy:|Bullet()a|+Bullet()b||Bullet()c"),
        ("3. a\n3. b\n07) c", "Number(3.)a|Number(3.)b|Number(07))c"),
        ("> - a\n> - b", "Quote:Bullet()a|Quote:Bullet()b"),
        ("a\n```rust\n*b*\n\n- c\n```\nd", "a|Code(rust)*b*\n\n- c|d"),
        ("```ls\npwd```", "Code()ls\npwd"),
        ("```\nls\n```", "Code()ls"),
    ] {
        assert_eq!(shown(text), expect, "{text}");
    }
}

#[test]
fn names_sums_paths_patterns_and_faces_stay() {
    let texts = "snake_case_name|2*3*4|2 * 3 * 4|2**3**4|__init__|_private_name_|rm *.o *.a|rm *.*|ls *foo*.txt|-name '*foo*'|\
        cp a/* b/*|~/a ~/b|~5 or ~6|a~ b~|>_<|>.<|> <|>>> 1|>5|-1|- a|* sigh|1. May|*_*|~_~|^_^|¯\\_(ツ)_/¯|f(*args, **kwargs)|\
        char *a, *b;|/* note */|***|f*** s***|长*宽*高|好的~谢谢~|don`t, can`t|`a' and `b'|```|``````|*a\nb*|- a\n- b\n+ c|@_ana_|\
        _ana_: hi|find -name *log*";
    for text in texts.split('|') {
        assert_eq!(shown(text), "plain", "{text}");
    }
}

#[test]
fn text_with_too_many_parts_stays() {
    assert!(parse(&"*a* ".repeat(400)).is_some());
    for part in ["*a* ", "- a\n", "```a```", "> a\nb\n"] {
        assert_eq!(parse(&part.repeat(2000)), None, "{part}");
    }
}

proptest! {
    #[test]
    fn only_markers_are_left_out(text in r"([*_~`>\-•.) \n\ta1é字]|```|\n> |\n- |\n1\. | \*|\* |https://x\.org/){0,40}") {
        let Some(blocks) = parse(&text) else { return Ok(()) };
        let texts = blocks.iter().flat_map(|block| [&block.label].into_iter().chain(block.spans.iter().map(|span| &span.text)));
        let kept: String = texts.map(String::as_str).collect();
        let mut typed = text.chars();
        prop_assert!(kept.chars().all(|c| typed.any(|other| other == c)), "{kept:?}");
        let is_marker = |c: char| "*_~`>-• \n\t".contains(c);
        prop_assert_eq!(kept.replace(is_marker, ""), text.replace(is_marker, ""));
        for span in blocks.iter().flat_map(|block| &block.spans).filter(|span| span.styles.contains(&SpanStyle::Link)) {
            prop_assert!(span.text.starts_with("https://x.org") && !span.text.contains(char::is_whitespace));
        }
    }
}
