//! Signing up, and invitations.

use domain::limits::INVITATION_LIFE;
use domain::organizations::Role;
use platform_testkit::api::send;
use platform_testkit::smtp::Sink;
use platform_testkit::{Browser, Response, TestForge};
use serde_json::json;

use crate::frontend_accounts::site;
use crate::frontend_accounts::support::{
    ACCOUNT, assert_page, audited, column, credentials, get, organization, quoted, texts,
};

const SIGN_UP: &str = "/user/sign_up";
const ACCEPT: &str = "/user/invitation";
const INVITATIONS: &str = "/-/admin/invitations";
const OF_TEAM: &str = "/org/acme/settings/invitations";

async fn sign_up(browser: &Browser, name: &str, email: &str) -> Response {
    let fields = [credentials(name), vec![("email", email)]].concat();
    browser.post(SIGN_UP, &fields).await
}

async fn accept(forge: &TestForge, code: &str, name: &str) -> Response {
    let fields = [credentials(name), vec![("code", code)]].concat();
    Browser::new(forge).post(ACCEPT, &fields).await
}

/// Invites an address on a forge without mail, and returns the code of the link to copy.
async fn invite(browser: &Browser, page: &str, email: &str) -> String {
    let shown = browser.submit(page, page, &[("email", email)]).await.text();
    quoted(&shown, "http://forge.example/user/invitation?code=").to_owned()
}

#[tokio::test]
async fn an_unconfirmed_sign_up_does_not_hold_its_address() {
    let forge = site::start_with(|config| config.sign_up.enabled = true).await;
    forge.account("boss", true).await;
    let browser = Browser::new(&forge);
    assert!(browser.page("/login").await.contains(SIGN_UP));
    for (name, email, refusal) in [
        ("mallory", "boss@example.org", "already used"),
        ("BOSS", "m@example.org", "already exists"),
        ("b0ss", "m@example.org", "looks too much like"),
        ("<b>", "m@example.org", "value=\"&lt;b&gt;\""),
    ] {
        assert_page(&sign_up(&browser, name, email).await, 422, refusal);
    }
    let created = sign_up(&browser, "mallory", "alice@example.org").await;
    assert!(browser.follow(&created).await.contains("Welcome, mallory"));
    assert!(browser.page(ACCOUNT).await.contains("Unverified"));
    // An unrelated change must not verify the address.
    send(
        &forge,
        "mallory",
        "PATCH /user/settings",
        json!({"location": "x"}),
        200,
    )
    .await;
    let accounts = &forge.forge.accounts;
    let found = accounts.by_emails(&domain::Viewer::Anonymous, ["alice@example.org"]);
    assert!(found.await.unwrap().is_empty());
    assert!(
        accounts
            .issue_password_reset("alice@example.org")
            .await
            .unwrap()
            .is_none()
    );
    forge.user("alice").await;
    assert!(
        audited(&forge, "user.create")
            .await
            .contains(&"mallory>mallory".to_owned())
    );

    let other = Browser::new(&forge);
    let mut statuses = Vec::new();
    for _ in 0..26 {
        statuses.push(sign_up(&other, "alice", "a@example.org").await.status);
    }
    assert_eq!(statuses[24..], [422, 429]);
}

#[tokio::test]
async fn allowed_domains_admit_nobody_without_mail() {
    let forge = site::start_with(|config| {
        config.sign_up.enabled = true;
        config.sign_up.allowed_domains = vec!["example.org".to_owned()];
    })
    .await;
    let browser = Browser::new(&forge);
    assert!(!browser.page("/login").await.contains(SIGN_UP));
    let refusal = sign_up(&browser, "eve", "eve@example.org").await;
    assert_page(&refusal, 403, "turned off");

    organization(&forge, &forge.user("alice").await, "acme").await;
    let owner = Browser::sign_in(&forge, "alice").await;
    let code = invite(&owner, OF_TEAM, "eve@example.org").await;
    assert_eq!(accept(&forge, &code, "eve").await.status, 403);
}

#[tokio::test]
async fn allowed_domains_admit_only_those_who_receive_the_mail() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let (forge, _clock) = sink
        .forge(|config| {
            config.sign_up.enabled = true;
            config.sign_up.allowed_domains = vec!["Example.org".to_owned()];
        })
        .await;
    let owner = forge.user("owner").await;
    let browser = Browser::new(&forge);
    for (email, status, text) in [
        ("alice@example.org.example.com", 422, "only addresses at"),
        ("alice@example.org", 200, "Check your mail"),
    ] {
        assert_page(&sign_up(&browser, "alice", email).await, status, text);
    }
    assert_eq!(texts(&forge, "SELECT name FROM users").await, ["owner"]);
    let mail = sink.receive(&forge, "alice@example.org").await;
    assert_eq!(accept(&forge, mail.code(), "alice").await.status, 303);

    // An owner copied this link before mail was set up.
    organization(&forge, &owner, "acme").await;
    let organizations = &forge.forge.organizations;
    let acme = organizations.namespace_even_hidden(&domain::Viewer::Anonymous, "acme");
    let acme = acme.await.unwrap().unwrap().owner;
    let copied = forge
        .forge
        .accounts
        .invite(domain::accounts::NewInvitation {
            email: "eve@example.org",
            inviter: Some(&owner),
            organization: Some(&acme),
            send_mail: false,
        });
    let code = copied.await.unwrap().unwrap();
    assert_eq!(accept(&forge, code.reveal(), "eve").await.status, 403);
}

#[tokio::test]
async fn a_confirmed_sign_up_and_a_mailed_invitation_verify_the_address() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let (forge, _clock) = sink
        .forge(|config| (config.sign_up.enabled, config.sign_up.confirm_email) = (true, true))
        .await;
    let boss = forge.account("boss", true).await;
    let browser = Browser::new(&forge);
    assert_page(
        &sign_up(&browser, "eve", "boss@example.org").await,
        200,
        "Check your mail",
    );
    let notice = sink.receive(&forge, "boss@example.org").await;
    assert_eq!(notice.link(), "/user/forgot_password");
    assert_page(
        &sign_up(&browser, "alice", "alice@example.org").await,
        200,
        "Check your mail",
    );
    assert_eq!(texts(&forge, "SELECT name FROM users").await, ["boss"]);
    let mail = sink.receive(&forge, "alice@example.org").await;
    let fields = [credentials("alice"), vec![("email", "other@example.org")]].concat();
    assert_eq!(
        browser.submit(mail.link(), ACCEPT, &fields).await.status,
        303
    );

    organization(&forge, &boss, "acme").await;
    let admin = Browser::sign_in(&forge, "boss").await;
    let sent = admin
        .submit(OF_TEAM, OF_TEAM, &[("email", "bob@example.org")])
        .await;
    assert!(!admin.follow(&sent).await.contains("?code="));
    let mail = sink.receive(&forge, "bob@example.org").await;
    assert_eq!(mail.subject, "boss invited you to join acme");
    assert_eq!(
        accept(&forge, mail.code(), "bob").await.header("location"),
        Some("/acme")
    );
    let emails = get(&forge, "boss", "/admin/emails").await;
    assert_eq!(
        column(&emails, "email"),
        "alice@example.org bob@example.org boss@example.org"
    );
    assert_eq!(column(&emails, "verified"), "true true true");
    assert_eq!(
        texts(
            &forge,
            "SELECT role FROM organization_members ORDER BY role"
        )
        .await,
        ["member", "owner"]
    );
}

#[tokio::test]
async fn an_invitation_works_once_until_it_expires_or_is_revoked() {
    let (forge, clock) = TestForge::start_with_manual_clock().await;
    forge.account("boss", true).await;
    let (admin, anonymous) = (Browser::sign_in(&forge, "boss").await, Browser::new(&forge));
    assert_page(
        &sign_up(&anonymous, "alice", "alice@example.org").await,
        403,
        "turned off",
    );
    let taken = admin
        .post(INVITATIONS, &[("email", "boss@example.org")])
        .await;
    assert_page(&taken, 422, "already used");

    let replaced = invite(&admin, INVITATIONS, "alice@example.org").await;
    let code = invite(&admin, INVITATIONS, "alice@example.org").await;
    assert!(!admin.page(INVITATIONS).await.contains(&code));
    assert_eq!(accept(&forge, &replaced, "alice").await.status, 404);
    assert_page(&accept(&forge, &code, "api").await, 422, "reserved");
    assert_eq!(accept(&forge, &code, "alice").await.status, 303);
    assert_page(&accept(&forge, &code, "second").await, 404, "already used");
    assert_eq!(
        column(&get(&forge, "alice", "/user/emails").await, "verified"),
        "true"
    );
    let alice = Browser::sign_in(&forge, "alice").await;
    assert_eq!(alice.get(INVITATIONS).await.status, 403);
    assert_eq!(
        alice
            .post(INVITATIONS, &[("email", "x@example.org")])
            .await
            .status,
        403
    );

    let revoked = invite(&admin, INVITATIONS, "bob@example.org").await;
    let done = admin
        .submit(INVITATIONS, "/-/admin/invitations/revoke", &[])
        .await;
    assert!(admin.follow(&done).await.contains("No open invitations"));
    assert_eq!(accept(&forge, &revoked, "bob").await.status, 404);
    let expired = invite(&admin, INVITATIONS, "bob@example.org").await;
    clock.advance(INVITATION_LIFE);
    assert_eq!(accept(&forge, &expired, "bob").await.status, 404);
    assert_eq!(
        audited(&forge, "invitation.accept").await,
        ["alice>alice@example.org"]
    );
    assert_eq!(
        audited(&forge, "invitation.revoke").await,
        ["boss>bob@example.org"]
    );
}

#[tokio::test]
async fn an_owner_invites_members_but_creates_no_accounts() {
    let forge = site::start().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    let acme = organization(&forge, &alice, "acme").await;
    organization(&forge, &bob, "other").await;
    let owner = Browser::sign_in(&forge, "alice").await;
    let invited = Browser::sign_in(&forge, "bob").await;
    assert_eq!(invited.get(OF_TEAM).await.status, 403);
    let code = invite(&owner, OF_TEAM, "bob@example.org").await;
    assert_page(
        &accept(&forge, &code, "carol").await,
        403,
        "already have an account",
    );
    let page = owner.page(OF_TEAM).await;
    let id = [("id", quoted(&page, "name=\"id\" value=\""))];
    assert_eq!(
        invited
            .post("/org/other/settings/invitations/revoke", &id)
            .await
            .status,
        404
    );
    let link = format!("{ACCEPT}?code={code}");
    let social = forge.forge.social();
    social.block(&acme.owner, &bob, "").await.unwrap();
    let blocked = invited.submit(&link, "/user/invitation/join", &[]).await;
    assert_eq!(blocked.status, 404, "a blocked user cannot join");
    assert!(social.unblock(acme.owner.id, &(&bob).into()).await.unwrap());
    let joined = invited.submit(&link, "/user/invitation/join", &[]).await;
    assert!(
        invited
            .follow(&joined)
            .await
            .contains("You have joined acme")
    );
    assert_eq!(invited.get(&link).await.status, 404);

    let code = invite(&owner, OF_TEAM, "alice@example.org").await;
    let organizations = &forge.forge.organizations;
    organizations
        .set_role(&acme.owner, &bob, Role::Owner)
        .await
        .unwrap();
    organizations
        .set_role(&acme.owner, &alice, Role::Member)
        .await
        .unwrap();
    let lapsed = owner
        .post("/user/invitation/join", &[("code", &code)])
        .await;
    assert_eq!(lapsed.status, 404, "the inviter is no longer an owner");
}

#[tokio::test]
async fn removing_a_member_revokes_their_unused_invitation() {
    let forge = site::start().await;
    let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
    let acme = organization(&forge, &alice, "acme").await.owner;
    let code = invite(
        &Browser::sign_in(&forge, "alice").await,
        OF_TEAM,
        "bob@example.org",
    )
    .await;
    let (invited, link) = (
        Browser::sign_in(&forge, "bob").await,
        format!("{ACCEPT}?code={code}"),
    );
    assert_eq!(invited.get(&link).await.status, 200);
    let organizations = &forge.forge.organizations;
    organizations
        .set_role(&acme, &bob, Role::Member)
        .await
        .unwrap();
    organizations.remove_member(&acme, &bob).await.unwrap();
    assert_eq!(invited.get(&link).await.status, 404);
}

#[tokio::test]
async fn only_administrators_give_out_the_names_that_clients_trust() {
    let builder =
        TestForge::builder().modules(|state| vec![Box::new(frontend_orgs::OrgsModule::new(state))]);
    let forge = builder
        .start_with(|config| config.sign_up.enabled = true)
        .await;
    forge.account("boss", true).await;
    organization(&forge, &forge.user("alice").await, "acme").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let code = invite(
        &Browser::sign_in(&forge, "boss").await,
        INVITATIONS,
        "a@example.org",
    )
    .await;
    for name in ["Library", "act1ons", "github_actions", "dependabot"] {
        let body = json!({"username": name, "new_name": name});
        for refusal in [
            sign_up(&Browser::new(&forge), name, "b@example.org").await,
            accept(&forge, &code, name).await,
            alice
                .post("/user/settings/account/rename", &[("user_name", name)])
                .await,
        ] {
            assert_page(&refusal, 422, "this name is reserved");
        }
        for line in [
            "POST /orgs",
            "POST /orgs/acme/rename",
            "POST /orgs/acme/service_accounts",
        ] {
            let refusal = send(&forge, "alice", line, body.clone(), 422)
                .await
                .message();
            assert!(
                refusal.contains("this name is reserved"),
                "{line}: {refusal}"
            );
        }
    }
    for (user, line, body, status) in [
        (
            "boss",
            "POST /admin/users/alice/orgs",
            json!({"username": "library"}),
            201,
        ),
        (
            "boss",
            "POST /orgs/acme/rename",
            json!({"new_name": "actions"}),
            204,
        ),
        (
            "alice",
            "POST /orgs/library/rename",
            json!({"new_name": "Library"}),
            204,
        ),
        (
            "alice",
            "POST /orgs/library/repos",
            json!({"name": "base"}),
            201,
        ),
    ] {
        send(&forge, user, line, body, status).await;
    }
}
