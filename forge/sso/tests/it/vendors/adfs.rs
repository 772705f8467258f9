//! Active Directory Federation Services.

use http::StatusCode;
use serde_json::{Value, json};

use super::{Fake, Grant, Person, Reply, Vendor, member, saml_recipe};
use crate::frontend_sso::encryption::{Layout, encrypt, with_key};
use crate::frontend_sso::saml::{Attempt, FORGE, PROVIDER};
use crate::frontend_sso::{World, assert_refused, merged};

const PAGE: &str = include_str!("../../../../../docs/sso/adfs.md");

struct Adfs {
    /// Whether users have a principal name besides `DOMAIN\user`.
    sends_upn: bool,
}

impl Vendor for Adfs {
    fn issuer_path(&self) -> String {
        "/adfs".to_owned()
    }

    fn id_token(&self, grant: &Grant) -> Value {
        let (person, request) = (&grant.person, &grant.request);
        let claims = json!({
            "sub": format!("{}+pairwise=", person.name), "sid": "S-1-5-21-1", "pwd_exp": "3600",
            "auth_time": "2025-03-04T05:06:07.890Z", "unique_name": format!("CORP\\{}", person.name),
            "upn": self.sends_upn.then(|| person.address()),
        });
        let is_posted = request
            .get("response_mode")
            .is_some_and(|it| it == "form_post");
        if !(is_posted && request.contains_key("resource") && grant.has_scope("allatclaims")) {
            return claims;
        }
        let groups = match &person.groups[..] {
            [] => Value::Null,
            [only] => json!(only),
            several => json!(several),
        };
        merged(claims, &json!({ "email": person.email(), "group": groups }))
    }

    fn resource(&self, _: &str, grant: &Grant) -> Reply {
        match grant.request.contains_key("resource") {
            true => (StatusCode::UNAUTHORIZED, json!({ "error": "MSIS9921" })),
            false => (
                StatusCode::OK,
                json!({ "sub": self.id_token(grant)["sub"] }),
            ),
        }
    }

    fn token_response(&self) -> Value {
        json!({ "token_type": "bearer", "resource": "urn:microsoft:userinfo" })
    }
}

#[tokio::test]
async fn one_several_and_no_groups_are_read_without_the_user_information() {
    let (adfs, world) = Fake::start(Adfs { sends_upn: false }, PAGE, json!({})).await;
    let cases: [(&[&str], usize); 4] = [
        (&["Developers"], 2),
        (&["Domain Users"], 0),
        (&["Domain Users", "Developers"], 2),
        (&[], 0),
    ];
    for (groups, rights) in cases {
        assert_eq!(
            adfs.sign_in(&world, member("alice", groups)).await.unwrap(),
            "alice"
        );
        assert_eq!(world.rights("alice").await.len(), rights, "{groups:?}");
    }
    assert!(world.account("alice").await.unwrap().is_email_verified);
}

#[tokio::test]
async fn an_application_without_claim_rules_signs_in_by_the_principal_name() {
    let settings = json!({ "scopes": null, "authorization_parameters": null });
    let (adfs, world) = Fake::start(Adfs { sends_upn: true }, PAGE, settings).await;
    let bob = Person {
        has_mailbox: false,
        ..member("bob", &[])
    };
    assert_eq!(adfs.sign_in(&world, bob).await.unwrap(), "bob");
    assert_eq!(world.account("bob").await.unwrap().email, "bob@example.org");
}

#[tokio::test]
async fn over_saml_only_the_identity_providers_signing_keys_count() {
    let world = World::start_in_real_time(with_key(saml_recipe(PAGE))).await;
    let attempt = Attempt::start(&world).await;
    let attributes = [
        (
            "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/upn",
            "alice@example.org",
        ),
        ("http://schemas.xmlsoap.org/claims/Group", "Developers"),
    ];
    let xml = attempt.about("Qk9HVVM=", &attributes);
    let forged = FORGE.sign(&encrypt(&xml, Layout::Inside), true);
    assert_refused(attempt.finish(&forged).await, "is invalid");
    let response = encrypt(&PROVIDER.sign(&xml, false), Layout::Inside);
    assert_eq!(attempt.finish(&response).await.unwrap(), "alice");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
}
