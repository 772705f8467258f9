//! A private organisation with a team, repositories, an issue, a pull request, webhooks and a
//! package, set up over REST.

use std::net::SocketAddr;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use crate::routes::Caller;

/// The name of the organisation, and a part of every other private name.
pub(super) const SECRET: &str = "classified";

/// The digest of `{}`.
const DIGEST: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

pub(crate) struct Fixture {
    pub(super) address: SocketAddr,
    pub(super) tokens: Vec<(Caller, String)>,
    /// The id that follows each of these path segments.
    ids: Vec<(&'static str, Value)>,
}

impl Fixture {
    pub(super) async fn create(address: SocketAddr) -> Self {
        let mut fixture = Self {
            address,
            tokens: vec![(Caller::Anonymous, String::new())],
            ids: Vec::new(),
        };
        let owner = fixture.token(ADMINISTRATOR, "all").await;
        for name in ["reader", "outsider", "colleague", "heir"] {
            let email = format!("{name}@example.org");
            let user = json!({ "username": name, "email": email, "password": PASSWORD, "must_change_password": false });
            fixture.call(&owner, "POST /admin/users", user).await;
        }
        let reading =
            "admin issue misc notification organization package repository user".split(' ');
        let reading: Vec<_> = reading.map(|category| format!("read:{category}")).collect();
        for (caller, user, scopes) in [
            (Caller::Outsider, "outsider", "all"),
            (Caller::Reader, "reader", "all"),
            (Caller::WrongScope, ADMINISTRATOR, "write:activitypub"),
            (Caller::ReadOnly, ADMINISTRATOR, &reading.join(" ")),
            (Caller::PublicOnly, ADMINISTRATOR, "all public-only"),
        ] {
            let token = fixture.token(user, scopes).await;
            fixture.tokens.push((caller, token));
        }
        fixture.ids = fixture.create_organization(&owner).await;
        let ids = fixture.create_conversations(&owner).await;
        fixture.ids.extend(ids);
        fixture.push_image(&owner).await;
        let mut packages = fixture
            .call(&owner, "GET /registry/packages", json!({}))
            .await;
        fixture
            .ids
            .push(("/registry/packages/", packages[0]["id"].take()));
        let registry = json!({ "name": SECRET, "type": "npm", "kind": "virtual" });
        let line = format!("POST /registry/registries/{SECRET}");
        fixture.call(&owner, &line, registry).await;
        fixture
    }

    async fn create_organization(&self, owner: &str) -> Vec<(&'static str, Value)> {
        let call = async |line: String, body| self.call(owner, &line, body).await;
        call(
            "POST /orgs".to_owned(),
            json!({ "username": SECRET, "visibility": "private" }),
        )
        .await;
        let team = json!({ "name": format!("{SECRET}-team"), "includes_all_repositories": true });
        let team = call(format!("POST /orgs/{SECRET}/teams"), team).await["id"].take();
        for member in ["reader", "colleague"] {
            call(format!("PUT /teams/{team}/members/{member}"), json!({})).await;
        }
        let create = async |name: String| {
            let repository = json!({ "name": name, "private": true, "auto_init": true });
            call(format!("POST /orgs/{SECRET}/repos"), repository).await["id"].take()
        };
        let (repository, deleted) = (
            create(format!("{SECRET}-app")).await,
            create(format!("{SECRET}-old")).await,
        );
        call(format!("DELETE /repos/{SECRET}/{SECRET}-old"), json!({})).await;
        let path = format!("/repos/{SECRET}/{SECRET}-app");
        let release = json!({ "tag_name": "v1", "name": SECRET });
        let release = call(format!("POST {path}/releases"), release).await["id"].take();
        call(format!("PUT {path}/topics/{SECRET}"), json!({})).await;
        call(format!("PUT {path}/collaborators/colleague"), json!({})).await;
        call(
            format!("PUT /user/starred/{SECRET}/{SECRET}-app"),
            json!({}),
        )
        .await;
        // A site administrator's transfer would be immediate, so another owner offers the repository.
        call(
            format!("PUT /orgs/{SECRET}/memberships/colleague"),
            json!({ "role": "owner" }),
        )
        .await;
        call(
            format!("POST {path}/transfer?sudo=colleague"),
            json!({ "new_owner": "heir" }),
        )
        .await;
        vec![
            ("/teams/", team),
            ("/repositories/", repository),
            ("/deleted/repos/", deleted),
            ("/releases/", release),
        ]
    }

    /// Creates the issue 1 and the pull request 2 with their parts, all by the owner, and webhooks.
    async fn create_conversations(&self, owner: &str) -> Vec<(&'static str, Value)> {
        let repository = format!("/repos/{SECRET}/{SECRET}-app");
        let post = async |path: &str, body| {
            let line = format!("POST {}", path.replace('~', &repository));
            self.call(owner, &line, body).await["id"].take()
        };
        let label = json!({ "name": SECRET, "color": "000000" });
        // It is inactive, so nothing is sent.
        let url = format!("http://{}/{SECRET}", self.address);
        let hook = json!({ "type": "gitea", "config": { "url": url, "content_type": "json" } });
        let text = json!({ "title": SECRET, "body": format!("{SECRET}, @outsider") });
        post("~/issues", text.clone()).await;
        let file = json!({ "content": "YQo=", "new_branch": SECRET });
        post("~/contents/new.txt", file).await;
        post(
            "~/pulls",
            json!({ "title": SECRET, "head": SECRET, "base": "main" }),
        )
        .await;
        let remark = json!({ "body": SECRET, "path": "new.txt", "new_position": 1 });
        let review = json!({ "event": "COMMENT", "body": SECRET });
        for owner in ["~".to_owned(), format!("/orgs/{SECRET}")] {
            let (boards, card) = (format!("{owner}/projects"), format!("{SECRET}-app#1"));
            post(&boards, json!({ "name": SECRET })).await;
            post(&format!("{boards}/1/cards"), json!({ "issue": card })).await;
        }
        vec![
            ("/issues/", json!(1)),
            ("/pulls/", json!(2)),
            (
                "/issues/comments/",
                post("~/issues/1/comments", text.clone()).await,
            ),
            ("{repo}/milestones/", post("~/milestones", text).await),
            ("{repo}/labels/", post("~/labels", label.clone()).await),
            (
                "{org}/labels/",
                post(&format!("/orgs/{SECRET}/labels"), label).await,
            ),
            ("/reviews/", post("~/pulls/2/reviews", review).await),
            ("/pulls/comments/", post("~/pulls/2/comments", remark).await),
            ("{repo}/hooks/", post("~/hooks", hook.clone()).await),
            (
                "{org}/hooks/",
                post(&format!("/orgs/{SECRET}/hooks"), hook).await,
            ),
        ]
    }

    async fn push_image(&self, owner: &str) {
        let image = format!("/v2/{SECRET}/{SECRET}-image");
        let blob = Request::new("POST", &format!("{image}/blobs/uploads/?digest={DIGEST}"));
        let media_type = "application/vnd.oci.image.manifest.v1+json";
        let config = json!({ "mediaType": "application/vnd.oci.empty.v1+json", "digest": DIGEST, "size": 2 });
        let manifest =
            json!({ "schemaVersion": 2, "mediaType": media_type, "config": config, "layers": [] });
        for request in [
            blob.body("application/octet-stream", "{}"),
            Request::new("PUT", &format!("{image}/manifests/v1"))
                .body(media_type, manifest.to_string()),
        ] {
            let response = self.send(request, owner).await;
            assert_eq!(response.status, 201, "{}", response.text());
        }
    }

    /// Returns the id that follows a path segment.
    pub(super) fn id(&self, segment: &str) -> String {
        let (_, id) = self.ids.iter().find(|it| it.0 == segment).unwrap();
        id.to_string()
    }

    /// Returns the value of a path parameter that names something of the fixture.
    pub(super) fn parameter(&self, path: &str, name: &str) -> Option<String> {
        // A comment that is addressed below its issue or pull request is the same one.
        let path = match name {
            "index" => path.to_owned(),
            _ => path.replace("/{index}/comments/", "/comments/"),
        };
        let follows = |segment: &str| path.contains(&format!("{segment}{{{name}}}"));
        let is_id = ["id", "index", "comment_id", "milestone"].contains(&name);
        if let Some((_, id)) = self
            .ids
            .iter()
            .find(|(segment, _)| is_id && follows(segment))
        {
            return Some(id.to_string());
        }
        Some(match name {
            "org" | "owner" | "namespace" => SECRET.to_owned(),
            "repo" | "repo_name" => format!("{SECRET}-app"),
            "team" => format!("{SECRET}-team"),
            "base" => "main".to_owned(),
            "head" | "label" => SECRET.to_owned(),
            "type" => "container".to_owned(),
            "name" if path.contains("/packages/") => format!("{SECRET}-image"),
            "name" if path.starts_with("/registry/registries/") => SECRET.to_owned(),
            "version" if follows("/history/") => "0".to_owned(),
            "version" | "tag" => "v1".to_owned(),
            "filepath" | "path" => "README.md".to_owned(),
            _ if follows("/users/") => ADMINISTRATOR.to_owned(),
            "username" | "collaborator" | "user" => "colleague".to_owned(),
            _ => return None,
        })
    }

    pub(super) async fn description(&self) -> Value {
        self.send(Request::get("/api/openapi.json"), "")
            .await
            .json()
    }

    /// Sends a request, anonymously if the token is empty.
    pub(super) async fn send(&self, request: Request, token: &str) -> Response {
        match token {
            "" => request.send(self.address).await,
            token => request.token(token).send(self.address).await,
        }
    }

    /// Sends a REST request that must succeed, and returns its body if there is one.
    pub(super) async fn call(&self, token: &str, line: &str, body: Value) -> Value {
        let (method, path) = line.split_once(' ').unwrap();
        let request = Request::new(method, &format!("/api/v1{path}")).json(&body);
        let response = self.send(request, token).await;
        assert!(
            response.status < 300,
            "{line}: {} {}",
            response.status,
            response.text()
        );
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    pub(super) async fn token(&self, user: &str, scopes: &str) -> String {
        let body = json!({ "name": scopes, "scopes": scopes.split(' ').collect::<Vec<_>>() });
        self.token_with(user, &body).await
    }

    pub(super) async fn token_with(&self, user: &str, options: &Value) -> String {
        let request = Request::new("POST", &format!("/api/v1/users/{user}/tokens"));
        let response = self
            .send(request.basic(user, PASSWORD).json(options), "")
            .await;
        assert_eq!(response.status, 201, "{}", response.text());
        response.json()["sha1"].as_str().unwrap().to_owned()
    }
}
