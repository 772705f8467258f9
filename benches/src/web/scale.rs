//! The latency of lists and search on an instance that is filled through REST.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::Context;
use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process};
use serde_json::json;

use super::{Options, client};
use crate::clients::{CLIENTS, concurrently};
use crate::git::http::{Connection, Target};
use crate::report::{Goal, Report, at, millis};

const REPOSITORIES_PER_USER: usize = 10;
const SAMPLES: usize = 40;
const TARGET_MILLIS: f64 = 100.0;
const WORDS: [&str; 7] = [
    "billing", "parser", "gateway", "mobile", "deploy", "search", "docs",
];

/// Pages are requested anonymously, REST routes with an ordinary user's token.
const PATHS: [&str; 11] = [
    "/explore/repos",
    "/explore/repos?q=parser",
    "/explore/users",
    "/member1",
    "/api/v1/repos/search",
    "/api/v1/repos/search?page=100",
    "/api/v1/repos/search?q=parser",
    "/api/v1/repos/search?q=nothing-matches&includeDesc=true",
    "/api/v1/user/repos",
    "/api/v1/users/member1/repos",
    "/api/v1/users/search?q=member12",
];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let data = directory.path().join("data");
    let data = data.to_str().context("the path is not UTF-8")?;
    let mut arguments = vec![
        "serve",
        "--data",
        data,
        "--http",
        "127.0.0.1:0",
        "--ssh",
        "127.0.0.1:0",
    ];
    arguments.extend(options.database.iter().flat_map(|url| ["--database", url]));
    let devflow = Process::start("devflow", &arguments, 2, directory.path())?;
    let address = devflow.listener("http")?;
    fill(
        &client::with_token(address, ADMINISTRATOR, PASSWORD)?,
        options.users,
    )?;
    let (member, anonymous) = (
        client::with_token(address, "member0", PASSWORD)?,
        client::anonymous(address),
    );
    let (users, repositories) = (options.users, options.users * REPOSITORIES_PER_USER);
    let title = format!("p95 of one client with {users} users and {repositories} repositories");
    let mut report = Report::new(&title, "DevFlow", "");
    for path in PATHS {
        let target = if path.starts_with("/api/") {
            &member
        } else {
            &anonymous
        };
        let mut connection = Connection::open(target)?;
        let sample = |_| {
            let started = Instant::now();
            client::get(&mut connection, path).map(|()| millis(started.elapsed()))
        };
        match (0..SAMPLES).map(sample).collect::<anyhow::Result<Vec<_>>>() {
            Ok(samples) => report.alone(path, "ms", at(&samples, 95), Goal::Most(TARGET_MILLIS)),
            Err(error) => report.failure(path, &error),
        }
    }
    report.print();
    Ok(())
}

/// Creates the users and their repositories, of which every second is private.
fn fill(administrator: &Target, users: usize) -> anyhow::Result<()> {
    let next = AtomicUsize::new(0);
    concurrently(CLIENTS, || {
        let mut connection = Connection::open(administrator)?;
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= users {
                return Ok(());
            }
            let name = format!("member{number}");
            let email = format!("{name}@example.org");
            let user = json!({ "username": name, "email": email, "password": PASSWORD, "must_change_password": false });
            client::post(&mut connection, "/admin/users", &user)?;
            for index in 0..REPOSITORIES_PER_USER {
                let word = WORDS[(number + index) % WORDS.len()];
                let repository = json!({
                    "name": format!("{word}-{index}"),
                    "description": format!("The {word} service of {name}"),
                    "private": index % 2 == 0,
                });
                client::post(&mut connection, &format!("/admin/users/{name}/repos"), &repository)?;
            }
        }
    })
    .map(drop)
}
