//! A project behind these routes, and a table form for requests.

use std::sync::Arc;

use frontend_code::CodeModule;
use frontend_core::{AppState, Module};
use frontend_git_data::GitData;
use frontend_orgs::OrgsModule;
use github_core::GithubModule;
use github_testkit::{Client, pluck};
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use review_protection::Protection;
use review_pulls::Pulls;
use serde_json::Value;
use tracker_core::Tracker;

pub(crate) fn modules(state: &Arc<AppState>) -> Vec<Box<dyn Module>> {
    modules_with_index(state, false)
}

pub(crate) fn modules_with_index(state: &Arc<AppState>, enabled: bool) -> Vec<Box<dyn Module>> {
    let config = search_code::Config {
        enabled,
        ..search_code::Config::default()
    };
    let search = search_code::CodeSearch::new(state, config);
    let (tracker, protection) = (Tracker::new(state), Protection::new(state));
    let pulls = Pulls::new(&tracker);
    let routes = github_repositories::routes(&pulls, &protection)
        .merge(github_repositories::code_search_routes(&search));
    vec![
        Box::new(search),
        Box::new(CodeModule),
        Box::new(OrgsModule::new(state)),
        Box::new(GitData::new(state)),
        Box::new(tracker),
        Box::new(protection),
        Box::new(pulls),
        Box::new(platform_testkit::Tables(integrations_webhooks::SCHEMA)),
        Box::new(GithubModule::new(state, routes)),
    ]
}

pub(crate) struct Fixture {
    pub(crate) project: Project,
    variables: Vec<(String, String)>,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        Self::on(TestForge::builder().modules(modules).start().await).await
    }

    /// Creates the project. `$root` is its first commit.
    pub(crate) async fn on(forge: TestForge) -> Self {
        Self::of(Project::create(forge).await).await
    }

    pub(crate) async fn of(project: Project) -> Self {
        let variables = vec![(
            "$root".to_owned(),
            project.git(&["rev-parse", "HEAD"]).await,
        )];
        Self { project, variables }
    }

    pub(crate) fn alice(&self) -> Client {
        Client::new(&self.project.forge).by("alice")
    }

    pub(crate) fn set(&mut self, name: &str, value: String) {
        self.variables.insert(0, (name.to_owned(), value));
    }

    pub(crate) fn expand(&self, text: &str) -> String {
        let variables = self.variables.iter();
        variables.fold(text.to_owned(), |text, (name, value)| {
            text.replace(name, value)
        })
    }

    /// Runs lines of the form `USER[:MEDIA] METHOD PATH [BODY] => STATUS [; CHECK]...`. The user `-` is
    /// anonymous, and an indented line continues the last. A check is `FIELD = TEXT`, `FIELD has TEXT`
    /// or `FIELD as $NAME`. A field is a JSON pointer, in which `/*/` joins a list, or else `body`.
    pub(crate) async fn run(&mut self, table: &str) {
        for line in table.trim().replace("\n  ", " ").lines() {
            let (request, checks) = line.split_once(" => ").unwrap();
            let (request, mut checks) = (self.expand(request), checks.split("; "));
            let words = Vec::from_iter(request.splitn(4, ' '));
            let (user, media) = words[0].split_once(':').unwrap_or((words[0], "v3"));
            // A caller whose name begins with `!` is a token.
            let client = user
                .strip_prefix('!')
                .map_or_else(
                    || self.alice().by(user.trim_matches('-')),
                    |it| self.alice().token(it),
                )
                .accept(&format!("application/vnd.github.{media}"));
            let (target, status) = (
                words[1..3].join(" "),
                checks.next().unwrap().parse().unwrap(),
            );
            let response = match words.get(3) {
                Some(body) => {
                    client
                        .send(&target, body.parse().expect(line), status)
                        .await
                }
                None => client.call(&target, status).await,
            };
            for check in checks {
                self.check(line, &response.text(), check);
            }
        }
    }

    fn check(&mut self, line: &str, body: &str, check: &str) {
        let words = Vec::from_iter(check.splitn(3, ' '));
        let json: Value = body.parse().unwrap_or_default();
        let at = |pointer| json.pointer(pointer).unwrap_or(&Value::Null);
        let actual = match (words[0].split_once("/*/"), at(words[0])) {
            _ if words[0] == "body" => body.to_owned(),
            (Some((list, field)), _) => pluck(at(list), field),
            (None, Value::String(text)) => text.clone(),
            (None, other) => other.to_string(),
        };
        let expected = self.expand(words[2]).replace("\\n", "\n");
        match words[1] {
            "as" => self.set(words[2], actual),
            "has" => assert!(actual.contains(&expected), "{line}\n{check}: {actual}"),
            _ => assert_eq!(actual, expected, "{line}\n{check}"),
        }
    }
}
