//! The pages, in a browser that runs no scripts.

use platform_testkit::{Browser, Response};

use crate::tracker_boards::{World, start};

const BOARD: &str = "/alice/project/projects/1";
const SCRIPT: &str = "\"><script>alert(1)</script>";

async fn site(template: &str) -> (World, Browser) {
    let world = start().await;
    let alice = Browser::sign_in(&world.script.forge, "alice").await;
    let fields = [
        ("name", SCRIPT),
        ("description", SCRIPT),
        ("template", template),
    ];
    let new = "/alice/project/projects/new";
    let response = alice.submit(new, new, &fields).await;
    assert_eq!(response.header("location"), Some(BOARD));
    (world, alice)
}

/// Submits the form of a page below the board.
async fn submit(browser: &Browser, rest: &str, fields: &[(&str, &str)]) -> Response {
    let path = format!("{BOARD}{rest}");
    browser.submit(&path, &path, fields).await
}

async fn save(browser: &Browser, rest: &str, fields: &[(&str, &str)]) {
    assert_eq!(submit(browser, rest, fields).await.status, 303, "{rest}");
}

/// Asserts that a page has each text, lacks each that begins with `!`, and has no script of a user.
#[track_caller]
fn check(page: &str, texts: &[&str]) {
    for text in texts.iter().chain(&["!<script>"]) {
        let holds = match text.strip_prefix('!') {
            Some(text) => !page.contains(text),
            None => page.contains(text),
        };
        assert!(
            holds,
            "{text}: {}",
            page.split_once("<main").unwrap_or_default().1
        );
    }
}

#[track_caller]
fn refused(response: &Response, status: u16, texts: &[&str]) {
    assert_eq!(response.status, status);
    check(&response.text(), texts);
}

#[tokio::test]
async fn cards_are_added_with_a_form() {
    let (mut world, alice) = site("sprints").await;
    world.add_cards(&["a"]).await;
    world
        .run(
            r#"
        alice POST ~/issues {"title":"b"} => 201
        alice POST ~/issues {"title":"c"} => 201
    "#,
        )
        .await;
    refused(
        &submit(&alice, "/add", &[("issue", "#2 #9")]).await,
        422,
        &["#9&quot; is no issue", "value=\"#2 #9\""],
    );
    let url = world.script.send("- GET ~/issues/3").await.json()["html_url"].take();
    let typed = format!("{}#issuecomment-1, 1", url.as_str().unwrap());
    let added = submit(&alice, "/add", &[("issue", &typed), ("open", "#2")]).await;
    check(
        &alice.follow(&added).await,
        &["2 items were added. 1 was already here.", "3 items"],
    );
}

#[tokio::test]
async fn cards_are_moved_and_removed_with_forms() {
    let (mut world, alice) = site("sprints").await;
    world.add_cards(&["a", "b", "c"]).await;
    let board = world.script.send("- GET ~/projects/1").await.json();
    let (done, estimate) = (
        board["columns"][2]["id"].to_string(),
        &board["fields"][2]["id"],
    );
    let (card, estimate) = (
        world.script.expand("/cards/$a"),
        format!("field-{estimate}"),
    );
    refused(
        &submit(&alice, &card, &[(&estimate, "many")]).await,
        422,
        &["not a number", "value=\"many\""],
    );
    save(&alice, &card, &[("place", "bottom"), (&estimate, "2")]).await;
    world
        .run("- GET ~/projects/1/cards => 200 /title=b,c,a")
        .await;
    save(&alice, &card, &[("column", &done)]).await;

    // A form that was loaded before that move, and changes only the estimate, does not undo it.
    let (todo, old) = (
        board["columns"][0]["id"].to_string(),
        format!("old-{estimate}"),
    );
    let stale = [
        ("column", &*todo),
        ("old-column", &todo),
        (&estimate, "5"),
        (&old, "2"),
    ];
    assert_eq!(
        alice.post(&format!("{BOARD}{card}"), &stale).await.status,
        303
    );
    world.run(r#"- GET ~/projects/1/cards/$a => 200 {"column":{"name":"Done"},"values":{"Estimate":5}}"#).await;

    let (path, fields) = (
        format!("{BOARD}{card}/move"),
        [("column", &*todo), ("place", "top")],
    );
    let bob = Browser::sign_in(&world.script.forge, "bob").await;
    assert_eq!(bob.post(&path, &fields).await.status, 403);
    assert_eq!(alice.post_without_token(&path, &fields).await.status, 403);
    assert_eq!(alice.post(&path, &fields).await.status, 204);
    world
        .run("- GET ~/projects/1/cards => 200 /title=a,b,c")
        .await;
    check(
        &bob.page(BOARD).await,
        &["3 items", "!board-handle", "!Add item", "!Project settings"],
    );
    assert_eq!(bob.get(&format!("{BOARD}/settings")).await.status, 403);

    let removed = alice.post(&format!("{BOARD}{card}/remove"), &[]).await;
    check(
        &alice.follow(&removed).await,
        &["#1 was removed", "2 items"],
    );
}

#[tokio::test]
async fn the_settings_edit_every_part_and_keep_text_as_text() {
    let (mut world, alice) = site("basic").await;
    world.add_cards(&["a"]).await;
    let name = ("name", SCRIPT);
    save(&alice, "/columns/new", &[name, ("color", "red")]).await;
    let created = submit(&alice, "/fields/new", &[name, ("type", "iteration")]).await;
    let field = created
        .header("location")
        .unwrap()
        .strip_prefix(BOARD)
        .unwrap();
    save(&alice, field, &[("option-name", SCRIPT)]).await;
    let stale = alice.post(&format!("{BOARD}{field}"), &[name]).await;
    refused(&stale, 409, &["changed meanwhile"]);
    save(&alice, field, &[]).await;
    let saved = submit(
        &alice,
        "/filters/new",
        &[name, ("query", "is:open"), ("view", "table")],
    )
    .await;
    assert_eq!(
        saved.header("location").unwrap(),
        format!("{BOARD}?view=table&q=is%3Aopen")
    );
    let id = field.strip_prefix("/fields/").unwrap();
    let rule = [
        name,
        ("event", "closed"),
        ("field", id),
        ("value", "@current"),
        ("filter", "size:1"),
    ];
    refused(
        &submit(&alice, "/rules/new", &rule).await,
        422,
        &["there is no field", "value=\"size:1\""],
    );
    save(&alice, "/rules/new", &rule[..4]).await;
    world
        .run(
            r#"
        alice PATCH ~/issues/1 {"state":"closed","title":"<script>alert(1)</script>"} => 201
        jobs
    "#,
        )
        .await;
    let card = world.script.expand("/cards/$a");
    for rest in [
        "",
        "?view=table",
        "?view=timeline",
        "/settings",
        "/add",
        field,
        &card,
    ] {
        check(
            &alice.page(&format!("{BOARD}{rest}")).await,
            &["&lt;script&gt;alert(1)"],
        );
    }
    let kept = alice.post(&format!("{BOARD}{field}/delete"), &[]).await;
    check(&alice.follow(&kept).await, &["was not deleted: rule"]);
}

#[tokio::test]
async fn the_views_follow_their_address() {
    let (mut world, alice) = site("basic").await;
    world.add_cards(&["a"]).await;
    check(
        &alice.page(&format!("{BOARD}?view=timeline")).await,
        &["<rect class=\"board-green\""],
    );
    check(
        &alice
            .page(&format!("{BOARD}?view=timeline&from=2999-01-01"))
            .await,
        &["Go to the dates of #1"],
    );
    refused(
        &alice.get(&format!("{BOARD}?q=%3Cscript%3E+size:1")).await,
        422,
        &["there is no field"],
    );
}

#[tokio::test]
async fn a_board_is_closed_and_deleted() {
    let (mut world, alice) = site("basic").await;
    world.add_cards(&["a"]).await;
    let (settings, delete) = (format!("{BOARD}/settings"), format!("{BOARD}/delete"));
    assert_eq!(
        alice.post(&settings, &[("state", "closed")]).await.status,
        303
    );
    check(
        &alice.page("/alice/project/projects").await,
        &["No open projects"],
    );
    assert_eq!(
        alice
            .submit(&settings, &delete, &[("confirm", "x")])
            .await
            .status,
        422
    );
    assert_eq!(
        alice
            .submit(&settings, &delete, &[("confirm", SCRIPT)])
            .await
            .status,
        303
    );
    assert_eq!(world.stored().await, (0, 0, 0));
}

#[tokio::test]
async fn an_issues_page_shows_and_changes_its_boards() {
    let (mut world, alice) = site("basic").await;
    world
        .run(
            r#"
        alice POST ~/issues {"title":"a"} => 201
        - GET ~/projects/1 => 200 as board
    "#,
        )
        .await;
    let (issue, id) = ("/alice/project/issues/1", world.script.expand("$board"));
    let (action, bob) = (
        format!("{issue}/projects"),
        Browser::sign_in(&world.script.forge, "bob").await,
    );
    check(&bob.page(issue).await, &["!<h2>Projects"]);
    assert_eq!(bob.post(&action, &[("project", &id)]).await.status, 403);
    let added = alice.submit(issue, &action, &[("project", &id)]).await;
    check(
        &alice.follow(&added).await,
        &["Edit projects", ">Todo<", BOARD],
    );
    check(&bob.page(issue).await, &[">Todo<", "!Edit projects"]);
    // A form that was loaded earlier and left alone removes nothing.
    alice.post(&action, &[]).await;
    assert_eq!(world.stored().await.2, 1);
    alice.post(&action, &[("old", &id)]).await;
    assert_eq!(world.stored().await.2, 0);
}
