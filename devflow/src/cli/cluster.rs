//! The arguments of `devflow cluster`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::{AuthorityCommand, CertificateCommand, OnCluster, ResidencyCommand};
use super::{Common, OrderCommand, SlotsCommand};
use crate::config::{Address, parse_host};

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Run three storage nodes and two frontends on this machine, until Ctrl-C
    ///
    /// A later run with the same directory continues with its data.
    Demo(DemoArguments),
    /// Create a cluster: its certificate authority and the data directory of its first node
    Init(InitArguments),
    /// Create an invitation, a secret that lets one node or frontend join
    Invite(InviteArguments),
    /// Set up the data directory of a node or frontend from an invitation
    Join(JoinArguments),
    /// Show the health of the cluster, its nodes and its Raft groups
    ///
    /// The first line is the verdict: HEALTHY, AT RISK, DEGRADED or UNAVAILABLE. Exits with 1 if a
    /// group has no quorum.
    Status(StatusArguments),
    /// Read and verify every copy of every chunk
    Verify(VerifyArguments),
    /// Show and change replication policies
    ///
    /// The content of a deduplication domain follows the policy assigned to that domain, or the
    /// policy named `default`. A policy that the current nodes cannot satisfy is refused.
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Drain, remove, replace, move and rebuild nodes
    ///
    /// A change is refused if the cluster map changes while the command runs.
    #[command(subcommand)]
    Node(NodeCommand),
    /// Choose which nodes are Raft voters
    #[command(subcommand)]
    Order(OrderCommand),
    /// Add Raft groups and move slots between them
    ///
    /// Repositories are spread over 1,024 slots, and slots over groups. Each group has its own log
    /// and leader.
    #[command(subcommand)]
    Slots(SlotsCommand),
    /// Transfer the leadership of a Raft group to another node
    Transfer(TransferArguments),
    /// Verify all stored data now, and repair damage from other nodes
    Scrub(ScrubArguments),
    /// Run garbage collection now
    Collect(CollectArguments),
    /// List and revoke certificates.
    Certificate(OnCluster<CertificateCommand>),
    /// Change the join secret, or the key that issues certificates.
    Authority(OnCluster<AuthorityCommand>),
    /// Confine owners' content to regions.
    Residency(OnCluster<ResidencyCommand>),
}

#[derive(Debug, Args)]
pub(crate) struct DemoArguments {
    /// Directory for the configuration, data and logs of all processes
    #[arg(long, value_name = "DIR", default_value = "./devflow-demo")]
    pub(crate) data: PathBuf,
    /// First of the frontends' two HTTP ports; 0 picks free ports
    #[arg(long, value_name = "PORT", default_value_t = 3000, value_parser = clap::value_parser!(u16).range(..65535))]
    pub(crate) http_port: u16,
    /// First of the frontends' two SSH ports; 0 picks free ports
    #[arg(long, value_name = "PORT", default_value_t = 2222, value_parser = clap::value_parser!(u16).range(..65535))]
    pub(crate) ssh_port: u16,
    /// First of the nodes' six ports (eight with --regions), the same in every run
    #[arg(long, value_name = "PORT", default_value_t = 7000, value_parser = clap::value_parser!(u16).range(1..=65530))]
    pub(crate) node_port: u16,
    /// Put the second frontend and a fourth node in a remote region, behind a slow link
    #[arg(long)]
    pub(crate) regions: bool,
    /// Round trip of that link, in milliseconds, up to 300
    #[arg(long, value_name = "MS", default_value_t = 120, requires = "regions", value_parser = clap::value_parser!(u64).range(..=300))]
    pub(crate) round_trip: u64,
    /// Cut or restore the link of the running demo in --data, and exit
    #[arg(long, value_name = "STATE")]
    pub(crate) link: Option<LinkState>,
}

/// The state of the link between a demo's regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum LinkState {
    Up,
    Down,
}

/// The addresses of a new storage node.
#[derive(Debug, Args)]
pub(crate) struct NodeAddresses {
    /// The node's address for control and Raft traffic, as HOST:PORT
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7000")]
    pub(crate) listen: Address,
    /// The node's address for chunk transfers (TCP and UDP), as HOST:PORT
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7001")]
    pub(crate) bulk: Address,
    /// Host name or IP address at which others reach both ports; required when listening on all
    /// interfaces [default: the hosts of --listen and --bulk]
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    pub(crate) advertise: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct InitArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(flatten)]
    pub(crate) addresses: NodeAddresses,
    /// Make the stopped `devflow serve` of this directory the first node, with all its data.
    #[arg(long)]
    pub(crate) from_serve: bool,
}

#[derive(Debug, Args)]
pub(crate) struct InviteArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Role of the invited process
    #[arg(value_enum)]
    pub(crate) role: Role,
    /// Control address of a running node to list in the invitation, in addition to the known nodes
    /// (repeatable)
    #[arg(long, value_name = "ADDR", value_parser = Address::parse_peer)]
    pub(crate) seed: Vec<Address>,
    /// Write the invitation to this file, readable only by its owner [default: standard output]
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// The certificate's name, by which it can be revoked. The default is random.
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// The process's region. Repeat it for a machine that backs up the confined content of several regions.
    #[arg(long, value_name = "NAME")]
    pub(crate) region: Vec<String>,
}

/// The role of a process in a cluster.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Role {
    /// A storage node
    Node,
    /// A frontend
    Frontend,
}

#[derive(Debug, Args)]
pub(crate) struct JoinArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// File written by `devflow cluster invite`, or `-` for standard input
    #[arg(long, value_name = "FILE")]
    pub(crate) invitation: PathBuf,
    /// Only replace the certificate of a directory that has already joined
    #[arg(long)]
    pub(crate) renew: bool,
    #[command(flatten)]
    pub(crate) addresses: NodeAddresses,
}

#[derive(Debug, Args)]
pub(crate) struct StatusArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Print progress every two seconds until all nodes have caught up
    #[arg(long)]
    pub(crate) watch: bool,
}

#[derive(Debug, Args)]
pub(crate) struct VerifyArguments {
    #[command(flatten)]
    pub(crate) common: Common,
}

#[derive(Debug, Args)]
pub(crate) struct ScrubArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Scrub only the node with this id
    #[arg(long, value_name = "N")]
    pub(crate) node: Option<u64>,
    /// Ignore node.scrub_bytes_per_second, and fetch missing chunks at full speed
    #[arg(long)]
    pub(crate) fast: bool,
}

#[derive(Debug, Args)]
pub(crate) struct CollectArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Only count what would be deleted
    #[arg(long, conflicts_with = "status")]
    pub(crate) dry_run: bool,
    /// Also erase all deleted data from every node's files, and wait until that is done
    #[arg(long, conflicts_with_all = ["status", "dry_run"])]
    pub(crate) erase: bool,
    /// Ignore node.collect_bytes_per_second
    #[arg(long, conflicts_with = "status")]
    pub(crate) fast: bool,
    /// Only show the current or last collection
    #[arg(long)]
    pub(crate) status: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    /// Show the policies, their current guarantees and the nodes they use
    Show(ShowPolicyArguments),
    /// Create or change a policy
    ///
    /// Example, three copies in each of two regions, either of which may be lost:
    ///
    /// `devflow cluster policy set --survive region --region eu=3 --region us=3 --home eu`
    Set(SetPolicyArguments),
    /// Remove a policy that is assigned to no domain
    Remove(RemovePolicyArguments),
    /// Assign a policy to a deduplication domain
    Assign(AssignPolicyArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ShowPolicyArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Options of every command that changes the cluster map.
#[derive(Debug, Args)]
pub(crate) struct ChangeMap {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Refuse the change unless the cluster map is still at this epoch, as `status` prints it
    #[arg(long, value_name = "EPOCH")]
    pub(crate) epoch: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct SetPolicyArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Policy name
    #[arg(default_value = "default")]
    pub(crate) name: String,
    /// Failure domain that may be lost without losing acknowledged data
    #[arg(long, value_enum)]
    pub(crate) survive: Survive,
    /// Copies of each chunk, in any region
    #[arg(long, value_name = "N", required_unless_present = "region")]
    pub(crate) copies: Option<u8>,
    /// Copies of each chunk in one region (repeat for each region)
    #[arg(long, value_name = "NAME=N", value_parser = share, conflicts_with = "copies")]
    pub(crate) region: Vec<(String, u8)>,
    /// Preferred region
    #[arg(long, value_name = "NAME")]
    pub(crate) home: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct RemovePolicyArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Policy name
    pub(crate) name: String,
}

#[derive(Debug, Args)]
pub(crate) struct AssignPolicyArguments {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Domain id
    pub(crate) domain: u64,
    /// Policy name; `default` removes the assignment
    pub(crate) name: String,
}

/// The failure domain whose loss a policy survives.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Survive {
    /// Any one node
    Node,
    /// Any one zone of a region
    Zone,
    /// Any one region
    Region,
}

pub(super) fn share(text: &str) -> Result<(String, u8), String> {
    let (region, copies) = text
        .rsplit_once('=')
        .ok_or("expected NAME=N, such as eu=3")?;
    match copies.parse() {
        Ok(copies) => Ok((region.to_owned(), copies)),
        Err(error) => Err(format!("invalid count for region {region}: {error}")),
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// Move a node's replicas and content to other nodes
    Drain(ChangeNode),
    /// Return a draining or drained node to service
    Undrain(ChangeNode),
    /// Permanently remove a drained or dead node
    Remove(RemoveNodeArguments),
    /// Remove a dead node after its replacement has joined
    Replace(ReplaceNodeArguments),
    /// Change a node's zone, region or capacity
    Set(SetNodeArguments),
    /// Rebuild a node's replicas from the other nodes, unless a group would lose its quorum
    Rebuild(RebuildArguments),
}

#[derive(Debug, Args)]
pub(crate) struct RebuildArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Node id
    pub(crate) id: u64,
    /// Rebuild only the replica of this group
    #[arg(long)]
    pub(crate) group: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct ChangeNode {
    #[command(flatten)]
    pub(crate) change: ChangeMap,
    /// Node id
    pub(crate) id: u64,
}

#[derive(Debug, Args)]
pub(crate) struct RemoveNodeArguments {
    #[command(flatten)]
    pub(crate) node: ChangeNode,
    /// The node is permanently lost: restore its copies from the other nodes
    #[arg(long)]
    pub(crate) dead: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ReplaceNodeArguments {
    #[command(flatten)]
    pub(crate) node: ChangeNode,
    /// Id of the replacement node
    #[arg(long, value_name = "ID")]
    pub(crate) by: u64,
}

#[derive(Debug, Args)]
pub(crate) struct SetNodeArguments {
    #[command(flatten)]
    pub(crate) node: ChangeNode,
    /// New zone
    #[arg(long, value_name = "NAME")]
    pub(crate) zone: Option<String>,
    /// New region
    #[arg(long, value_name = "NAME")]
    pub(crate) region: Option<String>,
    /// New share of the content, relative to the capacities of the other nodes
    #[arg(long, value_name = "N")]
    pub(crate) capacity: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct TransferArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Group id, as `status` prints it
    pub(crate) group: u64,
    /// Id of the new leader
    pub(crate) node: u64,
}
