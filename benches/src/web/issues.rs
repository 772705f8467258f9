//! Lists and search with many issues in one repository.

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::json;

use super::latency::{self, WORDS};
use super::{Options, client};
use crate::git::http::Connection;

const PATHS: [&str; 12] = [
    "/team/demo/issues",
    "/team/demo/issues?q=is:open+label:parser",
    "/team/demo/issues?q=is:open+gateway",
    "/team/demo/issues?q=is:open+sort:votes",
    "/team/demo/issues/1",
    "/api/v1/repos/team/demo/issues",
    "/api/v1/repos/team/demo/issues?state=all&page=100",
    "/api/v1/repos/team/demo/issues?labels=parser",
    "/api/v1/repos/team/demo/issues?q=gateway",
    "/api/v1/repos/team/demo/issues?q=case4242",
    "/api/v1/repos/issues/search",
    "/api/v1/repos/issues/search?q=case4242",
];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let devflow = latency::start(options, directory.path())?;
    let address = devflow.listener("http")?;
    let administrator = client::with_token(address, ADMINISTRATOR, PASSWORD)?;
    let mut connection = Connection::open(&administrator)?;
    let mut post = |route, body| client::post(&mut connection, route, &body);
    post("/admin/users", client::new_user("member"))?;
    post("/orgs", json!({ "username": "team" }))?;
    post("/orgs/team/repos", json!({ "name": "demo" }))?;
    let label = |name| {
        post(
            "/repos/team/demo/labels",
            json!({ "name": name, "color": "#336699" }),
        )
    };
    let labels = WORDS
        .map(label)
        .into_iter()
        .collect::<anyhow::Result<Vec<_>>>()?;
    latency::fill(&administrator, options.issues, |connection, number| {
        let (topic, other) = (number % WORDS.len(), number / WORDS.len() % WORDS.len());
        let issue = json!({
            "title": format!("The {} service fails on case{number}", WORDS[topic]),
            "body": format!("It began after the last change to {}. The log shows a timeout.", WORDS[other]),
            "labels": [labels[topic]["id"]],
            "closed": number % 2 == 1,
        });
        client::post(connection, "/repos/team/demo/issues", &issue).map(drop)
    })?;
    let title = format!("{} issues, half of them open", options.issues);
    latency::report(
        &title,
        &client::with_token(address, "member", PASSWORD)?,
        &PATHS,
    )
}
