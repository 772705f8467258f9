//! GitHub's routes of issues and pull requests, on a forge in memory.

mod access;
mod issues;
mod planning;
mod pulls;
mod reviews;
mod search;

use frontend_core::Module;
use github_testkit::{Client, pluck};
use platform_testkit::pulls::Project;
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::Value;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

/// Returns `alice/project`, with clients for its owner, the writer bob and the reader carol.
async fn start() -> (Project, [Client; 3]) {
    let project = Box::pin(github_testkit::project(|state| {
        let (tracker, protection) = (Tracker::new(state), Protection::new(state));
        let pulls = Pulls::new(&tracker);
        let reviews = Reviews::new(&pulls);
        let merger = Merger::new(&reviews, &protection);
        let routes = github_issues::routes(&merger);
        let modules: Vec<Box<dyn Module>> = vec![
            Box::new(frontend_orgs::OrgsModule::new(state)),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(tracker),
            Box::new(protection),
            Box::new(pulls),
            Box::new(reviews),
            Box::new(merger),
        ];
        (modules, routes)
    }))
    .await;
    let clients = ["alice", "bob", "carol"].map(|name| Client::new(&project.forge).by(name));
    (project, clients)
}

/// Returns the values of fields such as `user/login`. Both are separated by spaces.
fn fields(value: &Value, names: &str) -> String {
    let list = Value::Array(vec![value.clone()]);
    Vec::from_iter(names.split(' ').map(|name| pluck(&list, name))).join(" ")
}

/// Asserts one field of the items that a list has for each query.
async fn assert_lists(client: &Client, path: &str, field: &str, cases: &[(&str, &str)]) {
    for (query, expected) in cases {
        let list = client.get(&format!("{path}?{query}")).await;
        assert_eq!(pluck(&list, field), *expected, "{path}?{query}");
    }
}
