//! Compares the served OpenAPI file with Gitea's, by method and path.

use std::collections::BTreeMap;

use platform_testkit::Request;
use serde_json::Value;

use crate::support::{Sandbox, http_address};

/// The fewest of Gitea's operations that must be served.
const REQUIRED: usize = 400;

/// Returns a path without the names of its parameters. The router has no suffix after a parameter,
/// so the handlers of `{index}` and `{sha}` also serve `.diff` and `.patch`.
fn shape(path: &str) -> String {
    let segments = path.trim_end_matches(".{diffType}").split('/');
    let segments = segments.map(|it| if it.starts_with('{') { "{}" } else { it });
    segments.collect::<Vec<_>>().join("/")
}

/// Returns the operations of a description by method and path, with the shapes of their paths.
fn operations(description: &Value) -> BTreeMap<(&str, &str), String> {
    let paths = description["paths"]
        .as_object()
        .expect("the file has no `paths`");
    let mut operations = BTreeMap::new();
    for (path, item) in paths {
        for method in ["get", "post", "put", "patch", "delete"] {
            if item.get(method).is_some() {
                operations.insert((path.as_str(), method), format!("{method} {}", shape(path)));
            }
        }
    }
    operations
}

#[tokio::test]
#[ignore = "needs Gitea's swagger file: run ./dev conformance gitea PATH"]
async fn gitea_operations_are_served() {
    let Some(file) = std::env::var_os("GITEA_SWAGGER") else {
        return println!("SKIPPED: GITEA_SWAGGER is not set");
    };
    let text = std::fs::read_to_string(file).expect("PATH must be a swagger file");
    let gitea: Value = serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .expect("the swagger file must be JSON");
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[],
        1,
    );
    let own = Request::get("/api/openapi.json")
        .send(http_address(&server))
        .await
        .json();
    let served = Vec::from_iter(operations(&own).into_values());
    let mut missing = operations(&gitea);
    let total = missing.len();
    missing.retain(|_, shape| !served.contains(shape));
    let count = total - missing.len();
    println!("\n{count} of Gitea's {total} operations are served. Missing:");
    for (path, method) in missing.into_keys() {
        println!("  {:<6} {path}", method.to_uppercase());
    }
    assert!(count >= REQUIRED, "fewer than {REQUIRED} are served");
}
