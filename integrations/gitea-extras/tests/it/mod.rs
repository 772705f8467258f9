//! Tests of the routes through REST and real git.

mod accounts;
mod branches;
mod clients;
mod files;

use frontend_orgs::OrgsModule;
use integrations_gitea::GiteaModule;
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use platform_testkit::script::Script;
use review_protection::Protection;
use review_pulls::Pulls;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

async fn start() -> Project {
    let builder = TestForge::builder().modules(|state| {
        let (tracker, protection) = (Tracker::new(state), Protection::new(state));
        let pulls = Pulls::new(&tracker);
        vec![
            Box::new(OrgsModule::new(state)),
            Box::new(tracker.clone()),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(protection.clone()),
            Box::new(pulls.clone()),
            Box::new(GiteaModule::new(&pulls, &protection)),
        ]
    });
    Project::create(Box::pin(builder.start()).await).await
}

/// Runs a script with variables on a project's forge, and returns the project.
async fn run(project: Project, variables: &[(&str, &str)], lines: &str) -> Project {
    let Project { forge, work } = project;
    let mut script = Script::new(forge);
    for (name, value) in variables {
        script.set(name, *value);
    }
    script.run(lines).await;
    let forge = script.forge;
    Project { forge, work }
}

/// Creates a token of alice's.
async fn token(project: &Project, scopes: &[&str]) -> String {
    let found = project
        .forge
        .forge
        .accounts
        .by_name_even_disabled("alice")
        .await;
    project.forge.token(&found.unwrap().unwrap(), scopes).await
}

#[tokio::test]
async fn the_description_is_complete() {
    let ids = platform_testkit::openapi::check(&start().await.forge).await;
    for id in [
        "repoRenameBranch",
        "repoDeleteBranch",
        "orgDeleteRepos",
        "orgListRepos",
    ] {
        assert!(ids.iter().any(|known| known == id), "{id}");
    }
}
