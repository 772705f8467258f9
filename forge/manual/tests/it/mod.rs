//! Tests of the served manual, with a browser that runs no scripts.
mod links;
mod pages;

use frontend_core::Module;
use frontend_manual::ManualModule;
use platform_testkit::TestForge;

/// Starts a forge with the manual, at the root of its host unless it has a public URL.
async fn start(public_url: Option<&str>) -> TestForge {
    let modules = |_: &_| -> Vec<Box<dyn Module>> { vec![Box::new(ManualModule)] };
    let builder = TestForge::builder().modules(modules);
    builder
        .start_with(|config| config.public_url = public_url.map(Into::into))
        .await
}

/// Returns the text between each `start` and the next `end`.
fn between<'a>(html: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    let pieces = html.split(start).skip(1);
    pieces.map(|rest| rest.split_once(end).unwrap().0).collect()
}
