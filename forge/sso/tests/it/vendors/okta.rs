//! Okta's org authorization server, and its SAML applications.

use std::sync::atomic::Ordering;

use http::StatusCode;
use serde_json::{Value, json};

use super::{Fake, Grant, Reply, Vendor, member, outsider, saml_recipe};
use crate::frontend_sso::encryption::{Layout, encrypt, with_key};
use crate::frontend_sso::saml::{Attempt, PROVIDER};
use crate::frontend_sso::{World, assert_refused, merged};

const PAGE: &str = include_str!("../../../../../docs/sso/okta.md");

/// An application that is registered for a secret in the header, and takes it in no other way.
struct Okta;

impl Vendor for Okta {
    fn issuer_path(&self) -> String {
        String::new()
    }

    fn id_token(&self, Grant { person, .. }: &Grant) -> Value {
        json!({
            "sub": format!("00u{}", person.name), "ver": 1, "idp": "00o1", "amr": ["pwd"], "jti": "ID.1",
            "name": "A Person", "email": person.email(), "preferred_username": person.address(),
        })
    }

    fn resource(&self, _: &str, grant: &Grant) -> Reply {
        let groups =
            Some(&grant.person.groups).filter(|it| grant.has_scope("groups") && !it.is_empty());
        let rest = json!({ "email_verified": !grant.person.is_outsider, "groups": groups, "updated_at": 1 });
        (StatusCode::OK, merged(self.id_token(grant), &rest))
    }

    fn refuse_client(&self, uses_header: bool) -> Option<Value> {
        (!uses_header)
            .then(|| json!({ "error": "invalid_client", "error_description": "not a~b +c" }))
    }
}

#[tokio::test]
async fn a_thin_token_is_completed_and_an_outage_takes_no_rights_away() {
    let (okta, world) = Fake::start(Okta, PAGE, json!({})).await;
    world.forge.user("alice").await;
    let alice = || okta.sign_in(&world, member("alice", &["Developers"]));
    assert_eq!(alice().await.unwrap(), "alice");
    assert_refused(
        okta.sign_in(&world, outsider("eve")).await,
        "only verified addresses",
    );
    okta.is_throttled.store(true, Ordering::Relaxed);
    assert_refused(alice().await, "status 429");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    okta.is_throttled.store(false, Ordering::Relaxed);
    okta.sign_in(&world, member("alice", &[])).await.unwrap();
    assert!(world.rights("alice").await.is_empty());
}

#[tokio::test]
async fn without_groups_the_user_information_still_verifies_the_address() {
    let settings = json!({ "teams": {}, "allowed_domains": [] });
    let (okta, world) = Fake::start(Okta, PAGE, settings).await;
    let root = || okta.sign_in(&world, member("root", &[]));
    assert_eq!(root().await.unwrap(), "root");
    okta.is_throttled.store(true, Ordering::Relaxed);
    assert_eq!(root().await.unwrap(), "root");
}

#[tokio::test]
async fn a_chosen_method_for_the_secret_is_the_only_one_and_its_refusal_hides_the_secret() {
    let settings = json!({ "client_auth_method": "client_secret_post" });
    let (okta, world) = Fake::start(Okta, PAGE, settings).await;
    let refused = okta.sign_in(&world, member("alice", &[])).await;
    assert_refused(refused, "invalid_client: not (hidden)");
}

#[tokio::test]
async fn over_saml_the_key_lies_beside_the_assertion_and_both_are_signed() {
    let world = World::start(with_key(saml_recipe(PAGE))).await;
    let attempt = Attempt::start(&world).await;
    let attributes = [
        ("id", "00ualice"),
        ("email", "alice@example.org"),
        ("groups", "Developers"),
    ];
    let signed = PROVIDER.sign(&attempt.about("alice@example.org", &attributes), false);
    let response = PROVIDER.sign(&encrypt(&signed, Layout::Beside), true);
    assert_eq!(attempt.finish(&response).await.unwrap(), "alice");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
}
