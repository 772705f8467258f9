//! `actions/checkout` with the real git.

use ci_engine::NewRun;
use ci_testkit::{Harness, create_repository};
use domain::repositories::NewRepository;
use platform_testkit::git::git;
use serde_json::json;

use crate::support::{Job, Pairs, assert_contains, is_installed, start, tag, workflow};

const CHECKOUT: &str = "actions/checkout";

/// Prints the branch, the content of `file`, the number of commits and the kinds of tags.
const STATE: &str = "echo $(git rev-parse --abbrev-ref HEAD) $(cat file) $(git rev-list --count HEAD) \
                     $(git for-each-ref --format='%(refname:short)=%(objecttype)' refs/tags)";

async fn job_at(h: &Harness, git_ref: &str, sha: &str) -> Job {
    Box::pin(Job::of(
        h,
        NewRun {
            git_ref: git_ref.into(),
            sha: sha.into(),
            ..h.new_run(&workflow(""))
        },
    ))
    .await
}

#[tokio::test]
async fn checks_out_the_commit_of_the_run_or_the_given_ref() {
    let h = start("").await;
    let first = h
        .push(
            "alice/app",
            "main",
            &[("file", "one"), ("a/x", ""), ("b/y", "")],
        )
        .await;
    let second = h.push("alice/app", "main", &[("file", "two")]).await;
    tag(&h, "alice/app", "v2").await;
    h.push("alice/app", "main", &[("file", "three")]).await;
    h.push("alice/app", "--force;$(id)", &[("file", "four")])
        .await;
    let cases: [(&str, &str, Pairs<'_>, &str); 11] = [
        ("refs/heads/main", &second, &[], "main two 1"),
        (
            "refs/heads/deleted",
            &second,
            &[("fetch-depth", "2")],
            "deleted two 2",
        ),
        (
            "refs/heads/main",
            &first,
            &[("fetch-depth", "0")],
            "main one 1 v2=tag",
        ),
        (
            "refs/heads/main",
            &first,
            &[("fetch-tags", "true"), ("filter", "blob:none")],
            "main one 1 v2=tag",
        ),
        ("refs/tags/v2", &second, &[], "HEAD two 1 v2=tag"),
        (
            "refs/tags/v2",
            &first,
            &[("fetch-depth", "0")],
            "HEAD one 1 v2=commit",
        ),
        ("refs/pull/1/merge", &second, &[], "HEAD two 1"),
        (
            "refs/heads/main",
            &first,
            &[("ref", "main")],
            "main three 1",
        ),
        (
            "refs/heads/main",
            &first,
            &[("ref", "v2")],
            "HEAD two 1 v2=tag",
        ),
        ("refs/heads/main", &first, &[("ref", &second)], "HEAD two 1"),
        (
            "refs/heads/main",
            &first,
            &[("ref", "--force;$(id)")],
            "HEAD four 1",
        ),
    ];
    for (git_ref, sha, inputs, expected) in cases {
        let job = job_at(&h, git_ref, sha).await;
        job.uses(CHECKOUT, inputs).await.unwrap();
        assert_eq!(job.shell(STATE).await, expected, "{git_ref} {inputs:?}");
        let commit = job.shell("git rev-parse HEAD").await;
        assert_eq!(job.outputs.lock().unwrap()["commit"], commit);
    }

    // Later steps in the same directory. The run's commit is on no branch any more.
    let lost = h.push("alice/app", "topic", &[("file", "five")]).await;
    git(
        &h.forge.path("alice/app"),
        &["push", "-q", &h.forge.url("alice", "alice/app"), ":topic"],
    )
    .await;
    let job = job_at(&h, "refs/heads/topic", &lost).await;
    let steps: [(Pairs<'_>, &str); 5] = [
        (&[("sparse-checkout", "a\n")], "a file 1"),
        (
            &[
                ("sparse-checkout", "/b/"),
                ("sparse-checkout-cone-mode", "false"),
            ],
            "b 1",
        ),
        (&[("clean", "false")], "a b file stray 1"),
        (&[("fetch-depth", "0")], "a b file 5"),
        (&[("path", "in/ner")], "a b file in stray 5"),
    ];
    for (inputs, expected) in steps {
        job.write("stray", "");
        job.uses(CHECKOUT, inputs).await.unwrap();
        assert_eq!(
            job.shell("echo $(ls) $(git rev-list --count HEAD)").await,
            expected,
            "{inputs:?}"
        );
    }
    assert_eq!(job.outputs.lock().unwrap()["ref"], "refs/heads/topic");

    // The token works until the post step, and is not in the workspace.
    job.shell("cd in/ner; git fetch -q origin main; ! grep -rqi authorization .git/config")
        .await;
    ci_builtins::find(CHECKOUT)
        .unwrap()
        .post(&job.call(&[]))
        .await
        .unwrap();
    let is_signed_out = "! GIT_TERMINAL_PROMPT=0 git ls-remote origin";
    job.shell(&format!("cd in/ner; {is_signed_out}")).await;
    job.uses(CHECKOUT, &[("persist-credentials", "false")])
        .await
        .unwrap();
    job.shell(is_signed_out).await;
}

#[tokio::test]
async fn checks_out_other_repositories_submodules_and_large_files() {
    let h = start("").await;
    let new = NewRepository {
        name: "wide",
        hash: git_id::HashKind::Sha256,
        ..NewRepository::default()
    };
    Box::pin(h.forge.forge.repositories.create((&h.bob).into(), new))
        .await
        .unwrap();
    git(
        &h.forge.path(""),
        &["init", "-q", "--object-format=sha256", "bob/wide"],
    )
    .await;
    h.push("bob/wide", "main", &[("file", "wide")]).await;
    create_repository(&h.forge, &h.alice, "library", true).await;
    let pinned = h.push("alice/library", "main", &[("file", "pinned")]).await;
    h.push("alice/library", "main", &[("file", "latest")]).await;
    let (clone, url) = (h.forge.path("alice/app"), h.forge.url("alice", "alice/app"));
    let modules =
        "[submodule \"library\"]\npath = library\nurl = git@127.0.0.1:alice/library.git\n";
    h.push("alice/app", "main", &[(".gitmodules", modules)])
        .await;
    git(
        &clone,
        &[
            "update-index",
            "--add",
            "--cacheinfo",
            &format!("160000,{pinned},library"),
        ],
    )
    .await;
    std::fs::create_dir(clone.join("library")).unwrap();
    let sha = h.push("alice/app", "main", &[]).await;

    let (job, token) = (
        job_at(&h, "refs/heads/main", &sha).await,
        h.forge.token(&h.alice, &["read:repository"]).await,
    );
    let error = job
        .uses(CHECKOUT, &[("repository", "alice/library")])
        .await
        .unwrap_err();
    assert_contains(&error, "needs the input `token`");
    job.uses(CHECKOUT, &[("submodules", "recursive"), ("token", &token)])
        .await
        .unwrap();
    assert_eq!(
        job.shell("cd library; cat file; git fetch -q origin main")
            .await,
        "pinned"
    );
    job.uses(
        CHECKOUT,
        &[
            ("repository", "bob/wide"),
            ("token", &h.forge.token(&h.bob, &["read:repository"]).await),
        ],
    )
    .await
    .unwrap();
    assert_eq!(
        job.shell("echo $(ls) $(git rev-parse --show-object-format)")
            .await,
        "file sha256"
    );
    assert_eq!(job.shell(STATE).await, "main wide 1");

    if is_installed("git-lfs") {
        git(&clone, &["lfs", "install", "--local"]).await;
        h.push(
            "alice/app",
            "large",
            &[
                (".gitattributes", "*.bin filter=lfs\n"),
                ("data.bin", "large"),
            ],
        )
        .await;
        git(&clone, &["lfs", "push", "--all", &url]).await;
        for (path, lfs, expected) in [
            ("x", "true", "large"),
            ("y", "false", "oid sha256:"),
            ("y", "true", "large"),
        ] {
            job.uses(CHECKOUT, &[("ref", "large"), ("path", path), ("lfs", lfs)])
                .await
                .unwrap();
            assert_contains(&job.shell(&format!("cat {path}/data.bin")).await, expected);
        }
    }
}

#[tokio::test]
async fn refuses_bad_input_and_the_code_of_forks() {
    let h = start("").await;
    let sha = h.push("alice/app", "main", &[("file", "one")]).await;
    let mut job = job_at(&h, "refs/heads/main", &sha).await;
    job.shell("mkdir ../outside; ln -s ../outside link").await;
    let event = json!({"pull_request": {"head": {"sha": sha, "repo": {"full_name": "bob/app"}}}});
    job.write("../event.json", event.to_string());
    job.env.insert(
        "GITHUB_EVENT_PATH".into(),
        job.workspace
            .with_file_name("event.json")
            .display()
            .to_string(),
    );
    job.env
        .insert("GITHUB_EVENT_NAME".into(), "pull_request_target".into());
    for (name, value, expected) in [
        ("path", "../outside", "leads outside"),
        ("path", "link/inner", "leads outside"),
        ("repository", "alice/app/../x", "must be OWNER/NAME"),
        ("ref", "main:refs/heads/x", "is not the name of a branch"),
        ("ref", "ma*", "is not the name of a branch"),
        ("ref", "missing", "has no branch or tag \"missing\""),
        ("ref", &sha, "does not check out a fork's code"),
        ("fetch-depth", "-1", "a number of commits"),
        ("lfs", "maybe", "must be true or false"),
        ("token", "", "is its secret defined"),
    ] {
        assert_contains(
            &job.uses(CHECKOUT, &[(name, value)]).await.unwrap_err(),
            expected,
        );
    }
    job.uses(
        CHECKOUT,
        &[("ref", &sha), ("allow-unsafe-pr-checkout", "true")],
    )
    .await
    .unwrap();
    job.uses(CHECKOUT, &[("ref", "main")]).await.unwrap();

    let unsupported = |inputs| {
        ci_builtins::find(CHECKOUT)
            .unwrap()
            .unsupported_input(&job.call(inputs).inputs)
    };
    assert_eq!(
        unsupported(&[("ssh-key", "key"), ("ref", "main")]).as_deref(),
        Some("ssh-key")
    );
    assert_eq!(unsupported(&[("ssh-key", ""), ("ref", "main")]), None);
    job.env
        .insert("PATH".into(), job.workspace.display().to_string());
    assert_contains(
        &job.uses(CHECKOUT, &[]).await.unwrap_err(),
        "This action needs git",
    );
}
