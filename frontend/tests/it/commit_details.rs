//! The parts of commits, comparisons and contents that REST clients rely on.

use serde_json::json;

use crate::clone_and_push::create;
use crate::content::{API, forge_with_sample};
use crate::git::{commit, git};
use crate::http::Request;
use crate::revisions::{get_json, mirror, write_object};
use crate::site;
use crate::ssh::client::KeyFile;

#[tokio::test]
async fn an_empty_repository_has_no_files_and_no_history() {
    let forge = site::start().await;
    create(&forge, &forge.user("alice").await, "project", false).await;
    for path in ["contents", "contents/", "tags", "tags?page=0"] {
        assert_eq!(get_json(&forge, path).await, json!([]), "{path}");
    }
    for (path, status) in [("commits", 409), ("contents/a", 404), ("raw/a/b", 404)] {
        assert_eq!(forge.get(&format!("{API}/{path}")).await.status, status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_detail_can_be_left_out_on_every_route() {
    let (forge, _) = forge_with_sample(false).await;
    for (route, pointer) in [
        ("commits", "/0"),
        ("git/commits/main", ""),
        ("compare/feature/x...main", "/commits/0"),
    ] {
        for (query, expected) in [
            ("stat=", [true, true, true]),
            ("stat=False", [false, true, true]),
            ("files=0", [true, false, true]),
            ("verification=false", [true, true, false]),
        ] {
            let body = get_json(&forge, &format!("{route}?{query}")).await;
            let commit = body.pointer(pointer).unwrap();
            let parts = [
                &commit["stats"],
                &commit["files"],
                &commit["commit"]["verification"],
            ];
            assert_eq!(
                parts.map(|part| !part.is_null()),
                expected,
                "{route}?{query}"
            );
        }
    }
    let tree = get_json(&forge, "git/trees/main?recursive=True&per_page=0").await;
    assert_eq!(tree["tree"].as_array().unwrap().len(), 4);
    for (page, has_more) in [(1, "true"), (2, "false")] {
        let commits = forge
            .get(&format!("{API}/commits?limit=4&page={page}"))
            .await;
        assert_eq!(commits.header("x-hasmore"), Some(has_more));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_comparison_has_files_and_counts_and_needs_one_name() {
    let (forge, work) = forge_with_sample(false).await;
    git(&work, &["checkout", "-q", "-b", "topic"]).await;
    commit(&work, "first.txt", "1\n").await;
    for number in 0..400 {
        std::fs::write(work.join(format!("file{number}")), "a\nb\n").unwrap();
    }
    commit(&work, "first.txt", "2\n").await;
    mirror(&forge, &work).await;
    let comparison = get_json(&forge, "compare/topic").await;
    assert_eq!(comparison, get_json(&forge, "compare/main...topic").await);
    assert_eq!(comparison["total_commits"], 2);
    let newest = &comparison["commits"][0];
    assert_eq!(newest["files"].as_array().unwrap().len(), 401);
    assert_eq!(
        newest["stats"],
        json!({"total": 802, "additions": 801, "deletions": 1})
    );
    let second = get_json(&forge, "compare/topic?page=2&limit=1").await;
    assert_eq!(second["commits"], json!([comparison["commits"][1]]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_submodule_has_its_url() {
    let (forge, work) = forge_with_sample(false).await;
    let modules = "\u{feff}[submodule \"x\"]\r\n\tURL = ../lib.git\r\n\tpath = docs/lib\r\n";
    commit(&work, ".gitmodules", modules).await;
    let link = format!("160000,{},docs/lib", "1".repeat(40));
    git(&work, &["update-index", "--add", "--cacheinfo", &link]).await;
    git(&work, &["commit", "-q", "-m", "add a submodule"]).await;
    mirror(&forge, &work).await;
    let entries = get_json(&forge, "contents/docs").await;
    assert!(entries[0]["submodule_git_url"].is_null());
    assert_eq!(entries[1]["submodule_git_url"], "../lib.git");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_keeps_the_content_and_is_never_ignored() {
    let (forge, _) = forge_with_sample(false).await;
    let old = get_json(&forge, "contents/README.md").await;
    let put = || Request::new("PUT", &format!("{API}/contents/moved.md")).by("alice");
    let refused = forge
        .send(put().json(&json!({"from_path": "README.md"})))
        .await;
    assert!(refused.status == 422 && refused.message().contains("from_path"));
    let body =
        json!({"from_path": "README.md", "sha": old["sha"], "content": null, "author": null});
    let moved = forge.send(put().json(&body)).await;
    assert_eq!(moved.json()["content"]["sha"], old["sha"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_signature_by_the_committers_key_is_verified() {
    let (forge, work) = forge_with_sample(false).await;
    // The sample's commits have the committer `committer@example.org`.
    let (committer, bob) = (forge.user("committer").await, forge.user("bob").await);
    for (name, user) in [("own", &committer), ("foreign", &bob)] {
        let key = KeyFile::new(&forge, name)
            .await
            .of_account(&forge, user)
            .await;
        let key = format!("user.signingKey={}", key.0.display());
        let signing = ["-c", "gpg.format=ssh", "-c", &key];
        let commit = [
            "commit",
            "-q",
            "-S",
            "--allow-empty",
            "--author=B <BOB@example.org>",
            "-mx",
        ];
        git(&work, &[&signing[..], &commit].concat()).await;
        let tag = ["tag", "-s", "-mx", &format!("{name}-tag")];
        git(&work, &[&signing[..], &tag].concat()).await;
        git(&work, &["branch", name]).await;
    }
    let altered = git(&work, &["cat-file", "commit", "own"]).await + " altered\n";
    let altered = write_object(&work, "commit", &altered).await;
    git(&work, &["branch", "altered", &altered]).await;
    mirror(&forge, &work).await;

    for (name, reason) in [
        ("own", "committer / SHA256:"),
        ("foreign", "gpg.error.no_gpg_keys_found"),
        ("altered", "gpg.error.probable_bad_signature"),
        ("feature/x", "gpg.error.not_signed_commit"),
    ] {
        let commit = get_json(&forge, &format!("git/commits/{name}")).await;
        let verification = &commit["commit"]["verification"];
        assert_eq!(verification["verified"], name == "own", "{name}");
        assert!(
            verification["reason"].as_str().unwrap().starts_with(reason),
            "{verification}"
        );
        assert_eq!(commit["committer"]["login"], "committer");
        assert_eq!(
            commit["author"]["login"].as_str(),
            (name != "feature/x").then_some("bob")
        );
        assert_eq!(
            get_json(&forge, &format!("commits?sha={name}")).await[0],
            commit
        );
        let tip = &get_json(&forge, &format!("branches/{name}")).await["commit"];
        assert_eq!(&tip["verification"], verification);
        assert_eq!(tip["committer"]["username"], "committer");
    }
    for (name, signer) in [("own-tag", Some("committer")), ("foreign-tag", None)] {
        let tag = get_json(&forge, &format!("git/tags/{name}")).await;
        assert_eq!(tag["verification"]["signer"]["username"].as_str(), signer);
        assert!(
            tag["verification"]["signature"]
                .as_str()
                .unwrap()
                .contains("SSH SIGNATURE")
        );
        assert_eq!(tag["message"], "x\n");
    }
}
