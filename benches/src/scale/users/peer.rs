//! Gitea with one of the organisations and one user. Filling it with all of them through its API would take hours.

use std::path::Path;

use anyhow::Result;
use serde_json::json;

use super::population::{ISSUES, Population, REPOSITORIES, first_commit, push_branch, registry};
use crate::git::child::Daemon;
use crate::git::http::{Connection, Target};
use crate::gitea;
use crate::packages::site::Package;
use crate::processes::wait_until_quiet;
use crate::web::{client, session};

pub(super) const POPULATION: Population = Population { organizations: 1 };

pub(super) struct Peer {
    pub(super) server: Daemon,
    pub(super) target: Target,
    pub(super) cookie: String,
}

impl Peer {
    pub(super) fn start(program: &Path, directory: &Path) -> Result<Self> {
        let (server, address) = gitea::start(program, directory)?;
        let target = client::with_token(&address, gitea::USER, gitea::PASSWORD)?;
        let connection = &mut Connection::open(&target)?;
        client::post(connection, "/orgs", &json!({ "username": "org0" }))?;
        for number in 0..REPOSITORIES {
            client::post(
                connection,
                "/orgs/org0/repos",
                &json!({ "name": format!("r{number}"), "private": true }),
            )?;
            let repository = POPULATION.repository(number);
            push_branch(&target, &repository, "main", first_commit(&repository))?;
            // As among DevFlow's copies, the issues of every fifth repository are open.
            let issue = json!({ "title": "The service fails", "body": "The log shows a timeout.", "closed": number > 0 });
            for _ in 0..ISSUES {
                client::post(connection, &format!("/repos/{repository}/issues"), &issue)?;
            }
        }
        for (number, minor) in (0..ISSUES).map(|minor| (1, minor)).chain([(0, 0)]) {
            registry(&target, 0).publish(connection, &Package::new(number, minor, 0..0)?)?;
        }
        wait_until_quiet(&[server.id()])?;
        Ok(Self {
            server,
            target,
            cookie: session::of_gitea(&address)?,
        })
    }
}
