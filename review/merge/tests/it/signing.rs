//! The site's signatures, verified by real git and GnuPG.

use domain::secrets::Keyring;
use platform_testkit::gpg::Gpg;
use platform_testkit::{TestForge, api};
use serde_json::json;

use crate::review_merge::World;

impl World {
    /// Returns a keyring with only the key that the site serves.
    async fn keyring(&self) -> Option<Gpg> {
        let gpg = Gpg::new()?;
        let key = api::call(&self.forge, "", "GET /signing-key.gpg", 200)
            .await
            .text();
        assert_eq!(self.call("", "GET /signing-key.gpg", 200).await.text(), key);
        gpg.run(&["--import"], &key);
        Some(gpg)
    }

    async fn is_verified(&self, revision: &str) -> bool {
        self.get(&format!("/git/commits/{revision}")).await["commit"]["verification"]["verified"]
            == true
    }
}

fn program(gpg: &Gpg) -> String {
    format!("gpg.program={}", gpg.program().display())
}

#[tokio::test]
async fn required_signatures_allow_every_method_and_git_verifies_each_commit() {
    let world = World::start().await;
    let Some(gpg) = world.keyring().await else {
        return;
    };
    let start = world.main().await;
    world.protect(json!({"require_signed_commits": true})).await;
    for (index, (method, update)) in [
        ("merge", None),
        ("squash", None),
        ("rebase", None),
        ("rebase-merge", None),
        ("fast-forward-only", Some("merge")),
        ("fast-forward-only", Some("rebase")),
    ]
    .into_iter()
    .enumerate()
    {
        let number = world.propose_by_rest(&format!("topic{index}")).await;
        let edit = world
            .add_file("alice", "main", &format!("base{index}"))
            .await;
        assert_eq!(edit["verification"]["verified"], true);
        if let Some(style) = update {
            world
                .call(
                    "alice",
                    &format!("POST /pulls/{number}/update?style={style}"),
                    200,
                )
                .await;
        }
        world
            .merge("alice", number, json!({"do": method}), 200)
            .await;
    }

    world
        .send(
            "alice",
            "PATCH /branch_protections/main",
            json!({"enable_merge_queue": true}),
            200,
        )
        .await;
    let number = world.propose_by_rest("queued").await;
    world
        .merge("bob", number, json!({"do": "squash"}), 201)
        .await;
    assert!(world.is_merged(number).await);

    world.checkout("main").await;
    let commits = world.git(&["rev-list", &format!("{start}..HEAD")]).await;
    assert_eq!(commits.lines().count(), 16);
    for commit in commits.lines() {
        world
            .git(&["-c", &program(&gpg), "verify-commit", commit])
            .await;
        assert!(world.is_verified(commit).await, "{commit}");
    }
    world.git(&["fsck", "--strict"]).await;
}

#[tokio::test]
async fn an_initial_commit_is_signed_under_both_hashes() {
    let world = World::start().await;
    let Some(gpg) = world.keyring().await else {
        return;
    };
    for hash in ["sha1", "sha256"] {
        let new = json!({"name": hash, "auto_init": true, "object_format_name": hash});
        api::send(&world.forge, "bob", "POST /user/repos", new, 201).await;
        world
            .git(&[
                "clone",
                "-q",
                &world.forge.url("bob", &format!("bob/{hash}.git")),
            ])
            .await;
        world
            .git(&["-C", hash, "-c", &program(&gpg), "verify-commit", "HEAD"])
            .await;
    }
}

#[tokio::test]
async fn a_claimed_identity_is_not_signed() {
    let world = World::start().await;
    let [alice, bob, outsider] = ["alice", "bob", "outsider"]
        .map(|name| json!({"name": name, "email": format!("{name}@example.org")}));
    let name_only = json!({"name": "alice"});
    for (branch, author, committer) in [
        ("a", &alice, &bob),
        ("b", &bob, &alice),
        ("c", &name_only, &bob),
        ("d", &outsider, &bob),
        ("own", &bob, &bob),
    ] {
        let file = json!({"content": "eA==", "new_branch": branch, "author": author, "committer": committer});
        let created = world
            .send("bob", &format!("POST /contents/{branch}"), file, 201)
            .await
            .json();
        assert_eq!(
            created["verification"]["signature"] != "",
            branch == "own",
            "{branch}"
        );
    }

    // A squash does not vouch for the account that an unverified commit names.
    for (branch, is_signed) in [("a", false), ("b", true), ("d", false)] {
        let number = world.open("bob", branch).await;
        world
            .merge("bob", number, json!({"do": "squash"}), 200)
            .await;
        assert_eq!(
            world.is_verified(&world.main().await).await,
            is_signed,
            "{branch}"
        );
    }

    // Neither an update nor a merge takes an unverified commit past the rule.
    world.protect(json!({"require_signed_commits": true})).await;
    let number = world.open("bob", "c").await;
    world
        .call(
            "bob",
            &format!("POST /pulls/{number}/update?style=rebase"),
            200,
        )
        .await;
    for method in ["merge", "squash", "rebase"] {
        let refusal = world.merge("bob", number, json!({"do": method}), 405).await;
        assert!(
            refusal.text().contains("has no verified signature"),
            "{method}"
        );
    }
}

#[tokio::test]
async fn a_signature_does_not_cover_an_altered_commit() {
    let world = World::start().await;
    world.add_file("bob", "main", "a").await;
    world.checkout("main").await;
    let text = world.git(&["cat-file", "commit", "HEAD"]).await;
    assert!(text.contains("gpgsig"));
    std::fs::write(
        world.work.join("altered"),
        text.replace("bob@", "alice@") + "\n",
    )
    .unwrap();
    let altered = world
        .git(&["hash-object", "-w", "-t", "commit", "altered"])
        .await;
    world.git(&["checkout", "-q", &altered]).await;
    world.push("copy").await;
    assert!(!world.is_verified(&altered).await);
}

#[tokio::test]
async fn a_site_without_an_encryption_key_commits_unsigned() {
    let forge = Box::pin(TestForge::start_with(|config| {
        config.keyring = Keyring::default()
    }))
    .await;
    forge.user("bob").await;
    api::send(
        &forge,
        "bob",
        "POST /user/repos",
        json!({"name": "app", "auto_init": true}),
        201,
    )
    .await;
    let refusal = api::call(&forge, "", "GET /signing-key.gpg", 404).await;
    assert!(refusal.message().contains("no encryption key"));
}

#[tokio::test]
async fn commits_have_the_real_address_only_by_their_users_choice() {
    let world = World::start().await;
    let (hidden, real) = ("bob@noreply.localhost", "bob@example.org");
    for (index, (settings, email)) in [
        (json!({"hide_email": false}), hidden),
        (json!({"email_in_commits": true}), real),
        (json!({"hide_email": true}), hidden),
    ]
    .into_iter()
    .enumerate()
    {
        api::send(&world.forge, "bob", "PATCH /user/settings", settings, 200).await;
        let number = world.propose_by_rest(&format!("topic{index}")).await;
        world
            .merge("bob", number, json!({"do": "merge"}), 200)
            .await;
        world.checkout("main").await;
        for revision in ["HEAD", "HEAD^2"] {
            let commit = world.git(&["rev-parse", revision]).await;
            let emails = world.git(&["log", "-1", "--format=%ae %ce", &commit]).await;
            assert_eq!(emails, format!("{email} {email}"));
            assert!(world.is_verified(&commit).await);
        }
    }
}
