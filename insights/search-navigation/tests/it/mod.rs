//! Tests of outlines and lookups, through their pages.

mod lookup;
mod outline;

use std::sync::{Arc, OnceLock};

use frontend_code::CodeModule;
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use search_code::{CodeSearch, Config};
use search_navigation::NavigationModule;

const REPO: &str = "/alice/project";

/// Starts a forge whose public `project` has these files on `main`.
async fn start(files: &[(&str, &str)]) -> (Project, CodeSearch) {
    let shared = Arc::new(OnceLock::new());
    let slot = Arc::clone(&shared);
    let builder = TestForge::builder().modules(move |state| {
        let search = slot.get_or_init(|| CodeSearch::new(state, Config::default()));
        vec![
            Box::new(CodeModule),
            Box::new(NavigationModule::new(search)),
            Box::new(search.clone()),
        ]
    });
    let project = Project::create(builder.start().await).await;
    project.commit_here(files).await;
    project.push("main").await;
    (project, shared.get().unwrap().clone())
}

/// Returns a page below the repository's address, and asserts its status.
async fn page(project: &Project, path: &str, status: u16) -> String {
    let response = project.forge.get(&format!("{REPO}/{path}")).await;
    assert_eq!(response.status, status, "{path}: {}", response.text());
    response.text()
}

/// Lists the lines that a list links to, as `path#L1`.
fn targets(page: &str, list: &str) -> Vec<String> {
    let list = page.split_once(&format!("<ul class=\"symbols-{list}\">"));
    let list = list.and_then(|(_, rest)| rest.split("</ul>").next());
    let links = list.unwrap_or_default().split("href=\"").skip(1);
    links
        .filter_map(|rest| rest.split('"').next())
        .filter(|url| url.contains("#L"))
        .map(|url| url.splitn(7, '/').last().unwrap().to_owned())
        .collect()
}
