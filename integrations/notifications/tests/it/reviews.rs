//! Reviews and releases in the inbox and in mail.

use frontend_home::ActivityModule;
use frontend_releases::ReleasesModule;
use platform_testkit::TestForge;
use platform_testkit::script::Script;
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use review_pulls::Pulls;
use review_reviews::Reviews;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;
use tracker_notifications::NotificationsModule;

/// Starts a forge in which bob has proposed a change to alice's project.
async fn start(sink: Option<&Sink>) -> Script {
    let builder = TestForge::builder().modules(|state| {
        let tracker = Tracker::new(state);
        let pulls = Pulls::new(&tracker);
        vec![
            Box::new(ActivityModule::new(state)),
            Box::new(tracker.clone()),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(pulls.clone()),
            Box::new(Reviews::new(&pulls)),
            Box::new(ReleasesModule::new(state)),
            Box::new(frontend_orgs::OrgsModule::new(state)),
            Box::new(NotificationsModule::new(&tracker)),
        ]
    });
    let forge = builder.start_with(|config| {
        config.public_url = Some(PUBLIC_URL.to_owned());
        config.mail = sink.map(|it| it.config.clone()).unwrap_or_default();
    });
    let mut script = Script::new(forge.await);
    for name in ["alice", "bob", "carol"] {
        script.forge.user(name).await;
    }
    let lines = r#"
        jobs
        alice POST /user/repos {"name":"project","auto_init":true} => 201
        alice PUT ~/collaborators/bob {"permission":"write"} => 204
        bob POST ~/contents/a.txt {"content":"eAo=","new_branch":"work"} => 201
        bob POST ~/pulls {"title":"Work","head":"work","base":"main"} => 201
    "#;
    script.run(lines).await;
    script
}

#[tokio::test]
async fn mail_has_the_text_of_a_review_and_of_a_release() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let mut script = start(Some(&sink)).await;
    sink.receive(&script.forge, "alice@example.org").await;
    let review = r#"{"event":"REQUEST_CHANGES","body":"Nearly.","comments":[{"path":"a.txt","new_position":1,"body":"Why x?"}]}"#;
    script
        .run(&format!("alice POST ~/pulls/1/reviews {review} => 200"))
        .await;
    let mail = sink.receive(&script.forge, "bob@example.org").await;
    assert!(
        ["Nearly.", "a.txt", "Why x?"]
            .iter()
            .all(|it| mail.body.contains(it)),
        "{mail:?}"
    );
    script
        .run(r#"bob POST ~/releases {"tag_name":"v1","body":"It flies."} => 201"#)
        .await;
    let mail = sink.receive(&script.forge, "alice@example.org").await;
    assert!(
        mail.subject.contains("v1") && mail.body.contains("It flies."),
        "{mail:?}"
    );
}

#[tokio::test]
async fn a_row_is_cleared_when_it_no_longer_needs_its_account() {
    let mut script = start(None).await;
    script
        .run(r#"alice PUT ~/collaborators/carol {"permission":"write"} => 204"#)
        .await;
    let request = r#"bob POST ~/pulls/1/requested_reviewers {"reviewers":["carol"]} => 201"#;
    for (cause, end) in [
        (
            request,
            r#"bob DELETE ~/pulls/1/requested_reviewers {"reviewers":["carol"]} => 204"#,
        ),
        (
            r#"bob PATCH ~/issues/1 {"assignees":["carol"]} => 201"#,
            r#"bob PATCH ~/issues/1 {"assignees":[]} => 201"#,
        ),
        (
            request,
            r#"carol POST ~/pulls/1/reviews {"event":"APPROVED"} => 200"#,
        ),
        (
            r#"bob POST ~/issues/1/comments {"body":"@carol?"} => 201"#,
            r#"carol POST ~/issues/1/comments {"body":"Yes."} => 201"#,
        ),
        (request, r#"bob PATCH ~/issues/1 {"state":"closed"} => 201"#),
    ] {
        for (line, unread) in [(cause, 1), (end, 0)] {
            script
                .run(&format!(
                    "{line}\njobs\ncarol GET /notifications/new => 200 {{\"new\":{unread}}}"
                ))
                .await;
        }
    }
}
