//! The words of `devflow cluster order`.

use clap::{Args, Subcommand};

use super::{ChangeMap, Survive, share};

#[derive(Debug, Subcommand)]
pub(crate) enum OrderCommand {
    /// So many voters anywhere, or so many in each region named; other nodes follow.
    ///
    /// One voter in each of three regions, the leader at home:
    /// `devflow cluster order set --survive region --region eu=1 --region us=1 --region ap=1 --home eu`
    Set(SetOrderArguments),
    /// Every node votes again, in the groups that are no domain's own.
    Clear(ClearOrderArguments),
}

#[derive(Debug, Args)]
pub(crate) struct SetOrderArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// What voters are spread over, so that one of it may be lost
    #[arg(long, value_enum, default_value = "node")]
    pub(crate) survive: Survive,
    /// Voters on the nodes of all regions
    #[arg(long, value_name = "N", required_unless_present = "region")]
    pub(crate) voters: Option<u8>,
    /// Voters in a region; once for each region that is to have any
    #[arg(long, value_name = "NAME=N", value_parser = share, conflicts_with = "voters")]
    pub(crate) region: Vec<(String, u8)>,
    /// The region where leaders should be
    #[arg(long, value_name = "NAME")]
    pub(crate) home: Option<String>,
    /// For this domain only, in whose groups its new repositories are then made
    #[arg(long, value_name = "N", requires = "groups")]
    pub(crate) domain: Option<u64>,
    /// The groups that become the domain's, with whatever is in them already
    #[arg(long, value_name = "N,…", value_delimiter = ',', requires = "domain")]
    pub(crate) groups: Vec<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct ClearOrderArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Only this domain's order ends: its groups are shared again
    #[arg(long, value_name = "N")]
    pub(crate) domain: Option<u64>,
}
