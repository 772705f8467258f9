//! The busy tenants.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use jepsen::harness::{Git, Http};
use serde_json::json;

use super::{Part, token, user};
use crate::git::http::{Connection, Request, Target};
use crate::web::client;

/// The account `busy`, with a public repository of code and one with a notebook.
pub(super) struct Neighbour<'a> {
    base: &'a str,
    owner: Target,
    forkers: Vec<Target>,
    source: Git,
    commits: Vec<String>,
}

impl<'a> Neighbour<'a> {
    pub(super) fn create(base: &'a str, repository: &Path, directory: &Path) -> Result<Self> {
        let source = Git::at(repository);
        let commits = source
            .run(&["rev-list", "HEAD"])?
            .lines()
            .map(str::to_owned)
            .collect();
        let forkers = (0..3)
            .map(|it| user(base, &format!("fork{it}")))
            .collect::<Result<_>>()?;
        let neighbour = Self {
            base,
            owner: user(base, "busy")?,
            forkers,
            source,
            commits,
        };
        neighbour.push(&neighbour.source, "code", false)?;
        let image = json!({ "output_type": "display_data", "metadata": {}, "data": { "image/png": "iVBORw0K".repeat(21_000) } });
        let cell = json!({ "cell_type": "code", "metadata": {}, "source": ["plot()"], "outputs": [image] });
        let notes = Git::init(directory.join("notes"), false)?;
        notes.commit(
            "large.ipynb",
            &json!({ "nbformat": 4, "metadata": {}, "cells": vec![cell; 100] }).to_string(),
        )?;
        neighbour.push(&notes, "notes", false)?;
        Ok(neighbour)
    }

    fn push(&self, git: &Git, name: &str, scanning: bool) -> Result<()> {
        client::post(
            &mut Connection::open(&self.owner)?,
            "/user/repos",
            &json!({ "name": name, "private": false }),
        )?;
        let settings = json!({ "scanning": scanning, "push_protection": if scanning { "warn" } else { "off" } });
        Http::new(self.base).call(
            "PATCH",
            &format!("/api/v1/repos/busy/{name}/security/settings"),
            Some(&settings),
        )?;
        let token = token(&self.owner)?;
        let url = format!("http://busy:{token}@{}/busy/{name}.git", self.owner.address);
        git.run(&["push", "-q", &url, "HEAD:refs/heads/main"])
            .map(drop)
    }

    /// Runs a load until `stop`, and counts its successful requests.
    pub(super) fn run(&self, part: Part, stop: &AtomicBool, served: &AtomicU64) -> Result<()> {
        let (connections, target) = match part {
            Part::Crawler => (100, client::anonymous(self.base)),
            Part::Script => (200, self.owner.clone()),
            Part::Documents => (32, client::anonymous(self.base)),
            _ => return self.push_and_fork(served),
        };
        let next = AtomicUsize::new(0);
        let work = |client: usize| -> Result<()> {
            let mut connection = Connection::open(&target)?;
            while !stop.load(Ordering::Relaxed) {
                self.request(
                    &mut connection,
                    part,
                    client,
                    next.fetch_add(1, Ordering::Relaxed),
                )?;
                served.fetch_add(1, Ordering::Relaxed);
            }
            Ok(())
        };
        thread::scope(|scope| {
            for client in 0..connections {
                // A refused client ignores `Retry-After`. The pause only leaves the shared processors to the server.
                scope.spawn(move || {
                    while !stop.load(Ordering::Relaxed) && work(client).is_err() {
                        thread::sleep(Duration::from_secs(1));
                    }
                });
            }
        });
        Ok(())
    }

    fn request(
        &self,
        connection: &mut Connection,
        part: Part,
        client: usize,
        number: usize,
    ) -> Result<()> {
        let path = match part {
            Part::Crawler => format!(
                "/busy/code/commit/{}",
                self.commits[number % self.commits.len()]
            ),
            Part::Script => format!("/api/v3/search/commits?q=a{number}+repo:busy/code"),
            _ if client < 28 => "/busy/notes/src/branch/main/large.ipynb".to_owned(),
            _ => {
                let edges = String::from_iter(
                    (0..2000)
                        .map(|it| format!("n{}-->n{}\n", it % 400, (it * it * 7 + it / 13) % 400)),
                );
                let (body, headers) = (
                    format!("flowchart LR\nx{number}\n{edges}"),
                    &[("Content-Type", "text/vnd.mermaid")],
                );
                return connection.send(
                    Request {
                        method: "POST",
                        path: "/-/diagram",
                        headers,
                        body: body.as_bytes(),
                    },
                    |_| Ok(()),
                );
            }
        };
        client::get(connection, &path)
    }

    fn push_and_fork(&self, served: &AtomicU64) -> Result<()> {
        self.push(&self.source, "large", true)?;
        for (number, forker) in self.forkers.iter().enumerate() {
            let mut connection = Connection::open(forker)?;
            client::post(&mut connection, "/repos/busy/large/forks", &json!({}))?;
            client::post(
                &mut connection,
                &format!("/repos/fork{number}/large/contents/note"),
                &json!({ "content": "bm90ZQ==" }),
            )?;
            served.fetch_add(2, Ordering::Relaxed);
        }
        Ok(())
    }
}
