//! The styles within one line.
//!
//! A marker counts only at the edge of a word, and only with a partner on the same line. That keeps names, sums, paths, patterns
//! and emoticons as they are. A *run* is one sign, repeated any number of times: `*`, `~~`.

use distchat_node::{is_unspaced, links};

use super::{Block, SpanStyle};

/// The markers and their styles. Two underscores are not a marker, because of `__init__`.
const MARKERS: [(&str, &[SpanStyle]); 6] = [
    ("*", &[SpanStyle::Bold]),
    ("**", &[SpanStyle::Bold]),
    ("***", &[SpanStyle::Bold, SpanStyle::Italic]),
    ("_", &[SpanStyle::Italic]),
    ("~", &[SpanStyle::Strike]),
    ("~~", &[SpanStyle::Strike]),
];
const MARKER_CHARS: [char; 3] = ['*', '_', '~'];

enum Token<'a> {
    /// Text, which may be code or a link.
    Text(&'a str, Option<SpanStyle>),
    /// A run of one sign that has no partner, or none yet.
    Run(&'a str),
    Open(&'static [SpanStyle]),
    Close,
}

/// Appends the spans of a line.
pub(super) fn push_line(block: &mut Block, line: &str) {
    let mut tokens = tokens(line);
    pair(&mut tokens);
    let mut open: Vec<&[SpanStyle]> = Vec::new();
    for token in tokens {
        let (text, innermost) = match token {
            Token::Text(text, style) => (text, style),
            Token::Run(text) => (text, None),
            Token::Open(styles) => {
                open.push(styles);
                continue;
            }
            Token::Close => {
                open.pop();
                continue;
            }
        };
        let all_styles = [SpanStyle::Strike, SpanStyle::Bold, SpanStyle::Italic].into_iter();
        let open_styles = all_styles.filter(|style| open.iter().any(|styles| styles.contains(style)));
        block.push(text, open_styles.chain(innermost).collect());
    }
}

/// Returns the links of a line, also those that begin with `www.` and have no scheme.
fn all_links(line: &str) -> Vec<std::ops::Range<usize>> {
    const SCHEME: &str = "https://";
    let lower = line.to_ascii_lowercase();
    let may_precede_link = |before: &str| !before.ends_with(|c| is_in_word(c) || "/.@-=\\".contains(c));
    let has_domain = |rest: &str| {
        let host = rest.split(|c: char| !c.is_alphanumeric() && !".-".contains(c)).next().unwrap_or_default();
        host.split('.').take_while(|label| !label.is_empty()).count() > 2
    };
    let is_start = |at: &usize| {
        line.split_at_checked(*at).is_some_and(|(before, rest)| may_precede_link(before) && has_domain(rest))
    };
    // Insert a scheme before each `www.`, find the links of that text, and map their offsets back to the line.
    let mut completed = String::new();
    let mut scheme_ends = Vec::new();
    let mut from = 0;
    for at in lower.match_indices("www.").map(|(at, _)| at).filter(is_start) {
        completed.extend(line.get(from..at));
        completed.push_str(SCHEME);
        from = at;
        scheme_ends.push(completed.len());
    }
    completed.extend(line.get(from..));
    let original = |at: usize| at - SCHEME.len() * scheme_ends.partition_point(|end| *end <= at);
    links(&completed).into_iter().map(|link| original(link.start)..original(link.end)).collect()
}

fn tokens(line: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut links = all_links(line).into_iter().peekable();
    let mut code_search = CodeSearch::default();
    let mut at = 0;
    while let Some((before, rest)) = line.split_at_checked(at)
        && let Some(first) = rest.chars().next()
    {
        // Skip the links that began within code.
        while links.next_if(|link| link.start < at).is_some() {}
        let prefix = |length: usize| rest.get(..length).unwrap_or(rest);
        let run = || prefix(rest.len() - rest.trim_start_matches(first).len());
        let (token, length) = if let Some(link) = links.next_if(|link| link.start == at) {
            (Token::Text(prefix(link.len()), Some(SpanStyle::Link)), link.len())
        } else if MARKER_CHARS.contains(&first) {
            (Token::Run(run()), run().len())
        } else if first == '`' {
            let ticks = run();
            // Some type a backtick for an apostrophe.
            let is_apostrophe = before.ends_with(is_in_word);
            let after_ticks = rest.trim_start_matches('`');
            let enclosed = if is_apostrophe { None } else { code_search.find(after_ticks, ticks.len()) };
            match enclosed {
                Some(code) => (Token::Text(code, Some(SpanStyle::Code)), code.len() + 2 * ticks.len()),
                None => (Token::Text(ticks, None), ticks.len()),
            }
        } else {
            let text = prefix(links.peek().map_or(rest.len(), |link| link.start - at));
            let length = text.find(|c| c == '`' || MARKER_CHARS.contains(&c)).unwrap_or(text.len());
            (Token::Text(prefix(length), None), length)
        };
        tokens.push(token);
        at += length;
    }
    tokens
}

/// Finds the code within one line. A search that has failed is not repeated, so many backticks cost no quadratic time.
#[derive(Default)]
struct CodeSearch {
    is_single_unclosed: bool,
    is_double_unclosed: bool,
}

impl CodeSearch {
    /// Like [`code`]. Only one or two backticks open code.
    fn find<'a>(&mut self, text: &'a str, ticks: usize) -> Option<&'a str> {
        let is_unclosed = match ticks {
            1 => &mut self.is_single_unclosed,
            2 => &mut self.is_double_unclosed,
            _ => return None,
        };
        if *is_unclosed {
            return None;
        }
        let found = code(text, ticks);
        *is_unclosed = found.is_none();
        found
    }
}

/// Returns the text up to the next run of `ticks` backticks that closes code.
fn code(text: &str, ticks: usize) -> Option<&str> {
    let mut rest = text;
    loop {
        let run = rest.get(rest.find('`')?..)?;
        rest = run.trim_start_matches('`');
        let code = text.get(..text.len() - run.len())?;
        // In "`this' and `that'", the second backtick opens a quotation.
        let opens = code.ends_with(char::is_whitespace) && rest.starts_with(|c: char| !c.is_whitespace());
        if run.len() - rest.len() == ticks && !opens {
            return Some(code);
        }
    }
}

/// Turns the runs that have a partner into [`Token::Open`] and [`Token::Close`]. Pairs never cross.
fn pair(tokens: &mut [Token<'_>]) {
    // The places of the runs that may open a pair: at most one of each marker.
    let mut open: Vec<(usize, &str)> = Vec::new();
    // The places of the last tokens with a word and with a blank, or 0 if there were none.
    let mut last_word_at = 0;
    let mut last_blank_at = 0;
    for at in 0..tokens.len() {
        let run = match tokens[at] {
            Token::Run(run) => run,
            Token::Text(text, style) => {
                if style.is_some() || text.contains(is_content) {
                    last_word_at = at;
                }
                if text.contains(char::is_whitespace) {
                    last_blank_at = at;
                }
                continue;
            }
            Token::Open(_) | Token::Close => continue,
        };
        let styles = MARKERS.iter().find(|(marker, _)| *marker == run).map(|(_, styles)| *styles);
        let around = Neighbours::new(tokens, at);
        // A pair must enclose a word.
        let partner = open.iter().position(|(start, marker)| *marker == run && *start < last_word_at);
        // `_ana_: hi` addresses somebody called `_ana_`. The second underscore is then the line's third token.
        let is_address = run == "_" && at == 2 && last_blank_at == 0 && ":,".contains(around.after);
        match (styles, partner) {
            (Some(styles), Some(partner)) if !is_address && around.closes() => {
                let (start, _marker) = open[partner];
                tokens[start] = Token::Open(styles);
                tokens[at] = Token::Close;
                open.truncate(partner);
            }
            (Some(_), _) if !is_address && around.opens(run) => {
                open.retain(|(_, marker)| *marker != run);
                open.push((at, run));
            }
            // If the same sign comes again within a word, as in `_private_name_`, the first one opens nothing.
            _ => open.retain(|(start, marker)| {
                let is_in_earlier_word = *start < last_blank_at;
                let is_other_sign = marker.get(..1) != run.get(..1);
                is_in_earlier_word || is_other_sign
            }),
        }
    }
}

/// The characters beside a run, without the runs next to it. The line's ends count as blanks, code and links as letters.
struct Neighbours {
    before: char,
    after: char,
    second_after: char,
    /// Whether the word before is a command's option, as in `find -name *log*`.
    follows_option: bool,
}

impl Neighbours {
    fn new(tokens: &[Token<'_>], at: usize) -> Self {
        // Returns the nearest text. A row of more runs than there are signs is decoration, and counts as `/`, beside which
        // no marker opens or closes.
        fn nearest<'a, 't: 'a>(mut tokens: impl Iterator<Item = &'a Token<'t>>) -> &'t str {
            for _skipped_runs in 0..MARKER_CHARS.len() {
                match tokens.next() {
                    None => return " ",
                    Some(Token::Text(text, None)) => return text,
                    Some(Token::Text(..)) => return "a",
                    Some(_) => {}
                }
            }
            "/"
        }
        let before = nearest(tokens.iter().take(at).rev());
        let option = before.strip_suffix(' ').and_then(|before| before.rsplit(' ').next()?.strip_prefix('-'));
        let follows_option = option.is_some_and(|name| name.contains(char::is_alphabetic));
        let before = before.chars().next_back().unwrap_or(' ');
        let mut after = nearest(tokens.iter().skip(at + 1)).chars();
        Self { before, after: after.next().unwrap_or(' '), second_after: after.next().unwrap_or(' '), follows_option }
    }

    fn opens(&self, run: &str) -> bool {
        let Self { before, after, .. } = *self;
        // No marker opens after an ASCII quote, because of shell patterns such as `'*log*'`.
        let follows_punctuation = "([".contains(before) || (!before.is_ascii() && !before.is_alphanumeric());
        // Chinese has no spaces before words. But between its letters, a single star multiplies and a single tilde is a tone.
        let starts_word = before.is_whitespace() || follows_punctuation || (is_unspaced(before) && run.len() > 1);
        starts_word && !self.follows_option && (is_content(after) || "\"'([@#$".contains(after))
    }

    fn closes(&self) -> bool {
        let Self { before, after, second_after, .. } = *self;
        // The dot of `*name*.txt` ends no sentence.
        let precedes_punctuation = ".,:;!?)]\"".contains(after) && !is_in_word(second_after);
        // As in `*Ana*'s` and `*well*-known`.
        let precedes_suffix = "'-".contains(after) && second_after.is_alphabetic();
        let ends_word = after.is_whitespace()
            || precedes_punctuation
            || precedes_suffix
            || (!after.is_ascii() && !is_in_word(after));
        ends_word && (is_content(before) || ".,:;!?)]\"'%+#$".contains(before))
    }
}

/// Whether this is a letter, a digit, an emoji or the like.
fn is_content(c: char) -> bool {
    c.is_ascii_alphanumeric() || !c.is_ascii() && !c.is_whitespace()
}

/// Whether this is a letter or digit of a script that puts spaces between words.
fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() && !is_unspaced(c)
}
