//! Keeps the table of routes in the documentation current.

use std::path::Path;

use crate::routes::github::SERVE;
use crate::routes::github::route::Route;
use crate::support::{Sandbox, http_address};

const TABLE_HEAD: &str = "| path | methods |\n|---|---|\n";

#[tokio::test]
async fn the_documentation_lists_the_served_routes() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let mut table = String::new();
    for routes in Route::all(http_address(&server))
        .await
        .chunk_by(|a, b| a.path == b.path)
    {
        let methods: Vec<_> = routes.iter().map(|route| route.method.as_str()).collect();
        table += &format!("| `{}` | {} |\n", routes[0].path, methods.join(", "));
    }
    let update = std::env::var_os("UPDATE_DOCS");
    let file = update
        .as_ref()
        .map_or(Path::new("../docs"), Path::new)
        .join("github/rest.md");
    let text = std::fs::read_to_string(&file).unwrap();
    let (prose, listed) = text.split_once(TABLE_HEAD).unwrap();
    match update {
        Some(_) => std::fs::write(file, [prose, TABLE_HEAD, &table].concat()).unwrap(),
        None => assert!(
            listed == table,
            "docs/github/rest.md is outdated: run this test with UPDATE_DOCS=$PWD/docs"
        ),
    }
}
