//! Tests of rendered diffs, used without scripts.

mod images;
mod notebooks;
mod page;
mod prose;

use frontend_code::CodeModule;
use frontend_core::Module;
use frontend_rendered_diff::RenderedDiffModule;
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;

async fn start() -> Project {
    let builder = TestForge::builder().modules(|_| -> Vec<Box<dyn Module>> {
        vec![Box::new(CodeModule), Box::<RenderedDiffModule>::default()]
    });
    Project::create(Box::pin(builder.start()).await).await
}

/// Returns the addresses to which the switches on a page lead.
async fn switches(project: &Project, page: &str) -> Vec<String> {
    let html = project.forge.get(page).await.text();
    let values = html.split('"').filter(|it| it.contains("/rendered-diff?"));
    values.map(|url| url.replace("&amp;", "&")).collect()
}

/// Commits files, and returns the rendered diffs that the commit's page links, in order of path.
async fn commit(project: &Project, files: &[(&str, &str)]) -> Vec<String> {
    let commit = project.commit_here(files).await;
    project.push("main").await;
    let mut pages = Vec::new();
    for url in switches(project, &format!("/alice/project/commit/{commit}")).await {
        let response = project.forge.get(&url).await;
        assert_eq!(response.status, 200, "{url}");
        pages.push(response.text());
    }
    pages
}

/// Returns the rendered diff of each file between its old and its new text.
async fn compare(files: &[(&str, &str, &str)]) -> Vec<String> {
    let project = start().await;
    let old: Vec<_> = files.iter().map(|(path, old, _)| (*path, *old)).collect();
    let new: Vec<_> = files.iter().map(|(path, _, new)| (*path, *new)).collect();
    project.commit_here(&old).await;
    commit(&project, &new).await
}

/// Asserts that a page has these parts, and lacks those that begin with `!`.
#[track_caller]
fn assert_has(html: &str, parts: &[&str]) {
    let main = html.split_once("<main").map_or(html, |(_, main)| main);
    let main = main.replace(" class=\"rendered-word\"", "");
    for part in parts {
        let absent = part.strip_prefix('!');
        let holds = main.contains(absent.unwrap_or(part)) == absent.is_none();
        assert!(holds, "{part}: {main:.20000}");
    }
}
