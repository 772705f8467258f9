//! The views of a board with many cards.

use anyhow::Context;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::json;

use super::cpu::wait_until_idle;
use super::latency::{self, WORDS};
use super::{Options, client};
use crate::git::http::Connection;

const PATHS: [&str; 7] = [
    "/team/-/projects/1",
    "/team/-/projects/1?all=1",
    "/team/-/projects/1?q=label:parser+priority:high",
    "/team/-/projects/1?view=table&sort=-estimate",
    "/team/-/projects/1?view=timeline",
    "/api/v1/orgs/team/projects/1/cards",
    "/api/v1/orgs/team/projects/1/export",
];
const COLUMNS: [&str; 3] = ["Todo", "In progress", "Done"];
const PRIORITIES: [&str; 3] = ["High", "Medium", "Low"];

/// Each card has a label, an assignee and three values, and is in one of seven repositories.
pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let devflow = latency::start(options, directory.path())?;
    let address = devflow.listener("http")?;
    let administrator = client::with_token(address, ADMINISTRATOR, PASSWORD)?;
    let mut connection = Connection::open(&administrator)?;
    let mut post = |route, body| client::post(&mut connection, route, &body);
    post("/admin/users", client::new_user("member"))?;
    post("/orgs", json!({ "username": "team" }))?;
    let board = json!({ "name": "Plan", "template": "sprints", "visibility": "public" });
    post("/orgs/team/projects", board)?;
    let mut labels = Vec::new();
    for name in WORDS {
        post("/orgs/team/repos", json!({ "name": name }))?;
        labels.push(post(
            "/orgs/team/labels",
            json!({ "name": name, "color": "#336699" }),
        )?);
    }
    latency::fill(&administrator, options.cards, |connection, number| {
        let repository = WORDS[number % WORDS.len()];
        let issue = json!({
            "title": format!("The {repository} service fails on case{number}"),
            "labels": [labels[number / WORDS.len() % WORDS.len()]["id"]],
            "assignees": [ADMINISTRATOR],
        });
        let issue = client::post(
            connection,
            &format!("/repos/team/{repository}/issues"),
            &issue,
        )?;
        let card = json!({
            "issue": format!("{repository}#{}", issue["number"]),
            "column": COLUMNS[number % 3],
            "values": { "Priority": PRIORITIES[number / 3 % 3], "Estimate": number % 8, "Sprint": "@current" },
        });
        client::post(connection, "/orgs/team/projects/1/cards", &card).map(drop)
    })?;
    let member = client::with_token(address, "member", PASSWORD)?;
    let title = format!("a board of {} cards", options.cards);
    latency::report(
        &format!("{title}, right after filling it"),
        &member,
        &PATHS[..1],
    )?;
    let waited = wait_until_idle(devflow.id().context("the server has ended")?)?;
    println!("\nThe background jobs of filling it ended within another {waited:.0?}.");
    latency::report(&title, &member, &PATHS)
}
