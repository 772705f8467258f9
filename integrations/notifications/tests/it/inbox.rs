//! Listing and marking notifications, by REST and on the page.

use std::time::Duration;

use frontend_core::time::rfc3339;
use platform_testkit::Browser;
use platform_testkit::script::Script;
use runtime::Clock;

use crate::tracker_notifications::start_with;

/// Gives alice two notifications, `$old` at the time `$early` and a later `$new` in `other`.
async fn start() -> Script {
    let (mut script, clock) = start_with(|_| {}).await;
    script.set("early", rfc3339(clock.now()));
    script
        .run(
            r#"
        bob POST ~/issues {"title":"<Old>"} => 201
        jobs
        alice GET /notifications => 200 as old
    "#,
        )
        .await;
    clock.advance(Duration::from_secs(5));
    script.set("late", rfc3339(clock.now()));
    script
        .run(
            r#"
        alice POST /user/repos {"name":"other"} => 201
        bob POST /repos/alice/other/issues {"title":"New","body":"@alice"} => 201
        jobs
        alice GET /notifications => 200 /subject/title=New,<Old> as new
    "#,
        )
        .await;
    script
}

#[tokio::test]
async fn notifications_are_filtered_and_marked_by_rest() {
    let mut script = start().await;
    let alice = script
        .forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = script.forge.token(&alice, &["read:notification"]).await;
    script.set("token", token);
    script
        .run(
            r#"
        - GET /notifications => 401
        $token GET ~/notifications => 200 /id=$old
        $token PUT /notifications => 403
        alice GET /notifications?limit=1&page=2 => 200 /id=$old
        alice GET /notifications?since=$late => 200 /id=$new
        alice GET /notifications?before=$early => 200 /id=$old
        alice GET /notifications?subject-type=commit => 200 []
        alice GET /notifications?status-types=lost => 422 status-types
        alice PUT /notifications?last_read_at=never => 422 last_read_at
        bob GET /notifications/threads/$old => 404
        bob PATCH /notifications/threads/$new => 404
        alice PUT /notifications?last_read_at=$early => 205 [{"id":$old,"unread":false}]
        alice GET /notifications => 200 /id=$new
        alice GET /notifications?status-types=read&status-types=pinned => 200 /id=$old
        alice PATCH /notifications/threads/$old?to-status=pinned => 205 {"pinned":true}
        bob POST ~/issues/1/comments {"body":"More"} => 201
        jobs
        alice PUT ~/notifications => 205 []
        alice GET /notifications/threads/$old => 200 {"pinned":true}
        alice PUT ~/notifications?all=true => 205 /id=$old
        alice GET /notifications => 200 /id=$new
    "#,
        )
        .await;
}

#[tokio::test]
async fn the_page_lists_pins_opens_and_marks() {
    let script = start().await;
    let (page, unread) = ("/notifications", "/notifications/unread");
    assert_eq!(Browser::new(&script.forge).get(page).await.status, 303);
    let alice = Browser::sign_in(&script.forge, "alice").await;
    let html = alice.page(page).await;
    assert!(
        html.contains("&lt;Old&gt;") && html.contains(">mentioned<"),
        "{html}"
    );
    let mark = async |id, status| {
        let fields = [("id", &*script.expand(id)), ("status", status)];
        assert_eq!(
            alice.post("/notifications/status", &fields).await.status,
            303
        );
    };
    mark("$old", "pinned").await;
    assert!(
        alice
            .page("/notifications?status=pinned")
            .await
            .contains("&lt;Old&gt;")
    );
    assert_eq!(alice.page(unread).await, "1");

    let open = script.expand("/notifications/open?id=$new");
    assert_eq!(
        Browser::sign_in(&script.forge, "bob")
            .await
            .get(&open)
            .await
            .status,
        404
    );
    assert_eq!(
        alice.get(&open).await.header("location"),
        Some("/alice/other/issues/1")
    );
    assert!(alice.page(page).await.contains("All caught up"));

    mark("$old", "unread").await;
    mark("$new", "unread").await;
    let visit = [("owner", "alice"), ("repo", "project"), ("number", "1")];
    assert_eq!(alice.post(unread, &visit).await.text(), "1");
    let done = alice.submit(page, "/notifications/read", &[]).await;
    assert!(alice.follow(&done).await.contains("All caught up"));
}

#[tokio::test]
async fn the_page_filters_and_marks_a_selection() {
    let script = start().await;
    let alice = Browser::sign_in(&script.forge, "alice").await;
    let ids = ["$old", "$new"].map(|id| script.expand(id));
    let listed = async |query: &str| {
        let html = alice.page(&format!("/notifications?{query}")).await;
        ids.each_ref()
            .map(|id| html.contains(&format!("notification-{id}")))
    };
    assert_eq!(listed("repo=alice/project").await, [true, false]);
    assert_eq!(listed("reason=mention").await, [false, true]);
    for query in [
        "repo=alice/project&reason=mention",
        "repo=missing",
        "repo=a/%00",
    ] {
        assert_eq!(listed(query).await, [false, false]);
    }
    alice
        .submit(
            "/notifications?repo=alice/other",
            "/notifications/read",
            &[],
        )
        .await;
    assert_eq!(listed("").await, [true, false]);

    let fields = [("status", "pinned"), ("id", &*ids[0]), ("id", &*ids[1])];
    let bob = Browser::sign_in(&script.forge, "bob").await;
    for (browser, fields, is_pinned) in [
        (&bob, &fields[..], false),
        (&alice, &fields[..1], false),
        (&alice, &fields[..], true),
    ] {
        assert_eq!(
            browser.post("/notifications/status", fields).await.status,
            303
        );
        assert_eq!(listed("status=pinned").await, [is_pinned; 2]);
    }
}
