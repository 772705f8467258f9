//! `devflow cluster demo`: three storage nodes and two frontends, as child processes. With `--regions`, a fourth
//! node and the second frontend are behind a slow link.

mod link;
mod regions;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures_util::future::{join_all, select_all, try_join_all};
use platform_secrets::Key;
use runtime::Runtime;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use super::identity::write_atomically;
use super::runner::shutdown_token;
use crate::cli::DemoArguments;
use crate::config::read_text;

const CONFIG_FILE: &str = "cluster.toml";
const SECRET_FILE: &str = "join-secret";
const NODES: u16 = 3;
const FRONTENDS: u16 = 2;

/// The time for which a process that has ended stays down, so that its absence can be observed.
const RESTART_DELAY: Duration = Duration::from_secs(20);

/// The time that processes get to shut down before they are killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// One of the demo's processes. It shuts down when its standard input closes, so it never outlives the
/// demo.
struct Process {
    name: String,
    root: PathBuf,
    arguments: Vec<String>,
    variables: Vec<(&'static str, &'static str)>,
    child: Option<Child>,
    /// Kept apart, because waiting for a child closes its standard input.
    input: Option<tokio::process::ChildStdin>,
}

/// Runs the cluster until a signal arrives.
pub(super) async fn run(arguments: &DemoArguments) -> anyhow::Result<()> {
    let shutdown = shutdown_token(false)?;
    let root = std::path::absolute(&arguments.data)?;
    if let Some(state) = arguments.link {
        return regions::set_link(&root, state);
    }
    let count = NODES + u16::from(arguments.regions);
    ensure!(
        arguments.node_port.checked_add(2 * count - 1).is_some(),
        "--node-port leaves no room for {} ports",
        2 * count
    );
    let addresses =
        (0..count).map(|index| format!("127.0.0.1:{}", arguments.node_port + 2 * index));
    let addresses = Vec::from_iter(addresses);
    prepare(
        &root,
        &addresses,
        if arguments.regions {
            regions::SETTINGS
        } else {
            ""
        },
    )?;
    let node = |(number, address): (u16, &String)| {
        let line = format!("storage-node --advertise {address}");
        Process::new(format!("n{number}"), &root, &line)
    };
    let frontend = |index: u16| {
        let port = |first: u16| if first == 0 { 0 } else { first + index };
        let (http, ssh) = (port(arguments.http_port), port(arguments.ssh_port));
        let line = format!("frontend --http 127.0.0.1:{http} --ssh 127.0.0.1:{ssh}");
        Process::new(format!("f{}", index + 1), &root, &line)
    };
    let mut nodes = Vec::from_iter((1..).zip(&addresses).map(node));
    let mut frontends = Vec::from_iter((0..FRONTENDS).map(frontend));
    if arguments.regions {
        regions::separate(&root, arguments, nodes.iter_mut().chain(&mut frontends)).await?;
    }
    let supervised = Box::pin(supervise(&mut nodes, &mut frontends, &root, arguments));
    let result = shutdown.run_until_cancelled(supervised).await;
    for processes in [&mut frontends, &mut nodes] {
        join_all(processes.iter_mut().map(Process::stop)).await;
    }
    result.unwrap_or(Ok(()))
}

/// Writes the secret and the shared configuration, unless an earlier run has.
fn prepare(root: &Path, nodes: &[String], settings: &str) -> anyhow::Result<()> {
    let (config, name) = (root.join(CONFIG_FILE), root.display());
    let list = format!("nodes = {nodes:?}");
    if config.exists() {
        ensure!(
            read_text(&config)?.contains(&list),
            "the demo in {name} was created with another --node-port or choice of --regions: use another --data, or see {CONFIG_FILE} there"
        );
        return Ok(());
    }
    fs::create_dir_all(root).with_context(|| format!("create {name}"))?;
    for entry in fs::read_dir(root)? {
        let file = entry?.file_name().to_string_lossy().into_owned();
        ensure!(
            [SECRET_FILE, CONFIG_FILE].contains(&file.trim_end_matches(".new")),
            "{name} is not empty and holds no demo: choose another directory with --data"
        );
    }
    let secret = Key::generate(&*Runtime::real().random).reveal();
    write_atomically(&root.join(SECRET_FILE), &secret)?;
    let text = format!("[cluster]\n{list}\njoin_secret_file = {SECRET_FILE:?}\n{settings}");
    Ok(write_atomically(&config, &text)?)
}

/// Starts all processes, and restarts each that ends. Fails if one does not start at first.
async fn supervise(
    nodes: &mut [Process],
    frontends: &mut [Process],
    root: &Path,
    arguments: &DemoArguments,
) -> anyhow::Result<()> {
    try_join_all(nodes.iter_mut().map(Process::start)).await?;
    if arguments.regions {
        regions::set_policies(root).await?;
    }
    for frontend in frontends.iter_mut() {
        frontend.start().await?;
    }
    if arguments.regions {
        regions::print_guide(root, arguments.round_trip);
    }
    let root = root.display();
    announce!("the cluster is running; its data and logs are in {root}; Ctrl-C stops it");
    announce!("inspect it:  devflow cluster status --data {root}/n1");
    announce!(
        "kill any process to see the others keep serving; it is restarted after {} s",
        RESTART_DELAY.as_secs()
    );
    let all = nodes.iter_mut().chain(frontends);
    let all = all.map(|process| Box::pin(process.keep_running()));
    select_all(all).await.0
}

impl Process {
    fn new(name: String, root: &Path, line: &str) -> Self {
        let line = format!("{line} --attached --config {CONFIG_FILE} --data {name}");
        Self {
            name,
            root: root.to_owned(),
            arguments: line.split(' ').map(str::to_owned).collect(),
            variables: Vec::new(),
            child: None,
            input: None,
        }
    }

    /// Starts the process, and prints its output up to the line about its first listener.
    async fn start(&mut self) -> anyhow::Result<()> {
        let name = &self.name;
        let log = self.root.join(format!("{name}.log"));
        let mut child = Command::new(std::env::current_exe()?)
            .args(&self.arguments)
            .envs(self.variables.iter().copied())
            .current_dir(&self.root)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::options().create(true).append(true).open(&log)?)
            // Ctrl-C reaches only the demo, which stops the frontends before the nodes.
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("start {name}"))?;
        let output = child.stdout.take().context("standard output is piped")?;
        let id = child.id().unwrap_or_default();
        self.input = child.stdin.take();
        self.child = Some(child);
        let mut lines = BufReader::new(output).lines();
        while let Some(line) = lines.next_line().await? {
            if line.starts_with("listening on ") {
                announce!("{line}  ({name}, process {id})");
                return Ok(());
            }
            announce!("{line}");
        }
        let text = String::from_utf8_lossy(&fs::read(&log)?).into_owned();
        let cause = text.lines().last().unwrap_or_default();
        let cause = cause.trim_start_matches("devflow: ");
        bail!("{name} did not start: {cause} (see {})", log.display())
    }

    async fn keep_running(&mut self) -> anyhow::Result<()> {
        loop {
            if let Some(child) = &mut self.child {
                let status = child.wait().await?;
                announce!("{} ended ({status})", self.name);
            }
            tokio::time::sleep(RESTART_DELAY).await;
            if let Err(error) = self.start().await {
                announce!("{error:#}");
            }
        }
    }

    async fn stop(&mut self) {
        self.input = None;
        if let Some(mut child) = self.child.take() {
            drop(tokio::time::timeout(STOP_TIMEOUT, child.wait()).await);
        }
    }
}
