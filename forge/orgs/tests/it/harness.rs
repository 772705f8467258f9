//! A forge with the users alice, bob and carol, and short forms of REST requests.

use frontend_code::CodeModule;
use frontend_home::HomeModule;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_testkit::{Response, TestForge, api};
use serde_json::{Value, json};

pub(crate) struct Harness {
    pub(crate) forge: TestForge,
    pub(crate) bob: domain::User,
}

impl Harness {
    pub(crate) async fn start() -> Self {
        let builder = TestForge::builder().modules(|state| {
            vec![
                Box::new(CodeModule),
                Box::new(HomeModule),
                Box::new(OrgsModule::new(state)),
            ]
        });
        let forge = builder.start().await;
        forge.user("alice").await;
        forge.user("carol").await;
        let bob = forge.user("bob").await;
        Self { forge, bob }
    }

    /// Starts with alice's organisation acme and its private repository app.
    pub(crate) async fn with_acme() -> Self {
        let h = Self::start().await;
        h.send("alice", "POST /orgs", json!({ "username": "acme" }), 201)
            .await;
        let app = json!({ "name": "app", "private": true, "auto_init": true });
        h.send("alice", "POST /user/repos", app, 201).await;
        let to = json!({ "new_owner": "acme" });
        h.send("alice", "POST /repos/alice/app/transfer", to, 202)
            .await;
        h
    }

    /// Sends a method and a path below `/api/v1`, and asserts the status. An empty user is anonymous.
    pub(crate) async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        api::send(&self.forge, user, line, body, status).await
    }

    pub(crate) async fn call(&self, user: &str, line: &str, status: u16) -> Response {
        api::call(&self.forge, user, line, status).await
    }

    /// Returns one field of each item of a list, joined by spaces, and checks the total.
    pub(crate) async fn listed(&self, user: &str, path: &str, field: &str) -> String {
        api::listed(&self.forge, user, path, field).await
    }

    /// Like [`send`](Self::send), with an access token. A null body is left out.
    pub(crate) async fn with_token(
        &self,
        token: &str,
        line: &str,
        body: Value,
        status: u16,
    ) -> Response {
        let request = api::request("", line).token(token);
        let request = if body.is_null() {
            request
        } else {
            request.json(&body)
        };
        let response = self.forge.send(request).await;
        assert_eq!(
            response.status,
            status,
            "{line} {body}: {}",
            response.text()
        );
        response
    }

    /// Creates a token of a user with one scope.
    pub(crate) async fn token(&self, name: &str, scope: &str) -> String {
        let user = self.forge.forge.accounts.by_name(name).await.unwrap();
        self.forge.token(&user.unwrap(), &[scope]).await
    }

    /// Creates a team in acme and returns its REST path.
    pub(crate) async fn team(&self, options: Value) -> String {
        let team = self
            .send("alice", "POST /orgs/acme/teams", options, 201)
            .await;
        format!("/teams/{}", team.json()["id"])
    }

    /// Returns a user's level on the code of a repository, as alice sees it.
    pub(crate) async fn level(&self, repository: &str, user: &str) -> String {
        let line = format!("GET /repos/{repository}/collaborators/{user}/permission");
        let response = self.call("alice", &line, 200).await.json();
        response["permission"].as_str().unwrap().to_owned()
    }

    /// Returns the actors of the audit events with this action.
    pub(crate) async fn actors(&self, action: &str) -> Vec<String> {
        let query = "SELECT actor_name FROM audit_events WHERE action = $1 ORDER BY actor_name";
        self.forge
            .forge
            .db
            .fetch_all(sql!(query, action))
            .await
            .unwrap()
    }
}
