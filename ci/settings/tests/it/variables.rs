//! Secrets and variables.

use ci_engine::limits::VALUE_BYTES;
use serde_json::json;

use crate::ci_settings::{PAGES, World, assert_has, workflow};

const SECRETS: &str = "module_secrets WHERE kind = 'ci.secret'";
const LIVE: &str = "PUT /repos/alice/app/environments/live -> 200";

#[tokio::test]
async fn each_scope_has_giteas_operations() {
    let w = World::start().await;
    w.call(LIVE).await;
    let acme = w.get("/orgs/acme").await["id"].as_i64().unwrap();
    let script = r#"
        PUT ~/secrets/key {"data":"s3cret-1","description":"Deploys"} -> 201
        PUT ~/secrets/Key {"data":"s3cret-2"} -> 204
        POST ~/variables/one {"value":"1","description":"First"} -> 201
        POST ~/variables/two {"value":"2"} -> 201
        POST ~/variables/ONE {"value":"x"} -> 409 already a variable named ONE
        PUT ~/variables/one {"name":"two","value":"x"} -> 409
        PUT ~/variables/one {"name":"1st","value":"x"} -> 400
        PUT ~/variables/one {"name":"three","value":"3"} -> 204
        PUT ~/variables/one {"value":"x"} -> 404
        DELETE ~/variables/two -> 204
        GET ~/variables/key -> 404
        GET ~/secrets -> 200 "name":"KEY","description":"Deploys""#;
    for (root, owner, repository) in [
        ("/user/actions", w.alice.id.0, 0),
        ("/orgs/acme/actions", acme, 0),
        ("/repos/alice/app/actions", 0, w.repository.key.0),
        ("/repos/alice/app/environments/LIVE", 0, w.repository.key.0),
    ] {
        let secrets = w.call(&script.replace('~', root)).await;
        assert!(!secrets.to_string().contains("s3cret"));
        let variable = json!({ "owner_id": owner, "repo_id": repository, "name": "THREE", "data": "3", "description": "First" });
        assert_eq!(w.get(&format!("{root}/variables/three")).await, variable);
        assert_eq!(w.get(&format!("{root}/variables")).await, json!([variable]));
        assert_eq!(w.count(SECRETS).await, 1);
        let delete = "DELETE ~/secrets/key -> 204\nDELETE ~/secrets/key -> 404";
        w.call(&delete.replace('~', root)).await;
        assert_eq!(w.count(SECRETS).await, 0);
    }
    let leaks = "audit_events WHERE details LIKE '%s3cret%'";
    assert_eq!(w.count(leaks).await, 0);
    let actions = "environment.create secret.create secret.delete secret.edit \
                   variable.create variable.delete variable.edit";
    assert_eq!(w.audited().await, actions);
}

#[tokio::test]
async fn bad_input_stores_nothing_and_reveals_no_secret() {
    let w = World::start().await;
    let script = r#"
        PUT ~/a-b {"data":"x"} -> 400 letters, digits
        PUT ~/a%00b {"data":"x"} -> 400 letters, digits
        PUT ~/github_x {"data":"x"} -> 400 GITHUB_
        PUT ~/a {"data":"x\u0000"} -> 400 NUL
        PUT ~/a {"data":"LONG"} -> 400 48 KiB
        PUT ~/a {"data":"x","description":"a\nb"} -> 400 one line
        PUT ~/a {"data":""} -> 422 empty
        PUT ~/a {"encrypted_value":"eA==","key_id":"1"} -> 422 `data`"#;
    let script = script.replace("LONG", &"x".repeat(VALUE_BYTES + 1));
    w.call(&script.replace('~', "/user/actions/secrets")).await;
    for body in [r#"{"data":271828}"#, r#""271828""#] {
        let line = format!("PUT /user/actions/secrets/pin {body} -> 422");
        assert!(!w.call(&line).await.to_string().contains("271828"));
    }
    let new = format!("{PAGES}/secrets/new");
    let fields = "name=a b&value=s3cret&description=<Kept>";
    let parts = r#"letters, digits|value="a b"|&lt;Kept&gt;|Enter it again"#;
    assert!(!w.refuse(&new, fields, 422, parts).await.contains("s3cret"));
    let fields = [("name", "a"), ("value", "x")];
    let forged = w.browser.post_without_token(&new, &fields).await;
    assert_eq!(forged.status, 403);
    assert_eq!(w.count("ci_variables").await, 0);
    assert_eq!(w.audited().await, "");
}

#[tokio::test]
async fn values_from_forms_reach_jobs_with_line_feeds() {
    let w = World::start().await;
    w.call(LIVE).await;
    let live = format!("{PAGES}/environments/live/secrets");
    let (variables, largest) = (format!("{PAGES}/variables"), "\r\n".repeat(VALUE_BYTES));
    for (list, name, value) in [
        ("/user/settings/actions/secrets", "outer", "s3cret\r\n2\r\n"),
        ("/org/acme/settings/actions/secrets", "other", "s3cret"),
        ("/alice/app/settings/actions/secrets", "key", "s3cret"),
        (&*live, "key", "s3cret"),
        (&*variables, "new", "<b>\r\nü"),
        (&*variables, "large", &*largest),
    ] {
        let (fields, name) = (format!("name={name}&value={value}"), name.to_uppercase());
        let next = w.save(&format!("{list}/new"), "", &fields).await;
        assert_has(&next, &format!("{name}|was saved"));
        let form = w.page(&format!("{list}/{name}"), &name).await;
        assert!(!next.contains("s3cret") && !form.contains("s3cret"));
    }
    let (new, parts) = (format!("{variables}/new"), "named NEW|>kept</textarea>");
    w.refuse(&new, "name=New&value=kept", 409, parts).await;
    w.save(&format!("{live}/KEY"), "", "value=changed").await;
    assert_has(&w.save(&variables, "/LARGE/delete", "").await, "&lt;b&gt;");

    let run = w.run(&workflow("environment: live")).await;
    let task = w.take(&run, "build").await;
    assert_eq!(task.secrets["OUTER"], "s3cret\n2\n");
    assert_eq!(task.secrets["KEY"], "changed");
    assert!(!task.secrets.contains_key("OTHER"));
    assert_eq!(json!(task.vars), json!({ "NEW": "<b>\nü" }));
}
