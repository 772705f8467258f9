//! Adding, moving, filtering and exporting cards.

use futures_util::future::join_all;

use crate::tracker_boards::{World, start};

async fn board() -> World {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan","template":"sprints"} => 201"#)
        .await;
    world.add_cards(&["a", "b", "c", "d"]).await;
    world
}

#[tokio::test]
async fn cards_are_added_moved_and_removed() {
    board().await.run(r##"
        alice POST ~/projects/1/cards {"issue":"#1","column":"Done"} => 409 already on the board
        alice POST ~/projects/1/cards {"issue":99} => 422 is no issue or pull request of alice/project
        alice POST ~/projects/1/cards {} => 422 `issue`
        alice POST /user/repos {"name":"other"} => 201
        alice POST /repos/alice/other/issues {"title":"x"} => 201
        alice POST ~/projects/1/cards {"issue":"alice/other#1"} => 422 is no issue
        alice PATCH ~/projects/1/cards/$d {"position":"top"} => 200
        alice PATCH ~/projects/1/cards/$a {"after":$b} => 200
        alice PATCH ~/projects/1/cards/$c {"before":$b} => 200
        - GET ~/projects/1/cards => 200 /title=d,c,b,a
        alice PATCH ~/projects/1/cards/$d {"column":"Done"} => 200 {"column":{"name":"Done"}}
        alice PATCH ~/projects/1/cards/$c {"before":$d} => 200 {"column":{"name":"Todo"}}
        - GET ~/projects/1/cards => 200 /title=b,a,c,d
        alice PATCH ~/projects/1/cards/$c {"before":$b,"after":$a} => 422 only one of
        alice PATCH ~/projects/1/cards/$c {"before":$c} => 422 beside itself
        alice PATCH ~/projects/1/cards/$c {"before":7} => 422 no card 7
        alice PATCH ~/projects/1/cards/$c {"column":"Nowhere"} => 422 there is no column
        bob PATCH ~/projects/1/cards/$c {"column":"Done"} => 403
        - GET ~/issues/4/projects => 200 [{"name":"Plan","column":"Done","card":$d}]
        alice DELETE ~/projects/1/cards/$d => 204
        alice GET ~/projects/1/cards/$d => 404
        - GET ~/issues/4/projects => 200 []
        alice POST ~/projects/1/cards {"issue":"project#4","after":$b,"values":{"Estimate":3}} => 201 {"values":{"Estimate":3}}
        - GET ~/projects/1/cards?limit=2 => 200 /title=b,d
    "##).await;
}

#[tokio::test]
async fn moves_and_edits_at_the_same_time_all_take_effect() {
    let mut world = board().await;
    let movers = ["m0", "m1", "m2", "m3", "m4", "m5", "m6", "m7"];
    world.add_cards(&movers).await;
    world
        .run(
            r#"
        alice PUT ~/collaborators/bob {"permission":"write"} => 204
        alice PATCH ~/projects/1/cards/$a {"column":"Done"} => 200
        alice PATCH ~/projects/1/cards/$b {"column":"Done"} => 200
    "#,
        )
        .await;
    let users = [("alice", r#""after":$a"#), ("bob", r#""before":$b"#)];
    let moves = movers
        .iter()
        .zip(users.iter().cycle())
        .map(|(card, (user, place))| {
            format!(r#"{user} PATCH ~/projects/1/cards/${card} {{"column":"Done",{place}}}"#)
        });
    let others = [
        r#"alice PATCH ~/projects/1/cards/$c {"values":{"Estimate":5}}"#,
        r#"bob PATCH ~/projects/1/cards/$c {"values":{"Priority":"Low"}}"#,
        r#"alice PATCH ~/projects/1/cards/$c {"column":"In progress"}"#,
        r#"bob PATCH ~/projects/1/cards/$c {"position":"top"}"#,
        r#"bob PATCH ~/projects/1 {"name":"Renamed"}"#,
    ];
    let lines = Vec::from_iter(moves.chain(others.map(str::to_owned)));
    for response in join_all(lines.iter().map(|line| world.script.send(line))).await {
        assert_eq!(response.status, 200, "{}", response.text());
    }
    let done = world
        .script
        .send("- GET ~/projects/1/cards?q=status:done")
        .await
        .json();
    let done = done.as_array().unwrap().iter();
    let mut titles = Vec::from_iter(done.map(|card| card["title"].as_str().unwrap()));
    titles[1..5].sort_unstable();
    titles[5..9].sort_unstable();
    assert_eq!(titles.join(" "), "a m0 m2 m4 m6 m1 m3 m5 m7 b");
    world.run(r#"- GET ~/projects/1/cards/$c => 200 {"column":{"name":"In progress"},"values":{"Estimate":5,"Priority":"Low"}}"#).await;
}

#[tokio::test]
async fn cards_are_filtered_and_sorted() {
    let mut world = board().await;
    world
        .open_pull(&world.repository("alice", "project").await, "e")
        .await;
    world.run(r#"
        alice POST ~/projects/1/cards {"issue":5} => 201 {"type":"pull_request"}
        alice POST ~/labels {"name":"needs, work","color":"f00"} => 201 as work
        alice POST ~/milestones {"title":"v1"} => 201 as v1
        alice POST ~/issues/1/labels {"labels":[$work]} => 200
        alice PATCH ~/issues/2 {"assignees":["alice"],"milestone":$v1,"title":"Fix b"} => 201
        alice PATCH ~/issues/3 {"state":"closed"} => 201
        alice PATCH ~/projects/1/cards/$a {"values":{"Estimate":10,"Priority":"Low","Sprint":"Sprint 1"}} => 200
        alice PATCH ~/projects/1/cards/$d {"values":{"Estimate":9,"Priority":"High","Sprint":"Sprint 2"}} => 200
        jobs
        - GET ~/projects/1/cards?q=is:open+is:issue => 200 /title=a,Fix b,d
        - GET ~/projects/1/cards?q=is:pr => 200 /title=e
        - GET ~/projects/1/cards?q=-status:Todo => 200 /title=c
        - GET ~/projects/1/cards?q=label:%22Needs,+work%22 => 200 /labels/0=needs, work
        alice GET ~/projects/1/cards?q=assignee:@me+milestone:V1+FIX => 200 [{"assignees":["alice"],"milestone":"v1"}]
        bob GET ~/projects/1/cards?q=assignee:@me => 200 []
        - GET ~/projects/1/cards?q=%234 => 200 /title=d
        - GET ~/projects/1/cards?q=estimate:%3E9 => 200 /title=a
        - GET ~/projects/1/cards?q=priority:high,low => 200 /title=a,d
        - GET ~/projects/1/cards?q=sprint:@current => 200 /title=a
        - GET ~/projects/1/cards?q=sprint:%3E@current => 200 /title=d
        - GET ~/projects/1/cards?q=no:sprint+-has:assignee => 200 /title=e,c
        - GET ~/projects/1/cards?sort=estimate => 200 /title=d,a,Fix b,e,c
        - GET ~/projects/1/cards?sort=-priority => 200 /title=a,d,Fix b,e,c
        - GET ~/projects/1/cards?q=weight:3 => 422 there is no field
        - GET ~/projects/1/cards?q=priority:urgent => 422 there is no option
        - GET ~/projects/1/cards?q=estimate:%3Emany => 422 not a number
        - GET ~/projects/1/cards?q=is:big => 422 takes open
        - GET ~/projects/1/cards?sort=weight => 422 there is no field
        alice POST ~/projects/1/filters {"name":"Big","query":"weight:3"} => 422 saved filter \"Big\": there is no field
        alice POST ~/projects/1/filters {"name":"Big","query":"estimate:>5","view":"table"} => 201 as big
        alice PATCH ~/projects/1/filters/$big {"sort":"-estimate"} => 200 {"query":"estimate:>5","view":"table","sort":"-estimate"}
        alice DELETE ~/projects/1/filters/$big => 204
    "#).await;
}

#[tokio::test]
async fn the_export_keeps_text_as_text() {
    let mut world = board().await;
    world.run(r#"
        alice PATCH ~/issues/1 {"title":"=1+1, \"ü\";@x"} => 201
        alice POST ~/projects/1/fields {"name":"+Note","type":"text"} => 201
        alice PATCH ~/projects/1/cards/$a {"values":{"+Note":"-2+3","Estimate":-2,"Priority":"High"}} => 200
    "#).await;
    let response = world
        .script
        .send("- GET ~/projects/1/export?q=has:note")
        .await;
    assert_eq!(
        response.header("content-type"),
        Some("text/csv; charset=utf-8")
    );
    assert!(response.body.starts_with("\u{feff}\"Title\",".as_bytes()));
    let mut reader = csv::Reader::from_reader(&response.body[..]);
    let names = Vec::from_iter(reader.headers().unwrap().iter().skip(10)).join("|");
    assert_eq!(names, "Sprint|Priority|Estimate|'+Note");
    let rows: Vec<Vec<String>> = reader.deserialize().map(Result::unwrap).collect();
    assert_eq!(rows.len(), 1);
    assert_eq!(rows[0][0], "'=1+1, \"ü\";@x");
    assert!(rows[0][1].ends_with("/alice/project/issues/1"));
    assert_eq!(
        rows[0][2..].join("|"),
        "alice/project|1|issue|open|Todo|||||High|-2|'-2+3"
    );
}

#[tokio::test]
async fn a_full_board_lists_every_card_and_refuses_more() {
    let mut world = board().await;
    world.fill_board(4996).await;
    let response = world.script.send("- GET ~/projects/1/cards").await;
    assert_eq!(response.header("x-total-count"), Some("5000"));
    world.run(r#"
        alice POST ~/projects/1/rules {"name":"Collect","event":"opened","add":true} => 201 as collect
        alice POST ~/issues {"title":"late"} => 201 {"number":5}
        jobs
        alice POST ~/projects/1/cards {"issue":5} => 422 at most 5000 cards
        alice GET ~/projects/1 => 200 {"rules":[{"fault":null},{"fault":null},{"fault":"the board is full: it holds at most 5000 cards"}]}
        alice PATCH ~/projects/1/cards/$d {"position":"top"} => 200
        - GET ~/projects/1/cards?limit=5 => 200 /title=d,a,b,c,copy
    "#).await;
    let page = world
        .script
        .forge
        .get("/alice/project/projects/1")
        .await
        .text();
    assert!(page.contains("Show 4950 more") && page.matches("data-card=").count() == 50);
}
