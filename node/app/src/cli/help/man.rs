//! The manual pages.

use std::io::{self, Write};

use clap::Command;
use clap_mangen::Man;

use super::{page::HelpPage, topics};

/// Returns the manual page of the command `name`, or else of the program.
pub(in crate::cli) fn text(mut parser: Command, name: Option<&str>) -> String {
    let program = HelpPage::program(parser.clone());
    parser.build();
    let (parser, page) = if let Some(name) = name
        && let Some(command) = parser.find_subcommand(name)
        && let Some(page) = program.command(name)
    {
        (command, page)
    } else {
        (&parser, &program)
    };
    let mut text = Vec::new();
    // Writing to memory does not fail.
    let _ = render(&Man::new(parser.clone().override_usage(&page.usage)), page, &mut text);
    String::from_utf8_lossy(&text).into_owned()
}

fn render(man: &Man, page: &HelpPage, out: &mut dyn Write) -> io::Result<()> {
    man.render_title(out)?;
    man.render_name_section(out)?;
    man.render_synopsis_section(out)?;
    man.render_description_section(out)?;
    verbatim("EXAMPLES", &page.examples_text(), out)?;
    if page.is_of_program() {
        man.render_subcommands_section(out)?;
        man.render_options_section(out)?;
        verbatim("NOTES", topics::text().trim_start(), out)?;
        return man.render_version_section(out);
    }
    // Nested commands have no manual pages of their own.
    for command in &page.commands {
        verbatim(&command.path.to_uppercase(), &command.own_text(), out)?;
    }
    man.render_options_section(out)
}

/// Writes a section that keeps its layout. It is not indented, because the text fills a terminal's width.
fn verbatim(heading: &str, text: &str, out: &mut dyn Write) -> io::Result<()> {
    // `.SH` is a heading. `.nf` keeps the line breaks until `.fi`, and `.in 0` removes the indent until `.in`.
    writeln!(out, ".SH {heading}\n.nf\n.in 0")?;
    // roff would otherwise print typographic characters, which a shell does not understand.
    let escapes = [('\\', r"\e"), ('-', r"\-"), ('\'', r"\(aq"), ('`', r"\(ga"), ('~', r"\(ti")];
    let mut escaped = text.to_owned();
    for (from, to) in escapes {
        escaped = escaped.replace(from, to);
    }
    for line in escaped.lines() {
        // `\&` prints nothing, and keeps roff from taking a leading dot for a request.
        writeln!(out, r"\&{line}")?;
    }
    writeln!(out, ".in\n.fi")
}
