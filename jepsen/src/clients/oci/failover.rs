//! Pushes through one frontend and pulls through another while storage nodes are killed.

use std::io::{BufRead, BufReader, Read};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};

use super::scenarios::{SKOPEO_COPY, SKOPEO_LOGIN};
use super::{Registry, Setup};
use crate::harness::{ADMINISTRATOR, Cluster, Process};

const LAYER_BYTES: usize = 32 << 20;
const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn run(setup: &Setup) -> anyhow::Result<String> {
    let layout = setup.build_image(4, LAYER_BYTES)?;
    let mut cluster = Cluster::start(setup.tools.directory(), 3, 2)?;
    let mut images = Vec::new();
    for frontend in 0..2 {
        let registry = Registry::connect(&cluster.base(frontend)?)?;
        let Registry { host, token } = &registry;
        setup.tools.run(&format!(
            "{SKOPEO_LOGIN} -u {ADMINISTRATOR} -p {token} {host}"
        ))?;
        images.push(format!("docker://{}:v1", registry.image("app")));
    }

    copy_and_kill(
        setup,
        &format!("oci:source {}", images[0]),
        &mut cluster.nodes[0],
    )
    .context("push while node 1 is killed")?;
    cluster.nodes[0].restart()?;
    cluster.wait_until_settled(SETTLE_TIMEOUT)?;
    copy_and_kill(
        setup,
        &format!("{} oci:pulled", images[1]),
        &mut cluster.nodes[1],
    )
    .context("pull while node 2 is killed")?;
    let bytes = layout.compare(&setup.path("pulled"))?;
    cluster.nodes[1].restart()?;
    cluster.wait_until_verified(SETTLE_TIMEOUT)?;
    Ok(format!(
        "{} MiB pushed through frontend 1 with node 1 killed, pulled through frontend 2 with node 2 killed: identical",
        bytes >> 20
    ))
}

/// Runs `skopeo copy` without retries, and kills `node` when the first layer starts. The node stays down.
fn copy_and_kill(setup: &Setup, operands: &str, node: &mut Process) -> anyhow::Result<()> {
    let mut command = setup.tools.command(&format!("{SKOPEO_COPY} {operands}"))?;
    let mut skopeo = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let progress = BufReader::new(skopeo.stdout.take().context("standard output is piped")?);
    let mut killed_during_copy = false;
    for line in progress.lines() {
        if line?.starts_with("Copying blob") && node.id().is_some() {
            node.kill()?;
            killed_during_copy = skopeo.try_wait()?.is_none();
        }
    }
    let mut errors = String::new();
    skopeo
        .stderr
        .take()
        .context("standard error is piped")?
        .read_to_string(&mut errors)?;
    ensure!(skopeo.wait()?.success(), "skopeo: {}", errors.trim());
    ensure!(
        killed_during_copy,
        "the copy ended before the node was killed"
    );
    Ok(())
}
