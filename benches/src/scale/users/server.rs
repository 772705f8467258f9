//! Moves a filled cluster to a single server, whose database the benchmark cannot fill directly.

use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use jepsen::harness::{Process, devflow};

use crate::git::http::{Connection, Target};
use crate::processes::wait_until_quiet;
use crate::scale::site::{Site, wait};
use crate::web::client;

/// Restores a backup of the site into `devflow serve`, and stops the cluster.
pub(super) fn take_over(site: &mut Site) -> Result<Process> {
    let path = |name| site.directory.join(name).display().to_string();
    let (backup, frontend, data) = (path("backup"), path("frontend1"), path("server"));
    let key = "--encryption-key=include";
    admin(&["backup", &backup, "--data", &frontend, key])?;
    let cluster = &mut site.cluster;
    for process in cluster.frontends.iter_mut().chain(&mut cluster.nodes) {
        process.stop()?;
    }
    admin(&["restore", &backup, "--data", &data])?;
    let any = "127.0.0.1:0";
    let arguments = ["serve", "--data", &data, "--http", any, "--ssh", any];
    let server = Process::start("devflow", &arguments, 2, &site.directory)?;
    let target = Target {
        address: address(&server)?,
        ..site.member.clone()
    };
    let search = "/api/v1/repos/issues/search?q=case1";
    wait(|| client::get(&mut Connection::open(&target)?, search))?;
    wait_until_quiet(&[server.id().context("the server has ended")?])?;
    Ok(server)
}

/// Returns the server's host and port.
pub(super) fn address(server: &Process) -> Result<String> {
    Ok(client::anonymous(server.listener("http")?).address)
}

fn admin(arguments: &[&str]) -> Result<()> {
    let mut command = Command::new(devflow()?);
    let status = (command.arg("admin").args(arguments).stdout(Stdio::null())).status()?;
    ensure!(status.success(), "devflow admin {}: {status}", arguments[0]);
    Ok(())
}
