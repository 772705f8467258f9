//! Microsoft Entra ID.

use std::sync::atomic::Ordering;

use http::StatusCode;
use serde_json::{Value, json};

use super::{Fake, Grant, Person, Reply, Vendor, member, outsider, saml_recipe};
use crate::frontend_sso::encryption::{Layout, encrypt, with_key};
use crate::frontend_sso::saml::{Attempt, PROVIDER};
use crate::frontend_sso::{World, assert_refused, assert_shows, merged};

const PAGE: &str = include_str!("../../../../../docs/sso/entra.md");
const TENANT: &str = "aaaabbbb-0000-cccc-1111-dddd2222eeee";
const HOME: &str = "https://sts.windows.net/99999999-0000-cccc-1111-dddd2222eeee/";
const DEVELOPERS: &str = "11111111-2222-3333-4444-555555555555";

#[derive(Clone, Copy, PartialEq)]
enum Entra {
    /// The second version, with the optional claim `xms_edov`.
    Current,
    /// The second version, without optional claims.
    Unconfigured,
    First,
}

impl Vendor for Entra {
    fn issuer_path(&self) -> String {
        match self {
            Self::First => format!("/{TENANT}/"),
            _ => format!("/{TENANT}/v2.0"),
        }
    }

    fn id_token(&self, grant: &Grant) -> Value {
        let (person, is_first) = (&grant.person, *self == Self::First);
        let (fits, name) = (person.groups.len() <= 200, person.address());
        let claims = json!({
            "sub": format!("pairwise-{}-{}", person.name, person.is_outsider),
            "oid": format!("object-{}", person.name), "tid": TENANT, "aio": "internal", "name": "A Person",
            "idp": person.is_outsider.then_some(HOME),
            "email": person.email().filter(|_| !is_first),
            "xms_edov": (*self == Self::Current && person.has_mailbox).then_some(!person.is_outsider),
            "groups": (fits && !person.groups.is_empty()).then_some(&person.groups),
            "_claim_names": (!fits).then(|| json!({ "groups": "src1" })),
            "_claim_sources": (!fits).then(|| json!({ "src1": { "endpoint": "retired" } })),
        });
        let names = match is_first {
            true => json!({ "ver": "1.0", "upn": name, "unique_name": name, "amr": ["pwd"] }),
            false => json!({ "ver": "2.0", "preferred_username": name }),
        };
        merged(claims, &names)
    }

    fn resource(&self, path: &str, grant: &Grant) -> Reply {
        let may_read = grant.has_scope("User.Read") && *self != Self::First;
        match path {
            "/userinfo" => {
                let token = self.id_token(grant);
                (
                    StatusCode::OK,
                    json!({ "sub": token["sub"], "email": token["email"] }),
                )
            }
            "/v1.0/me/getMemberObjects" if may_read => {
                (StatusCode::OK, json!({ "value": grant.person.groups }))
            }
            _ => (
                StatusCode::FORBIDDEN,
                json!({ "error": { "code": "Authorization_RequestDenied" } }),
            ),
        }
    }

    fn discovery(&self, host: &str) -> Value {
        json!({ "msgraph_host": host })
    }

    fn token_response(&self) -> Value {
        match self {
            Self::First => {
                json!({ "expires_in": "3599", "ext_expires_in": "3599", "expires_on": "1800000000" })
            }
            _ => json!({}),
        }
    }
}

fn in_many_groups(name: &'static str, groups: &[&str]) -> Person {
    let mut person = member(name, groups);
    let others = (0..201).map(|number| format!("00000000-0000-0000-0000-{number:012}"));
    person.groups.splice(0..0, others);
    person
}

#[tokio::test]
async fn a_members_address_links_and_a_guests_does_not() {
    let (entra, world) = Fake::start(Entra::Current, PAGE, json!({})).await;
    world.forge.user("alice").await;
    assert_refused(
        entra.sign_in(&world, outsider("alice")).await,
        "only verified addresses",
    );
    assert_eq!(
        entra
            .sign_in(&world, member("alice", &[DEVELOPERS]))
            .await
            .unwrap(),
        "alice"
    );
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    // The claim is missing for a user without groups.
    entra.sign_in(&world, member("alice", &[])).await.unwrap();
    assert!(world.rights("alice").await.is_empty());

    let settings = json!({ "trust_email": true, "allowed_domains": [] });
    let (entra, world) = Fake::start(Entra::Unconfigured, PAGE, settings).await;
    assert_refused(
        entra.sign_in(&world, outsider("root")).await,
        "another account uses",
    );
    assert_eq!(
        entra.sign_in(&world, member("root", &[])).await.unwrap(),
        "root"
    );
    assert_eq!(
        entra.sign_in(&world, outsider("guest")).await.unwrap(),
        "guest"
    );
    assert!(!world.account("guest").await.unwrap().is_email_verified);
}

#[tokio::test]
async fn a_linked_guest_does_not_pass_allowed_domains() {
    let settings = json!({ "trust_email": true });
    let (entra, world) = Fake::start(Entra::Unconfigured, PAGE, settings).await;
    entra.sign_in(&world, member("kim", &[])).await.unwrap();
    assert_refused(
        entra.sign_in(&world, outsider("kim")).await,
        "only verified addresses",
    );
}

#[tokio::test]
async fn a_member_without_a_mailbox_gets_an_account_but_never_someone_elses() {
    for version in [Entra::Current, Entra::First] {
        let (entra, world) = Fake::start(version, PAGE, json!({})).await;
        let without_mailbox = |person| Person {
            has_mailbox: false,
            ..person
        };
        let sign_in = |person| entra.sign_in(&world, without_mailbox(person));
        assert_eq!(sign_in(member("bob", &[DEVELOPERS])).await.unwrap(), "bob");
        let bob = world.account("bob").await.unwrap();
        assert_eq!(
            (bob.email.as_str(), bob.is_email_verified),
            ("bob@example.org", false)
        );
        assert_eq!(world.rights("bob").await, ["acme", "developers"]);
        assert_refused(sign_in(member("root", &[])).await, "another account uses");
        assert_refused(sign_in(outsider("eve")).await, "only verified addresses");
    }
}

#[tokio::test]
async fn groups_that_do_not_fit_into_a_token_come_from_graph_or_are_unknown() {
    let (entra, world) = Fake::start(Entra::Current, PAGE, json!({})).await;
    let sign_in = |name, groups: &[&str]| entra.sign_in(&world, in_many_groups(name, groups));
    sign_in("alice", &[DEVELOPERS]).await.unwrap();
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);

    entra.is_throttled.store(true, Ordering::Relaxed);
    assert_refused(sign_in("alice", &[]).await, "status 429");
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    assert_eq!(sign_in("bob", &[DEVELOPERS]).await.unwrap(), "bob");
    assert!(world.rights("bob").await.is_empty());
    assert_shows(
        &world.report("bob@example.org").await,
        &["The groups are unknown", ">Unknown<"],
    );

    entra.is_throttled.store(false, Ordering::Relaxed);
    sign_in("alice", &[]).await.unwrap();
    assert!(world.rights("alice").await.is_empty());

    for (settings, reason) in [
        (json!({ "required_groups": ["Staff"] }), "only object ids"),
        (
            json!({ "required_groups": [DEVELOPERS], "scopes": [] }),
            "User.Read",
        ),
    ] {
        let (entra, world) = Fake::start(Entra::Current, PAGE, settings).await;
        let refused = entra.sign_in(&world, in_many_groups("alice", &[DEVELOPERS]));
        assert_refused(refused.await, reason);
    }
}

/// Signs in over SAML, with an assertion that is signed and then encrypted.
async fn saml_sign_in(world: &World, person: Person) -> Result<String, String> {
    let (address, object) = (
        person.address(),
        format!("{}-{}", person.name, person.is_outsider),
    );
    let own = format!("https://sts.windows.net/{TENANT}/");
    let home = if person.is_outsider { HOME } else { &own };
    let mut attributes = vec![
        (
            "http://schemas.microsoft.com/identity/claims/tenantid",
            TENANT,
        ),
        (
            "http://schemas.microsoft.com/identity/claims/objectidentifier",
            object.as_str(),
        ),
        (
            "http://schemas.microsoft.com/identity/claims/identityprovider",
            home,
        ),
        (
            "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/name",
            address.as_str(),
        ),
        (
            "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/givenname",
            "A",
        ),
        (
            "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/surname",
            "Person",
        ),
    ];
    let email = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/emailaddress";
    attributes.extend(person.has_mailbox.then_some((email, address.as_str())));
    let groups = "http://schemas.microsoft.com/ws/2008/06/identity/claims/groups";
    match person.groups.len() {
        ..=150 => attributes.extend(person.groups.iter().map(|it| (groups, it.as_str()))),
        _ => attributes.push(("http://schemas.microsoft.com/claims/groups.link", "retired")),
    }
    let attempt = Attempt::start(world).await;
    let signed = PROVIDER.sign(&attempt.about("pairwise", &attributes), false);
    attempt.finish(&encrypt(&signed, Layout::Inside)).await
}

#[tokio::test]
async fn over_saml_a_link_in_place_of_the_groups_changes_no_rights() {
    let world = World::start_in_real_time(with_key(saml_recipe(PAGE))).await;
    let sign_in = |person| saml_sign_in(&world, person);
    assert_eq!(
        sign_in(member("alice", &[DEVELOPERS])).await.unwrap(),
        "alice"
    );
    assert_eq!(world.account("alice").await.unwrap().full_name, "A Person");
    assert_refused(
        sign_in(in_many_groups("alice", &[])).await,
        "too many groups",
    );
    assert_eq!(world.rights("alice").await, ["acme", "developers"]);
    sign_in(member("alice", &[])).await.unwrap();
    assert!(world.rights("alice").await.is_empty());

    assert_refused(sign_in(outsider("root")).await, "another account uses");
    let bob = Person {
        has_mailbox: false,
        ..member("bob", &[])
    };
    assert_eq!(sign_in(bob).await.unwrap(), "bob");
}

#[tokio::test]
async fn a_guests_address_does_not_open_a_provisioned_account() {
    let settings = json!({ "create_accounts": false, "allowed_domains": [] });
    let (entra, world) = Fake::start(Entra::Unconfigured, PAGE, settings).await;
    let user = json!({ "userName": "kim@example.org" });
    crate::frontend_sso::scim::scim(&world, "POST /Users", user).await;
    let guest = entra.sign_in(&world, outsider("kim")).await;
    assert_refused(guest, "no account is linked");
    let name = entra.sign_in(&world, member("kim", &[])).await;
    assert_eq!(name.unwrap(), "kim");
}
