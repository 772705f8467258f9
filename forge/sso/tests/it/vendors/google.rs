//! Google's accounts, and Google Workspace's SAML applications.

use http::StatusCode;
use serde_json::{Value, json};

use super::{Fake, Grant, Reply, Vendor, member, outsider, saml_recipe};
use crate::frontend_sso::saml::{Attempt, PROVIDER};
use crate::frontend_sso::{World, assert_refused};

const PAGE: &str = include_str!("../../../../../docs/sso/google.md");

/// Sends no groups. An outsider has a private account under a company's address, and ignores `hd`.
struct Google;

impl Vendor for Google {
    fn issuer_path(&self) -> String {
        String::new()
    }

    fn id_token(&self, Grant { person, request }: &Grant) -> Value {
        assert_eq!(request["hd"], "example.org");
        json!({
            "iss": "accounts.google.com", "azp": "forge", "at_hash": "x", "name": "A Person",
            "sub": format!("1076915035000615071{}", person.name.len()),
            "email": person.email(), "email_verified": true,
            "hd": (!person.is_outsider).then_some("example.org"),
        })
    }

    fn resource(&self, _: &str, grant: &Grant) -> Reply {
        (StatusCode::OK, self.id_token(grant))
    }
}

#[tokio::test]
async fn only_the_workspaces_own_users_sign_in() {
    let (google, world) = Fake::start(Google, PAGE, json!({ "type": "google" })).await;
    assert_refused(
        google.sign_in(&world, outsider("root")).await,
        "only verified addresses",
    );
    assert_eq!(
        google.sign_in(&world, member("root", &[])).await.unwrap(),
        "root"
    );
    assert_eq!(
        google.sign_in(&world, member("alice", &[])).await.unwrap(),
        "alice"
    );
}

#[tokio::test]
async fn groups_come_over_saml_with_the_address_as_the_name_id() {
    let world = World::start(saml_recipe(PAGE)).await;
    let attempt = Attempt::start(&world).await;
    let attributes = [
        ("firstName", "A"),
        ("lastName", "Person"),
        ("groups", "Developers"),
    ];
    let xml = attempt.about("alice@example.org", &attributes);
    let xml = xml.replace(
        "2.0:nameid-format:persistent",
        "1.1:nameid-format:emailAddress",
    );
    assert_eq!(
        attempt.finish(&PROVIDER.sign(&xml, false)).await.unwrap(),
        "alice"
    );
    let alice = world.account("alice").await.unwrap();
    assert!(alice.is_email_verified && alice.full_name == "A Person");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
}
