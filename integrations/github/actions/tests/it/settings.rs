//! Secrets, variables, environments and runners.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use blake2::digest::consts::U24;
use blake2::{Blake2b, Digest};
use ci_engine::Assignee;
use ci_protocol::SERVICE_PATH;
use ci_protocol::runner::{RegisterRequest, Task};
use crypto_box::aead::Aead;
use crypto_box::{PublicKey, SalsaBox, SecretKey};
use github_testkit::Client;
use platform_db::Batch;
use platform_testkit::{Request, api};
use prost::Message;
use serde_json::{Value, json};

use crate::github_actions::site::{Site, workflow};

const REPOSITORY: &str = "/repos/acme/private/actions";
const ORGANIZATION: &str = "/orgs/acme/actions";
const ENVIRONMENT: &str = "/repos/acme/private/environments/eu%2Flive";

/// Returns the body that stores a secret in the client's scope.
async fn seal(client: &Client, value: &[u8]) -> Value {
    let key = client.get("~/secrets/public-key").await;
    let bytes = STANDARD.decode(key["key"].as_str().unwrap()).unwrap();
    let sender = SecretKey::from_bytes([7; 32]);
    let mut sealed = sender.public_key().to_bytes().to_vec();
    let nonce = Blake2b::<U24>::digest([&sealed[..], &bytes].concat());
    let cipher = SalsaBox::new(&PublicKey::from_slice(&bytes).unwrap(), &sender);
    sealed.extend(cipher.encrypt(&nonce.0.into(), value).unwrap());
    json!({ "key_id": key["key_id"], "encrypted_value": STANDARD.encode(sealed), "visibility": "private" })
}

/// Creates `acme/private` and `acme/public`, and returns the id of the latter.
async fn create_organization(site: &Site) -> String {
    let send = |line, body| api::send(&site.forge, "alice", line, body, 201);
    send("POST /orgs", json!({ "username": "acme" })).await;
    let private = json!({ "name": "private", "private": true });
    send("POST /orgs/acme/repos", private).await;
    let public = json!({ "name": "public", "private": false });
    send("POST /orgs/acme/repos", public).await.json()["id"].to_string()
}

/// Returns the task of a new job in one of the organisation's repositories.
async fn task(site: &Site, name: &str) -> Task {
    let repository = site
        .forge
        .forge
        .repositories
        .find("acme", name)
        .await
        .unwrap()
        .unwrap();
    let new = site.new_run(&workflow("push", "environment: eu/live"));
    let run = site.engine.start_run(&repository, new).await;
    site.take(&run.unwrap().unwrap(), "build").await
}

#[tokio::test]
async fn sealed_secrets_and_variables_of_each_scope_reach_jobs() {
    let site = Site::start().await;
    create_organization(&site).await;
    site.owner.call(&format!("PUT {ENVIRONMENT}"), 200).await;
    let foreign = seal(&site.below("actions".to_owned()), b"foreign").await;
    for scope in [ORGANIZATION, REPOSITORY, ENVIRONMENT] {
        let client = site.owner.under(scope);
        let put = |body, status| client.send("PUT ~/secrets/token", body, status);
        let mut body = seal(&client, b"first").await;
        put(body.clone(), 201).await;
        put(seal(&client, scope.as_bytes()).await, 204).await;
        put(seal(&client, b"\xff").await, 422).await;
        put(foreign.clone(), 422).await;
        body["encrypted_value"] = foreign["encrypted_value"].clone();
        put(body, 422).await;
        let script = r#"GET ~/secrets -> 200; secrets/*/name = TOKEN
        GET ~/secrets/token -> 200; name = TOKEN
        POST ~/variables {"name":"a","value":"1","visibility":"all"} -> 201
        POST ~/variables {"name":"A","value":"2","visibility":"all"} -> 409
        POST ~/variables {"name":"1","value":"2","visibility":"all"} -> 422
        PATCH ~/variables/a {"value":"2"} -> 204
        PATCH ~/variables/a {"name":"b"} -> 204
        GET ~/variables -> 200; variables/*/name = B
        GET ~/variables/b -> 200; value = 2"#;
        site.check(&client, script).await;
        let task = task(&site, "private").await;
        assert_eq!([&task.secrets["TOKEN"], &task.vars["B"]], [scope, "2"]);
        let script = "DELETE ~/secrets/token -> 204
        DELETE ~/variables/b -> 204
        GET ~/secrets/token -> 404";
        site.check(&client, script).await;
    }
    for client in [&site.reader, &site.job_client("actions: write").await] {
        client.call("GET ~/actions/secrets/public-key", 403).await;
        client.call("GET ~/actions/variables", 403).await;
    }
}

#[tokio::test]
async fn an_organization_limits_its_values_to_some_repositories() {
    let site = Site::start().await;
    let (public, client) = (
        create_organization(&site).await,
        site.owner.under(ORGANIZATION),
    );
    let reaches = async |name| {
        let task = task(&site, name).await;
        [task.secrets, task.vars].map(|values| values.contains_key("A"))
    };
    client
        .send("PUT ~/secrets/a", seal(&client, b"1").await, 201)
        .await;
    let script = r#"POST ~/variables {"name":"old","value":"1"} -> 422
        POST ~/variables {"name":"old","value":"1","visibility":"private"} -> 201
        PUT /api/v1/orgs/acme/actions/variables/old {"name":"a","value":"2"} -> 204
        PUT /api/v1/orgs/acme/actions/secrets/a {"data":"2"} -> 204
        GET ~/secrets/a -> 200; visibility = private"#;
    site.check(&client, script).await;
    assert_eq!(reaches("private").await, [true; 2]);
    assert_eq!(reaches("public").await, [false; 2]);

    let script = r#"GET ~/repositories -> 409
        EDIT ~ {"visibility":"all","selected_repository_ids":[OWN]} -> 422
        EDIT ~ {"visibility":"selected","selected_repository_ids":[FOREIGN]} -> 422
        EDIT ~ {"visibility":"selected"} -> 204
        PUT ~/repositories {"selected_repository_ids":[OWN]} -> 204
        GET ~/repositories -> 200; repositories/*/name = public
        DELETE ~/repositories/OWN -> 204
        GET ~/repositories -> 200; total_count = 0
        PUT ~/repositories/FOREIGN -> 422
        PUT ~/repositories/OWN -> 204
        GET ~ -> 200; visibility = selected"#;
    let script = script
        .replace("OWN", &public)
        .replace("FOREIGN", &site.repository.key.to_string());
    for (kind, method) in [("secrets", "PUT"), ("variables", "PATCH")] {
        let client = client.under(&format!("{ORGANIZATION}/{kind}/a"));
        site.check(&client, &script.replace("EDIT", method)).await;
    }
    assert_eq!(reaches("private").await, [false; 2]);
    assert_eq!(reaches("public").await, [true; 2]);
}

#[tokio::test]
async fn an_environment_keeps_absent_rules_and_drops_null_ones() {
    let site = Site::start().await;
    create_organization(&site).await;
    let team = site.owner.get("/api/v1/orgs/acme/teams").await[0]["id"].to_string();
    let script = r#"GET ~ -> 404
        PUT ~ {"wait_timer":-1} -> 422
        PUT ~ {"reviewers":[{"type":"User","id":1}]} -> 422
        PUT ~ {"deployment_branch_policy":{"protected_branches":true,"custom_branch_policies":true}} -> 422
        PUT ~ {"reviewers":[{"type":"Team","id":TEAM}]} -> 200; protection_rules/0/reviewers/*/reviewer/id = TEAM
        PUT /api/v1PATH {"deployment_branch_policy":{"branches":["main"]}} -> 200
        PUT ~ {"wait_timer":5,"deployment_branch_policy":{"custom_branch_policies":true}} -> 200
        GET ~ -> 200; protection_rules/*/type = wait_timer required_reviewers branch_policy
        PUT ~ {"reviewers":null,"deployment_branch_policy":null} -> 200; protection_rules/*/wait_timer = 5
        GET /repos/acme/private/environments -> 200; environments/*/name = eu/live
        DELETE ~ -> 204
        DELETE ~ -> 404"#;
    site.check(
        &site.owner.under(ENVIRONMENT),
        &script.replace("TEAM", &team).replace("PATH", ENVIRONMENT),
    )
    .await;
}

/// Registers the first two runners of the client's scope, and returns their ids.
async fn register(site: &Site, runners: &Client, names: [&str; 2]) -> [i64; 2] {
    let token = runners.call("POST ~/registration-token", 201).await.json();
    for name in names {
        let message = RegisterRequest {
            name: name.to_owned(),
            token: token["token"].as_str().unwrap().to_owned(),
            labels: vec!["linux".to_owned()],
            ..RegisterRequest::default()
        };
        let request = Request::new("POST", &format!("{SERVICE_PATH}/Register"));
        let request = request.body("application/proto", message.encode_to_vec());
        assert_eq!(site.forge.send(request).await.status, 200);
    }
    let list = runners.get("~").await;
    [0, 1].map(|index| list["runners"][index]["id"].as_i64().unwrap())
}

#[tokio::test]
async fn runners_register_with_a_token_and_are_deleted_unless_busy() {
    let site = Site::start().await;
    create_organization(&site).await;
    for scope in [ORGANIZATION, REPOSITORY] {
        let client = site.owner.under(&format!("{scope}/runners"));
        let [busy, idle] = register(&site, &client, ["busy", "idle"]).await;
        let job = site
            .job(&site.run(&workflow("push", "")).await, "build")
            .await;
        let runner = Assignee {
            id: busy,
            name: "busy",
            server_url: "http://forge.example",
        };
        site.engine
            .assign(&job, runner, Batch::new())
            .await
            .unwrap();
        let script = "GET ~?name=idle -> 200; runners/*/id = IDLE
        GET ~/BUSY -> 200; busy = true; status = online
        GET ~/BUSY/labels -> 200; labels/*/name = linux
        GET /repos/alice/app/actions/runners/BUSY -> 404
        DELETE ~/BUSY -> 422
        DELETE ~/IDLE -> 204
        GET ~ -> 200; total_count = 1";
        site.check(
            &client,
            &script
                .replace("BUSY", &busy.to_string())
                .replace("IDLE", &idle.to_string()),
        )
        .await;
    }
}

#[tokio::test]
async fn runners_join_and_leave_the_groups_of_an_organisation_and_of_the_site() {
    let site = Site::start().await;
    create_organization(&site).await;
    site.forge.account("admin", true).await;
    for (user, scope) in [
        ("alice", ORGANIZATION),
        ("admin", "/enterprises/any/actions"),
    ] {
        let client = site.owner.by(user).under(scope);
        let runners = client.under(&format!("{scope}/runners"));
        let [first, second] = register(&site, &runners, ["first", "second"]).await;
        let new = json!({ "name": "large" });
        let group = client.send("POST ~/runner-groups", new, 201).await.json();
        let script = r#"PUT GROUP/runners/FIRST -> 204
        GET GROUP/runners -> 200; runners/*/id = FIRST
        PUT GROUP/runners {"runners":[SECOND]} -> 204
        GET GROUP/runners -> 200; runners/*/id = SECOND
        DELETE GROUP/runners/SECOND -> 204
        GET GROUP/runners -> 200; total_count = 0
        DELETE GROUP -> 204
        GET GROUP -> 404
        GET ~/runners/FIRST -> 200; name = first
        GET ~/runners/FIRST/labels -> 200; labels/*/name = linux
        DELETE ~/runners/FIRST -> 204
        GET ~/runners -> 200; runners/*/id = SECOND"#
            .replace("GROUP", &format!("~/runner-groups/{}", group["id"]))
            .replace("FIRST", &first.to_string())
            .replace("SECOND", &second.to_string());
        site.check(&client, &script).await;
    }
}
