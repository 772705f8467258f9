//! Token authentication and permissions.

use domain::permissions::JobPermission;
use domain::tokens::{JobGrant, Level};
use domain::two_factor::TotpSeed;
use platform_testkit::{PASSWORD, Request};
use serde_json::json;

use crate::registry_oci::harness::{Expect, HOUR, Harness};
use crate::registry_oci::image::Image;

const APP: &str = "alice/app";

#[tokio::test]
async fn a_client_is_challenged_and_logs_in() {
    let h = Harness::start().await;
    let challenge = r#"Bearer realm="http://forge.example/v2/token",service="container_registry""#;
    let ping = h.anonymous.get("/v2/").await.fails(401, "UNAUTHORIZED");
    assert_eq!(ping.header("www-authenticate"), Some(challenge));
    assert_eq!(
        ping.header("docker-distribution-api-version"),
        Some("registry/2.0")
    );
    let push = h
        .anonymous
        .call("POST", "/v2/alice/app/blobs/uploads/")
        .await
        .ok(401);
    let with_scope = format!(r#"{challenge},scope="repository:alice/app:pull,push""#);
    assert_eq!(push.header("www-authenticate"), Some(&*with_scope));

    let token = h.alice.bearer.as_deref().unwrap();
    let get = || Request::get("/v2/token?scope=repository:alice/app:pull,push");
    let post = |form: String| {
        Request::new("POST", "/v2/token").body("application/x-www-form-urlencoded", form)
    };
    for request in [
        get().by("alice"),
        get().basic("alice", token),
        post(format!(
            "grant_type=password&username=alice&password={PASSWORD}"
        )),
        post(format!("grant_type=refresh_token&refresh_token={token}")),
    ] {
        let issued = h.anonymous.send(request).await.ok(200).json();
        let client = h
            .anonymous
            .with_token(issued["access_token"].as_str().unwrap());
        client.get("/v2/").await.ok(200);
        client.start_upload(APP).await;
        client.get("/api/v1/user").await.ok(401);
    }
    h.anonymous
        .send(get().basic("alice", "wrong"))
        .await
        .fails(401, "UNAUTHORIZED");
    h.anonymous
        .send(post("grant_type=magic".to_owned()))
        .await
        .fails(400, "UNSUPPORTED");
    h.anonymous
        .send(Request::get("/v2/").by("alice"))
        .await
        .ok(200);
}

#[tokio::test]
async fn a_hidden_image_looks_like_a_missing_one() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.push(APP, "v1", &image).await;
    let guest = h.anonymous.login("").await;
    let layer = crate::registry_oci::image::sha256("layer");
    for path in [
        "manifests/v1",
        "manifests/v2",
        "tags/list",
        &format!("blobs/{layer}"),
        &format!("referrers/{layer}"),
    ] {
        for (client, status, code) in [(&h.bob, 404, "NAME_UNKNOWN"), (&guest, 401, "UNAUTHORIZED")]
        {
            let hidden = client
                .get(&format!("/v2/{APP}/{path}"))
                .await
                .fails(status, code);
            for missing in ["alice/missing", "nobody/app"] {
                assert_eq!(
                    client
                        .get(&format!("/v2/{missing}/{path}"))
                        .await
                        .ok(status)
                        .body,
                    hidden.body
                );
            }
        }
    }
    h.alice.set_visibility(APP, "internal").await;
    h.bob.assert_pulls(APP, "v1", &image).await;
    guest.manifest("GET", APP, "v1").await.ok(401);
    h.alice.set_visibility(APP, "public").await;
    guest.assert_pulls(APP, "v1", &image).await;
    h.anonymous.assert_pulls(APP, "v1", &image).await;
    for name in [APP, "alice/missing", "nobody/app"] {
        h.bob
            .put_manifest(name, "v2", &image)
            .await
            .fails(403, "DENIED");
        h.bob
            .manifest("DELETE", name, "v1")
            .await
            .fails(403, "DENIED");
        guest
            .put_manifest(name, "v2", &image)
            .await
            .fails(401, "UNAUTHORIZED");
    }
}

#[tokio::test]
async fn both_kinds_of_scope_limit_a_token() {
    let h = Harness::start().await;
    let image = Image::new("layer");
    h.alice.push(APP, "v1", &image).await;
    // The scopes of the access token and of the registry token; the status of a pull and a push.
    let cases = [
        ("write:package", "repository:alice/app:pull,push", 200, 201),
        ("write:package", "repository:alice/app:pull", 200, 401),
        (
            "write:package",
            "repository:alice/other:pull,push",
            401,
            401,
        ),
        ("read:package", "repository:alice/app:pull,push", 200, 403),
        (
            "write:repository",
            "repository:alice/app:pull,push",
            403,
            403,
        ),
        (
            "all public-only",
            "repository:alice/app:pull,push",
            404,
            403,
        ),
    ];
    for (scopes, scope, pull, push) in cases {
        let token = h
            .forge
            .token(&h.alice_account, &scopes.split(' ').collect::<Vec<_>>())
            .await;
        let client = h
            .alice
            .with_token(&token)
            .login(&format!("scope={scope}"))
            .await;
        client.manifest("GET", APP, "v1").await.ok(pull);
        client.put_manifest(APP, "v1", &image).await.ok(push);
    }
}

#[tokio::test]
async fn a_registry_token_ends_with_its_credentials() {
    let h = Harness::start().await;
    h.forge.account("root", true).await;
    let (alice, bob) = (h.alice.login("").await, h.bob.login("").await);
    let forged = alice.with_token(
        &alice
            .bearer
            .as_deref()
            .unwrap()
            .replacen("oci.e", "oci.f", 1),
    );
    forged.get("/v2/").await.fails(401, "UNAUTHORIZED");

    alice.get("/v2/").await.ok(200);
    h.anonymous
        .send(Request::new("DELETE", "/api/v1/users/alice/tokens/0").by("alice"))
        .await
        .ok(204);
    alice.get("/v2/").await.fails(401, "UNAUTHORIZED");

    bob.get("/v2/").await.ok(200);
    h.clock.advance(HOUR);
    bob.get("/v2/").await.fails(401, "UNAUTHORIZED");

    let bob = h.bob.login("").await;
    let disable = Request::new("PATCH", "/api/v1/admin/users/bob").by("root");
    h.anonymous
        .send(disable.json(&json!({"active": false})))
        .await
        .ok(200);
    bob.get("/v2/").await.fails(401, "UNAUTHORIZED");
}

#[tokio::test]
async fn two_factor_authentication_ends_logins_by_password() {
    let h = Harness::start().await;
    let by_password = || Request::get("/v2/token").by("alice");
    let issued = h.anonymous.send(by_password()).await.ok(200).json();
    let earlier = h.anonymous.with_token(issued["token"].as_str().unwrap());

    let forge = h.forge.frontend().forge();
    let seed = TotpSeed::generate(&*forge.db.runtime().random);
    let code = seed.code_at(forge.db.now());
    let enabled = forge
        .two_factor
        .enable(&h.alice_account, &seed, &code, None);
    enabled.await.unwrap();

    earlier.get("/v2/").await.fails(401, "UNAUTHORIZED");
    let refused = h.anonymous.send(by_password()).await.ok(401);
    assert!(refused.text().contains("use an access token"));
    h.alice.login("").await.get("/v2/").await.ok(200);
}

#[tokio::test]
async fn a_job_finds_the_blobs_of_the_new_image_that_it_pushes() {
    let h = Harness::start().await;
    let create = Request::new("POST", "/api/v1/user/repos").json(&json!({"name": "app"}));
    h.alice.send(create).await.ok(201);
    let forge = &h.forge.forge;
    let repository = forge
        .repositories
        .find("alice", "app")
        .await
        .unwrap()
        .unwrap();
    let mut jobs = Vec::new();
    for (id, level) in [(1, Level::Write), (2, Level::Read)] {
        let grant = JobGrant::new(&repository, &[(JobPermission::Packages, level)]);
        let (secret, statements) =
            forge
                .tokens
                .create_for_job(id, grant, forge.db.now().plus(HOUR));
        forge.db.execute(Vec::from(statements)).await.unwrap();
        jobs.push(h.anonymous.with_token(secret.reveal()));
    }
    let (writer, reader, image) = (&jobs[0], &jobs[1], Image::new("layer"));
    h.alice.push("alice/other", "1", &image).await;
    writer.upload_blobs(APP, &image).await;
    for (job, name, status) in [
        (writer, APP, 200),
        (reader, APP, 404),
        (writer, "alice/other", 404),
    ] {
        job.blob("HEAD", name, &image.blobs[0]).await.ok(status);
    }
    writer.put_manifest(APP, "1", &image).await.ok(201);
    reader.assert_pulls(APP, "1", &image).await;
}
