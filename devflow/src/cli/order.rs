//! The arguments of `devflow cluster order`.

use clap::{Args, Subcommand};

use super::{ChangeMap, Survive, share};

#[derive(Debug, Subcommand)]
pub(crate) enum OrderCommand {
    /// Set the number of voters, in total or per region; other nodes become learners
    ///
    /// Example, one voter in each of three regions, with leaders in eu:
    ///
    /// `devflow cluster order set --survive region --region eu=1 --region us=1 --region ap=1 --home
    /// eu`
    Set(SetOrderArguments),
    /// Make every node a voter again, except in groups dedicated to a domain
    Clear(ClearOrderArguments),
}

#[derive(Debug, Args)]
pub(crate) struct SetOrderArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Failure domain to spread voters over, so that one may be lost
    #[arg(long, value_enum, default_value = "node")]
    pub(crate) survive: Survive,
    /// Number of voters, in any region
    #[arg(long, value_name = "N", required_unless_present = "region")]
    pub(crate) voters: Option<u8>,
    /// Number of voters in one region (repeat for each region)
    #[arg(long, value_name = "NAME=N", value_parser = share, conflicts_with = "voters")]
    pub(crate) region: Vec<(String, u8)>,
    /// Preferred region for leaders
    #[arg(long, value_name = "NAME")]
    pub(crate) home: Option<String>,
    /// Apply only to this domain, whose new repositories then go to --groups
    #[arg(long, value_name = "N", requires = "groups")]
    pub(crate) domain: Option<u64>,
    /// Groups to dedicate to the domain; their existing repositories stay in them
    #[arg(long, value_name = "N,…", value_delimiter = ',', requires = "domain")]
    pub(crate) groups: Vec<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct ClearOrderArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Clear only this domain's setting, and share its groups again
    #[arg(long, value_name = "N")]
    pub(crate) domain: Option<u64>,
}
