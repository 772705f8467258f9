//! Memory under many large pulls, and traffic between regions.

use std::thread;
use std::time::Duration;

use anyhow::{Context, anyhow};
use jepsen::harness::{Cluster, Http, Layout, serve};

use super::client::Content;
use super::servers;
use crate::clients::concurrently;
use crate::processes::resident_mib;
use crate::report::{Goal, Report};

const CLIENTS: usize = 64;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

/// Samples the resident memory of a restarted `devflow serve` while all clients pull one layer.
pub(super) fn memory(layer_bytes: usize, report: &mut Report) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let mut devflow = serve("devflow", directory.path())?;
    let layer = Content::random(layer_bytes)?;
    servers::devflow(&devflow)?.push("v1", &[&layer])?;
    devflow.stop()?;
    devflow.restart()?;
    let image = servers::devflow(&devflow)?;
    let id = devflow.id().context("the server has ended")?;
    let peak_mib = thread::scope(|scope| {
        let pulls = scope.spawn(|| concurrently(CLIENTS, || image.pull_blob(&layer)));
        let mut peak = 0;
        while !pulls.is_finished() {
            peak = peak.max(resident_mib(id)?);
            thread::sleep(SAMPLE_INTERVAL);
        }
        pulls
            .join()
            .map_err(|_| anyhow!("the clients panicked"))??;
        anyhow::Ok(peak)
    })?;
    let what = format!(
        "peak memory, {CLIENTS} clients pull {} MiB",
        layer_bytes >> 20
    );
    report.alone(
        &what,
        "MB",
        (peak_mib << 20) as f64 / 1e6,
        Goal::Most(200.0),
    );
    Ok(())
}

/// All storage nodes are in another region than the second frontend, so every blob byte that it
/// fetches crosses regions.
pub(super) fn far_region(layer_bytes: usize, report: &mut Report) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let region =
        |section, name: &str| vec![(format!("DEVFLOW_{section}__REGION"), name.to_owned())];
    let mut variables = vec![region("NODE", "eu"); 3];
    variables.extend([region("STORAGE", "eu"), region("STORAGE", "us")]);
    let layout = Layout {
        variables,
        ..Layout::default()
    };
    let cluster = Cluster::start_as(directory.path(), 3, 2, layout)?;
    let layer = Content::random(layer_bytes)?;
    servers::devflow(&cluster.frontends[0])?.push("v1", &[&layer])?;
    let far = servers::devflow(&cluster.frontends[1])?;
    let http = Http::new(&cluster.base(1)?);
    for (pull, goal) in [("first", Goal::None), ("second", Goal::Most(0.0))] {
        let before = fetched_bytes(&http)?;
        far.pull_blob(&layer)?;
        let what = format!("blob bytes between regions, {pull} pull");
        report.alone(&what, "MB", (fetched_bytes(&http)? - before) / 1e6, goal);
    }
    Ok(())
}

fn fetched_bytes(frontend: &Http) -> anyhow::Result<f64> {
    let metrics = frontend.metrics()?;
    let mut lines = metrics.lines();
    let value = lines.find_map(|line| line.strip_prefix("devflow_blob_fetched_bytes_total "));
    Ok(value.context("the frontend has no blob metrics")?.parse()?)
}
