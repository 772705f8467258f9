//! A forge and a client for the tests of GitHub's APIs.
//!
//! With `GITHUB_API_RECORD=DIR`, the client records every response for `e2e/github/schema.js`.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod client;
mod record;

use std::sync::Arc;

use frontend_core::{AppState, Module};
use github_core::{GithubModule, Routes};
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use serde_json::Value;

pub use client::Client;

/// Starts a forge with some modules and routes, and creates the repository `alice/project`.
pub async fn project(
    parts: impl Fn(&Arc<AppState>) -> (Vec<Box<dyn Module>>, Routes) + Send + Sync + 'static,
) -> Project {
    let builder = TestForge::builder().modules(move |state| {
        let (mut modules, routes) = parts(state);
        modules.push(Box::new(GithubModule::new(state, routes)));
        modules
    });
    let forge = builder.start().await;
    // This stores the subscriptions before the first event.
    forge.run_jobs().await;
    Project::create(forge).await
}

/// Returns a field such as `user/login` of each item of a list, joined by spaces.
#[track_caller]
pub fn pluck(list: &Value, field: &str) -> String {
    assert!(list.is_array(), "not a list: {list}");
    let values = list.as_array().unwrap().iter().map(|item| {
        let value = item.pointer(&format!("/{field}")).unwrap_or(&Value::Null);
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    });
    values.collect::<Vec<_>>().join(" ")
}
