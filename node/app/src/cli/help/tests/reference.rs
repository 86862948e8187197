//! Writes the help as Markdown, for `docs/reference/cli.md`.

use crate::cli::help::{
    layout::{HelpRow, row},
    page::HelpPage,
    topics::EXIT_CODES,
};

pub(super) const UPDATE: &str = "INSTA_UPDATE=always cargo test --bin distchat help::";

const GLOBAL: &str = "
## Global options

These apply to the chat and all commands, and may stand before or after the command. Each is also an environment variable
and, except for `--config`, a key in the configuration file: `--no-mdns` is `DISTCHAT_NO_MDNS=true` and `no-mdns = true`.
`--no-mdns=false` turns a switch off. [Options](options.md) explains the file, and how to write sizes, durations and dates.
";

pub(super) fn generate(program: &HelpPage) -> String {
    let mut text = format!(
        "# Command line\n\n<!-- Generated from the help texts. To update it: {UPDATE} -->\n\n\
         All commands, the [global options](#global-options) and the [exit codes](#exit-codes), as `--help` describes \
         them.\n[Commands](commands.md) has the edge cases.\n"
    );
    text += &details(program);
    text += &format!("{GLOBAL}{}", terms("Option", &program.global_options));
    for page in program.commands.iter().flat_map(super::pages) {
        let level = "#".repeat(page.path.split(' ').count() + 1);
        text += &format!("\n{level} {}\n\n{}\n{}", page.path, prose(&page.description), details(page));
    }
    let codes: Vec<_> = EXIT_CODES.iter().map(row).collect();
    text + "\n## Exit codes\n" + &terms("Code", &codes)
}

fn details(page: &HelpPage) -> String {
    let width = page.examples.iter().map(|(line, _)| line.len()).max().unwrap_or_default();
    let examples = page.examples.iter().map(|(line, meaning)| match meaning.as_str() {
        "" => format!("{line}\n"),
        _ => format!("{line:width$}  # {meaning}\n"),
    });
    let link = |page: &HelpPage| (format!("[`{}`](#{})", page.path, page.path.replace(' ', "-")), page.summary.clone());
    [
        format!("\nUsage: `{}`\n\n```sh\n{}```\n", page.usage, examples.collect::<String>()),
        table("Command", page.commands.iter().map(link)),
        terms("Argument", &[&page.arguments[..], &page.options[..]].concat()),
    ]
    .concat()
}

fn terms(heading: &str, rows: &[HelpRow]) -> String {
    table(heading, rows.iter().map(|(term, meaning)| (format!("`{term}`"), meaning.clone())))
}

fn table(heading: &str, rows: impl Iterator<Item = HelpRow>) -> String {
    let cell = |text: &str| prose(text).replace('|', r"\|").replace('\n', " ");
    let rows: String = rows.map(|(term, meaning)| format!("| {term} | {} |\n", cell(&meaning))).collect();
    if rows.is_empty() { rows } else { format!("\n| {heading} | Meaning |\n| --- | --- |\n{rows}") }
}

/// Keeps the star of a pattern from starting an emphasis.
fn prose(text: &str) -> String {
    text.replace('*', r"\*")
}
