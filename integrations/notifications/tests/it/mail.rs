//! Mail, through a real SMTP server.

use std::time::Duration;

use domain::accounts::NewUser;
use platform_testkit::script::Script;
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use platform_testkit::{Browser, PASSWORD, Request};
use runtime::ManualClock;

use crate::tracker_notifications::start_with;

const SETTINGS: &str = "/user/settings/notifications";

async fn start() -> Option<(Script, Sink, ManualClock)> {
    let sink = Sink::start("none").await?;
    let started = start_with(|config| {
        config.public_url = Some(PUBLIC_URL.to_owned());
        config.mail = sink.config.clone();
    });
    let (script, clock) = started.await;
    Some((script, sink, clock))
}

/// Asserts that no mail is waiting, by sending one that must be the next.
async fn assert_no_mail(script: &mut Script, sink: &mut Sink) {
    script
        .run(
            r#"
        jobs
        carol POST /user/repos {"name":"last"} => 201
        bob POST /repos/carol/last/issues {"title":"Last"} => 201
    "#,
        )
        .await;
    let mail = sink.receive(&script.forge, "carol@example.org").await;
    assert!(mail.subject.contains("Last"), "{mail:?}");
}

#[tokio::test]
async fn mail_is_threaded_and_its_link_unsubscribes() {
    let Some((mut script, mut sink, _)) = start().await else {
        return;
    };
    script.run(r#"bob POST ~/issues {"title":"Grüße","body":"It fails.\r\nBcc: x@example.org"} => 201"#).await;
    let first = sink.receive(&script.forge, "alice@example.org").await;
    assert_eq!(first.subject, "[alice/project] Grüße (Issue #1)");
    assert!(
        first.body.starts_with("@bob opened alice/project#1."),
        "{first:?}"
    );
    assert!(first.body.contains("It fails.") && first.body.contains("you watch"));
    assert!(!first.headers.contains_key("bcc") && !first.headers.contains_key("in-reply-to"));

    script
        .run(r#"bob POST ~/issues/1/comments {"body":"Still"} => 201 as comment"#)
        .await;
    let reply = sink.receive(&script.forge, "alice@example.org").await;
    assert_eq!(reply.subject, format!("Re: {}", first.subject));
    assert_eq!(reply.headers["in-reply-to"], first.headers["message-id"]);
    assert_ne!(reply.headers["message-id"], first.headers["message-id"]);
    assert!(
        reply
            .body
            .contains(&script.expand("/alice/project/issues/1#issuecomment-$comment"))
    );

    let url = reply.headers["list-unsubscribe"].trim_matches(['<', '>']);
    assert!(reply.body.contains(url));
    let link = url.strip_prefix(PUBLIC_URL).unwrap();
    assert!(
        !Browser::new(&script.forge)
            .page(link)
            .await
            .contains("Grüße")
    );
    script
        .run(r#"alice GET ~/issues/1/subscriptions/check => 200 {"subscribed":true}"#)
        .await;
    for (link, status) in [(&link[..link.len() - 2], 404), (link, 200)] {
        let click = Request::new("POST", link).body(
            "application/x-www-form-urlencoded",
            "List-Unsubscribe=One-Click",
        );
        assert_eq!(script.forge.send(click).await.status, status);
    }
    script
        .run(r#"bob POST ~/issues/1/comments {"body":"Hello?"} => 201"#)
        .await;
    assert_no_mail(&mut script, &mut sink).await;
}

#[tokio::test]
async fn the_setting_chooses_which_mail_is_sent() {
    let Some((mut script, mut sink, _)) = start().await else {
        return;
    };
    let alice = Browser::sign_in(&script.forge, "alice").await;
    let saved = alice
        .submit(SETTINGS, SETTINGS, &[("mail", "participating")])
        .await;
    assert!(alice.follow(&saved).await.contains("saved"));
    script
        .run(
            r#"
        bob POST ~/issues {"title":"Watched"} => 201
        jobs
        bob POST ~/issues {"title":"Personal","body":"@alice"} => 201
    "#,
        )
        .await;
    let mail = sink.receive(&script.forge, "alice@example.org").await;
    assert!(mail.subject.contains("Personal") && mail.body.contains("mentioned"));
    alice.submit(SETTINGS, SETTINGS, &[("mail", "none")]).await;
    script
        .run(
            r#"
        bob POST ~/issues {"title":"Silent","body":"@alice"} => 201
        jobs
        alice GET /notifications/new => 200 {"new":3}
    "#,
        )
        .await;
    assert_no_mail(&mut script, &mut sink).await;
}

#[tokio::test]
async fn a_deferred_mail_is_retried_only_while_its_recipient_may_read_the_issue() {
    for is_hidden in [false, true] {
        let Some((mut script, mut sink, clock)) = start().await else {
            return;
        };
        script.forge.user("busy").await;
        script.forge.user("unknown").await;
        let (email, password) = ("unverified@example.org", PASSWORD);
        let new = NewUser {
            name: "unverified",
            email,
            password,
            is_email_unverified: true,
            ..NewUser::default()
        };
        script.forge.forge.accounts.create(new).await.unwrap();
        script.set("hidden", is_hidden.to_string());
        script
            .run(
                r#"
            alice POST ~/issues {"title":"Plan","body":"@busy @unknown @unverified"} => 201
            jobs
            alice PATCH ~ {"private":$hidden} => 200
        "#,
            )
            .await;
        clock.advance(Duration::from_secs(3600));
        if !is_hidden {
            sink.receive(&script.forge, "busy@example.org").await;
        }
        assert_no_mail(&mut script, &mut sink).await;
    }
}
