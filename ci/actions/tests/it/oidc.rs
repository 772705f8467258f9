//! ID tokens, verified as a relying party does.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ci_engine::NewRun;
use ci_engine::rules::RuleChange;
use ci_protocol::extension::ID_TOKEN_PATH;
use ci_testkit::{Harness, SHA};
use domain::AccountId;
use domain::name_bindings::{Kind, Name, Source};
use platform_testkit::Request;
use rsa::{BoxedUint, Pkcs1v15Sign};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::ci_actions::support::{Job, assert_contains, is_installed, start, workflow};

const KEY_KIND: &str = "ci.oidc_key";
const PERMISSION: &str = "permissions: {id-token: write}";

/// Returns the claims of a new token, after checking it with another library than the one that signs.
async fn claims(h: &Harness, job: &Job, query: &str) -> Value {
    let token = job.get(&format!("{ID_TOKEN_PATH}{query}")).await.json()["value"]
        .as_str()
        .unwrap()
        .to_owned();
    let (signed, signature) = token.rsplit_once('.').unwrap();
    let part = |index| {
        serde_json::from_slice::<Value>(
            &BASE64
                .decode(signed.split('.').nth(index).unwrap())
                .unwrap(),
        )
        .unwrap()
    };
    let (head, claims) = (part(0), part(1));
    let get = async |url: &str| {
        h.forge
            .get(
                url.strip_prefix(&format!("http://{}", h.forge.address))
                    .unwrap(),
            )
            .await
            .json()
    };
    let discovery = get(&format!(
        "{}/.well-known/openid-configuration",
        claims["iss"].as_str().unwrap()
    ))
    .await;
    let key = &get(discovery["jwks_uri"].as_str().unwrap()).await["keys"][0];
    assert_eq!(
        [&discovery["issuer"], &key["kid"], &key["alg"]],
        [&claims["iss"], &head["kid"], &head["alg"]]
    );
    let number = |name: &str| {
        BoxedUint::from_be_slice_vartime(&BASE64.decode(key[name].as_str().unwrap()).unwrap())
    };
    let key = rsa::PublicKey::new(number("n"), number("e")).unwrap();
    key.verify(
        Pkcs1v15Sign::new::<Sha256>(),
        &Sha256::digest(signed),
        &BASE64.decode(signature).unwrap(),
    )
    .unwrap();
    for name in claims.as_object().unwrap().keys() {
        assert!(
            discovery["claims_supported"]
                .as_array()
                .unwrap()
                .contains(&json!(name)),
            "{name}"
        );
    }
    claims
}

#[tokio::test]
#[ignore = "long: unoptimised code takes ten seconds or more to generate an RSA key"]
async fn two_frontends_generate_one_key_and_store_it_encrypted() {
    let h = start("").await;
    let second = h.forge.add_frontend("second").await;
    let keys = |address| Request::get("/api/actions/oidc/.well-known/jwks").send(address);
    let (one, other) = tokio::join!(keys(h.forge.address), keys(second.http));
    assert_eq!(one.json(), other.json());
    claims(&h, &Job::start(&h, PERMISSION).await, "").await;
    let secrets = &h.engine.state.forge.secrets;
    assert!(secrets.load(KEY_KIND, 0).await.unwrap().is_some());
}

/// Checks that the claims have the id of an account whose name was another's, and then frees the name.
async fn check_name_of_a_former_account(h: &Harness, job: &Job) {
    let name = Name::of_site(Kind::IdToken, "alice");
    let former = Source {
        id: 7,
        owner: AccountId(7),
        description: String::new(),
    };
    h.engine.db.execute(name.bind(&former)).await.unwrap();
    let token = claims(h, job, "").await;
    for name in [
        "sub",
        "repository",
        "repository_owner",
        "workflow_ref",
        "job_workflow_ref",
    ] {
        assert_contains(
            token[name].as_str().unwrap(),
            &format!("alice@{}", h.alice.id),
        );
    }
    h.engine.db.execute(name.release()).await.unwrap();
}

#[tokio::test]
async fn a_job_with_the_permission_gets_a_token_that_the_published_key_verifies() {
    if !is_installed("openssl") {
        return;
    }
    let h = start("").await;
    let job = Job::start(&h, PERMISSION).await;
    let script =
        "openssl genrsa 2048 2>/dev/null | openssl pkcs8 -topk8 -nocrypt | grep -v KEY- | tr +/ -_";
    let key = job.shell(script).await.replace(['\n', '='], "");
    let store = h.engine.state.forge.secrets.store(KEY_KIND, 0, &key).await;
    h.engine.db.execute(store.unwrap()).await.unwrap();
    let token = claims(&h, &job, "").await;
    let expected = json!({
        "sub": "repo:alice/app:ref:refs/heads/main",
        "aud": format!("http://{}/alice", h.forge.address),
        "exp": h.engine.db.now().seconds() + 300,
        "actor": "alice",
        "sha": SHA,
        "repository_id": h.repository.key.to_string(),
        "repository_visibility": "private",
        "job_workflow_ref": "alice/app/.github/workflows/ci.yml@refs/heads/main",
        "workflow_ref": "alice/app/.github/workflows/ci.yml@refs/heads/main",
        "environment": null,
    });
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(&token[name], value, "{name}");
    }
    let other = claims(&h, &job, "&audience=api%3A%2F%2Fvault").await;
    assert_eq!(other["aud"], "api://vault");
    assert_ne!(other["jti"], token["jti"]);

    let pull = |is_fork| NewRun {
        event: "pull_request_target".into(),
        is_fork,
        ..h.new_run(&workflow(PERMISSION))
    };
    let deployment = Job::start(&h, &format!("{PERMISSION}, environment: 'live:eu'")).await;
    assert_eq!(
        claims(&h, &deployment, "").await["sub"],
        "repo:alice/app:environment:live%3Aeu"
    );
    assert_eq!(
        claims(&h, &Job::of(&h, pull(false)).await, "").await["sub"],
        "repo:alice/app:pull_request"
    );

    check_name_of_a_former_account(&h, &job).await;
    assert_eq!(claims(&h, &job, "").await["sub"], expected["sub"]);

    let save = RuleChange::SubjectIds(Some(true)).save(h.alice.id.0);
    h.engine.db.execute(save).await.unwrap();
    let (owner, key) = (h.alice.id, h.repository.key);
    let subject = format!("repo:alice@{owner}/app@{key}:ref:refs/heads/main");
    assert_eq!(claims(&h, &job, "").await["sub"], subject);

    for refused in [Job::start(&h, "").await, Job::of(&h, pull(true)).await] {
        assert_contains(&refused.get(ID_TOKEN_PATH).await.text(), "id-token: write");
    }
    assert_eq!(
        job.get(&format!("{ID_TOKEN_PATH}&audience={}", "a".repeat(2000)))
            .await
            .status,
        400
    );
    assert_eq!(h.forge.get(ID_TOKEN_PATH).await.status, 401);
}
