//! The help of one command, collected from its parser.

use clap::{Arg, Command};

use super::layout::{self, HelpRow, list, paragraphs, section};
use super::{examples, overview, topics};

/// The heading of the options that do not belong to a single command.
pub(in crate::cli) const GLOBAL: &str = "Options for the chat and all commands";
/// A longer example gets a line of its own.
const WIDEST_EXAMPLE: usize = 44;

/// What there is to say about a command, or about the whole program.
pub(super) struct HelpPage {
    pub(super) name: String,
    /// What is typed after `distchat`, such as `team create`. Empty for the program.
    pub(super) path: String,
    pub(super) summary: String,
    pub(super) description: String,
    pub(super) usage: String,
    pub(super) examples: Vec<HelpRow>,
    pub(super) commands: Vec<HelpPage>,
    pub(super) arguments: Vec<HelpRow>,
    pub(super) options: Vec<HelpRow>,
    pub(super) global_options: Vec<HelpRow>,
}

impl HelpPage {
    /// Returns the program's page, which contains those of all commands.
    pub(super) fn program(mut parser: Command) -> Self {
        parser.build();
        let mut page = Self::new(&mut parser, String::new());
        page.commands.push(Self::help());
        page.commands.sort_by_key(|command| overview::names().position(|name| name == command.name));
        page.options.insert(0, layout::row(&("-h, --help", "Print a summary (-h), or the full help (--help)")));
        page
    }

    fn new(parser: &mut Command, path: String) -> Self {
        let mut commands = Vec::new();
        for command in parser.get_subcommands_mut() {
            if command.get_name() != "help" && !command.is_hide_set() {
                let path = format!("{path} {}", command.get_name());
                commands.push(Self::new(command, path.trim_start().to_owned()));
            }
        }

        let usage = parser.render_usage().to_string().trim_start_matches("Usage: ").to_owned();
        let summary = parser.get_about().map(ToString::to_string).unwrap_or_default();
        let rows = |wanted: fn(&Arg) -> bool| {
            let shown = parser.get_arguments().filter(|arg| arg.get_id() != "help" && !arg.is_hide_set());
            shown.filter(|arg| wanted(arg)).map(|arg| (term(arg), meaning(arg))).collect()
        };
        Self {
            name: parser.get_name().to_owned(),
            description: parser.get_long_about().map_or_else(|| summary.clone(), ToString::to_string),
            examples: examples::of(&path),
            arguments: rows(Arg::is_positional),
            options: rows(|arg| !arg.is_positional() && !arg.is_global_set()),
            global_options: rows(Arg::is_global_set),
            path,
            summary,
            usage,
            commands,
        }
    }

    /// Describes `help`. clap's own `help` is of no use for that: it has a copy of all other commands below it.
    fn help() -> Self {
        let parser = Command::new("help").about("Print the full help of the program or of a command");
        Self::new(&mut parser.override_usage("distchat help [COMMAND]..."), "help".to_owned())
    }

    /// Whether this is the page of the whole program.
    pub(super) fn is_of_program(&self) -> bool {
        self.path.is_empty()
    }

    pub(super) fn command(&self, name: &str) -> Option<&Self> {
        self.commands.iter().find(|command| command.name == name)
    }

    /// Returns the text of `-h`. It has the global options that matter everywhere, and those that the page mentions.
    pub(super) fn short(&self) -> String {
        let text = self.own_text();
        let always_shown = ["--name", "--json"];
        let words: Vec<_> = text.split([' ', '\n', ',', '.', ';']).chain(always_shown).collect();
        let mut global = self.global_options.clone();
        global.retain(|(term, _)| term.split(' ').next().is_some_and(|flag| words.contains(&flag)));
        format!("{text}{}\n`distchat {} --help` lists all options.\n", list(GLOBAL, &global), self.path)
    }

    /// Returns the text of `--help`.
    pub(super) fn long(&self) -> String {
        let topics = if self.is_of_program() { topics::text() } else { String::new() };
        [self.own_text(), list(GLOBAL, &self.global_options), topics].concat()
    }

    /// Returns the page without the global options.
    pub(super) fn own_text(&self) -> String {
        let commands: Vec<_> =
            self.commands.iter().map(|command| (command.name.clone(), command.summary.clone())).collect();
        let first_count = if self.is_of_program() { examples::FIRST_OF_PROGRAM } else { self.examples.len() };
        let (first_examples, more_examples) = self.examples.split_at(first_count);
        [
            paragraphs(&self.description),
            format!("\nUsage: {}\n", self.usage),
            section("Examples", &layout::columns(first_examples, WIDEST_EXAMPLE)),
            list("Commands", &commands),
            section("More examples", &layout::columns(more_examples, WIDEST_EXAMPLE)),
            list("Arguments", &self.arguments),
            list("Options", &self.options),
        ]
        .concat()
    }

    pub(super) fn examples_text(&self) -> String {
        layout::columns(&self.examples, WIDEST_EXAMPLE)
    }
}

/// Returns how an argument is written, such as `-o, --output <FILE>`.
fn term(arg: &Arg) -> String {
    match (arg.get_short(), arg.get_long()) {
        (Some(short), Some(_)) => format!("-{short}, {arg}"),
        // The optional value of a switch is left out here, since `topics` explains it once for all.
        _ => arg.to_string().replace("[=<BOOL>]", ""),
    }
}

/// Returns an argument's description, with its choices and its default.
fn meaning(arg: &Arg) -> String {
    let mut text = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
    let choices: Vec<_> = arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    if !choices.is_empty() && !arg.is_hide_possible_values_set() {
        text += &format!(" (one of: {})", choices.join(", "));
    }
    let shows_default = arg.get_action().takes_values() && !arg.is_hide_default_value_set();
    if shows_default && let Some(default) = arg.get_default_values().first() {
        text += &format!(" (default: {})", default.to_string_lossy());
    }
    text
}
