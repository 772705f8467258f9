//! Builds without a stored secret: exchanged ID tokens, and the tokens of jobs.

use std::time::Duration;

use domain::Scopes;
use domain::permissions::JobPermission;
use domain::repositories::NewRepository;
use domain::tokens::{JobGrant, Level};
use frontend_core::id_token::IdTokenSigner;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, Response, TestForge};
use registry_core::{Config, Registry, RegistryModule};
use registry_protocol::{PackageServer, ProtocolModule};
use registry_testkit::harness::expect;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_upstream::{UpstreamModule, Upstreams};
use serde_json::{Value, json};

const RULES: &str = "registry/trusted-publishers/alice";

/// Stands in for the CI module, with the columns that the registry reads.
#[derive(Debug)]
struct CiTables;

impl frontend_core::Module for CiTables {
    fn schema(&self) -> Option<platform_db::Schema> {
        Some(platform_db::Schema {
            module: "runs",
            migrations: &[
                (
                    "jobs",
                    "CREATE TABLE ci_jobs (id BIGINT NOT NULL PRIMARY KEY, run_id BIGINT)",
                ),
                (
                    "runs",
                    "CREATE TABLE ci_runs (id BIGINT NOT NULL PRIMARY KEY, is_fork BIGINT)",
                ),
            ],
        })
    }
}

struct Site {
    forge: TestForge,
    /// The frontend's services, which can decrypt the signer's key.
    keys: domain::Forge,
    users: [domain::User; 2],
    outside: StaticUpstream,
    signer: IdTokenSigner,
}

fn with(mut base: Value, changes: &Value) -> Value {
    base.as_object_mut()
        .unwrap()
        .extend(changes.as_object().unwrap().clone());
    base
}

impl Site {
    async fn start() -> Self {
        let (sender, started) = std::sync::mpsc::sync_channel(1);
        let builder = TestForge::builder().modules(move |state| {
            sender.try_send(state.forge.clone()).ok();
            let registry = Registry::new(state, Config::default());
            let http = HttpClient::new(&OutboundConfig {
                allow: "127.0.0.1/32".parse().unwrap(),
                ..OutboundConfig::default()
            })
            .unwrap();
            let upstreams = Upstreams::new(&registry, http.clone());
            let server = PackageServer::new(&upstreams, registry_systems::ALL);
            vec![
                Box::new(CiTables),
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(ProtocolModule::new(&server)),
                Box::new(registry_management::RegistriesModule::new(&server)),
                Box::new(registry_trust::TrustModule::new(&server, http)),
            ]
        });
        let forge = Box::pin(builder.start()).await;
        let users = [forge.user("alice").await, forge.user("bob").await];
        Self {
            forge,
            keys: started.try_recv().unwrap(),
            users,
            outside: StaticUpstream::start().await,
            signer: IdTokenSigner::new("test.issuer"),
        }
    }

    async fn api(&self, method: &str, path: &str, body: &Value) -> Response {
        self.forge
            .send(
                Request::new(method, &format!("/api/v1/{path}"))
                    .by("alice")
                    .json(body),
            )
            .await
    }

    async fn add_rule(&self, changes: &Value) -> Response {
        let url = &self.outside.url;
        self.outside.put(
            "/.well-known/openid-configuration",
            json!({"issuer": url, "jwks_uri": format!("{url}/keys")}).to_string(),
        );
        self.outside.put(
            "/keys",
            self.signer.key_set(&self.keys).await.unwrap().to_string(),
        );
        let rule = json!({"issuer": url, "claims": {"repository": "acme/*"}, "packages": ["generic/tool"], "publish": true});
        self.api("POST", RULES, &with(rule, changes)).await
    }

    async fn id_token(&self, changes: &Value) -> String {
        let (db, audience) = (
            &self.forge.forge.db,
            self.forge.get("/_/oidc/audience").await.json(),
        );
        let claims = json!({"iss": self.outside.url, "aud": audience["audience"], "jti": db.new_id(),
            "iat": db.now().seconds(), "exp": db.now().seconds() + 900, "repository": "acme/app", "repository_owner_id": "7"});
        self.signer
            .sign(&self.keys, &with(claims, changes))
            .await
            .unwrap()
    }

    async fn mint(&self, token: &str) -> Response {
        self.forge
            .send(Request::new("POST", "/_/oidc/mint-token").json(&json!({"token": token})))
            .await
    }

    async fn succeeds(&self, token: &str, method: &str, path: &str) -> bool {
        let response = self
            .forge
            .send(
                Request::new(method, path)
                    .token(token)
                    .body("text/plain", "x"),
            )
            .await;
        assert!(response.status < 500, "{}", response.text());
        response.status < 300
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_that_is_too_wide_is_refused() {
    let site = Site::start().await;
    for wide in [
        json!({"claims": {"ref": "main"}}),
        json!({"claims": {"sub": "repo:acme*"}}),
        json!({"claims": {"sub": "organization:*"}}),
        json!({"claims": {"sub": "organization:acme*"}}),
        json!({"claims": {"sub": "system:serviceaccount:*"}}),
        json!({"packages": []}),
        json!({"packages": ["other"]}),
        json!({"issuer": "http://issuer.invalid"}),
    ] {
        expect(422, site.add_rule(&wide).await);
    }
    let narrow = json!({"claims": {"sub": "organization:acme:pipeline:app:*"}});
    expect(201, site.add_rule(&narrow).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_learns_which_claim_differs_and_can_burn_its_token() {
    let site = Site::start().await;
    let claims = json!({"repository": "acme/app", "environment": "release"});
    expect(201, site.add_rule(&json!({"claims": claims})).await);
    let mint = async |changes: Value| site.mint(&site.id_token(&changes).await).await;
    for (changes, cause) in [
        (json!({"environment": "test"}), "environment"),
        (
            json!({"environment": "release", "event_name": "issues"}),
            "event_name",
        ),
        (
            json!({"repository": "other/app"}),
            "no trusted publisher matches",
        ),
    ] {
        let text = expect(403, mint(changes).await).text();
        assert!(text.contains(cause) && !text.contains("release"), "{text}");
    }
    let npm = Request::new("POST", "/-/npm/v1/oidc/token/exchange/package/lib");
    assert!(
        expect(403, site.forge.send(npm).await)
            .text()
            .contains("--registry")
    );

    let minted = expect(200, mint(json!({"environment": "Release"})).await).json();
    let personal = site.forge.token(&site.users[0], &["write:package"]).await;
    let (exchanged, file) = (
        minted["token"].as_str().unwrap(),
        "/api/packages/alice/generic/tool/1/a",
    );
    assert!(site.succeeds(exchanged, "PUT", file).await);
    for (token, stays_valid) in [
        (exchanged, false),
        (personal.as_str(), true),
        ("other", false),
    ] {
        let burn = Request::new("POST", "/_/oidc/burn-token").json(&json!({"token": token}));
        expect(202, site.forge.send(burn).await);
        assert_eq!(site.succeeds(token, "GET", file).await, stays_valid);
    }
}

/// Personal tokens and trusted publishers have the same scopes.
#[test]
fn a_scope_covers_the_names_that_its_type_treats_as_one() {
    let words = "my-tool my_tool my.tool my__tool My-Tool My_Tool mytool my-tools";
    let shapes = [
        "#",
        "acme/#",
        "acme.#",
        "acme:#",
        "acme/#/aws",
        "example.org/#",
    ];
    for format in crate::registry_management::harness::ALL.iter() {
        let kind = format.name();
        let names = shapes
            .iter()
            .flat_map(|shape| words.split(' ').map(move |word| shape.replace('#', word)));
        let names =
            Vec::from_iter(names.filter_map(|it| Some((format.canonical_name(&it).ok()?, it))));
        assert!(names.len() > 1, "{kind}");
        // Cargo stores a name as it is written, and refuses a second crate that differs only in these.
        let identity = |stored: &str| match kind {
            "cargo" => stored.to_lowercase().replace('_', "-"),
            _ => stored.to_lowercase(),
        };
        for (meant, written) in &names {
            let only = format!("package-only:{kind}/alice/{written}");
            let scopes = Scopes::parse(["write:package", only.as_str()]).unwrap();
            for (stored, _) in &names {
                let is_covered = scopes.cover_package(kind, "alice", stored);
                assert_eq!(
                    is_covered,
                    identity(stored) == identity(meant),
                    "{only}: {stored}"
                );
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_token_gives_one_narrow_token_while_its_rule_exists() {
    let (site, none) = (Site::start().await, json!({}));
    let (rule, id_token) = (
        expect(201, site.add_rule(&none).await).json(),
        site.id_token(&none).await,
    );
    let minted = expect(200, site.mint(&id_token).await).json();
    let (token, file) = (
        minted["token"].as_str().unwrap(),
        "/api/packages/alice/generic/tool/1/a",
    );
    assert!(site.succeeds(token, "PUT", file).await && site.succeeds(token, "GET", file).await);
    for (method, path) in [
        ("DELETE", file),
        ("PUT", &file.replace("tool", "other")),
        ("GET", &format!("/api/v1/{RULES}")),
    ] {
        assert!(!site.succeeds(token, method, path).await, "{method} {path}");
    }

    assert!(
        expect(403, site.mint(&id_token).await)
            .text()
            .contains("used before")
    );
    let forged = format!(
        "{}.{}",
        site.id_token(&none).await.rsplit_once('.').unwrap().0,
        id_token.rsplit_once('.').unwrap().1
    );
    expect(403, site.mint(&forged).await);
    let wrong = json!({"aud": "pypi", "exp": 1, "iat": 1, "nbf": 1e11, "iss": "other", "repository": "acme2/app",
        "repository_owner_id": "8", "event_name": "pull_request_target"});
    for (name, value) in wrong.as_object().unwrap() {
        assert_eq!(
            site.mint(&site.id_token(&json!({name: value})).await)
                .await
                .status,
            403,
            "{name}"
        );
    }

    expect(
        204,
        site.api("DELETE", &format!("{RULES}/{}", rule["id"]), &none)
            .await,
    );
    assert!(!site.succeeds(token, "GET", file).await);
    expect(201, site.add_rule(&json!({"publish": false})).await);
    let minted = expect(200, site.mint(&site.id_token(&none).await).await).json();
    let reader = minted["token"].as_str().unwrap();
    assert!(
        site.succeeds(reader, "GET", file).await
            && !site.succeeds(reader, "PUT", &format!("{file}2")).await
    );
    site.forge
        .forge
        .db
        .execute(sql!(
            "UPDATE trusted_publishers SET creator_id = $1",
            site.users[1].id
        ))
        .await
        .unwrap();
    assert!(
        expect(403, site.mint(&site.id_token(&none).await).await)
            .text()
            .contains("no longer")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_reads_the_registries_of_its_own_owner_if_it_may_read_packages() {
    let site = Site::start().await;
    let forge = &site.forge.forge;
    site.outside.put("/tool/1/a", "x");
    for (name, username) in [("up", ""), ("vendor", "customer")] {
        let remote = json!({"name": name, "type": "generic", "kind": "remote", "url": site.outside.url, "username": username});
        expect(
            201,
            site.api("POST", "registry/registries/alice", &remote).await,
        );
    }
    // Job 1 belongs to a push, and job 4 to the run of a fork.
    let runs = vec![
        sql!("INSERT INTO ci_jobs (id, run_id) VALUES (1, 1), (4, 2)"),
        sql!("INSERT INTO ci_runs (id, is_fork) VALUES (1, 0), (2, 1)"),
    ];
    forge.db.execute(runs).await.unwrap();
    let read = [(JobPermission::Packages, Level::Read)];
    for (id, owner, permissions, allowed) in [
        (1, 0, &read[..], "up vendor"),
        (2, 0, &[], ""),
        (3, 1, &read, ""),
        (4, 0, &read, "up"),
    ] {
        let new = NewRepository {
            name: &format!("app{id}"),
            ..Default::default()
        };
        let repository = forge
            .repositories
            .create((&site.users[owner]).into(), new)
            .await
            .unwrap();
        let (secret, statements) = forge.tokens.create_for_job(
            id,
            JobGrant::new(&repository, permissions),
            forge.db.now().plus(Duration::from_secs(900)),
        );
        forge.db.execute(Vec::from(statements)).await.unwrap();
        for name in ["up", "vendor"] {
            let file = format!("/api/registries/alice/{name}/tool/1/a");
            let is_served = site.succeeds(secret.reveal(), "GET", &file).await;
            assert_eq!(is_served, allowed.contains(name), "job {id}, {name}");
        }
    }
}
