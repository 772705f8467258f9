//! Shared tests of an owner's own packages.

use futures_util::future::join_all;
use platform_db::sql;
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use super::{Fixture, Sample};
use crate::harness::{Formats, Harness, base, expect};

pub(super) const WORD: &str = "demo-lib";

/// Publishes as alice, and returns the download path and the content.
pub(super) async fn publish<F: Fixture>(
    h: &Harness,
    word: &str,
    number: &str,
    payload: &str,
) -> (String, Vec<u8>) {
    let Sample {
        request,
        download,
        content,
    } = F::sample(&base(F::TYPE), word, number, payload);
    let response = h.send(request).await;
    assert!(
        response.status < 300,
        "{} {}",
        response.status,
        response.text()
    );
    (download, content)
}

/// Returns the versions that `get` is offered. A refusal offers none.
pub(super) async fn offered_to<F: Fixture>(
    base: &str,
    word: &str,
    get: impl AsyncFn(&str) -> Response,
) -> Vec<String> {
    let index = get(&F::index(base, word)).await;
    match index.status {
        401 | 403 | 404 => Vec::new(),
        _ => F::offered(base, word, &expect(200, index), get).await,
    }
}

/// Returns the versions that alice is offered.
pub(super) async fn offered<F: Fixture>(h: &Harness, base: &str, word: &str) -> Vec<String> {
    offered_to::<F>(base, word, async |path| h.get(path).await).await
}

pub async fn versions_are_listed_in_order_and_fetched_whole_or_by_range<F: Fixture>(
    formats: Formats,
) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    publish::<F>(&h, WORD, "1.10.0", "ten").await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.10.0"]);
    let (download, content) = publish::<F>(&h, WORD, "1.9.0", "nine").await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.9.0", "1.10.0"]);
    assert_eq!(expect(200, h.get(&download).await).body, content);
    let range = h
        .send(Request::get(&download).header("Range", "bytes=3-9"))
        .await;
    assert_eq!(expect(206, range).body, content[3..10]);

    let path = F::index(&base, WORD);
    let index = expect(200, h.get(&path).await);
    let conditional = Request::get(&path).header("If-None-Match", index.header("etag").unwrap());
    expect(304, h.send(conditional).await);
    let other = h.forge.add_frontend("second").await;
    let from_other = Request::get(&path).token(&h.token).send(other.http).await;
    assert_eq!(
        from_other.body, index.body,
        "every frontend renders the same bytes"
    );

    h.server.registry.flush_downloads().await;
    assert_eq!(h.count("registry_versions WHERE downloads = 1").await, 1);
    assert_eq!(h.count("registry_downloads WHERE downloads = 1").await, 1);

    // A check of the file is a use, but no download.
    let forget = sql!("UPDATE registry_versions SET downloaded = NULL");
    h.server.registry.db.execute(forget).await.unwrap();
    expect(200, h.send(Request::new("HEAD", &download)).await);
    h.server.registry.flush_downloads().await;
    let used = "registry_versions WHERE downloaded > 0 AND downloads = 1";
    assert_eq!(h.count(used).await, 1);
}

pub async fn yanked_versions_are_not_offered_but_stay_downloadable<F: Fixture>(formats: Formats) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    publish::<F>(&h, WORD, "1.0.0", "good").await;
    let (download, content) = publish::<F>(&h, WORD, "2.0.0", "bad").await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0", "2.0.0"]);
    h.yank(
        (F::TYPE, &F::name(WORD)),
        &F::version("2.0.0"),
        "it \"breaks\" <things>",
    )
    .await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0"]);
    assert_eq!(expect(200, h.get(&download).await).body, content);
}

pub async fn deleted_versions_disappear_and_can_be_restored<F: Fixture>(formats: Formats) {
    let (h, base, name) = (Harness::start(formats).await, base(F::TYPE), F::name(WORD));
    publish::<F>(&h, WORD, "1.0.0", "kept").await;
    let (download, content) = publish::<F>(&h, WORD, "2.0.0", "deleted").await;
    assert_eq!(offered::<F>(&h, &base, WORD).await.len(), 2);
    let (package, version) = ((F::TYPE, name.as_str()), F::version("2.0.0"));
    expect(
        204,
        h.manage("DELETE", package, &format!("/{version}"), Value::Null)
            .await,
    );
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0"]);
    expect(404, h.get(&download).await);
    if !F::HAS_REPLACEABLE_FILES {
        h.assert_refused(
            F::sample(&base, WORD, "2.0.0", "other").request,
            409,
            "already exists",
        )
        .await;
    }

    expect(
        204,
        h.manage(
            "POST",
            package,
            &format!("/-/deleted/{version}/restore"),
            Value::Null,
        )
        .await,
    );
    assert_eq!(expect(200, h.get(&download).await).body, content);
    expect(
        200,
        h.manage(
            "PATCH",
            package,
            "/-/settings",
            json!({"immutable_tags": ["2.*"]}),
        )
        .await,
    );
    expect(
        409,
        h.manage("DELETE", package, &format!("/{version}"), Value::Null)
            .await,
    );
    expect(
        200,
        h.manage(
            "PATCH",
            package,
            "/-/settings",
            json!({"immutable_tags": []}),
        )
        .await,
    );
    expect(204, h.manage("DELETE", package, "", Value::Null).await);
    assert!(offered::<F>(&h, &base, WORD).await.is_empty());
}

pub async fn a_version_is_published_once<F: Fixture>(formats: Formats) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    let samples = ["a", "b", "c", "d"].map(|payload| F::sample(&base, WORD, "1.0.0", payload));
    let attempt = async |sample: Sample| {
        (
            h.send(sample.request).await.status,
            sample.download,
            sample.content,
        )
    };
    let mut outcomes = join_all(samples.map(attempt)).await;
    outcomes.sort();
    let statuses = Vec::from_iter(outcomes.iter().map(|(status, ..)| *status));
    assert!(
        statuses[0] < 300 && statuses[1..] == [409; 3],
        "{statuses:?}"
    );
    h.assert_refused(
        F::sample(&base, WORD, "1.0.0", "late").request,
        409,
        "already exists",
    )
    .await;
    let (_, download, content) = &outcomes[0];
    assert_eq!(&h.get(download).await.body, content);
}

pub async fn a_lost_file_says_so_and_is_repaired_by_publishing_it_again<F: Fixture>(
    formats: Formats,
) {
    let mut h = Harness::start(formats).await;
    let (download, content) = publish::<F>(&h, WORD, "1.0.0", "first").await;
    h.forge.lose(&content);
    h.forge.restart("empty").await;
    let lost = expect(500, h.get(&download).await);
    assert!(lost.text().contains("is lost"), "{}", lost.text());

    let send = async |payload| {
        let sample = F::sample(&base(F::TYPE), WORD, "1.0.0", payload);
        h.send(sample.request).await
    };
    expect(409, send("other").await);
    let repeated = send("first").await;
    let text = repeated.text();
    assert!(repeated.status < 300 || text.contains("repaired"), "{text}");
    assert_eq!(expect(200, h.get(&download).await).body, content);
}

pub async fn a_wrong_hash_or_a_similar_name_stores_nothing<F: Fixture>(formats: Formats) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    if let Some(request) = F::wrong_hash(&base) {
        h.assert_refused(request, 400, "checksum").await;
    }
    publish::<F>(&h, WORD, "1.0.0", "first").await;
    if let Some(word) = F::similar_word() {
        h.assert_refused(
            F::sample(&base, word, "2.0.0", "second").request,
            409,
            "differs only",
        )
        .await;
    }
    assert_eq!(h.count("registry_packages").await, 1);
}

pub async fn publishing_needs_the_right_token<F: Fixture>(formats: Formats) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    let request = || F::sample(&base, WORD, "1.0.0", "content").request;
    let challenge = expect(401, h.forge.send(request()).await);
    assert!(challenge.header("www-authenticate").is_some());
    expect(
        401,
        h.forge
            .send(request().token(&format!("dft_{}", "0".repeat(40))))
            .await,
    );
    expect(403, h.forge.send(request().by("bob")).await);
    let only = |name: &str| format!("package-only:{}/alice/{}", F::TYPE, F::name(name));
    for scopes in [
        &["read:package"][..],
        &["write:package", "package-only:container"],
        &["write:package", &only("other")],
    ] {
        let token = h.forge.token(&h.alice, scopes).await;
        expect(403, h.forge.send(request().token(&token)).await);
    }
    assert_eq!(h.count("blobs").await, 0);

    let token = h
        .forge
        .token(&h.alice, &["write:package", &only(WORD)])
        .await;
    assert!(h.forge.send(request().token(&token)).await.status < 300);
    publish::<F>(&h, "other", "1.0.0", "content").await;
    let get = async |path: &str| h.forge.send(Request::get(path).token(&token)).await;
    assert_eq!(offered_to::<F>(&base, WORD, get).await, ["1.0.0"]);
    assert!(offered_to::<F>(&base, "other", get).await.is_empty());
}

pub async fn addresses_and_tokens_follow_a_rename<F: Fixture>(formats: Formats) {
    let (h, former) = (Harness::start(formats).await, base(F::TYPE));
    let (download, content) = publish::<F>(&h, WORD, "1.0.0", "before").await;
    let accounts = &h.server.registry.state.forge.accounts;
    accounts.rename(&(&h.alice).into(), "alicia").await.unwrap();
    assert_eq!(expect(200, h.get(&download).await).body, content);
    publish::<F>(&h, WORD, "2.0.0", "after").await;

    let present = former.replace("/alice/", "/alicia/");
    let both = ["1.0.0", "2.0.0"];
    for (owner, expected) in [
        ("alice", &both[..]),
        ("alicia", &both[..]),
        ("bob", &both[..0]),
    ] {
        let only = format!("package-only:{}/{owner}", F::TYPE);
        let token = h.forge.token(&h.alice, &["read:package", &only]).await;
        let get = async |path: &str| h.forge.send(Request::get(path).token(&token)).await;
        for base in [&former, &present] {
            assert_eq!(
                offered_to::<F>(base, WORD, get).await,
                expected,
                "{only} at {base}"
            );
        }
    }
    assert!(accounts.reserved_name("alice").await.unwrap().is_some());
}

pub async fn private_packages_are_hidden_and_public_files_are_cacheable<F: Fixture>(
    formats: Formats,
) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    let (private, _) = publish::<F>(&h, WORD, "1.0.0", "secret").await;
    expect(401, h.forge.get(&F::index(&base, WORD)).await);
    h.publish_publicly().await;
    let (public, content) = publish::<F>(&h, "open", "1.0.0", "open").await;

    let anonymous = async |path: &str| h.forge.get(path).await;
    let bob = async |path: &str| h.forge.send(Request::get(path).by("bob")).await;
    assert_eq!(offered::<F>(&h, &base, WORD).await, ["1.0.0"]);
    assert!(offered_to::<F>(&base, WORD, anonymous).await.is_empty());
    assert!(offered_to::<F>(&base, WORD, bob).await.is_empty());
    assert_eq!(offered_to::<F>(&base, "open", anonymous).await, ["1.0.0"]);
    expect(401, anonymous(&private).await);
    expect(404, bob(&private).await);
    let at_public_address = |path: &str| path.replacen(&base, &format!("{base}/-/public"), 1);
    expect(404, anonymous(&at_public_address(&private)).await);
    expect(200, anonymous(&at_public_address(&public)).await);
    assert_eq!(
        h.get(&private).await.header("cache-control"),
        Some("private, no-cache")
    );
    let response = expect(200, anonymous(&public).await);
    assert_eq!(
        response.header("cache-control"),
        Some(match F::HAS_REPLACEABLE_FILES {
            true => "private, no-cache",
            false => "public, max-age=31536000, immutable",
        })
    );
    assert_eq!(response.body, content);
}

pub async fn a_frontend_that_dies_while_publishing_leaves_all_or_nothing<F: Fixture>(
    formats: Formats,
) {
    let (h, base) = (Harness::start(formats).await, base(F::TYPE));
    for writes in 1..100 {
        let word = format!("demo{writes}");
        let sample = F::sample(&base, &word, "1.0.0", &word);
        let response = h.send_to_dying_frontend(sample.request, writes).await;
        let (offered, download) = (
            offered::<F>(&h, &base, &word).await,
            h.get(&sample.download).await,
        );
        if offered.is_empty() {
            assert!(
                response.is_none() && download.status == 404,
                "after {writes} writes"
            );
            publish::<F>(&h, &word, "1.0.0", &word).await;
        } else {
            assert_eq!(
                expect(200, download).body,
                sample.content,
                "after {writes} writes"
            );
            return assert!(writes > 3, "content is stored before the version");
        }
    }
    panic!("no publish succeeded");
}
