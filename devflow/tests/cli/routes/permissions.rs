//! Each scope and permission of a token against every route of both REST APIs.
//!
//! Scopes only add up. So one request with everything except what `permissions.txt` names for a route
//! shows that no other scope opens it, and one with just that shows that it suffices.

use std::collections::HashMap;

use domain::tokens::{Category, Level, TokenPermission};
use jepsen::harness::ADMINISTRATOR;
use platform_testkit::{Request, Response};
use serde_json::json;

use crate::routes::account_policies::SERVE;
use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::github::route::Route;
use crate::routes::operation::Operation;
use crate::routes::token_limits;
use crate::support::{Sandbox, http_address};

/// A route of either API.
struct Call<'a> {
    api: &'static str,
    method: String,
    path: String,
    request: Box<dyn Fn() -> Request + 'a>,
}

pub(super) fn matches(pattern: &str, text: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == text,
        Some((start, rest)) => text
            .strip_prefix(start)
            .is_some_and(|text| (0..=text.len()).any(|at| matches(rest, &text[at..]))),
    }
}

impl<'a> Call<'a> {
    fn new(
        api: &'static str,
        method: &str,
        path: &str,
        request: Box<dyn Fn() -> Request + 'a>,
    ) -> Self {
        let mut path = path.to_owned();
        for (start, short) in [("/repos/{owner}/{repo}", "~"), ("/orgs/{org}", "@")] {
            if let Some(rest) = path.strip_prefix(start) {
                path = format!("{short}{rest}");
            }
        }
        Self {
            api,
            method: method.to_uppercase(),
            path,
            request,
        }
    }

    fn is_among(&self, patterns: &str) -> bool {
        patterns.split(' ').any(|pattern| {
            let (method, path) = pattern.split_once(':').unwrap_or((&self.method, pattern));
            method == self.method && matches(path, &self.path)
        })
    }

    /// Returns the left side of its line in the table.
    fn rule<'t>(&self, table: &'t str) -> &'t str {
        let mut lines = table
            .lines()
            .filter(|it| !it.starts_with('#'))
            .filter_map(|it| it.split_once(" = "));
        lines
            .find(|(_, patterns)| self.is_among(patterns))
            .map_or("category", |it| it.0)
    }

    /// Returns the scopes that must be refused, and those that must suffice.
    fn scopes(&self, rule: &str) -> (String, Option<String>) {
        if rule == "category" {
            // With every permission, a token would have the whole category of repositories.
            return (
                permissions_without(&[TokenPermission::Checks], Level::Read).join(" "),
                None,
            );
        }
        let (names, extra) = rule.split_at(rule.find(' ').unwrap_or(rule.len()));
        let needed = Vec::from_iter(
            names
                .split('|')
                .map(|it| TokenPermission::parse(it).unwrap()),
        );
        let level = match self.method.as_str() {
            "GET" => Level::Read,
            _ => *needed[0].levels().last().unwrap(),
        };
        let mut others = permissions_without(&needed, level);
        let unrelated = Category::ALL.into_iter().filter(|category| {
            !needed
                .iter()
                .any(|it| it.category() == *category || OVERLAPS.contains(&(*it, *category)))
        });
        others.extend(unrelated.map(|it| format!("write:{}", it.name())));
        (
            others.join(" "),
            Some(format!(
                "{}:{level}{}",
                needed[0].name(),
                extra.replace('+', "")
            )),
        )
    }
}

/// The categories that open some routes of another category's permission, mostly as in Gitea.
const OVERLAPS: [(TokenPermission, Category); 4] = [
    (TokenPermission::PullRequests, Category::Issue),
    (TokenPermission::Metadata, Category::Issue),
    (TokenPermission::Members, Category::User),
    (TokenPermission::AuditLog, Category::Admin),
];

/// Returns every permission at its highest level, but those of `needed` only below `level`.
fn permissions_without(needed: &[TokenPermission], level: Level) -> Vec<String> {
    let highest = |permission: TokenPermission| {
        let is_needed = needed.contains(&permission)
            || (needed.contains(&TokenPermission::Metadata)
                && matches!(
                    permission.category(),
                    Category::Repository | Category::Issue
                ));
        let held = permission
            .levels()
            .iter()
            .rfind(|it| !is_needed || **it < level)?;
        Some(format!("{}:{held}", permission.name()))
    };
    TokenPermission::ALL
        .into_iter()
        .filter_map(highest)
        .collect()
}

struct Walk<'a> {
    fixture: &'a Fixture,
    /// The secrets of the owner's tokens, by their scopes.
    tokens: HashMap<String, String>,
    faults: Vec<String>,
}

impl Walk<'_> {
    async fn send(&mut self, call: &Call<'_>, scopes: &str) -> Response {
        if !self.tokens.contains_key(scopes) {
            let options = json!({ "name": self.tokens.len().to_string(), "scopes": Vec::from_iter(scopes.split(' ')) });
            let token = self.fixture.token_with(ADMINISTRATOR, &options).await;
            self.tokens.insert(scopes.to_owned(), token);
        }
        self.fixture
            .send((call.request)(), &self.tokens[scopes])
            .await
    }

    fn check(&mut self, is_right: bool, call: &Call<'_>, who: &str, response: &Response) {
        if !is_right {
            let Call {
                api, method, path, ..
            } = call;
            self.faults.push(format!(
                "{api} {method} {path} {who}: {} {:.110}",
                response.status,
                response.text()
            ));
        }
    }

    /// Sends a call with tokens that must get nothing from it.
    async fn refuse(&mut self, call: &Call<'_>, rule: &str, elsewhere: &str) {
        let response = self.send(call, &call.scopes(rule).0).await;
        // The permission for a finding depends on its scope, and GitHub's search refuses with 422.
        let is_refused = match response.status {
            404 => call.is_among("GET:~/security/findings/{id}*"),
            422 => response.text().contains("you may not read its code"),
            status => [401, 403].contains(&status),
        };
        self.check(is_refused, call, &format!("without {rule}"), &response);

        let reveals = |response: &Response| {
            ["app", "old", "image"]
                .iter()
                .any(|it| response.text().contains(&format!("{SECRET}-{it}")))
        };
        let response = self.fixture.send((call.request)(), elsewhere).await;
        let is_right = match call.method != "GET" || call.is_among("~*") {
            true => [401, 403, 404].contains(&response.status),
            false => response.status < 500 && !reveals(&response),
        };
        self.check(is_right, call, "for another repository", &response);

        if call.is_among("GET:@* GET:/teams/* GET:/user*") && !call.is_among("*/audit*") {
            let response = self.send(call, "read:organization read:user").await;
            self.check(!reveals(&response), call, "for accounts", &response);
        }
    }
}

#[tokio::test]
async fn each_route_needs_its_own_permission_and_a_chosen_repository() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let fixture = &Fixture::create(http_address(&server)).await;
    let elsewhere = Box::pin(token_limits::check(fixture)).await;
    let table = std::fs::read_to_string("tests/cli/routes/permissions.txt").unwrap();
    let description = fixture.description().await;
    let (operations, routes) = (
        Operation::all(&description),
        Route::all(fixture.address).await,
    );
    let mut calls = Vec::new();
    for it in &operations {
        let url = it.url(|name| fixture.parameter(it.path, name));
        calls.push(Call::new(
            "v1",
            it.method,
            it.path,
            Box::new(move || it.request(&url)),
        ));
    }
    for it in &routes {
        calls.push(Call::new(
            "v3",
            &it.method,
            &it.path,
            Box::new(move || it.request(&it.url(fixture))),
        ));
    }
    calls.retain(|call| call.rule(&table) != "open");
    calls.sort_by_key(|call| {
        (
            call.is_among("DELETE:~"),
            call.method == "DELETE",
            call.method != "GET",
        )
    });

    let mut walk = Walk {
        fixture,
        tokens: HashMap::new(),
        faults: Vec::new(),
    };
    for call in &calls {
        walk.refuse(call, call.rule(&table), &elsewhere).await;
    }
    // These would take the repository or its branch from the later calls, or contact another server.
    calls.retain(|call| {
        call.method == "GET"
            || !call.is_among("PATCH:~ ~/transfer* */rename *mirror* */scans /registry/*")
    });
    let mut served = 0;
    for call in &calls {
        if let (_, Some(scopes)) = call.scopes(call.rule(&table)) {
            let response = walk.send(call, &scopes).await;
            served += usize::from(response.status < 300);
            let is_right = !response.text().contains("access token lacks");
            walk.check(is_right, call, &format!("with {scopes}"), &response);
        }
    }
    assert!(walk.faults.is_empty(), "\n{}", walk.faults.join("\n"));
    assert!(served > 300, "{served}");
}
