//! Several addresses per account, and their verification.

use domain::Viewer;
use platform_testkit::api::{call, send};
use platform_testkit::smtp::Sink;
use platform_testkit::{Browser, TestForge};
use serde_json::{Value, json};

use crate::frontend_accounts::support::{ACCOUNT, assert_page, audited, column, get};

const ADD: &str = "/user/settings/account/email";
const CHANGE: &str = "/user/settings/account/email/change";
const VERIFY: &str = "/user/activate_email";
const WORK: &str = "work@example.org";

/// Returns the name of the account to which commits by an address are attributed.
async fn author(forge: &TestForge, email: &str) -> Option<String> {
    let found = forge.forge.accounts.by_emails(&Viewer::Anonymous, [email]);
    found.await.unwrap().remove(email).map(|user| user.name)
}

#[tokio::test]
async fn only_the_account_that_verifies_an_address_gets_it() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let (forge, _clock) = sink.forge(|_| {}).await;
    forge.user("alice").await;
    forge.user("mallory").await;
    let alice = Browser::sign_in(&forge, "alice").await;
    let mallory = Browser::sign_in(&forge, "mallory").await;
    mallory.submit(ACCOUNT, ADD, &[("email", WORK)]).await;
    let foreign = sink.receive(&forge, WORK).await;
    assert_page(&alice.get(foreign.link()).await, 404, "another account");
    assert_eq!(
        alice.post(VERIFY, &[("code", foreign.code())]).await.status,
        404
    );
    assert_eq!(author(&forge, WORK).await, None);

    alice.submit(ACCOUNT, ADD, &[("email", WORK)]).await;
    sink.receive(&forge, WORK).await;
    let change = async |change| {
        alice
            .post(CHANGE, &[("email", WORK), ("change", change)])
            .await
    };
    assert_page(&change("primary").await, 422, "before you make it primary");
    change("resend").await;
    let mail = sink.receive(&forge, WORK).await;
    assert_eq!(alice.submit(mail.link(), VERIFY, &[]).await.status, 303);
    assert_eq!(alice.get(mail.link()).await.status, 404);
    assert_eq!(author(&forge, WORK).await.as_deref(), Some("alice"));
    assert_page(
        &mallory.post(VERIFY, &[("code", foreign.code())]).await,
        422,
        "already used",
    );

    assert_eq!(change("primary").await.status, 303);
    let own = get(&forge, WORK, "/user/emails").await;
    assert_eq!(column(&own, "email"), "work@example.org alice@example.org");
    assert_eq!(column(&own, "verified"), "true true");
    assert_page(&change("remove").await, 422, "cannot be removed");

    let former = [("email", "alice@example.org")];
    alice.post("/user/forgot_password", &former).await;
    let reset = sink.receive(&forge, "alice@example.org").await;
    alice.post(CHANGE, &[former[0], ("change", "remove")]).await;
    assert_eq!(
        alice.get(reset.link()).await.status,
        404,
        "a link goes with its address"
    );
    assert_eq!(author(&forge, "alice@example.org").await, None);
    for action in ["email.verify", "email.set_primary", "email.remove"] {
        assert_eq!(audited(&forge, action).await, ["alice>alice"]);
    }
}

#[tokio::test]
async fn rest_adds_removes_and_searches_addresses() {
    let forge = TestForge::start().await;
    forge.account("boss", true).await;
    forge.user("alice").await;
    let change = async |line, emails: Value, status| {
        send(&forge, "alice", line, json!({"emails": emails}), status).await
    };
    let many = |count| Value::from_iter((0..count).map(|number| format!("{number}@example.org")));
    for refused in [
        json!([]),
        json!([WORK, "nowhere"]),
        json!([WORK, "a\u{0}@example.org"]),
        json!([WORK, "BOSS@example.org"]),
        json!(["alice@example.org"]),
        many(20),
    ] {
        change("POST /user/emails", refused, 422).await;
    }
    let added = change("POST /user/emails", json!([WORK, "Home@example.org"]), 201)
        .await
        .json();
    assert_eq!(column(&added, "primary"), "true false false");
    assert_eq!(column(&added, "verified"), "true false false");
    change("POST /user/emails", json!([WORK]), 422).await;
    assert!(
        change("POST /user/emails", many(18), 422)
            .await
            .message()
            .contains("at most 20")
    );
    change(
        "DELETE /user/emails",
        json!([WORK, "boss@example.org"]),
        404,
    )
    .await;
    change("DELETE /user/emails", json!(["home@example.org"]), 204).await;

    call(&forge, "alice", "GET /admin/emails", 403).await;
    let page = call(&forge, "boss", "GET /admin/emails?limit=2", 200).await;
    assert_eq!(page.header("x-total-count"), Some("3"));
    assert_eq!(
        column(&page.json(), "email"),
        "alice@example.org work@example.org"
    );
    for (text, expected) in [("WORK", "alice"), ("bos", "boss"), ("%25", "")] {
        let found = get(&forge, "boss", &format!("/admin/emails/search?q={text}")).await;
        assert_eq!(column(&found, "username"), expected);
    }
    let fields = [("name", "alice"), ("email", WORK)];
    let alice = Browser::sign_in(&forge, "alice").await;
    assert_eq!(alice.post("/-/admin/emails", &fields).await.status, 403);
    let boss = Browser::sign_in(&forge, "boss").await;
    boss.submit("/-/admin/emails", "/-/admin/emails", &fields)
        .await;
    assert_eq!(author(&forge, WORK).await.as_deref(), Some("alice"));
    send(
        &forge,
        "boss",
        "PATCH /admin/users/boss",
        json!({"email": WORK}),
        422,
    )
    .await;
}
