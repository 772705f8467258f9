//! Who sees boards and cards.

use platform_testkit::Browser;

use crate::tracker_boards::{World, start};

/// The organisation `team` has a board with a card from `site` and one from the private `vault`, of
/// which bob's team has only `site`.
async fn organization() -> World {
    let mut world = start().await;
    world.run(r#"
        alice POST /orgs {"username":"team"} => 201
        alice POST /orgs/team/repos {"name":"site"} => 201
        alice POST /orgs/team/repos {"name":"vault","private":true} => 201
        alice POST /orgs/team/teams {"name":"web","permission":"write"} => 201 as web
        alice PUT /teams/$web/repos/team/site => 204
        alice PUT /teams/$web/members/bob => 204
        alice POST /orgs/team/projects {"name":"Plan","template":"sprints"} => 201 {"visibility":"private"}
        alice POST /repos/team/vault/labels {"name":"vault-label","color":"f00"} => 201 as label
        alice POST /repos/team/vault/issues {"title":"vault-title","labels":[$label]} => 201
        alice POST /repos/team/vault/issues {"title":"vault-loose"} => 201
        alice POST /repos/team/site/issues {"title":"plain"} => 201
        alice POST /orgs/team/projects/1/cards {"issue":"vault#1","values":{"Estimate":4000}} => 201 as hidden
        alice POST /orgs/team/projects/1/cards {"issue":"team/site#1","values":{"Estimate":321}} => 201 as plain
    "#).await;
    world
}

#[tokio::test]
async fn an_organisations_board_follows_the_projects_unit() {
    let mut world = organization().await;
    world.run(r#"
        bob PATCH /orgs/team/projects/1/cards/$plain {"column":"Done"} => 200
        alice PUT /repos/team/site/collaborators/carol {"permission":"admin"} => 204
        carol GET /orgs/team/projects => 200 []
        carol GET /orgs/team/projects/1 => 404
        carol GET /repos/team/site/issues/1/projects => 200 []
        - GET /orgs/team/projects/1/export => 404
        alice POST /orgs/team/teams {"name":"coders","permission":"write","units":["repo.code"],"includes_all_repositories":true} => 201 as coders
        alice PUT /teams/$coders/members/carol => 204
        carol GET /orgs/team/projects/1 => 404
        alice POST /orgs/team/teams {"name":"watchers","permission":"read","units":["repo.projects"],"includes_all_repositories":true} => 201 as watchers
        alice PUT /teams/$watchers/members/carol => 204
        carol GET /orgs/team/projects/1/cards => 200 /title=plain
        carol PATCH /orgs/team/projects/1/cards/$plain {"column":"Todo"} => 403
        alice PATCH /orgs/team/projects/1 {"visibility":"public"} => 200
        - GET /orgs/team/projects/1/cards => 200 /title=plain
        - GET /repos/team/site/issues/1/projects => 200 [{"owner":"team","column":"Done"}]
        alice PATCH /orgs/team {"visibility":"private"} => 200
        - GET /orgs/team/projects/1 => 404
    "#).await;
}

#[tokio::test]
async fn a_card_never_reveals_a_repository() {
    let mut world = organization().await;
    world.run(r#"
        alice GET /orgs/team/projects/1/cards => 200 /title=vault-title,plain
        alice GET /orgs/team/projects/1/export => 200 vault-label
        bob GET /orgs/team/projects/1/export => 200 !vault
        bob GET /orgs/team/projects/1/cards?q=repo:vault => 200 []
        bob GET /orgs/team/projects/1/cards?q=estimate:4000 => 200 []
        bob GET /orgs/team/projects/1/cards/$hidden => 404
        bob PATCH /orgs/team/projects/1/cards/$hidden {"column":"Done"} => 404
        bob DELETE /orgs/team/projects/1/cards/$hidden => 404
        bob PATCH /orgs/team/projects/1/cards/$plain {"before":$hidden} => 422 has no card
        bob POST /orgs/team/projects/1/cards {"issue":"vault#1"} => 422 is no issue or pull request of team
        bob POST /orgs/team/projects/1/cards {"issue":"nothing#1"} => 422 is no issue or pull request of team
        bob GET /repos/team/vault/issues/1/projects => 404
    "#).await;
    let list = world
        .script
        .send("bob GET /orgs/team/projects/1/cards")
        .await;
    assert_eq!(list.header("x-total-count"), Some("1"));
    let bob = Browser::sign_in(&world.script.forge, "bob").await;
    let card = world.script.expand("/cards/$plain");
    for rest in [
        "",
        "?view=table",
        "?view=timeline",
        "/export",
        "/add",
        "/settings",
        &card,
    ] {
        let page = bob.page(&format!("/team/-/projects/1{rest}")).await;
        let hidden = world.script.expand("$hidden");
        for secret in ["vault", ">4321<", "2 items", &hidden] {
            assert!(!page.contains(secret), "{rest}: {secret}");
        }
    }
    let board = bob.page("/team/-/projects/1").await;
    assert!(board.contains(r#"Todo</h2><span class="counter">1<"#));
    let alice = Browser::sign_in(&world.script.forge, "alice").await;
    assert!(
        alice
            .page("/team/-/projects/1?view=table")
            .await
            .contains(">4321<")
    );
    assert!(
        alice
            .page("/team/-/projects/1/add")
            .await
            .contains("vault-loose")
    );
}

#[tokio::test]
async fn cards_follow_units_tokens_and_transfers() {
    let mut world = organization().await;
    world
        .open_pull(&world.repository("team", "site").await, "change")
        .await;
    let alice = world.alice.user().unwrap().clone();
    let public = world
        .script
        .forge
        .token(&alice, &["all", "public-only"])
        .await;
    let narrow = world
        .script
        .forge
        .token(&alice, &["read:organization", "read:repository"])
        .await;
    world.script.set("public", public);
    world.script.set("narrow", narrow);
    world
        .run(
            r#"
        alice POST /orgs/team/projects/1/cards {"issue":"site#2"} => 201
        $public GET /orgs/team/projects/1/cards => 404
        $narrow GET /orgs/team/projects/1/cards => 200 /title=change
        $narrow DELETE /orgs/team/projects/1 => 403
        alice PATCH /orgs/team/projects/1 {"visibility":"public"} => 200
        $public GET /orgs/team/projects/1/cards => 200 /title=plain,change
        alice PATCH /repos/team/site {"has_issues":false} => 200
        alice GET /orgs/team/projects/1/cards => 200 /title=vault-title,change
        alice POST /repos/team/vault/projects {"name":"Own"} => 201
        alice POST /repos/team/vault/projects/1/cards {"issue":1} => 201
        alice POST /repos/team/vault/transfer {"new_owner":"alice"} => 202
        alice GET /orgs/team/projects/1/cards => 200 /title=change
        alice GET /repos/alice/vault/issues/1/projects => 200 /owner=alice/vault
    "#,
        )
        .await;
}

#[tokio::test]
async fn the_fault_of_a_rule_does_not_depend_on_what_it_matches() {
    let mut world = organization().await;
    let script = r#"
        bob POST /orgs/team/projects/1/fields {"name":"Week","type":"iteration"} => 201
        bob POST /orgs/team/projects/1/rules {"name":"Hit","event":"closed","filter":"repo:vault title","field":"Week","value":"@current"} => 201
        bob POST /orgs/team/projects/1/rules {"name":"Miss","event":"closed","filter":"repo:vault other","field":"Week","value":"@current"} => 201
    "#;
    world.run(script).await;
    let before = world
        .script
        .send("bob GET /orgs/team/projects/1")
        .await
        .json();
    assert!(before["rules"][2]["fault"].is_string());
    assert_eq!(before["rules"][2]["fault"], before["rules"][3]["fault"]);
    world
        .run("alice PATCH /repos/team/vault/issues/1 {\"state\":\"closed\"} => 201\njobs")
        .await;
    let after = world
        .script
        .send("bob GET /orgs/team/projects/1")
        .await
        .json();
    assert_eq!(before, after);
}

#[tokio::test]
async fn a_team_without_repositories_has_its_level_on_boards() {
    let script = r#"
        alice POST /orgs/team/teams {"name":"planners","permission":"write","units":["repo.projects"]} => 201 as planners
        carol POST /orgs/team/projects {"name":"Own"} => 403
        alice PUT /teams/$planners/members/carol => 204
        carol POST /orgs/team/projects {"name":"Own"} => 201
        carol GET /orgs/team/projects/1/cards => 200 /title=plain
    "#;
    organization().await.run(script).await;
}
