//! The help: `-h`, `--help` and the manual pages. A test writes `docs/reference/cli.md` from the same texts.
//!
//! Commands and options are described by their doc comments. A new command also needs a place in [`overview`] and an
//! entry in [`examples`]. The pages are laid out here, because clap can neither group commands nor put a different
//! layout under `-h`.

mod examples;
mod layout;
pub(super) mod man;
mod overview;
mod page;
#[cfg(test)]
mod tests;
mod topics;

use clap::Command;

pub(super) use self::page::GLOBAL;
use self::page::HelpPage;

/// Returns the parser with its help pages. It lays out all of them, so call it only when help was asked for.
pub(super) fn with_pages(parser: Command) -> Command {
    let page = HelpPage::program(parser.clone());
    // The program's own `-h` is the overview.
    attach(parser, &page).before_help(overview::text(&page))
}

fn attach(parser: Command, page: &HelpPage) -> Command {
    let parser = parser.mut_subcommands(|parser| match page.command(parser.get_name()) {
        Some(page) => attach(parser, page),
        None => parser,
    });
    // clap has a short and a long form of the text before the help. So the pages go there, and nothing else is printed.
    parser.help_template("{before-help}").before_help(page.short()).before_long_help(page.long())
}
