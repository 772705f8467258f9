//! The feeds of events.

use axum::extract::FromRequestParts;
use domain::Viewer;
use domain::permissions::authorize_browsing;
use domain::social::{Activity, ActivityKind as Kind, Feed};
use domain::tokens::Category;
use frontend_core::api::lookup::namespace;
use frontend_core::permission::{AnyUnit, Read, Repo};
use github_core::models::SimpleUser;
use github_core::{Error, Result, Routes, Time, Urls};
use serde_json::{Value, json};

use crate::call::Call;

pub(crate) fn routes() -> Routes {
    let mut routes = Routes::new()
        .get("/repos/{owner}/{repo}/events", events)
        .get("/orgs/{org}/events", events);
    for rest in [
        "events",
        "events/public",
        "events/orgs/{org}",
        "received_events",
        "received_events/public",
    ] {
        routes = routes.get(&format!("/users/{{username}}/{rest}"), events);
    }
    routes
}

async fn feed(call: &Call) -> Result<Feed> {
    let cx = &call.cx;
    let Some(name) = call.parameter("org").or(call.parameter("username")) else {
        return Ok(Feed::Repository(
            Repo::<Read, AnyUnit>::from_request_parts(&mut call.api.parts.clone(), &cx.state)
                .await?
                .key,
        ));
    };
    let owner = namespace(&cx.state, &cx.viewer, name).await?.owner;
    Error::require(authorize_browsing(&cx.viewer, Category::Repository))?;
    let is_received = call.api.parts.uri.path().split('/').nth(3) == Some("received_events");
    Ok(match is_received {
        // A dashboard reveals the repositories that its account was granted.
        true if cx.viewer.account() == Some(owner.id) => Feed::Dashboard(owner.id),
        false if !owner.is_organization => Feed::Actor(owner.id),
        _ => Feed::Owner(owner.id),
    })
}

async fn events(call: Call) -> Result {
    let (cx, feed) = (&call.cx, feed(&call).await?);
    let viewer = if call.last() == "public" {
        &Viewer::Anonymous
    } else {
        &cx.viewer
    };
    let page = cx
        .state
        .forge
        .social()
        .feed(viewer, feed, None, call.paging.slice())
        .await?;
    let models = page.items.iter().map(|it| {
        let (kind, payload) = payload(it, &cx.urls);
        json!({
            "id": it.id.to_string(), "type": format!("{kind}Event"), "actor": SimpleUser::new(&it.actor, &cx.urls), "payload": payload,
            "repo": { "id": it.repository.key, "name": it.repository.full_name(), "url": cx.urls.repo_api(&it.repository, "") },
            "public": it.repository.is_public(), "created_at": Time::from(it.time),
        })
    });
    Ok(call.paging.respond(&Value::from_iter(models), page.total))
}

fn payload(it: &Activity, urls: &Urls) -> (&'static str, Value) {
    let (name, details) = (
        it.ref_name
            .trim_start_matches("refs/heads/")
            .trim_start_matches("refs/tags/"),
        &it.details,
    );
    let of_ref = |kind: &str| json!({ "ref": name, "ref_type": kind, "pusher_type": "user" });
    let about = |key: &str, action: &str| {
        let (number, url) = (
            name.parse::<u64>().ok(),
            urls.repo_api(
                &it.repository,
                format!(
                    "/{}/{name}",
                    if key == "issue" { "issues" } else { "pulls" }
                ),
            ),
        );
        json!({ "action": action, "number": number, key: { "number": number, "title": details.title, "url": url } })
    };
    match it.kind {
        Kind::CreateRepository => ("Create", of_ref("repository")),
        Kind::CreateBranch => ("Create", of_ref("branch")),
        Kind::PushTag => ("Create", of_ref("tag")),
        Kind::DeleteBranch => ("Delete", of_ref("branch")),
        Kind::DeleteTag => ("Delete", of_ref("tag")),
        Kind::Push => (
            "Push",
            json!({
                "repository_id": it.repository.key, "push_id": it.id, "ref": format!("refs/heads/{name}"),
                "before": details.before, "head": details.after, "size": details.commit_count,
            }),
        ),
        Kind::PublishRelease => (
            "Release",
            json!({ "action": "published", "release": { "tag_name": name, "name": details.title } }),
        ),
        Kind::OpenIssue => ("Issues", about("issue", "opened")),
        Kind::CloseIssue => ("Issues", about("issue", "closed")),
        Kind::ReopenIssue => ("Issues", about("issue", "reopened")),
        Kind::CommentIssue | Kind::CommentPull => ("IssueComment", about("issue", "created")),
        Kind::OpenPull => ("PullRequest", about("pull_request", "opened")),
        Kind::ClosePull => ("PullRequest", about("pull_request", "closed")),
        Kind::ReopenPull => ("PullRequest", about("pull_request", "reopened")),
        Kind::MergePull => ("PullRequest", about("pull_request", "merged")),
        Kind::ApprovePull | Kind::RejectPull => {
            ("PullRequestReview", about("pull_request", "created"))
        }
    }
}
