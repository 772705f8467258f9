//! Active Directory, as a fake domain controller.

mod fake;

use std::sync::Arc;
use std::time::Duration;

use frontend_sso::ProviderConfig;
use platform_testkit::{Browser, api};
use serde_json::{Value, json};

use self::fake::{Controller, Entry};
use crate::frontend_sso::ldap::sign_in;
use crate::frontend_sso::{REPORTS, World, assert_refused, assert_shows, merged, recipe};

const PAGE: &str = include_str!("../../../../../docs/sso/active-directory.md");
const DOMAIN: &str = "DC=corp,DC=example";
const READER: &str = "devflow@corp.example";
const PASSWORD: &str = "Directory-123";

const ALICE: &str = "CN=Example\\, Alice (Lab),CN=Users,DC=corp,DC=example";
const BOB: &str = "CN=bob,CN=Users,DC=corp,DC=example";

fn group(name: &str) -> String {
    format!("CN={name},CN=Users,{DOMAIN}")
}

/// Returns the manual's settings. Domain Users, everybody's primary group, gives `testers`.
fn settings(url: &str, changes: Value) -> ProviderConfig {
    let own = json!({ "url": url, "bind_password": PASSWORD });
    let mut config = recipe(PAGE, "ldap", &merged(own, &changes));
    config
        .teams
        .insert(group("Domain Users"), vec!["acme/testers".to_owned()]);
    config
}

/// Checks a domain in which Alice is in Backend, which is in Developers, and Bob has neither an
/// address nor a principal name.
async fn check_logins_and_groups(world: &World) {
    for login in [
        "alice",
        "ALICE",
        "acme\\alice",
        "corp.example\\alice",
        "a.example@login.example",
        "alice@corp.example",
        "alice@example.org",
    ] {
        assert_eq!(
            sign_in(world, login, PASSWORD).await.as_deref(),
            Ok("alice"),
            "{login}"
        );
    }
    assert_eq!(
        world.rights("alice").await,
        ["acme", "developers", "testers"]
    );
    assert_eq!(
        world.account("alice").await.unwrap().full_name,
        "Alice Example"
    );
    let request = api::request("", "GET /user").basic("ACME\\alice", PASSWORD);
    assert_eq!(world.forge.send(request).await.json()["login"], "alice");
    for (login, password) in [
        ("alice", "wrong"),
        ("alice", ""),
        ("OTHER\\alice", PASSWORD),
        ("alice@other.example", PASSWORD),
        ("ACME\\al*", PASSWORD),
    ] {
        assert_refused(sign_in(world, login, password).await, "password is wrong");
    }
    assert_eq!(sign_in(world, "bob", PASSWORD).await.unwrap(), "bob");
    assert_eq!(world.rights("bob").await, ["acme", "testers"]);
    let bob = world.account("bob").await.unwrap();
    assert_eq!(
        (bob.email.as_str(), bob.is_email_verified),
        ("bob@corp.example", false)
    );
}

async fn an_hour_later(world: &World) {
    world.clock.advance(Duration::from_secs(3600));
    world.forge.run_jobs().await;
}

fn sid(id: u32) -> Vec<u8> {
    [
        &b"\x01\x05\0\0\0\0\0\x05\x15\0\0\0\xff\xfe*(0123\0\x80ab"[..],
        &id.to_le_bytes(),
    ]
    .concat()
}

async fn controller() -> Arc<Controller> {
    let user = |dn: &str, guid: &[u8; 16], pairs: &str| {
        let common = "objectClass=user;objectCategory=person;primaryGroupID=513;userAccountControl=512;\
             pwdLastSet=1;accountExpires=9223372036854775807";
        let mut entry = Entry::new(dn, &format!("{common};{pairs}"));
        entry.set("objectGUID", [*guid]);
        entry.set("objectSid", [sid(1000 + u32::from(guid[0]))]);
        entry
    };
    let mut alice = user(
        ALICE,
        b"\xff\xfe()*\\\0\x01abcdefgh",
        "sAMAccountName=alice;userPrincipalName=a.example@login.example;mail=alice@example.org;\
         displayName=Alice Example;msDS-PrincipalName=ACME\\alice",
    );
    alice.set(
        "memberOf",
        [group("Backend"), format!("CN=Remote,DC=child,{DOMAIN}")],
    );
    let nested = |name, parent| Entry::new(&group(name), &format!("memberOf={}", group(parent)));
    let mut primary = Entry::new(&group("Domain Users"), "");
    primary.set("objectSid", [sid(513)]);
    Controller::start(vec![
        alice,
        // This GUID happens to be valid UTF-8.
        user(BOB, b"\0\x01()*\\ 789abcdef", "sAMAccountName=bob"),
        nested("Backend", "Engineering"),
        nested("Engineering", "Developers"),
        nested("Developers", "Backend"),
        primary,
    ])
    .await
}

async fn start(changes: Value) -> (Arc<Controller>, World) {
    let controller = controller().await;
    let changes = merged(json!({ "start_tls": false }), &changes);
    let world = World::start(settings(&controller.url, changes)).await;
    (controller, world)
}

#[tokio::test]
async fn every_form_of_a_login_signs_in_with_nested_and_primary_groups() {
    let (controller, world) = start(json!({})).await;
    check_logins_and_groups(&world).await;
    let texts = [
        "CN=Engineering",
        "objectGUID",
        "Nesting is not followed in DC=child",
    ];
    let report = world.report("alice").await;
    assert_shows(&report, &texts);
    assert!(!report.contains(PASSWORD));

    controller.change(BOB, |bob| bob.set("pwdLastSet", ["0"]));
    assert_refused(sign_in(&world, "ACME\\bob", PASSWORD).await, "has expired");
}

#[tokio::test]
async fn a_user_filter_restricts_every_form_of_login() {
    let filter = "(&(objectClass=user)(sAMAccountName={login})(!(userAccountControl:1.2.840.113556.1.4.803:=2))(mail=*))";
    let changes = json!({
        "id_attribute": "objectGUID", "login_attribute": "sAMAccountName", "user_filter": filter, "nested_groups": false,
    });
    let (_controller, world) = start(changes).await;
    for login in ["alice", "ACME\\alice", "a.example@login.example"] {
        assert_eq!(sign_in(&world, login, PASSWORD).await.unwrap(), "alice");
    }
    assert_eq!(world.rights("alice").await, ["acme", "testers"]);
    assert_refused(
        sign_in(&world, "ACME\\bob", PASSWORD).await,
        "password is wrong",
    );
}

#[tokio::test]
async fn long_lists_are_read_to_their_end_or_count_as_unknown() {
    let (controller, world) = start(json!({ "nested_groups": false, "group_base": DOMAIN })).await;
    let lists = Vec::from_iter((0..1600).map(|number| group(&format!("List {number}"))));
    let groups = [lists.clone(), vec![group("Developers")]].concat();
    controller.change(ALICE, |alice| alice.set("memberOf", groups.clone()));
    let with_bob = groups[500..]
        .iter()
        .map(|dn| Entry::new(dn, &format!("member={BOB}")));
    controller.entries.lock().unwrap().extend(with_bob);
    for name in ["alice", "bob"] {
        assert_eq!(sign_in(&world, name, PASSWORD).await.unwrap(), name);
        assert_eq!(world.rights(name).await, ["acme", "developers", "testers"]);
    }

    for attribute in ["memberOf;range=1500-*", "supportedCapabilities"] {
        *controller.failing.lock().unwrap() = Some(attribute);
        an_hour_later(&world).await;
        assert_eq!(
            world.rights("alice").await,
            ["acme", "developers", "testers"]
        );
        assert!(sign_in(&world, "alice", PASSWORD).await.is_err());
    }
    assert_shows(
        &world.reports().await,
        &["your groups are unknown", "the root entry"],
    );
}

#[tokio::test]
async fn disabled_and_expired_users_lose_their_accounts_and_unreadable_groups_do_not() {
    let (controller, world) = start(json!({})).await;
    for name in ["alice", "bob"] {
        sign_in(&world, name, PASSWORD).await.unwrap();
    }
    controller.change(BOB, |bob| bob.set("primaryGroupID", [""; 0]));
    an_hour_later(&world).await;
    assert_eq!(world.rights("bob").await, ["acme", "testers"]);
    assert!(world.account("alice").await.unwrap().is_active);

    controller.change(ALICE, |alice| alice.set("userAccountControl", ["514"]));
    controller.change(BOB, |bob| bob.set("accountExpires", ["116444736000000000"]));
    an_hour_later(&world).await;
    for name in ["alice", "bob"] {
        assert!(world.rights(name).await.is_empty());
        assert!(!world.account(name).await.unwrap().is_active);
    }
}

#[tokio::test]
async fn an_administrator_looks_a_user_up_and_learns_of_a_referral() {
    let look_up = async |world: &World, login: &str| {
        let root = Browser::sign_in(&world.forge, "root").await;
        let (action, fields) = (format!("{REPORTS}/test"), [("login", login)]);
        root.follow(&root.submit(REPORTS, &action, &fields).await)
            .await
    };
    let (_controller, world) = start(json!({})).await;
    let texts = [
        "Would get a new account",
        "CN=Developers",
        "verified by trust_email",
    ];
    assert_shows(&look_up(&world, "ACME\\alice").await, &texts);
    assert_shows(
        &look_up(&world, "nobody").await,
        &["no entry below user_base"],
    );
    assert_eq!(world.account("alice").await, None);

    let (_controller, world) = start(json!({ "user_base": format!("DC=child,{DOMAIN}") })).await;
    assert_shows(&look_up(&world, "alice").await, &["global catalog"]);
}
