//! Builds a plausible request from a route's template.

use jepsen::harness::ADMINISTRATOR;
use platform_testkit::Request;
use serde_json::json;

use crate::routes::fixture::{Fixture, SECRET};

pub(crate) struct Route {
    pub(crate) method: String,
    /// The template, with `~` for `/repos/{owner}/{repo}`.
    pub(crate) path: String,
}

impl Route {
    /// Returns the REST routes that the server lists, ordered by path.
    pub(crate) async fn all(address: std::net::SocketAddr) -> Vec<Self> {
        let lines = Request::get("/api/v3/routes").send(address).await.json();
        let routes = lines.as_array().unwrap().iter().map(|line| {
            let line = line
                .as_str()
                .unwrap()
                .replace(" /repos/{owner}/{repo}", " ~");
            let (method, path) = line.split_once(' ').unwrap();
            Self {
                method: method.to_owned(),
                path: path.to_owned(),
            }
        });
        routes.filter(|route| route.path != "/graphql").collect()
    }

    pub(crate) fn is_change(&self) -> bool {
        self.method != "GET"
    }

    /// Returns whether it concerns the fixture's organisation or repository.
    pub(crate) fn is_private(&self) -> bool {
        ["~", "{org}", "repo}", "{repository_id}"]
            .iter()
            .any(|part| self.path.contains(part))
    }

    /// Returns whether it matches a line such as `GET ~/hooks*`. Without a method, any matches.
    pub(crate) fn is_among(&self, patterns: &[&str]) -> bool {
        patterns.iter().any(|pattern| {
            let (method, path) = pattern.split_once(' ').unwrap_or((&self.method, pattern));
            let is_below = path
                .strip_suffix('*')
                .is_some_and(|start| self.path.starts_with(start));
            method == self.method && (path == self.path || is_below)
        })
    }

    pub(crate) fn url(&self, fixture: &Fixture) -> String {
        let path = self.path.replace('~', "/repos/{owner}/{repo}");
        let segments = path
            .split('/')
            .map(|segment| match segment.strip_prefix('{') {
                Some(name) => self.parameter(fixture, name.trim_end_matches('}')),
                None => segment.to_owned(),
            });
        // A search for this finds the private names, but is no secret if it is echoed.
        let query = match self.path.as_str() {
            "/search/issues" => "?q=is:open".to_owned(),
            "/search/code" => format!("?q=class+repo:{SECRET}/{SECRET}-app"),
            "/search/commits" => format!("?q=repo:{SECRET}/{SECRET}-app"),
            "/search/labels" => format!("?q=class&repository_id={}", fixture.id("/repositories/")),
            path if path.starts_with("/search/") => "?q=class".to_owned(),
            _ => String::new(),
        };
        format!("/api/v3{}{query}", segments.collect::<Vec<_>>().join("/"))
    }

    fn parameter(&self, fixture: &Fixture, name: &str) -> String {
        let is_below = |start: &str| self.path.starts_with(start);
        match name {
            "org" | "owner" | "template_owner" => SECRET.to_owned(),
            "repo" | "template_repo" => format!("{SECRET}-app"),
            "team_slug" => format!("{SECRET}-team"),
            "name" if self.path.contains("/labels/") => SECRET.to_owned(),
            "username" if is_below("/users/") => ADMINISTRATOR.to_owned(),
            "username" | "assignee" => "colleague".to_owned(),
            "repository_id" => fixture.id("/repositories/"),
            "release_id" => fixture.id("/releases/"),
            "review_id" => fixture.id("/reviews/"),
            "pull_number" => fixture.id("/pulls/"),
            "comment_id" if is_below("~/pulls/") => fixture.id("/pulls/comments/"),
            "comment_id" => fixture.id("/issues/comments/"),
            "hook_id" if is_below("~") => fixture.id("{repo}/hooks/"),
            "hook_id" => fixture.id("{org}/hooks/"),
            "ref" if is_below("~/git/") => "heads/main".to_owned(),
            "basehead" => "main...v1".to_owned(),
            "archive_format" => "zip".to_owned(),
            "path" => "README.md".to_owned(),
            "tag" => "v1".to_owned(),
            _ if name.ends_with("_id") || name.ends_with("_number") => "1".to_owned(),
            _ => "main".to_owned(),
        }
    }

    /// Returns a request whose body has the fields that most routes require.
    pub(crate) fn request(&self, url: &str) -> Request {
        let request = Request::new(&self.method, url);
        let mut body = match self.path.rsplit('/').next().unwrap() {
            _ if !self.is_change() => return request,
            "{org}" => json!({ "state": "active" }),
            "labels" => json!({ "labels": ["main"] }),
            "assignees" => json!({ "assignees": ["colleague"] }),
            "requested_reviewers" => json!({ "reviewers": ["colleague"] }),
            "reactions" => json!({ "content": "heart" }),
            "events" | "reviews" => json!({ "event": "COMMENT" }),
            "pending_deployments" => {
                json!({ "environment_ids": [1], "state": "approved", "comment": "" })
            }
            _ => json!({}),
        };
        for field in ["body", "key", "message", "name", "text", "title"] {
            body[field] = "main".into();
        }
        request.json(&body)
    }
}
