//! Changes that would free a branch or a repository from a ruleset.

use std::slice;

use domain::Viewer;
use domain::properties::{Definition, Editor, Problem, PropertyError, PropertyValue};
use domain::protection::OwnerChange;
use platform_testkit::{TestForge, api};
use serde_json::json;

use super::rulesets::{OF_ACME, OF_SITE, OWN, add, ruleset, start_site};
use crate::review_protection::push;

#[tokio::test(flavor = "multi_thread")]
async fn required_checks_keep_a_branch_from_being_rewound() {
    let (project, _) = start_site(TestForge::builder()).await;
    let passed = json!({ "context": "ci", "state": "success" });
    project
        .send("bob", "POST /statuses/main", passed, 201)
        .await;
    project.commit_here(&[("a", "1")]).await;
    push(&project, "bob", "HEAD:main", "").await;
    let mut document = ruleset("Checked", &["required_status_checks"]);
    document["rules"][0]["parameters"] = json!({ "required_status_checks": [{ "context": "ci" }] });
    add(&project, OWN, document).await;
    push(&project, "bob", "+HEAD~1:main", "to force-push").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_cannot_leave_a_ruleset_by_changing_properties() {
    let (project, _) = start_site(TestForge::builder()).await;
    let forge = &project.forge.frontend().state().forge;
    let app = forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let tier = Definition {
        name: "tier".to_owned(),
        ..Definition::default()
    };
    forge
        .properties
        .define(&app.owner, vec![tier.clone()])
        .await
        .unwrap();
    let mut document = ruleset("Gold", &["deletion"]);
    document["conditions"]["repository_property"] =
        json!({ "include": [{ "name": "Tier", "property_values": ["gold"] }] });
    let set = async |editor: Editor, value: Option<&str>| {
        let value = value.map(|it| PropertyValue::One(it.to_owned()));
        let values = vec![("tier".to_owned(), value)];
        let prepared = forge.properties.prepare(app.owner.id, editor, values).await;
        forge
            .properties
            .assign(&prepared.unwrap(), slice::from_ref(&app))
            .await
    };
    let mut with_exemption = document.clone();
    with_exemption["conditions"]["repository_property"]["exclude"] =
        json!([{ "name": "exempt", "property_values": ["yes"] }]);
    let of_site = add(&project, OF_SITE, with_exemption).await;
    for (default, is_allowed) in [("yes", false), ("no", true)] {
        let exempt = Definition {
            name: "exempt".to_owned(),
            default_value: Some(PropertyValue::One(default.to_owned())),
            ..Definition::default()
        };
        let defined = forge.properties.define(&app.owner, vec![exempt]).await;
        assert_eq!(defined.is_ok(), is_allowed, "{default}");
    }
    set(Editor::Owner, Some("gold")).await.unwrap();
    for value in [None, Some("silver")] {
        let refused = set(Editor::Owner, value).await;
        assert!(matches!(refused, Err(PropertyError::LeavesRuleset(_))));
    }
    set(Editor::Site, None).await.unwrap();
    let with_default = Definition {
        default_value: Some(PropertyValue::One("silver".to_owned())),
        ..tier
    };
    let refused = forge.properties.define(&app.owner, vec![with_default]);
    let refusal = refused.await.unwrap_err().to_string();
    assert!(refusal.contains("selects repositories by it"), "{refusal}");
    add(&project, &of_site, json!({ "enforcement": "disabled" })).await;

    let path = add(&project, OF_ACME, document).await;
    let refused = forge.properties.delete(&app.owner, "tier").await;
    assert!(matches!(
        refused,
        Err(PropertyError::Refused {
            problem: Problem::SelectedBy(_),
            ..
        })
    ));
    add(&project, &path, json!({ "enforcement": "disabled" })).await;
    forge.properties.delete(&app.owner, "tier").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_cannot_leave_a_ruleset_by_a_rename_or_a_transfer() {
    let (project, _) = start_site(TestForge::builder()).await;
    let (site, forge) = (&project.forge, &project.forge.frontend().state().forge);
    let app = forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let mut document = ruleset("Kept", &["deletion"]);
    document["conditions"]["organization_name"] = json!({ "include": ["ac*"] });
    add(&project, OF_SITE, document).await;
    for (name, is_refused) in [("acme2", false), ("free", true)] {
        let change = OwnerChange::Rename(&app.owner, name);
        let refusal = forge.protected_branches.refusal(&Viewer::Anonymous, change);
        assert_eq!(refusal.await.unwrap().is_some(), is_refused, "{name}");
    }
    let (line, to) = (
        "POST /repos/acme/app/transfer",
        json!({ "new_owner": "alice" }),
    );
    let refused = api::send(site, "alice", line, to.clone(), 403).await;
    assert!(refused.message().contains("ask a site administrator"));
    api::send(site, "root", line, to, 202).await;
}
