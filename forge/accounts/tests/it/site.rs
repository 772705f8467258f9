//! Starts forges that also serve the pages of repositories, the dashboard and profiles.

use frontend_code::CodeModule;
use frontend_core::config::Config;
use frontend_home::HomeModule;
use platform_testkit::TestForge;
use platform_testkit::forge::Builder;

fn builder() -> Builder {
    TestForge::builder().modules(|_| vec![Box::new(CodeModule), Box::new(HomeModule)])
}

pub(crate) async fn start() -> TestForge {
    builder().start().await
}

pub(crate) async fn start_with(change: impl FnOnce(&mut Config)) -> TestForge {
    builder().start_with(change).await
}
