//! Tests of SCIM over HTTP. Those that also sign in are in `forge/sso`.

mod conformance;
mod groups;
mod protocol;
mod tokens;
mod users;

use std::time::Duration;

use domain::User;
use frontend_oauth::OauthModule;
use frontend_orgs::OrgsModule;
use frontend_passkeys::PasskeysModule;
use frontend_scim::ScimModule;
use frontend_sso::SsoModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, Response, TestForge, api, manual_clock};
use runtime::ManualClock;
use serde_json::{Value, json};

const ADMINS: &str = "0c5f1f6e-0000-4000-8000-00000000abcd";

/// A forge with the providers `corp` and `other`, which are never contacted, and the administrator `root`.
struct Site {
    forge: TestForge,
    clock: ManualClock,
    token: String,
}

impl Site {
    async fn start() -> Self {
        let (runtime, clock) = manual_clock();
        let builder = TestForge::builder().runtime(runtime).modules(|state| {
            let mut other = json!({ "type": "oidc", "url": "https://id.invalid", "client_id": "a", "client_secret": "b" });
            let mut corp = other.clone();
            corp["teams"] = json!({ "Developers": ["acme/developers"] });
            corp["admin_groups"] = json!([ADMINS]);
            other["link_by_email"] = false.into();
            let config = serde_json::from_value(json!({ "corp": corp, "other": other })).unwrap();
            let http = HttpClient::new(&OutboundConfig::default()).unwrap();
            let sso = SsoModule::new(state, config, &http).unwrap();
            vec![
                Box::new(ScimModule::new(state, &sso)),
                Box::new(sso),
                Box::new(OrgsModule::new(state)),
                Box::new(OauthModule::new(state)),
                Box::new(PasskeysModule::new(state, Default::default())),
            ]
        });
        let forge = builder.start().await;
        forge.account("root", true).await;
        let token = new_token(&forge, "root", "corp").await;
        Self {
            forge,
            clock,
            token,
        }
    }

    async fn send(&self, line: &str, body: &Value) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let request = Request::new(method, &format!("/api/scim/v2{path}"));
        let request = request.header("Authorization", &format!("Bearer {}", self.token));
        self.forge
            .send(request.body("application/scim+json", body.to_string()))
            .await
    }

    async fn call(&self, line: &str, body: Value, status: u16) -> Value {
        let response = self.send(line, &body).await;
        assert_eq!(
            response.status,
            status,
            "{line} {body}: {}",
            response.text()
        );
        if status == 204 {
            return Value::Null;
        }
        assert_eq!(
            response.header("content-type"),
            Some("application/scim+json")
        );
        response.json()
    }

    async fn get(&self, path: &str) -> Value {
        self.call(&format!("GET {path}"), Value::Null, 200).await
    }

    async fn delete(&self, path: &str) {
        self.call(&format!("DELETE {path}"), Value::Null, 204).await;
    }

    /// Creates a resource and returns its path.
    async fn create(&self, endpoint: &str, body: Value) -> String {
        self.clock.advance(Duration::from_millis(1));
        let created = self.call(&format!("POST {endpoint}"), body, 201).await;
        format!("{endpoint}/{}", created["id"].as_str().unwrap())
    }

    async fn user(&self, name: &str) -> String {
        self.create("/Users", person(name)).await
    }

    async fn patch(&self, path: &str, operations: Value, status: u16) -> Value {
        self.call(
            &format!("PATCH {path}"),
            json!({ "Operations": operations }),
            status,
        )
        .await
    }

    async fn set_active(&self, user: &str, active: bool) {
        self.patch(
            user,
            json!([{ "op": "replace", "value": { "active": active } }]),
            200,
        )
        .await;
    }

    async fn account(&self, name: &str) -> User {
        let found = self.forge.forge.accounts.by_name_even_disabled(name).await;
        found.unwrap().unwrap()
    }

    async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }
}

async fn new_token(forge: &TestForge, admin: &str, provider: &str) -> String {
    let body = json!({ "provider": provider });
    let created = api::send(forge, admin, "POST /admin/scim/tokens", body, 201).await;
    created.json()["token"].as_str().unwrap().to_owned()
}

fn person(name: &str) -> Value {
    json!({
        "userName": format!("{name}@corp.example"),
        "externalId": format!("id-{name}"),
        "emails": [{ "type": "work", "primary": true, "value": format!("{name}@example.org") }],
    })
}

fn id(path: &str) -> &str {
    path.rsplit('/').next().unwrap()
}

fn filtered(endpoint: &str, filter: &str) -> String {
    let encoded: String = form_urlencoded::byte_serialize(filter.as_bytes()).collect();
    format!("{endpoint}?filter={encoded}")
}

#[track_caller]
fn assert_detail(error: &Value, part: &str) {
    assert!(error["detail"].as_str().unwrap().contains(part), "{error}");
}
