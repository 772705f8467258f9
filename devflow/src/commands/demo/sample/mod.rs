//! The sample organisation. Every step skips what an earlier run has created.

mod code;
mod planning;

use http::Method;
use serde_json::{Value, json};

use super::client::Client;
use super::generate_password;

pub(super) const ORGANIZATION: &str = "demo";
pub(super) const REPOSITORY: &str = "demo/slugify";

const MAINTAINER: &str = "demo-maintainer";
const DEVELOPER: &str = "demo-developer";
const REVIEWER: &str = "demo-reviewer";
pub(super) const ACCOUNTS: [&str; 3] = [MAINTAINER, DEVELOPER, REVIEWER];

/// The organisation's description until all of the sample is there. Later runs recognise it by this.
pub(super) const INCOMPLETE: &str = "A sample organisation that devflow demo is still filling";

/// Its description from then on.
pub(super) const COMPLETE: &str = "A sample organisation, created by devflow demo";

/// Returns the address of a sample account, in a domain that cannot receive mail.
pub(super) fn email(account: &str) -> String {
    format!("{account}@demo.invalid")
}

/// Returns the path of a REST route of the sample repository.
pub(super) fn route(rest: &str) -> String {
    format!("repos/{REPOSITORY}/{rest}")
}

/// Creates the sample. `visibility` is that of the organisation and the accounts.
pub(super) async fn create(client: &Client, visibility: &str) -> anyhow::Result<()> {
    announce!("adding the sample organisation");
    create_organization(client, visibility).await?;
    Box::pin(code::create_repository(client)).await?;
    Box::pin(planning::create(client)).await?;
    Box::pin(code::publish(client)).await
}

pub(super) async fn mark_complete(client: &Client) -> anyhow::Result<()> {
    let (path, body) = (
        format!("orgs/{ORGANIZATION}"),
        json!({"description": COMPLETE}),
    );
    client.call(Method::PATCH, &path, body).await.map(drop)
}

async fn create_organization(client: &Client, visibility: &str) -> anyhow::Result<()> {
    let organization = json!({
        "username": ORGANIZATION,
        "full_name": "Demo",
        "description": INCOMPLETE,
        "visibility": visibility,
    });
    client
        .find_or_create("orgs", "username", organization)
        .await?;
    let team = json!({
        "name": "developers",
        "description": "Everyone who works on the sample project",
        "permission": "write",
        "includes_all_repositories": true,
    });
    let teams = format!("orgs/{ORGANIZATION}/teams");
    let team = client.find_or_create(&teams, "name", team).await?;
    for account in ACCOUNTS {
        // The password is not kept, so nobody can sign in with the account.
        let user = json!({
            "username": account,
            "email": email(account),
            "password": generate_password(),
            "must_change_password": false,
            "visibility": visibility,
        });
        client
            .find_or_create("admin/users", "username", user)
            .await?;
        let member = format!("teams/{}/members/{account}", team["id"]);
        client.call(Method::PUT, &member, Value::Null).await?;
    }
    Ok(())
}
