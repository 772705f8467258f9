use platform_testkit::Browser;
use serde_json::json;

use crate::frontend_orgs::harness::Harness;

const LIST: &str = "/org/acme/settings/properties";
const NEW: &str = "/org/acme/settings/properties/new";
const VALUES: &str = "/acme/app/settings/properties";

#[tokio::test]
async fn owners_define_properties_and_administrators_set_only_the_open_ones() {
    let h = Harness::with_acme().await;
    let line = "PUT /repos/acme/app/collaborators/bob";
    h.send("alice", line, json!({ "permission": "admin" }), 204)
        .await;
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let bob = Browser::sign_in(&h.forge, "bob").await;
    assert_eq!(bob.get(LIST).await.status, 403);

    let tier = [
        ("name", "tier#"),
        ("description", "<b>"),
        ("default_value", "low"),
    ];
    assert_eq!(alice.submit(NEW, NEW, &tier).await.status, 303);
    let taken = alice.submit(NEW, NEW, &tier).await;
    assert!(taken.status == 422 && taken.text().contains("already exists"));
    let stack = [
        ("name", "stack"),
        ("value_type", "multi_select"),
        ("allowed_values", "go\r\nrust\r\n"),
        ("administrators", "true"),
    ];
    assert_eq!(alice.submit(NEW, NEW, &stack).await.status, 303);
    let edit = format!("{LIST}/edit/tier%23");
    let list = alice.page(LIST).await;
    assert!(list.contains(&edit) && list.contains("&lt;b&gt;"), "{list}");

    let both = [("property-stack", "go"), ("property-stack", "rust")];
    assert_eq!(bob.submit(VALUES, VALUES, &both).await.status, 303);
    let protected = [("property-tier#", "none")];
    assert_eq!(bob.post(VALUES, &protected).await.status, 403);

    // Saving the page did not store the default, so the repository follows a change of it.
    let changed = alice
        .submit(&edit, &edit, &[("default_value", "high")])
        .await;
    assert_eq!(changed.status, 303);
    let forge = &h.forge.forge;
    let app = forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let values = forge.properties.values(app.key).await.unwrap();
    assert_eq!(
        json!(values),
        json!({ "stack": ["go", "rust"], "tier#": "high" })
    );

    let delete = format!("{LIST}/delete/stack");
    assert_eq!(alice.submit(LIST, &delete, &[]).await.status, 303);
    assert!(!bob.page(VALUES).await.contains("property-stack"));
    assert_eq!(h.actors("custom_property.create").await, ["alice"; 2]);
    assert_eq!(h.actors("custom_property.edit").await, ["alice"]);
    assert_eq!(h.actors("custom_property.set_value").await, ["bob"]);
    assert_eq!(h.actors("custom_property.delete").await, ["alice"]);
}
