//! Service accounts and the review of deployments.

use std::time::Duration;

use ci_engine::{Environment, EnvironmentId, EnvironmentRules, Json};
use domain::organizations::{NewOrganization, Role, ServiceAccountEdit};
use domain::permissions::AccessLevel;
use domain::tokens::NewToken;
use domain::{Scopes, Viewer};

use crate::ci_engine::{start, workflow};

#[tokio::test]
async fn a_service_account_is_no_second_person_for_a_deployment() {
    let h = start().await;
    let mut run = h.run(&workflow("", &["a: {RUNS}"])).await;
    let (forge, now) = (&h.forge.forge, h.forge.forge.db.now());
    let (organizations, repositories) = (&forge.organizations, &forge.repositories);
    let new = NewOrganization {
        name: "robotics",
        ..NewOrganization::default()
    };
    let org = organizations.create(&h.alice, new).await.unwrap();
    organizations
        .set_role(&org.owner, &h.bob, Role::Owner)
        .await
        .unwrap();
    let repository = repositories
        .transfer(&h.repository, &org, &[])
        .await
        .unwrap();
    let account = organizations
        .create_service_account(&org.owner, "robot", ServiceAccountEdit::default())
        .await
        .unwrap();
    repositories
        .put_collaborator(&repository, &account.user, AccessLevel::Write)
        .await
        .unwrap();
    let users = [&h.alice, &h.bob, &account.user];
    let [alice, bob, robot] = users.map(|user| Viewer::with_password(user.clone()));
    let new = NewToken {
        name: "ci",
        scopes: Scopes::parse(["write:repository"]).unwrap(),
        expires: Some(now.plus(Duration::from_secs(3600))),
    };
    forge
        .tokens
        .create_for_service(&alice, &account, new)
        .await
        .unwrap();
    let rules = EnvironmentRules {
        users: users.map(|user| user.id).to_vec(),
        prevent_self_review: true,
        ..Default::default()
    };
    let live = Environment {
        id: EnvironmentId(1),
        name: "live".to_owned(),
        rules: Json(rules),
        created: now,
        updated: now,
    };
    assert!(!h.engine.may_review(&robot, &run, &live).await.unwrap());
    (run.actor_id, run.triggering_actor_id) = (Some(account.user.id), None);
    assert!(!h.engine.may_review(&alice, &run, &live).await.unwrap());
    assert!(h.engine.may_review(&bob, &run, &live).await.unwrap());
}
