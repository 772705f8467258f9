//! Auth0, with an action that adds the user's roles.

use http::StatusCode;
use serde_json::{Value, json};

use super::{Fake, Grant, Reply, Vendor, member, outsider};
use crate::frontend_sso::assert_refused;

const PAGE: &str = include_str!("../../../../../docs/sso/auth0.md");

struct Auth0;

impl Vendor for Auth0 {
    fn issuer_path(&self) -> String {
        "/".to_owned()
    }

    fn id_token(&self, Grant { person, .. }: &Grant) -> Value {
        json!({
            "sub": format!("auth0|{}", person.name), "nickname": person.name, "name": person.address(),
            "email": person.email(), "email_verified": !person.is_outsider, "sid": "session",
            "updated_at": "2025-03-04T05:06:07.890Z", "picture": "https://example.org/a.png",
            "https://code.example.org/roles": person.groups,
            "https://code.example.org/profile": { "roles": person.groups },
        })
    }

    fn resource(&self, _: &str, grant: &Grant) -> Reply {
        (StatusCode::OK, self.id_token(grant))
    }

    fn refuse_client(&self, uses_header: bool) -> Option<Value> {
        (!uses_header)
            .then(|| json!({ "error": "access_denied", "error_description": "Unauthorized" }))
    }
}

#[tokio::test]
async fn a_date_in_text_a_trailing_slash_and_namespaced_roles_sign_in() {
    let nested = json!({ "groups_attribute": "https://code.example.org/profile.roles" });
    for changes in [json!({}), nested] {
        let (auth0, world) = Fake::start(Auth0, PAGE, changes).await;
        let alice = auth0.sign_in(&world, member("alice", &["developers"]));
        assert_eq!(alice.await.unwrap(), "alice");
        assert_eq!(world.rights("alice").await, ["acme", "developers"]);
        assert_refused(
            auth0.sign_in(&world, outsider("root")).await,
            "only verified addresses",
        );
    }
}
