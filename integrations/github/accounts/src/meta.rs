//! The routes that describe the server, and Markdown.

use axum::Extension;
use axum::extract::Request;
use axum::response::Response;
use frontend_core::admission::RateStatus;
use frontend_core::config::PasswordPolicy;
use frontend_core::request::read_body;
use frontend_markup::limits::MAX_MARKDOWN_BYTES;
use frontend_repositories::render_markdown;
use github_core::models::Links;
use github_core::{Body, Context, ENTERPRISE_VERSION, Error, Result, Routes, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Leaves room for JSON's escapes.
const MARKDOWN_BODY_BYTES: usize = 2 * MAX_MARKDOWN_BYTES;

/// GitHub's description requires all of these, also those that are not served.
const ROOT_LINKS: &[(&str, &str)] = &[
    ("authorizations_url", "/authorizations"),
    ("code_search_url", "/search/code?q={query}"),
    ("commit_search_url", "/search/commits?q={query}"),
    ("current_user_repositories_url", "/user/repos"),
    ("current_user_url", "/user"),
    ("emails_url", "/user/emails"),
    ("emojis_url", "/emojis"),
    ("events_url", "/events"),
    ("feeds_url", "/feeds"),
    ("followers_url", "/user/followers"),
    ("following_url", "/user/following{/target}"),
    ("gists_url", "/gists{/gist_id}"),
    ("issue_search_url", "/search/issues?q={query}"),
    ("issues_url", "/issues"),
    ("keys_url", "/user/keys"),
    ("label_search_url", "/search/labels?q={query}"),
    ("notifications_url", "/notifications"),
    ("organization_repositories_url", "/orgs/{org}/repos"),
    ("organization_teams_url", "/orgs/{org}/teams"),
    ("organization_url", "/orgs/{org}"),
    ("public_gists_url", "/gists/public"),
    ("rate_limit_url", "/rate_limit"),
    ("repository_search_url", "/search/repositories?q={query}"),
    ("repository_url", "/repos/{owner}/{repo}"),
    ("starred_gists_url", "/gists/starred"),
    ("starred_url", "/user/starred{/owner}{/repo}"),
    ("user_organizations_url", "/user/orgs"),
    ("user_repositories_url", "/users/{user}/repos"),
    ("user_search_url", "/search/users?q={query}"),
    ("user_url", "/users/{user}"),
];

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/", root)
        .get("/meta", meta)
        .get("/rate_limit", rate_limit)
        .post("/markdown", markdown)
        .post("/markdown/raw", raw_markdown)
}

#[derive(Serialize)]
struct Root {
    #[serde(flatten)]
    links: Links,
    current_user_authorizations_html_url: String,
}

async fn root(cx: Context) -> Response {
    ok(&Root {
        links: Links::new(cx.urls.api(""), ROOT_LINKS),
        current_user_authorizations_html_url: cx.urls.html("/user/settings/applications"),
    })
}

async fn meta(cx: Context) -> Response {
    ok(&json!({
        "installed_version": ENTERPRISE_VERSION,
        "verifiable_password_authentication": cx.state.site().passwords == PasswordPolicy::On,
    }))
}

async fn rate_limit(Extension(status): Extension<RateStatus>) -> Response {
    let RateStatus { limit, used, reset } = status;
    let quota =
        json!({ "limit": limit, "remaining": status.remaining(), "used": used, "reset": reset });
    let resources = json!({ "core": quota, "graphql": quota, "search": quota, "code_search": quota, "integration_manifest": quota });
    ok(&json!({ "resources": resources, "rate": quota }))
}

#[derive(Deserialize)]
struct MarkdownBody {
    text: String,
    mode: Option<Mode>,
    #[serde(default)]
    context: String,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    Markdown,
    Gfm,
}

async fn markdown(cx: Context, Body(body): Body<MarkdownBody, MARKDOWN_BODY_BYTES>) -> Result {
    let (base, is_comment) = (cx.base().clone(), body.mode == Some(Mode::Gfm));
    Ok(render_markdown(
        &cx.state,
        &cx.viewer,
        base,
        body.text,
        is_comment,
        body.context,
    )
    .await?)
}

async fn raw_markdown(cx: Context, request: Request) -> Result {
    let bytes = read_body(request.into_body(), &cx.state.runtime, MAX_MARKDOWN_BYTES).await?;
    let text = String::from_utf8(bytes.into());
    let text = text.map_err(|_| Error::unprocessable("the body is not UTF-8"))?;
    let base = cx.base().clone();
    Ok(render_markdown(&cx.state, &cx.viewer, base, text, false, String::new()).await?)
}
