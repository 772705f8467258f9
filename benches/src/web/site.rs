//! DevFlow and Gitea, each with the same public repository.

use std::path::Path;

use anyhow::Context;
use jepsen::harness::{ADMINISTRATOR, Git, PASSWORD, Process, serve};
use serde_json::json;

use super::{Options, client};
use crate::git::child::Daemon;
use crate::git::http::{Connection, Target};
use crate::gitea;

/// A server that has the repository.
pub(super) struct Site {
    pub(super) anonymous: Target,
    /// Sends the owner's token.
    pub(super) owner: Target,
    /// `owner/name`.
    pub(super) repository: String,
    /// The address for git, with the owner's password.
    pub(super) url: String,
    /// The id of the server's process.
    pub(super) process: u32,
}

/// Both servers, which stop when this is dropped.
pub(super) struct Sites {
    pub(super) ours: Site,
    pub(super) theirs: Site,
    _servers: (Process, Daemon),
}

impl Sites {
    pub(super) fn start(options: &Options, directory: &Path) -> anyhow::Result<Self> {
        Self::with_repository(options, directory, &options.repository)
    }

    /// Pushes the HEAD of `source` instead of the repository of the options.
    pub(super) fn with_repository(
        options: &Options,
        directory: &Path,
        source: &Path,
    ) -> anyhow::Result<Self> {
        let program = options.gitea.as_ref().context("pass --gitea PATH")?;
        let devflow = serve("devflow", directory)?;
        let (gitea, address) = gitea::start(program, directory)?;
        let process = devflow.id().context("the server has ended")?;
        Ok(Self {
            ours: Site::push(
                source,
                process,
                devflow.listener("http")?,
                ADMINISTRATOR,
                PASSWORD,
            )?,
            theirs: Site::push(source, gitea.id(), &address, gitea::USER, gitea::PASSWORD)?,
            _servers: (devflow, gitea),
        })
    }
}

impl Site {
    fn push(
        source: &Path,
        process: u32,
        address: &str,
        user: &str,
        password: &str,
    ) -> anyhow::Result<Self> {
        let owner = client::with_token(address, user, password)?;
        client::post(
            &mut Connection::open(&owner)?,
            "/user/repos",
            &json!({ "name": "demo" }),
        )?;
        let (anonymous, repository) = (client::anonymous(address), format!("{user}/demo"));
        let (password, host) = (password.replace(' ', "%20"), &anonymous.address);
        let url = format!("http://{user}:{password}@{host}/{repository}.git");
        Git::at(source).run(&["push", &url, "HEAD:refs/heads/main"])?;
        Ok(Self {
            anonymous,
            owner,
            repository,
            url,
            process,
        })
    }
}
