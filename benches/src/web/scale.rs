//! Lists and search with many users and repositories.

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::json;

use super::latency::{self, WORDS};
use super::{Options, client};
use crate::git::http::Connection;

const REPOSITORIES_PER_USER: usize = 10;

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
    let devflow = latency::start(options, directory.path())?;
    let (address, users) = (devflow.listener("http")?, options.users);
    latency::fill(
        &client::with_token(address, ADMINISTRATOR, PASSWORD)?,
        users,
        create_user,
    )?;
    let title = format!(
        "{users} users and {} repositories",
        users * REPOSITORIES_PER_USER
    );
    latency::report(
        &title,
        &client::with_token(address, "member0", PASSWORD)?,
        &PATHS,
    )
}

/// Creates a user and their repositories, of which every second is private.
fn create_user(connection: &mut Connection, number: usize) -> anyhow::Result<()> {
    let name = format!("member{number}");
    client::post(connection, "/admin/users", &client::new_user(&name))?;
    for index in 0..REPOSITORIES_PER_USER {
        let word = WORDS[(number + index) % WORDS.len()];
        let repository = json!({
            "name": format!("{word}-{index}"),
            "description": format!("The {word} service of {name}"),
            "private": index % 2 == 0,
        });
        client::post(
            connection,
            &format!("/admin/users/{name}/repos"),
            &repository,
        )?;
    }
    Ok(())
}
