//! The membership policy, and organisations without an owner.

use platform_testkit::script::Script;
use platform_testkit::{Browser, PASSWORD};

use crate::frontend_admin::harness::{assert_has, builder, create_acme, start};

#[tokio::test]
async fn invitations_are_required_until_an_administrator_turns_that_off() {
    let forge = builder().start().await;
    let accounts = &forge.forge.accounts;
    accounts
        .ensure_administrator("root", Some(PASSWORD))
        .await
        .unwrap();
    let root = Browser::sign_in(&forge, "root").await;
    let mut script = Script::new(forge);
    let is = |value| format!("root GET /admin/membership-policy => 200 :{value}");
    script.run(&is(true)).await;
    script
        .run(r#"root PUT /admin/membership-policy {"require_invitations":false} => 200"#)
        .await;
    script.run(&is(false)).await;
    root.post(
        "/-/admin/membership-policy",
        &[("require_invitations", "on")],
    )
    .await;
    script.run(&is(true)).await;
}

#[tokio::test]
async fn an_owner_who_never_agreed_can_leave_or_be_deleted() {
    for exit in [
        "bob DELETE /orgs/acme/members/bob",
        "root DELETE /admin/users/bob",
    ] {
        let mut script = Script::new(start().await);
        create_acme(&script.forge).await;
        script
            .run(&format!(
                r#"
            alice PUT /orgs/acme/memberships/bob {{"role":"owner"}} => 200
            alice DELETE /orgs/acme/members/alice => 204
            {exit} => 204
            carol DELETE /orgs/acme/members/carol => 204
        "#
            ))
            .await;
        let root = Browser::sign_in(&script.forge, "root").await;
        assert_has(&root.page("/-/admin/orgs").await, &["no active owner"]);
        // Adding a member confirms the role.
        script
            .run(
                r#"
            root PUT /orgs/acme/memberships/alice {"role":"owner"} => 200
            alice DELETE /orgs/acme/members/alice => 422 needs an owner
            alice PUT /orgs/acme/memberships/carol {"role":"owner"} => 200
            alice DELETE /orgs/acme/members/alice => 204
            carol PUT /orgs/acme/memberships/alice => 200
            carol DELETE /orgs/acme/members/carol => 422 needs an owner
        "#,
            )
            .await;
    }
}

#[tokio::test]
async fn an_organization_whose_owners_are_disabled_is_marked() {
    let mut script = Script::new(start().await);
    create_acme(&script.forge).await;
    let root = Browser::sign_in(&script.forge, "root").await;
    assert!(!root.page("/-/admin/orgs").await.contains("no active owner"));
    script
        .run(r#"root PATCH /admin/users/alice {"active":false} => 200"#)
        .await;
    assert_has(&root.page("/-/admin/orgs").await, &["no active owner"]);
}
