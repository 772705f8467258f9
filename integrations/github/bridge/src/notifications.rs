//! The inbox.

use axum::response::IntoResponse;
use domain::RepositoryKey;
use domain::tokens::{Category, Level};
use frontend_core::api::lookup::signed_in;
use github_core::models::Repository;
use github_core::{Error, Result, Routes, encode_segment, no_content, ok};
use http::StatusCode;
use serde_json::{Value, json};

use crate::call::{Call, text};

const THREAD: &str = "/notifications/threads/{thread_id}";

pub(crate) fn routes() -> Routes {
    let (of_repository, subscribed) = (
        "/repos/{owner}/{repo}/notifications",
        &format!("{THREAD}/subscription"),
    );
    Routes::new()
        .get("/notifications", list)
        .put("/notifications", mark)
        .get(of_repository, list)
        .put(of_repository, mark)
        .get(THREAD, show)
        .patch(THREAD, mark_one)
        .delete(THREAD, mark_one)
        .get(subscribed, subscription)
        .put(subscribed, subscription)
        .delete(subscribed, subscription)
}

fn inbox(call: &Call) -> &'static str {
    call.parameter("repo")
        .map_or("/notifications", |_| "~/notifications")
}

/// Returns the path of an address of `/api/v1`.
fn path_of(call: &Call, url: &Value) -> Option<String> {
    url.as_str()?
        .strip_prefix(&call.cx.urls.html("/api/v1"))
        .map(str::to_owned)
}

async fn describe(call: &Call, threads: &[Value]) -> Result<Vec<Value>> {
    let key = |it: &Value| it["repository"]["id"].as_i64().map(RepositoryKey);
    let (urls, repositories) = (
        &call.cx.urls,
        Repository::by_keys(&call.cx, threads.iter().filter_map(key).collect()).await?,
    );
    let describe = |it: &Value| {
        let ((row, repository), subject) = (repositories.get(&key(it)?)?, &it["subject"]);
        let number = subject["url"].as_str()?.rsplit('/').next()?;
        let (kind, target) = match subject["type"].as_str()? {
            "Pull" => (
                "PullRequest",
                urls.repo_api(row, format!("/pulls/{number}")),
            ),
            "Issue" => ("Issue", urls.repo_api(row, format!("/issues/{number}"))),
            _ => ("RepositoryVulnerabilityAlert", urls.repo_api(row, "")),
        };
        let latest =
            path_of(call, &subject["latest_comment_url"]).map_or(target.clone(), |it| urls.api(it));
        let reason = match it["reason"].as_str()? {
            "watching" => "subscribed",
            "subscribed" => "manual",
            other => other,
        };
        let url = urls.api(format!("/notifications/threads/{}", it["id"]));
        Some(json!({
            "id": text(&it["id"]), "repository": repository, "reason": reason, "unread": it["unread"], "updated_at": it["updated_at"],
            "last_read_at": null, "url": url, "subscription_url": format!("{url}/subscription"),
            "subject": { "title": subject["title"], "type": kind, "url": target, "latest_comment_url": latest },
        }))
    };
    Ok(threads.iter().filter_map(describe).collect())
}

async fn list(call: Call) -> Result {
    let given = ["all", "since", "before", "participating"]
        .into_iter()
        .filter(|it| call.query(it).is_some());
    let query = String::from_iter(given.map(|it| format!("{it}={{{it}}}&")));
    let (page, total) = call
        .page(&format!("{}?status-types=unread&{query}", inbox(&call)))
        .await?;
    Ok(call.paging.respond(&describe(&call, &page).await?, total))
}

async fn show(call: Call) -> Result {
    Ok(ok(&describe(&call, &[call.get(THREAD).await?])
        .await?
        .pop()
        .ok_or_else(Error::not_found)?))
}

async fn mark(call: Call) -> Result {
    call.choice("read", "true")?;
    let until = call.body["last_read_at"]
        .as_str()
        .map(|it| format!("?last_read_at={}", encode_segment(it)));
    call.send(
        &format!("PUT {}{}", inbox(&call), until.unwrap_or_default()),
        Value::Null,
    )
    .await?;
    Ok(StatusCode::RESET_CONTENT.into_response())
}

async fn mark_one(call: Call) -> Result {
    call.send(&format!("PATCH {THREAD}"), Value::Null).await?;
    Ok(if call.is("DELETE") {
        no_content()
    } else {
        StatusCode::RESET_CONTENT.into_response()
    })
}

async fn subscription(call: Call) -> Result {
    let level = if call.api.parts.method.is_safe() {
        Level::Read
    } else {
        Level::Write
    };
    let user = signed_in(&call.cx.viewer, level, Category::Notification)?;
    let Some(issue) = path_of(&call, &call.get(THREAD).await?["subject"]["url"])
        .filter(|it| it.contains("/issues/") || it.contains("/pulls/"))
    else {
        let url = call.cx.urls.api(call.expand(THREAD) + "/subscription");
        return match level {
            Level::Read => Ok(ok(
                &json!({ "subscribed": true, "ignored": false, "reason": null, "created_at": null, "url": url }),
            )),
            _ => Err(Error::unprocessable(
                "only the thread of an issue or a pull request can be muted",
            )),
        };
    };
    if level == Level::Write {
        let method = if call.is("PUT") && call.choice("ignored", "true false")? != Some("true") {
            "PUT"
        } else {
            "DELETE"
        };
        call.send(
            &format!(
                "{method} {issue}/subscriptions/{}",
                encode_segment(&user.name)
            ),
            Value::Null,
        )
        .await?;
    }
    if call.is("DELETE") {
        return Ok(no_content());
    }
    let (it, thread) = (
        call.get(&format!("{issue}/subscriptions/check")).await?,
        call.cx.urls.api(call.expand(THREAD)),
    );
    Ok(ok(&json!({
        "subscribed": it["subscribed"], "ignored": it["ignored"], "reason": null, "created_at": it["created_at"],
        "url": format!("{thread}/subscription"), "thread_url": thread,
    })))
}
