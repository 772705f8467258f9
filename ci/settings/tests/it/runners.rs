//! Runners, their groups and their registration tokens.

use ci_dispatch::limits::OFFLINE_AFTER;
use ci_engine::{Assignee, Job};
use ci_protocol::SERVICE_PATH;
use ci_protocol::runner::{RegisterRequest, RunnerResponse};
use platform_db::Batch;
use platform_testkit::Request;
use prost::Message;
use serde_json::json;

use crate::ci_settings::{PAGES, World, assert_has, workflow};

impl World {
    /// Registers a runner, and returns its id unless the token is refused.
    async fn register(&self, name: &str, token: &str) -> Option<i64> {
        let message = RegisterRequest {
            name: name.to_owned(),
            token: token.to_owned(),
            version: "1.2".to_owned(),
            labels: vec!["linux".to_owned()],
            ..RegisterRequest::default()
        };
        let request = Request::new("POST", &format!("{SERVICE_PATH}/Register"));
        let request = request.body("application/proto", message.encode_to_vec());
        let response = Some(self.forge.send(request).await).filter(|it| it.status == 200)?;
        Some(RunnerResponse::decode(&*response.body).unwrap().runner?.id)
    }

    async fn token(&self, root: &str, rest: &str) -> String {
        let line = format!("POST {root}/runners/registration-token{rest} -> 200");
        self.call(&line).await["token"].as_str().unwrap().to_owned()
    }

    /// Gives a new job to a runner.
    async fn occupy(&self, id: i64) -> Job {
        let job = self.job(&self.run(&workflow("")).await, "build").await;
        let runner = Assignee {
            id,
            name: "runner",
            server_url: "http://forge.example",
        };
        let task = self.engine.assign(&job, runner, Batch::new());
        assert!(Box::pin(task).await.unwrap().is_some());
        job
    }
}

#[tokio::test]
async fn each_scope_manages_its_own_runners() {
    let w = World::start().await;
    let (mut ids, own) = (Vec::new(), "/repos/alice/app/actions");
    for root in ["/admin/actions", "/user/actions", "/orgs/acme/actions", own] {
        let first = w.token(root, "").await;
        let id = w.register(&format!("<{root}>"), &first).await.unwrap();
        let second = w.token(root, "/reset").await;
        assert_eq!(w.register("late", &first).await, None);
        let script = format!(
            r#"GET {root}/runners/registration-token -> 200 {second}
            GET {root}/runners/{id} -> 200 "status":"online"|"busy":false|"version":"1.2""#
        );
        let runner = w.call(&script).await;
        let label = json!({ "id": 0, "name": "linux", "type": "custom" });
        assert_eq!(runner["labels"], json!([label]));
        let list = json!({ "total_count": 1, "runners": [runner] });
        assert_eq!(w.get(&format!("{root}/runners")).await, list);
        for (other, method) in ids.iter().zip(["DELETE", "PATCH", "GET"]) {
            let line = format!(r#"{method} {root}/runners/{other} {{"disabled":true}} -> 404"#);
            w.call(&line).await;
        }
        ids.push(id);
    }
    let script = r#"
        PATCH /admin/actions/runners/ID -> 422 `disabled`
        PATCH /admin/actions/runners/ID {"disabled":true} -> 200 "disabled":true
        GET /admin/actions/runners?disabled=false -> 200 "total_count":3"#;
    w.call(&script.replace("ID", &ids[2].to_string())).await;

    let job = w.occupy(ids[0]).await.page_path();
    let parts = format!(">busy<|>disabled<|{job}");
    w.page("/-/admin/actions/runners", &parts).await;
    let parts = "&lt;/admin/actions&gt;|&lt;/user/actions&gt;|Version 1.2";
    let list = w.page(&format!("{PAGES}/runners"), parts).await;
    assert!(!list.contains("/orgs/acme/actions") && !list.contains(&job));

    let page = w.save(&format!("{PAGES}/runners/new"), "", "").await;
    let token = w.token(own, "").await;
    assert_has(
        &page,
        "devflow runner --url http://forge.example --token-file - ",
    );
    assert_has(&page, &format!("--labels ubuntu-latest:sandbox|{token}"));
    assert!(!page.contains("--token ") && !page.contains(":host"));
    let page = format!("{PAGES}/runners/{}", ids[3]);
    assert_has(&w.save(&page, "", "disabled=true").await, ">disabled<");
    w.save(&page, "/delete", "").await;
    w.clock.advance(OFFLINE_AFTER);
    let script = r#"DELETE /user/actions/runners/ID -> 204
        GET /admin/actions/runners -> 200 "total_count":2|"status":"offline""#;
    w.call(&script.replace("ID", &ids[1].to_string())).await;
    let actions = "runner.delete runner.edit runner_token.reset";
    assert_eq!(w.audited().await, actions);
}

#[tokio::test]
async fn a_group_has_its_own_token_and_repositories() {
    let w = World::start().await;
    let (root, pages) = ("/orgs/acme/actions", "/org/acme/settings/actions");
    let tool = w.get("/repos/acme/tool").await["id"].to_string();
    let fill = |script: &str| script.replace('~', root).replace("TOOL", &tool);
    let script = r#"
        POST ~/runner-groups -> 422 name
        POST ~/runner-groups {"name":"a","selected_repository_ids":[APP]} -> 422 no repository
        POST ~/runner-groups {"name":"a","selected_repository_ids":[MANY]} -> 422 at most 500
        POST ~/runner-groups {"name":"a","visibility":"all","selected_repository_ids":[TOOL]} -> 422 needs
        POST ~/runner-groups {"name":"a","visibility":"private"} -> 422 visibility
        POST ~/runner-groups {"name":"a","allows_public_repositories":false} -> 422 select the
        POST ~/runner-groups {"name":"GPU","selected_repository_ids":[TOOL,TOOL]} -> 201"#;
    let script = fill(script).replace("MANY", &["1"; 501].join(","));
    let script = script.replace("APP", &w.repository.key.to_string());
    let id = w.call(&script).await["id"].to_string();
    let token = w.token(root, &format!("?runner_group_id={id}")).await;
    let runner = w.register("big", &token).await.unwrap().to_string();
    let script = r#"
        POST /user/actions/runners/registration-token?runner_group_id=ID -> 404
        GET ~/runners/RUNNER -> 200 "runner_group_name":"GPU"
        DELETE ~/runner-groups/ID -> 409 has runners
        PATCH ~/runner-groups/ID {"name":"Large"} -> 200 "Large"|"selected"|[TOOL]|"runner_count":1"#;
    let script = fill(script).replace("ID", &id).replace("RUNNER", &runner);
    let group = w.call(&script).await;

    let list = format!("{pages}/runner-groups");
    let page = format!("{list}/{id}");
    assert_has(&w.save(&page, "", "").await, "1 runner|1 repository");
    assert_eq!(w.get(&format!("{root}/runner-groups/{id}")).await, group);
    let fields = "repositories=tool\r\nalice/app";
    let parts = "no repository “alice/app”|tool\r\nalice/app";
    w.refuse(&page, fields, 422, parts).await;
    let command = format!("{pages}/runners/new?group={id}");
    w.page(&command, &format!("Large|{token}")).await;
    let runner = format!("{pages}/runners/{runner}");
    w.save(&runner, "", "group=0").await;
    w.save(&list, &format!("/{id}/delete"), "").await;
    w.save(&format!("{list}/new"), "", "name=Open").await;
    let line = r#"GET ~/runner-groups -> 200 "total_count":1|"visibility":"all""#;
    w.call(&fill(line)).await;
    let actions = "runner.edit runner_group.create runner_group.delete runner_group.edit";
    assert_eq!(w.audited().await, actions);
}
