//! The arguments of `devflow cluster slots`.

use clap::{Args, Subcommand};

use super::{ChangeMap, Common};

#[derive(Debug, Subcommand)]
pub(crate) enum SlotsCommand {
    /// Show the slots of each group and the moves in progress
    Show(ShowSlotsArguments),
    /// Spread the slots evenly over a number of groups, creating groups as needed
    Divide(DivideSlotsArguments),
    /// Move slots to a group
    Move(MoveSlotsArguments),
    /// Cancel the moves that have not started
    Stop(ChangeMap),
}

#[derive(Debug, Args)]
pub(crate) struct ShowSlotsArguments {
    #[command(flatten)]
    pub(crate) common: Common,
}

#[derive(Debug, Args)]
pub(crate) struct DivideSlotsArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Number of groups
    pub(crate) groups: u16,
}

#[derive(Debug, Args)]
pub(crate) struct MoveSlotsArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// A slot or an inclusive range, such as 17 or 0-255
    #[arg(value_parser = slots)]
    pub(crate) slots: (u16, u16),
    /// Destination group id, as `show` prints it
    #[arg(long, value_name = "GROUP")]
    pub(crate) to: u64,
}

fn slots(text: &str) -> Result<(u16, u16), String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |text: &str| {
        let number = text.parse::<u16>();
        number.map_err(|error| format!("expected a slot or FIRST-LAST: {error}"))
    };
    Ok((number(first)?, number(last)?))
}
