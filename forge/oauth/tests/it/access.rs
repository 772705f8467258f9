//! The permissions and the revocation of access tokens.

use domain::accounts::AccountEdit;
use platform_testkit::{api, git};
use serde_json::{Value, json};

use crate::frontend_oauth::{APPLICATIONS, SETTINGS, World, assert_error, text};

const PUBLIC_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f";

async fn with_repository() -> World {
    let world = World::start().await;
    let body = json!({"name": "project", "private": true});
    api::send(&world.forge, "alice", "POST /user/repos", body, 201).await;
    world
}

#[tokio::test]
async fn a_token_works_for_git_and_rest_within_its_scope() {
    let world = with_repository().await;
    let work = world.forge.path("work");
    git::sample(&work).await;
    for (scope, may_read, may_push) in [
        ("write:repository", true, true),
        ("read:repository", true, false),
        ("public-only write:repository", false, false),
        ("profile email", false, false),
    ] {
        let tokens = world.tokens(scope).await;
        let (token, address) = (text(&tokens, "access_token"), world.forge.address);
        let url = format!("http://oauth2:{token}@{address}/alice/project.git");
        let pushed = git::run(&work, &["push", &url, "HEAD:refs/heads/main"]).await;
        let listed = git::run(&work, &["ls-remote", &url]).await;
        let rest = world
            .call(&tokens, "GET /repos/alice/project", Value::Null)
            .await;
        let outcome = (
            listed.status.success(),
            rest.status == 200,
            pushed.status.success(),
        );
        assert_eq!(outcome, (may_read, may_read, may_push), "{scope}");
        assert_eq!(world.status(&tokens).await, 403, "{scope}");
    }
}

#[tokio::test]
async fn even_an_administrators_widest_token_creates_no_credential() {
    let world = with_repository().await;
    let tokens = world.tokens("all write:admin").await;
    assert_eq!(
        world
            .call(&tokens, "GET /admin/users", Value::Null)
            .await
            .status,
        200
    );
    let key = json!({"title": "key", "key": PUBLIC_KEY});
    let application = json!({"name": "a", "redirect_uris": ["https://a.example.org/"]});
    for (line, body, status) in [
        (
            "POST /users/alice/tokens",
            json!({"name": "a", "scopes": ["all"]}),
            401,
        ),
        ("POST /user/keys", key.clone(), 403),
        ("POST /repos/alice/project/keys", key, 403),
        (&format!("POST {APPLICATIONS}"), application, 403),
        (
            "PATCH /admin/users/bob",
            json!({"password": "another long password"}),
            403,
        ),
        ("GET /user?sudo=bob", Value::Null, 403),
    ] {
        let response = world.call(&tokens, line, body).await;
        assert_eq!(response.status, status, "{line}: {}", response.text());
    }
    assert_eq!(
        api::listed(&world.forge, "alice", "/users/alice/tokens", "name").await,
        ""
    );
    let default = world.tokens("").await;
    assert_eq!(
        world
            .call(&default, "GET /admin/users", Value::Null)
            .await
            .status,
        403
    );
    assert_eq!(
        world
            .call(&default, "DELETE /repos/alice/project", Value::Null)
            .await
            .status,
        204
    );
}

#[tokio::test]
async fn a_user_revokes_a_grant_in_the_settings() {
    let world = World::start().await;
    let (tokens, code) = (world.tokens("email read:user").await, world.code(&[]).await);
    let page = world.browser.page(SETTINGS).await;
    assert_eq!(page.matches("Registered by bob").count(), 1);
    assert!(page.contains("&lt;i&gt;CI") && page.contains("read:user"));
    let response = world
        .browser
        .submit(SETTINGS, &format!("{SETTINGS}/revoke"), &[])
        .await;
    assert!(
        world
            .browser
            .follow(&response)
            .await
            .contains("No application has access")
    );
    assert_eq!(world.status(&tokens).await, 401);
    assert_error(
        &world.refresh(&tokens, &[]).await,
        "invalid_grant",
        "revoked",
    );
    assert_error(
        &world.exchange(&code, &[]).await,
        "invalid_grant",
        "revoked",
    );
    assert!(
        world
            .browser
            .page(&world.request(&[]))
            .await
            .contains("Authorise")
    );
    assert_eq!(world.events("oauth_grant.revoke").await, 1);
}

#[tokio::test]
async fn disabling_or_deleting_the_user_or_the_owner_ends_the_access() {
    for is_owner in [false, true] {
        let world = World::start().await;
        world.forge.account("carol", true).await;
        let first = world.tokens("read:user").await;
        let tokens = world.refresh(&first, &[]).await.json();
        let (account, error) = match is_owner {
            true => (&world.bob, "invalid_client"),
            false => (&world.alice, "invalid_grant"),
        };
        let edit = AccountEdit {
            is_active: Some(false),
            ..AccountEdit::default()
        };
        let accounts = &world.forge.frontend().forge().accounts;
        let account = accounts.edit(account, edit).await.unwrap();
        assert_error(&world.refresh(&tokens, &[]).await, error, "");
        assert_eq!(
            world.status(&tokens).await,
            if is_owner { 200 } else { 401 }
        );
        accounts.delete(&account, false).await.unwrap();
        for rows in [
            "oauth_grants",
            "oauth_authorizations",
            "tokens WHERE kind = 'oauth'",
        ] {
            assert_eq!(world.count(rows).await, 0, "{rows}");
        }
        assert_eq!(
            world.count("oauth_applications").await,
            i64::from(!is_owner)
        );
    }
}
