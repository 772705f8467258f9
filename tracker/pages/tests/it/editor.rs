//! Completions, tasks and pickers.

use platform_testkit::Browser;

use crate::tracker_pages::{FIRST, ISSUES, act, check, comment, create, open, refused, start};

async fn complete(browser: &Browser, word: &str) -> String {
    browser
        .page(&format!("{ISSUES}/completions?issue=1&word={word}"))
        .await
}

#[tokio::test]
async fn people_issues_and_emoji_are_completed() {
    let site = start().await;
    let (alice, bob) = (&site.alice, &site.bob);
    open(alice, "project", &[("title", "Ölpumpe leaks")]).await;
    open(alice, "secret", &[("title", "Hidden leaks")]).await;
    check(&complete(alice, "@").await, &["@alice", "!@bob"]);
    comment(bob, &[("body", "Here too")]).await;
    check(&complete(alice, "@B").await, &["@bob", "!@alice"]);
    for word in ["%23", "%231", "%23LEAK", "%23%C3%B6l"] {
        check(
            &complete(bob, word).await,
            &["\"#1\"", "Ölpumpe", "!Hidden"],
        );
    }
    check(&complete(bob, ":roc").await, &["🚀"]);
    check(&complete(bob, ":otter").await, &["🦦"]);
    for word in ["", "%C3%B6", "@%25", "%23_", "%2399999999999"] {
        assert_eq!(complete(bob, word).await, "[]", "{word}");
    }
    assert_eq!(
        bob.get("/alice/secret/issues/completions?word=%23")
            .await
            .status,
        404
    );
}

#[tokio::test]
async fn a_tick_keeps_other_ticks_and_yields_to_other_edits() {
    let site = start().await;
    let body = "```\n- [ ] code\n```\n\n- [ ] é [ ]\n\t- [X] two\n\n> 1. [ ] three";
    open(&site.alice, "project", &[("title", "Plan"), ("body", body)]).await;
    let tick = async |browser: &Browser, index: &str, count: &str, checked: &str| {
        let fields = [
            ("version", "0"),
            ("index", index),
            ("count", count),
            ("checked", checked),
        ];
        browser
            .post(&format!("{FIRST}/posts/body/task"), &fields)
            .await
    };
    refused(&tick(&site.bob, "0", "3", "true").await, 403, &[]);
    refused(&tick(&site.alice, "0", "4", "true").await, 422, &[]);
    refused(&tick(&site.alice, "3", "3", "true").await, 422, &[]);
    for (index, checked) in [("0", "true"), ("1", "false"), ("2", "true")] {
        assert_eq!(tick(&site.alice, index, "3", checked).await.status, 303);
    }
    let edit = format!("{FIRST}/posts/body/edit");
    check(
        &site.alice.page(&edit).await,
        &["[ ] code", "[x] é [ ]", "[ ] two", "[x] three"],
    );
    site.alice
        .upload(&edit, &edit, &[("body", "- [ ] a\n- [ ] b\n- [ ] c")], &[])
        .await;
    refused(&tick(&site.alice, "0", "3", "true").await, 409, &[]);
}

#[tokio::test]
async fn an_outdated_picker_changes_only_what_was_clicked() {
    let site = start().await;
    let (alice, mut ids) = (&site.alice, Vec::new());
    for name in ["old", "theirs", "mine"] {
        ids.push(create(alice, "labels", &[("name", name), ("color", "#ff0000")]).await);
    }
    open(alice, "project", &[("title", "One")]).await;
    act(alice, "labels", &[("label", &ids[0]), ("label", &ids[1])]).await;
    let fields = [("relative", "true"), ("old", &ids[0]), ("label", &ids[2])];
    alice.post(&format!("{FIRST}/labels"), &fields).await;
    let page = alice.page(FIRST).await;
    let selected = ids
        .iter()
        .map(|id| page.contains(&format!("value=\"{id}\" checked")));
    assert_eq!(Vec::from_iter(selected), [false, true, true]);
}
