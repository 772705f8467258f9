//! Parsing the command line, whose choices take any letter case.

use std::ffi::OsString;

use clap::{Command, CommandFactory, FromArgMatches};

use super::Cli;

impl Cli {
    /// Parses the program's name and its arguments.
    pub(crate) fn from_arguments(arguments: Vec<OsString>) -> Result<Self, clap::Error> {
        let mut command = ignore_case(Self::command());
        let matches = command.try_get_matches_from_mut(arguments)?;
        Self::from_arg_matches(&matches).map_err(|error| error.format(&mut command))
    }
}

fn ignore_case(command: Command) -> Command {
    command.mut_subcommands(ignore_case).mut_args(|argument| {
        let takes_values = argument.get_action().takes_values();
        argument.ignore_case(takes_values)
    })
}

#[cfg(test)]
mod tests {
    use super::Cli;

    #[test]
    fn a_choice_takes_any_letter_case() {
        let parse = |flag| Cli::from_arguments(["devflow", "serve", flag].map(Into::into).into());
        assert!(parse("--runner=HOST").is_ok());
        assert!(parse("--runner=GUEST").is_err());
    }
}
