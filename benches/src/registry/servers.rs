//! Starts the registries that are compared, each with its default durability.

use std::fs;
use std::path::Path;
use std::process::Command;

use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process, free_address};

use super::client::Image;
use crate::git::child::Daemon;
use crate::gitea;

/// Logs in to a DevFlow frontend.
pub(crate) fn devflow(process: &Process) -> anyhow::Result<Image> {
    let address = process.listener("http")?.trim_start_matches("http://");
    Image::log_in(address, ADMINISTRATOR, PASSWORD)
}

/// Starts Debian's docker-registry, without authentication or an access log.
pub(crate) fn docker_registry(directory: &Path) -> anyhow::Result<(Daemon, Image)> {
    let address = free_address()?.to_string();
    let path = directory.join("docker-registry.yml");
    let config = format!(
        "version: 0.1\n\
         log: {{level: error, accesslog: {{disabled: true}}}}\n\
         storage: {{cache: {{blobdescriptor: inmemory}}, filesystem: {{rootdirectory: {:?}}}}}\n\
         http: {{addr: {address:?}}}\n",
        directory.join("docker-registry"),
    );
    fs::write(&path, config)?;
    let mut command = Command::new("/usr/bin/docker-registry");
    command.arg("serve").arg(path);
    let daemon = Daemon::start("docker-registry", command, &address)?;
    Ok((daemon, Image::anonymous(&address, gitea::USER)))
}

/// Starts Gitea and logs in.
pub(crate) fn gitea(program: &Path, directory: &Path) -> anyhow::Result<(Daemon, Image)> {
    let (daemon, address) = gitea::start(program, directory)?;
    Ok((
        daemon,
        Image::log_in(&address, gitea::USER, gitea::PASSWORD)?,
    ))
}
