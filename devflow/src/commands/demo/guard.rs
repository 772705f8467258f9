//! The check that keeps the sample away from sites that are in use. It only reads.

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use super::client::Client;
use super::sample::{ACCOUNTS, COMPLETE, INCOMPLETE, ORGANIZATION, REPOSITORY, email};

const ADVICE: &str =
    "nothing was changed; `devflow demo` without --url starts a separate trial site";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SampleState {
    Absent,
    Incomplete,
    Complete,
}

/// Returns how much of the sample a site has. Unless that is all of it, fails if one of its names
/// is taken or if the site has anything else.
pub(super) async fn inspect(client: &Client) -> anyhow::Result<SampleState> {
    let caller = client.get("user").await?;
    ensure!(
        caller["is_admin"] == true,
        "the token must belong to a site administrator"
    );
    let organizations = client.get("admin/orgs?limit=50").await?;
    let organizations = list(&organizations)?;
    let state = match organizations.iter().find(|it| it["name"] == ORGANIZATION) {
        None => SampleState::Absent,
        Some(found) if found["description"] == INCOMPLETE => SampleState::Incomplete,
        Some(found) if found["description"] == COMPLETE => return Ok(SampleState::Complete),
        Some(_) => bail!("the name {ORGANIZATION:?} is taken on this site; {ADVICE}"),
    };
    for user in list(&client.get("admin/users?limit=50").await?)? {
        let name = user["login"].as_str().unwrap_or_default().to_lowercase();
        if name == ORGANIZATION || ACCOUNTS.contains(&name.as_str()) {
            let is_sample = state == SampleState::Incomplete && user["email"] == email(&name);
            ensure!(
                is_sample,
                "the name {name:?} is taken on this site; {ADVICE}"
            );
        } else if user["id"] != caller["id"] && !name.ends_with("[bot]") {
            return Err(in_use("account", &user["login"]));
        }
    }
    if let Some(other) = organizations.iter().find(|it| it["name"] != ORGANIZATION) {
        return Err(in_use("organisation", &other["name"]));
    }
    let repositories = client.get("repos/search").await?;
    let mut repositories = list(&repositories["data"])?.iter();
    if let Some(other) = repositories.find(|it| it["full_name"] != REPOSITORY) {
        return Err(in_use("repository", &other["full_name"]));
    }
    let packages = client.get("registry/packages").await?;
    let mut packages = list(&packages)?.iter();
    if let Some(other) = packages.find(|it| it["namespace"] != ORGANIZATION) {
        return Err(in_use("package", &other["name"]));
    }
    Ok(state)
}

/// Returns the elements of an array. Any other response must not pass for an empty site.
fn list(value: &Value) -> anyhow::Result<&Vec<Value>> {
    let list = value.as_array();
    list.context("the site did not respond with a list; check --url")
}

fn in_use(kind: &str, name: &Value) -> anyhow::Error {
    anyhow::anyhow!("this site is in use: it has the {kind} {name}; {ADVICE}")
}
