//! Boards, their templates and their parts.

use futures_util::future::join_all;

use crate::tracker_boards::start;

#[tokio::test]
async fn boards_are_created_edited_and_deleted() {
    let mut world = start().await;
    world.run(r#"
        alice POST ~/projects {"name":" Plan "} => 201 {"number":1,"name":"Plan","state":"open","visibility":null,"columns":[{"name":"Todo"},{"name":"In progress"},{"name":"Done"}],"rules":[]}
        alice POST ~/projects {} => 422 the name must not be empty
        alice POST ~/projects {"name":"x","visibility":"private"} => 422 that of the repository
        alice POST ~/projects {"name":"x","colour":"red"} => 422 colour
        alice POST ~/projects {"name":"x","template":"scrum"} => 422 basic, kanban, sprints, roadmap, triage
        alice POST ~/projects {"name":"K","template":"Kanban"} => 201 {"number":2,"filters":[{"query":"assignee:@me"}]}
        alice POST ~/projects {"name":"S","template":"sprints"} => 201 {"fields":[{"type":"iteration"},{"type":"choice"},{"type":"number"}]}
        alice POST ~/projects {"name":"R","template":"roadmap"} => 201 {"fields":[{"name":"Start"},{"name":"Target"}]}
        alice POST ~/projects {"name":"T","template":"triage"} => 201 Needs triage
        alice POST ~/projects {"name":"Copy","template":2} => 201 Start assigned work
        alice PATCH ~/projects/1 {"state":"closed","description":"Old"} => 200 {"name":"Plan","state":"closed","description":"Old"}
        alice PATCH ~/projects/1 {"template":"basic"} => 422 only a new board
        - GET ~/projects => 200 /name=Copy,T,R,S,K
        - GET ~/projects?state=closed => 200 /name=Plan
        bob POST ~/projects {"name":"x"} => 403
        bob DELETE ~/projects/1 => 403
        - PATCH ~/projects/1 {} => 401
        alice DELETE ~/projects/6 => 204
        alice GET ~/projects/6 => 404
        alice GET ~/projects/x => 404
        alice POST ~/projects {"name":"Next"} => 201 {"number":7}
        alice PATCH ~ {"has_projects":false} => 200 {"has_projects":false}
        alice GET ~/projects => 404
        alice PATCH ~ {"has_projects":true,"archived":true} => 200 {"has_projects":true}
        alice GET ~/projects/1 => 200
        alice PATCH ~/projects/1 {"name":"x"} => 423
    "#).await;
}

#[tokio::test]
async fn columns_are_ordered_and_keep_their_cards() {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan"} => 201"#)
        .await;
    world.add_cards(&["a", "b", "c"]).await;
    world.run(r#"
        alice POST ~/projects/1/columns {"name":"Later","color":"pink","position":2} => 201 {"color":"pink"} as later
        alice POST ~/projects/1/columns {"name":"LATER"} => 422 another column is named
        alice POST ~/projects/1/columns {"name":"x","color":"teal"} => 422 color
        alice PATCH ~/projects/1/columns/$later {"position":5} => 422 between 1 and 4
        alice PATCH ~/projects/1/columns/$later {"name":"Soon"} => 200 {"name":"Soon","color":"pink"}
        alice GET ~/projects/1 => 200 {"columns":[{"name":"Todo"},{"name":"Soon"},{"name":"In progress"},{"name":"Done"}]}
        alice PATCH ~/projects/1/cards/$b {"column":"soon"} => 200
        alice PATCH ~/projects/1/cards/$a {"column":$later} => 200
        alice DELETE ~/projects/1/columns/$later => 204
        alice DELETE ~/projects/1/columns/$later => 404
        alice GET ~/projects/1/cards?q=status:todo => 200 /title=c,b,a
    "#).await;
    let board = world.script.send("alice GET ~/projects/1").await.json();
    let [one, two, three] = [0, 1, 2].map(|index| board["columns"][index]["id"].to_string());
    world
        .run(&format!(
            "
        alice DELETE ~/projects/1/columns/{one} => 204
        alice DELETE ~/projects/1/columns/{two} => 204
        alice DELETE ~/projects/1/columns/{three} => 422 at least one column
        alice GET ~/projects/1/cards?q=status:done => 200 /title=c,b,a
    "
        ))
        .await;
}

#[tokio::test]
async fn edits_of_a_layout_at_the_same_time_all_stay() {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan"} => 201"#)
        .await;
    let lines = Vec::from_iter(
        (0..8).map(|n| format!(r#"alice POST ~/projects/1/columns {{"name":"c{n}"}}"#)),
    );
    for response in join_all(lines.iter().map(|line| world.script.send(line))).await {
        assert_eq!(response.status, 201, "{}", response.text());
    }
    assert_eq!(world.stored().await, (1, 11, 0));
}

#[tokio::test]
async fn fields_check_their_options_and_values() {
    let mut world = start().await;
    world
        .run(r#"alice POST ~/projects {"name":"Plan"} => 201"#)
        .await;
    world.add_cards(&["a"]).await;
    for (name, offset) in [("before", -1), ("today", 0), ("after", 1)] {
        let day = world.day(offset);
        world.script.set(name, day);
    }
    world.run(r#"
        alice POST ~/projects/1/fields {"name":"Note"} => 422 needs a type
        alice POST ~/projects/1/fields {"name":"Label","type":"text"} => 422 already has a meaning
        alice POST ~/projects/1/fields {"name":"?","type":"text"} => 422 a letter or a digit
        alice POST ~/projects/1/fields {"name":"Note","type":"text","options":[{"name":"x"}]} => 422 only choices
        alice POST ~/projects/1/fields {"name":"Note","type":"text"} => 201 as note
        alice PATCH ~/projects/1/fields/$note {"type":"date"} => 422 cannot change
        alice POST ~/projects/1/fields {"name":"Cost","type":"number"} => 201
        alice POST ~/projects/1/fields {"name":"Day","type":"date"} => 201
        alice POST ~/projects/1/fields {"name":"Size","type":"choice","options":[{"name":"S"},{"name":"s"}]} => 422 another option
        alice POST ~/projects/1/fields {"name":"Size","type":"choice","options":[{"name":"S"},{"name":"L","color":"red"}]} => 201 as size
        alice POST ~/projects/1/fields {"name":"Week","type":"iteration","options":[{"name":"W1","start":"$after","end":"$before"}]} => 422 W1
        alice POST ~/projects/1/fields {"name":"Week","type":"iteration","options":[{"name":"W1","start":"$before","end":"$after"}]} => 201
        alice PATCH ~/projects/1/cards/$a {"values":{"note":" 007 ","Cost":"2.50","Day":"@today","Size":"l","Week":"@current"}} => 200 {"values":{"Note":"007","Cost":2.5,"Day":"$today","Size":"L","Week":"W1"}}
        alice PATCH ~/projects/1/cards/$a {"values":{"Cost":"NaN"}} => 422 not a number
        alice PATCH ~/projects/1/cards/$a {"values":{"Day":"2030-02-30"}} => 422 not a date
        alice PATCH ~/projects/1/cards/$a {"values":{"Note":"a\nb"}} => 422 one line
        alice PATCH ~/projects/1/cards/$a {"values":{"Weight":1}} => 422 there is no field
        alice PATCH ~/projects/1/cards/$a {"column":"Done","values":{"Size":"XL"}} => 422 there is no option
        alice PATCH ~/projects/1/cards/$a {"values":{"Cost":null,"Day":""}} => 200 {"column":{"name":"Todo"},"values":{"Cost":null,"Day":null,"Size":"L"}}
        alice PATCH ~/projects/1/fields/$size {"options":[{"name":"L"},{"name":"M"}]} => 200 {"options":[{"color":"red"},{"color":"gray"}]}
        alice GET ~/projects/1/cards/$a => 200 {"values":{"Size":"L"}}
        alice PATCH ~/projects/1/fields/$size {"options":[{"name":"M"}]} => 200
        alice DELETE ~/projects/1/fields/$note => 204
        alice GET ~/projects/1/cards/$a => 200 {"values":{"Size":null,"Note":null,"Week":"W1"}}
        alice GET ~/projects/1/cards?q=no:size => 200 /title=a
    "#).await;
}

#[tokio::test]
async fn rows_go_with_their_issue_repository_and_organisation() {
    let mut world = start().await;
    world
        .run(
            r#"
        alice POST /orgs {"username":"team"} => 201
        alice POST /orgs/team/repos {"name":"app"} => 201 as app
        alice POST /orgs/team/projects {"name":"All","template":"kanban"} => 201
        alice POST /repos/team/app/projects {"name":"Own","template":"kanban"} => 201
        alice POST /repos/team/app/issues {"title":"one"} => 201
        alice POST /repos/team/app/issues {"title":"two"} => 201
    "#,
        )
        .await;
    assert_eq!(world.stored().await, (2, 8, 4));
    world
        .run(
            "
        alice DELETE /repos/team/app/issues/1 => 204
        alice GET /orgs/team/projects/1/cards => 200 /title=two
    ",
        )
        .await;
    assert_eq!(world.stored().await, (2, 8, 2));
    world
        .run(
            "
        alice DELETE /repos/team/app => 204
        alice GET /orgs/team/projects/1/cards => 200 []
        alice DELETE /deleted/repos/$app => 204
    ",
        )
        .await;
    assert_eq!(world.stored().await, (1, 4, 0));
    world.run("alice DELETE /orgs/team => 204").await;
    world.pass_days(1);
    assert_eq!(world.stored().await, (0, 0, 0));
}
