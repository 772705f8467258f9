//! The commits that an account may tag without the right to push.

use domain::Unit;
use domain::organizations::{NewOrganization, TeamSettings};
use domain::permissions::{AccessLevel, Rights};
use platform_testkit::api::send;
use platform_testkit::git::{commit, git};
use serde_json::json;

use crate::frontend_releases::start;

#[tokio::test(flavor = "multi_thread")]
async fn without_the_right_to_push_only_commits_of_branches_and_tags_are_tagged() {
    let forge = start().await;
    let (owner, releaser) = (forge.user("olga").await, forge.user("rel").await);
    let organizations = &forge.forge.organizations;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let acme = organizations.create(&owner, new).await.unwrap().owner;
    let settings = TeamSettings {
        name: "releasers".to_owned(),
        rights: Rights::of_unit(Unit::Releases, AccessLevel::Write),
        all_repositories: true,
        ..TeamSettings::default()
    };
    let team = organizations.create_team(&acme, settings).await.unwrap();
    organizations
        .add_team_member(&acme, &team, &releaser)
        .await
        .unwrap();
    send(
        &forge,
        "olga",
        "POST /repos/alice/project/forks",
        json!({"organization": "acme"}),
        202,
    )
    .await;
    let (work, url) = (forge.path("work"), forge.url("olga", "acme/project.git"));
    let merged = git(&work, &["rev-parse", "main~1"]).await;
    commit(&work, "proposed.txt", "proposed").await;
    let proposed = git(&work, &["rev-parse", "HEAD"]).await;
    git(&work, &["push", "-q", &url, "HEAD:refs/pull/1/head"]).await;
    let cases = [
        ("rel", "refs/pull/1/head", 403),
        ("rel", &proposed, 403),
        ("rel", &proposed[..10], 403),
        ("rel", "main", 201),
        ("rel", "v1", 201),
        ("rel", &merged, 201),
        ("olga", &proposed, 201),
    ];
    for (index, (user, target, status)) in cases.into_iter().enumerate() {
        for draft in [true, false] {
            let new = json!({"tag_name": format!("{draft}-{index}"), "target_commitish": target, "draft": draft});
            send(
                &forge,
                user,
                "POST /repos/acme/project/releases",
                new,
                status,
            )
            .await;
        }
    }
}
