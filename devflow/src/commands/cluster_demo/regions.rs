//! The demo's remote region: its settings, its policies, and the switch of its link.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use runtime::Runtime;
use rustix::fs::{FlockOperation, flock};
use tokio::process::Command;
use tokio::sync::watch;

use super::link::Link;
use super::{NODES, Process};
use crate::cli::{DemoArguments, LinkState};
use crate::commands::identity::{self, write_atomically};

/// The settings of all processes. The link's relays carry no QUIC.
pub(super) const SETTINGS: &str = "
[node.raft]
profile = \"distant\"

[storage]
bulk = \"tcp\"

[frontend]
offline_reads_seconds = 86400
";
const REMOTE_PROCESSES: [&str; 2] = ["n4", "f2"];
const POLICIES: [&str; 2] = [
    "cluster order set --survive node --region home=3 --home home",
    "cluster policy set --survive node --region home=3 --region remote=1 --home home",
];
/// The file that a running demo locks, and that says `down` while its link is cut.
const LINK_FILE: &str = "link";
/// The file that exists once the policies are set, so that a later run keeps the user's own.
const POLICIES_FILE: &str = "policies-set";
const POLL: Duration = Duration::from_millis(200);
const POLICY_ATTEMPTS: usize = 300;

/// Starts the link, and places each process on its side.
pub(super) async fn separate(
    root: &Path,
    arguments: &DemoArguments,
    processes: impl Iterator<Item = &mut Process>,
) -> anyhow::Result<()> {
    let path = root.join(LINK_FILE);
    let lock = File::options().create(true).append(true).open(&path)?;
    ensure!(
        !is_locked(&lock),
        "the demo in {} is already running",
        root.display()
    );
    fs::write(&path, "up")?;
    let link = Link {
        one_way: Duration::from_millis(arguments.round_trip) / 2,
        is_up: watch::Sender::new(true),
    };
    let (mut to_home, mut to_remote) = (BTreeMap::new(), BTreeMap::new());
    for offset in 0..2 * (NODES + 1) {
        let address = format!("127.0.0.1:{}", arguments.node_port + offset);
        let relays = if offset < 2 * NODES {
            &mut to_home
        } else {
            &mut to_remote
        };
        relays.insert(address.clone(), link.relay_to(address).await?);
    }
    for process in processes {
        let is_remote = REMOTE_PROCESSES.contains(&process.name.as_str());
        let (region, relays) = if is_remote {
            ("remote", &to_home)
        } else {
            ("home", &to_remote)
        };
        process.variables = vec![
            ("DEVFLOW_NODE__REGION", region),
            ("DEVFLOW_STORAGE__REGION", region),
        ];
        process
            .variables
            .extend(is_remote.then_some(("DEVFLOW_FRONTEND__LOCAL_READS_SECONDS", "2")));
        let directory = identity::directory(&root.join(&process.name));
        fs::create_dir_all(&directory)?;
        write_atomically(
            &directory.join(identity::RELAYS),
            &serde_json::to_string(relays)?,
        )?;
    }
    let follow = async move {
        let _lock = lock;
        loop {
            tokio::time::sleep(POLL).await;
            let state = fs::read_to_string(&path).unwrap_or_default();
            let is_up = state != "down";
            if !state.is_empty() && link.is_up.send_replace(is_up) != is_up {
                announce!("the link between the regions is {state}");
            }
        }
    };
    Runtime::real().tasks.spawn("demo link", Box::pin(follow));
    Ok(())
}

/// Locks a file, unless another process has.
fn is_locked(file: &File) -> bool {
    flock(file, FlockOperation::NonBlockingLockExclusive).is_err()
}

/// Keeps the voters at home, and gives the remote region a copy of all content.
pub(super) async fn set_policies(root: &Path) -> anyhow::Result<()> {
    if !root.join(POLICIES_FILE).exists() {
        for line in POLICIES {
            run_until_accepted(root, line).await?;
            announce!("ran: devflow {line}");
        }
        fs::write(root.join(POLICIES_FILE), "")?;
    }
    Ok(())
}

/// Repeats a command, which is refused until the nodes have reported their regions.
async fn run_until_accepted(root: &Path, line: &str) -> anyhow::Result<()> {
    let (mut command, mut cause) = (Command::new(std::env::current_exe()?), Vec::new());
    command
        .args(line.split(' '))
        .arg("--data")
        .arg(root.join("n1"))
        .kill_on_drop(true);
    for _ in 0..POLICY_ATTEMPTS {
        let output = command.output().await?;
        if output.status.success() {
            return Ok(());
        }
        cause = output.stderr;
        tokio::time::sleep(POLL).await;
    }
    bail!(
        "`devflow {line}` failed: {}",
        String::from_utf8_lossy(&cause).trim()
    )
}

pub(super) fn print_guide(root: &Path, round_trip: u64) {
    let root = root.display();
    announce!(
        "f2 and n4 are in the region \"remote\", {round_trip} ms from the others; f2 reads data that may be 2 s old"
    );
    announce!("cut the link:  devflow cluster demo --link down --data {root}");
    announce!("restore it:    devflow cluster demo --link up --data {root}");
}

/// Cuts or restores the link of a running demo.
pub(super) fn set_link(root: &Path, state: LinkState) -> anyhow::Result<()> {
    let path = root.join(LINK_FILE);
    ensure!(
        File::open(&path).is_ok_and(|file| is_locked(&file)),
        "no demo with regions is running in {}: start one with `devflow cluster demo --regions`, or name its --data",
        root.display()
    );
    let (text, effect) = match state {
        LinkState::Up => ("up", "writable"),
        LinkState::Down => ("down", "read-only"),
    };
    fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
    announce!("the link is {text}; the remote frontend becomes {effect} within a few seconds");
    Ok(())
}
