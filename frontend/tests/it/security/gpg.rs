use std::path::Path;

use platform_testkit::gpg::Gpg;
use platform_testkit::{Browser, Request, Response, TestForge};
use serde_json::{Value, json};

use crate::content::{API, forge_with_sample};
use crate::git::git;
use crate::revisions::{get_json, mirror, write_object};
use crate::security::{between, events};
use crate::site;

const KEYS: &str = "/api/v1/user/gpg_keys";
const PAGE: &str = "/user/settings/keys";
const ADD: &str = "/user/settings/keys/gpg";

async fn post(forge: &TestForge, user: &str, path: &str, body: Value) -> Response {
    forge
        .send(Request::new("POST", path).by(user).json(&body))
        .await
}

async fn add(forge: &TestForge, user: &str, key: &str, signature: &str) -> Response {
    let body = json!({"armored_public_key": key, "armored_signature": signature});
    post(forge, user, KEYS, body).await
}

async fn sign_token(forge: &TestForge, user: &str, gpg: &Gpg, key: &str) -> String {
    let token = forge.send(Request::get("/api/v1/user/gpg_key_token").by(user));
    gpg.sign(key, &format!("{}\n", token.await.text()), &[])
}

async fn git_signing(gpg: &Gpg, key: &str, work: &Path, command: &[&str]) {
    let program = format!("gpg.program={}", gpg.program().display());
    let key = format!("user.signingKey={key}!");
    git(work, &[&["-c", &program, "-c", &key], command].concat()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn a_signature_is_verified_by_a_key_of_the_account_with_the_committers_address() {
    let Some(gpg) = Gpg::new() else { return };
    let (forge, work) = forge_with_sample(false).await;
    // The commits have the committer `committer@example.org`.
    forge.user("committer").await;
    let rsa = gpg.generate("C <committer@example.org>", "rsa2048");
    let primary = gpg.generate("C <COMMITTER@example.org>", "ed25519");
    let subkey = gpg.create(&["--quick-add-key", &primary, "ed25519", "sign"]);
    let foreign = gpg.generate("alice@example.org", "ed25519");
    gpg.run(&["--quick-add-uid", &foreign, "committer@example.org"], "");
    let unlisted = gpg.generate("committer@noreply.localhost", "ed25519");
    for (user, key) in [
        ("committer", &rsa),
        ("committer", &primary),
        ("alice", &foreign),
        ("committer", &unlisted),
    ] {
        assert_eq!(add(&forge, user, &gpg.export(key), "").await.status, 201);
    }
    for (name, key) in [
        ("rsa", &rsa),
        ("subkey", &subkey),
        ("foreign", &foreign),
        ("unlisted", &unlisted),
    ] {
        git_signing(
            &gpg,
            key,
            &work,
            &["commit", "-q", "-S", "--allow-empty", "-mx"],
        )
        .await;
        git_signing(
            &gpg,
            key,
            &work,
            &["tag", "-s", "-mx", &format!("{name}-tag")],
        )
        .await;
        git(&work, &["branch", name]).await;
    }
    let altered = git(&work, &["cat-file", "commit", "rsa"]).await + " altered\n";
    git(
        &work,
        &[
            "branch",
            "altered",
            &write_object(&work, "commit", &altered).await,
        ],
    )
    .await;
    mirror(&forge, &work).await;

    let verification = async |name: &str| {
        get_json(&forge, &format!("git/commits/{name}")).await["commit"]["verification"].clone()
    };
    for (name, reason) in [
        ("rsa", format!("committer / {}", &rsa[24..])),
        ("subkey", format!("committer / {}", &subkey[24..])),
        ("foreign", "gpg.error.no_gpg_keys_found".to_owned()),
        ("unlisted", "gpg.error.no_gpg_keys_found".to_owned()),
        ("altered", "gpg.error.probable_bad_signature".to_owned()),
    ] {
        let found = verification(name).await;
        assert_eq!(found["reason"], reason, "{name}");
        assert_eq!(found["verified"], reason.starts_with("committer"), "{name}");
        let page = forge
            .get(&format!("/alice/project/commit/{name}"))
            .await
            .text();
        assert_eq!(
            page.contains("Verified"),
            found["verified"] == true,
            "{name}"
        );
        if name != "altered" {
            let tag = get_json(&forge, &format!("git/tags/{name}-tag")).await;
            assert_eq!(tag["verification"]["reason"], reason, "{name}");
        }
    }

    // A proof of possession extends a key to all addresses of the account, until it is removed.
    let signature = sign_token(&forge, "committer", &gpg, &unlisted).await;
    let body = json!({"key_id": &unlisted[24..], "armored_signature": signature});
    let proved = post(&forge, "committer", "/api/v1/user/gpg_key_verify", body).await;
    assert_eq!(proved.status, 201, "{}", proved.text());
    assert_eq!(verification("unlisted").await["verified"], true);
    let remove = Request::new("DELETE", &format!("{KEYS}/{}", proved.json()["id"]));
    assert_eq!(forge.send(remove.by("committer")).await.status, 204);
    assert_eq!(verification("unlisted").await["verified"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_push_is_verified_by_the_pushers_key() {
    let Some(gpg) = Gpg::new() else { return };
    let (forge, work) = forge_with_sample(false).await;
    let id = gpg.generate("alice@example.org", "ed25519");
    assert_eq!(add(&forge, "alice", &gpg.export(&id), "").await.status, 201);
    let url = forge.url("alice", "alice/project.git");
    git_signing(
        &gpg,
        &id,
        &work,
        &["push", "-q", "--signed", &url, "main:refs/heads/signed"],
    )
    .await;
    let certificates = Request::get(&format!("{API}/push_certificates")).by("alice");
    let certificate = &forge.send(certificates).await.json()[0];
    assert_eq!(certificate["signer"], "alice");
    assert_eq!(certificate["key_fingerprint"], id);
}

#[tokio::test]
async fn rest_adds_updates_and_lists_keys_as_gitea_does() {
    let Some(gpg) = Gpg::new() else { return };
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    forge.user("bob").await;
    let id = gpg.generate("Alice <alice@example.org>", "ed25519");
    let key = add(&forge, "alice", &gpg.export(&id), "").await.json();
    assert_eq!(key["key_id"], id[24..]);
    assert_eq!(
        key["emails"],
        json!([{"email": "alice@example.org", "verified": true}])
    );
    assert_eq!(
        (&key["can_sign"], &key["verified"]),
        (&json!(true), &json!(false))
    );
    assert_eq!(key["expires_at"], "0001-01-01T00:00:00Z");

    let private = gpg.run(&["--armor", "--export-secret-keys", &id], "");
    let of_alice = sign_token(&forge, "alice", &gpg, &id).await;
    for (user, text, signature, status, message) in [
        ("alice", gpg.export(&id), "", 422, "already added"),
        ("alice", private, "", 422, "private key"),
        ("alice", "\0".to_owned(), "", 422, "not a complete OpenPGP"),
        ("bob", gpg.export(&id), "", 404, "none of your verified"),
        ("bob", gpg.export(&id), of_alice.as_str(), 422, "not valid"),
    ] {
        let refused = add(&forge, user, &text, signature).await;
        assert_eq!(refused.status, status, "{message}");
        assert!(refused.message().contains(message), "{}", refused.text());
    }
    let path = format!("{KEYS}/{}", key["id"]);
    let read_only = forge.token(&alice, &["read:user"]).await;
    for (request, status) in [
        (Request::get(&path).by("bob"), 404),
        (Request::new("DELETE", &path).by("bob"), 404),
        (Request::new("DELETE", &path).token(&read_only), 403),
        (Request::get(&path).token(&read_only), 200),
    ] {
        assert_eq!(forge.send(request).await.status, status);
    }

    gpg.create(&["--quick-add-key", &id, "cv25519", "encr"]);
    let updated = add(&forge, "alice", &gpg.export(&id), "").await.json();
    assert_eq!(updated["id"], key["id"]);
    assert_eq!(updated["subkeys"][0]["primary_key_id"], key["key_id"]);
    let listed = forge.get("/api/v1/users/alice/gpg_keys").await;
    assert_eq!(listed.json(), json!([updated]));
    assert_eq!(listed.header("x-total-count"), Some("1"));
    let beyond = forge.get("/api/v1/users/alice/gpg_keys?page=2").await;
    assert_eq!(beyond.json(), json!([]));
    let served = forge.get("/alice.gpg").await.text();
    assert!(
        gpg.run(&["--with-colons", "--show-keys"], &served)
            .contains(&id)
    );
    for action in ["gpg_key.create", "gpg_key.update"] {
        assert_eq!(events(&forge, action).await, [format!("alice: {id}")]);
    }

    forge.forge.accounts.delete(&alice, true).await.unwrap();
    assert_eq!(forge.forge.gpg_keys.list(alice.id).await.unwrap(), []);
}

#[tokio::test]
async fn the_page_asks_for_a_proof_and_never_repeats_a_private_key() {
    let Some(gpg) = Gpg::new() else { return };
    let forge = site::start().await;
    forge.user("alice").await;
    let browser = Browser::sign_in(&forge, "alice").await;
    let id = gpg.generate("Other <a&b@example.com>", "ed25519");
    let private = gpg.run(&["--armor", "--export-secret-keys", &id], "");
    let refused = browser.submit(PAGE, ADD, &[("key", &private)]).await;
    assert!(refused.status == 422 && !refused.text().contains(private.lines().nth(3).unwrap()));

    let key = gpg.export(&id).replace('\n', "\r\n");
    let asked = browser.submit(PAGE, ADD, &[("key", &key)]).await.text();
    assert!(asked.contains(&key));
    let proof =
        |page: &str, key: &str| gpg.sign(key, &format!("{}\n", between(page, "echo ", " ")), &[]);
    let added = browser
        .post(ADD, &[("key", &key), ("signature", &proof(&asked, &id))])
        .await;
    let page = browser.follow(&added).await;
    assert!(
        page.contains("a&amp;b@example.com") && page.contains(">Verified<"),
        "{page}"
    );
    browser.submit(PAGE, &format!("{ADD}/remove"), &[]).await;

    let own = gpg.generate("alice@example.org", "ed25519");
    let added = browser
        .submit(PAGE, ADD, &[("key", &gpg.export(&own))])
        .await;
    let page = browser.follow(&added).await;
    assert!(!page.contains(&id[24..]) && !page.contains(">Verified<"));
    let action = format!("{ADD}/verify");
    assert_eq!(
        browser.get(&format!("{action}?key_id=;true")).await.status,
        404
    );
    let path = format!("{action}?key_id={}", &own[24..]);
    let form = browser.page(&path).await;
    for (key, status) in [(&id, 422), (&own, 303)] {
        let response = browser
            .submit(&path, &action, &[("signature", &proof(&form, key))])
            .await;
        assert_eq!(response.status, status);
    }
    assert!(browser.page(PAGE).await.contains(">Verified<"));
}
