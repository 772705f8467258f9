//! Labels, milestones, assignees, pins, relations and subscriptions.

use crate::tracker_api::run;

#[tokio::test]
async fn labels_of_repositories_and_organizations_are_applied() {
    run(r##"
        alice POST /orgs {"username":"acme"} => 201
        alice POST /orgs/acme/labels {"name":"shared","color":"#ABC"} => 201 {"color":"aabbcc"} as shared
        bob POST /orgs/acme/labels {"name":"mine","color":"abc"} => 403
        alice PATCH /orgs/acme/labels/$shared {"description":"For all"} => 200 {"name":"shared","description":"For all"}
        - GET /orgs/acme/labels => 200 /name=shared
        alice POST ~/labels {"name":"size/s","color":"111","exclusive":true} => 201 as small
        carol POST ~/labels {"name":"size/l","color":"222","exclusive":true} => 201 as large
        alice POST ~/labels {"name":"bug","color":"f00"} => 201 as bug
        alice POST ~/labels {"name":"BUG","color":"f00"} => 422 name
        alice POST ~/labels {"name":"red","color":"red"} => 422 color
        alice POST ~/labels {"color":"f00"} => 422 name
        bob POST ~/labels {"name":"mine","color":"f00"} => 403
        alice GET ~/labels/$shared => 404
        alice DELETE /orgs/acme/labels/$bug => 404
        bob POST ~/issues {"title":"Crash","labels":[$bug,7],"assignees":["alice"],"milestone":7,"due_date":"2030-01-31T00:00:00Z"} => 201 {"labels":[],"assignee":null,"milestone":null,"due_date":null}
        bob POST ~/issues/1/labels {"labels":[$bug]} => 403
        alice POST ~/issues/1/labels {"labels":[$shared]} => 422 label
        alice POST ~/issues/1/labels {"labels":["bug",$small]} => 200 /name=bug,size/s
        alice POST ~/issues/1/labels {"labels":[$large]} => 200 /name=bug,size/l
        alice DELETE ~/issues/1/labels/$large => 204
        alice DELETE ~/issues/1/labels/7 => 422 label
        - GET ~/issues/1/timeline => 200 /type=label,label,label,label,label
        alice PATCH ~/labels/$small {"is_archived":true} => 200 {"is_archived":true}
        alice PUT ~/issues/1/labels {"labels":[$small]} => 422 archived
        alice DELETE ~/labels/$bug => 204
        - GET ~/issues/1/labels => 200 []
        - GET ~/labels => 200 /name=size/l,size/s
        alice POST /orgs/acme/repos {"name":"app"} => 201
        alice POST /repos/acme/app/issues {"title":"Task","labels":["shared"]} => 201 {"labels":[{"id":$shared}]}
        alice DELETE /repos/acme/app/issues/1/labels => 204
        alice PUT /repos/acme/app/issues/1/labels {"labels":[$shared]} => 200 /name=shared
        alice DELETE /orgs/acme/labels/$shared => 204
        - GET /repos/acme/app/issues/1 => 200 {"labels":[]}
        - GET /label/templates => 200 Default
        - GET /label/templates/Default => 200 "bug"
        - GET /label/templates/none => 404
    "##).await;
}

#[tokio::test]
async fn milestones_count_their_issues() {
    run(r#"
        alice POST ~/milestones {"title":"v 1","state":"","due_on":"2030-01-31T22:00:00-08:00"} => 201 {"state":"open","due_on":"2030-01-31T23:59:59Z"} as first
        alice POST ~/milestones {"title":"v2","state":"closed"} => 201 {"due_on":null}
        alice POST ~/milestones {} => 422 title
        bob POST ~/milestones {"title":"v3"} => 403
        alice POST ~/issues {"title":"Open","milestone":$first} => 201 {"milestone":{"title":"v 1"}}
        alice POST ~/issues {"title":"Closed","milestone":$first,"closed":true} => 201
        - GET ~/milestones/v%201 => 200 {"open_issues":1,"closed_issues":1}
        - GET ~/milestones => 200 /title=v 1
        - GET ~/milestones?state=all&name=V2 => 200 /title=v2
        alice PATCH ~/issues/2 {"milestone":0} => 201 {"milestone":null}
        alice PATCH ~/milestones/$first {"state":"closed","due_on":""} => 200 {"title":"v 1","state":"closed","due_on":null,"closed_issues":0}
        alice DELETE ~/milestones/$first => 204
        - GET ~/milestones/$first => 404
        - GET ~/issues/1 => 200 {"milestone":null}
    "#).await;
}

#[tokio::test]
async fn writers_assign_set_due_dates_and_pin() {
    run(r#"
        bob POST ~/issues {"title":"One"} => 201
        bob PATCH ~/issues/1 {"assignees":["alice"]} => 403
        bob POST ~/issues/1/deadline {"due_date":"2030-01-31T00:00:00Z"} => 403
        carol POST ~/issues/1/assignees {"assignees":["carol","Alice"]} => 201 {"assignees":[{"login":"alice"},{"login":"carol"}]}
        carol DELETE ~/issues/1/assignees {"assignees":["alice"]} => 200 {"assignee":{"login":"carol"}}
        alice PATCH ~/issues/1 {"assignees":[]} => 201 {"assignee":null}
        carol GET ~/issues/1/assignees/carol => 204
        carol GET ~/issues/1/assignees/nobody => 404
        alice POST ~/issues/1/deadline {"due_date":"2030-01-31T00:00:00Z"} => 201 {"due_date":"2030-01-31T23:59:59Z"}
        alice PATCH ~/issues/1 {"title":"First","due_date":null} => 201 {"due_date":"2030-01-31T23:59:59Z"}
        alice PATCH ~/issues/1 {"unset_due_date":true} => 201 {"due_date":null}
        alice POST ~/issues {"title":"Two"} => 201
        alice POST ~/issues {"title":"Three"} => 201
        alice POST ~/issues {"title":"Four"} => 201
        bob POST ~/issues/1/pin => 403
        alice POST ~/issues/1/pin => 204
        alice POST ~/issues/2/pin => 204
        alice POST ~/issues/3/pin => 204
        alice POST ~/issues/4/pin => 422
        - GET ~/new_pin_allowed => 200 {"issues":false,"pull_requests":true}
        alice PATCH ~/issues/3/pin/1 => 204
        - GET ~/issues/pinned => 200 /number=3,1,2
        alice DELETE ~/issues/1/pin => 204
        - GET ~/issues/pinned => 200 [{"number":3,"pin_order":1},{"number":2,"pin_order":2}]
        alice DELETE ~/issues/3 => 204
        alice POST ~/issues/4/pin => 204
        - GET ~/issues/pinned => 200 /number=2,4
    "#).await;
}

#[tokio::test]
async fn an_open_dependency_prevents_closing() {
    run(r#"
        alice POST ~/issues {"title":"Release"} => 201
        alice POST ~/issues {"title":"Fix"} => 201
        alice POST ~/issues {"title":"Similar"} => 201
        bob POST ~/issues/1/dependencies {"index":2} => 403
        alice POST ~/issues/1/dependencies {"owner":"alice","repo":"project","index":2} => 201 {"number":1}
        alice POST ~/issues/1/dependencies {"index":9} => 404
        alice POST ~/issues/1/dependencies {"index":1} => 422
        alice POST ~/issues/1/blocks {"index":2} => 422
        alice POST ~/issues/3/related {"index":1} => 201
        - GET ~/issues/1/dependencies => 200 /number=2
        - GET ~/issues/2/blocks => 200 /number=1
        - GET ~/issues/1/related => 200 /number=3
        alice PATCH ~/issues/1 {"state":"closed"} => 412
        alice DELETE ~/issues/2/blocks {"index":1} => 200 {"number":2}
        alice PATCH ~/issues/1 {"state":"closed"} => 201
        alice DELETE ~/issues/3 => 204
        - GET ~/issues/1/related => 200 []
    "#).await;
}

#[tokio::test]
async fn taking_part_subscribes_and_users_change_only_their_own_subscription() {
    run(r#"
        bob POST ~/issues {"title":"Crash"} => 201
        - GET ~/issues/1/subscriptions/check => 401
        bob GET ~/issues/1/subscriptions/check => 200 {"subscribed":true,"ignored":false}
        carol GET ~/issues/1/subscriptions/check => 200 {"subscribed":false,"ignored":false}
        carol PUT ~/issues/1/subscriptions/carol => 201
        carol PUT ~/issues/1/subscriptions/Carol => 200
        alice DELETE ~/issues/1/subscriptions/carol => 403
        alice DELETE ~/issues/1/subscriptions/alice => 201
        alice DELETE ~/issues/1/subscriptions/alice => 200
        alice GET ~/issues/1/subscriptions/check => 200 {"subscribed":false,"ignored":true}
        - GET ~/issues/1/subscriptions => 200 /login=bob,carol
    "#)
    .await;
}
