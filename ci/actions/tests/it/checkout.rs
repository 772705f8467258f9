//! `actions/checkout` with the real git.

use ci_engine::NewRun;
use ci_testkit::{Harness, create_repository};
use domain::repositories::NewRepository;
use platform_testkit::git::git;
use serde_json::json;

use crate::ci_actions::support::{
    Job, assert_contains, assert_fails, is_installed, start, tag, workflow,
};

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

/// Commits `file` to a branch of `alice/app`.
async fn push(h: &Harness, branch: &str, content: &str) -> String {
    h.push("alice/app", branch, &[("file", content)]).await
}

#[tokio::test]
async fn checks_out_the_commit_of_the_run_or_the_given_ref() {
    let h = start("").await;
    let (one, two) = (push(&h, "main", "one").await, push(&h, "main", "two").await);
    tag(&h, "alice/app", "v2").await;
    push(&h, "main", "three").await;
    push(&h, "--force;$(id)", "four").await;
    for (git_ref, sha, inputs, expected) in [
        ("heads/main", &two, "", "main two 1"),
        ("heads/deleted", &two, "fetch-depth=2", "deleted two 2"),
        ("heads/main", &one, "fetch-depth=0", "main one 1 v2=tag"),
        ("heads/main", &one, "fetch-tags=true", "main one 1 v2=tag"),
        ("tags/v2", &two, "filter=blob:none", "HEAD two 1 v2=tag"),
        ("tags/v2", &one, "fetch-depth=0", "HEAD one 1 v2=commit"),
        ("pull/1/merge", &two, "", "HEAD two 1"),
        ("heads/main", &one, "ref=main", "main three 1"),
        ("heads/main", &one, "ref=v2", "HEAD two 1 v2=tag"),
        ("heads/main", &one, &format!("ref={two}"), "HEAD two 1"),
        ("heads/main", &one, "ref=--force;$(id)", "HEAD four 1"),
    ] {
        let job = job_at(&h, &format!("refs/{git_ref}"), sha).await;
        job.checkout(inputs).await.unwrap();
        assert_eq!(job.shell(STATE).await, expected, "{git_ref} {inputs}");
        let commit = job.shell("git rev-parse HEAD").await;
        assert_eq!(job.outputs.lock().unwrap()["commit"], commit);
    }
}

#[tokio::test]
async fn later_steps_reuse_the_clone_and_its_token() {
    let h = start("").await;
    push(&h, "main", "one").await;
    let files = [("a/x", ""), ("b/y", "")];
    let sha = h.push("alice/app", "topic", &files).await;
    let job = job_at(&h, "refs/heads/topic", &sha).await;
    for (inputs, expected) in [
        ("sparse-checkout=a\n", "a file 1"),
        ("sparse-checkout=b, sparse-checkout-cone-mode=false", "b 1"),
        ("clean=false", "a b file stray 1"),
        ("fetch-depth=0", "a b file 2"),
        ("path=in/ner", "a b file in stray 2"),
    ] {
        job.write("stray", "");
        job.checkout(inputs).await.unwrap();
        let state = job.shell("echo $(ls) $(git rev-list --count HEAD)").await;
        assert_eq!(state, expected, "{inputs}");
    }
    assert_eq!(job.outputs.lock().unwrap()["ref"], "refs/heads/topic");

    let script = "cd in/ner; git fetch origin main; ! grep -qi authorization .git/config";
    job.shell(script).await;
    let checkout = ci_builtins::find(CHECKOUT).unwrap();
    checkout.post(&job.call("")).await.unwrap();
    let is_signed_out = "! GIT_TERMINAL_PROMPT=0 git ls-remote origin";
    job.shell(&format!("cd in/ner; {is_signed_out}")).await;
    job.checkout("persist-credentials=false").await.unwrap();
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
    let wide = h.forge.forge.repositories.create((&h.alice).into(), new);
    Box::pin(wide).await.unwrap();
    let init = ["init", "--object-format=sha256", "alice/wide"];
    git(&h.forge.path(""), &init).await;
    h.push("alice/wide", "main", &[("file", "wide")]).await;
    create_repository(&h.forge, &h.alice, "library", true).await;
    let pinned = h.push("alice/library", "main", &[("file", "pinned")]).await;
    h.push("alice/library", "main", &[("file", "latest")]).await;
    push(&h, "main", "one").await;
    let clone = h.forge.path("alice/app");
    let link = format!("160000,{pinned},lib");
    git(&clone, &["update-index", "--add", "--cacheinfo", &link]).await;
    std::fs::create_dir(clone.join("lib")).unwrap();
    let modules = "[submodule \"lib\"]\npath = lib\nurl = ../library.git\n";
    let files = [(".gitmodules", modules)];
    let sha = h.push("alice/app", "main", &files).await;

    let job = job_at(&h, "refs/heads/main", &sha).await;
    let token = h.forge.token(&h.alice, &["read:repository"]).await;
    let without_token = job.checkout("repository=alice/library").await;
    assert_fails(without_token, "needs the input `token`");
    job.checkout("").await.unwrap();
    let inputs = format!("token={token}, repository=alice/library, path=in");
    job.checkout(&inputs).await.unwrap();
    let inputs = format!("token={token}, submodules=recursive");
    job.checkout(&inputs).await.unwrap();
    let script = "cd lib; cat file; git fetch -q origin main";
    assert_eq!(job.shell(script).await, "pinned");
    let inputs = format!("token={token}, repository=alice/wide");
    job.checkout(&inputs).await.unwrap();
    let script = "echo $(ls) $(git rev-parse --show-object-format)";
    assert_eq!(job.shell(script).await, "file sha256");
    assert_eq!(job.shell(STATE).await, "main wide 1");

    if is_installed("git-lfs") {
        git(&clone, &["lfs", "install", "--local"]).await;
        let files = [(".gitattributes", "*.x filter=lfs\n"), ("a.x", "large")];
        h.push("alice/app", "large", &files).await;
        for (inputs, expected) in [
            ("lfs=true", "large"),
            ("path=b", "oid sha256:"),
            ("path=b, lfs=true", "large"),
        ] {
            job.checkout(&format!("ref=large, {inputs}")).await.unwrap();
            assert_contains(&job.shell("cat b/a.x 2>&- || cat a.x").await, expected);
        }
    }
}

#[tokio::test]
async fn refuses_bad_input_and_the_code_of_forks() {
    let h = start("").await;
    let sha = push(&h, "main", "one").await;
    let mut job = job_at(&h, "refs/heads/main", &sha).await;
    job.shell("mkdir ../outside; ln -s ../outside link").await;
    let event = json!({"pull_request": {"head": {"sha": sha, "repo": {"full_name": "bob/app"}}}});
    job.write("../event.json", event.to_string());
    let path = job.workspace.with_file_name("event.json");
    job.set("GITHUB_EVENT_PATH", path.display());
    job.set("GITHUB_EVENT_NAME", "pull_request_target");
    for (inputs, expected) in [
        ("path=../outside", "leads outside"),
        ("path=link/inner", "leads outside"),
        ("repository=alice/app/../x", "must be OWNER/NAME"),
        ("ref=main:refs/heads/x", "is not the name of a branch"),
        ("ref=ma*", "is not the name of a branch"),
        ("ref=missing", "has no branch or tag \"missing\""),
        (&format!("ref={sha}"), "does not check out a fork's code"),
        ("github-server-url=file:///a", "must be an http"),
        ("token=", "is its secret defined"),
    ] {
        assert_fails(job.checkout(inputs).await, expected);
    }
    job.checkout("fetch-depth=-1, lfs=maybe").await.unwrap();
    for warning in ["a number of commits", "must be true or false"] {
        assert_contains(&job.log.lock().unwrap(), warning);
    }
    let inputs = format!("ref={sha}, allow-unsafe-pr-checkout=true");
    job.checkout(&inputs).await.unwrap();
    job.checkout("ref=main").await.unwrap();

    let checkout = ci_builtins::find(CHECKOUT).unwrap();
    let unsupported = |inputs| checkout.unsupported_input(&job.call(inputs).inputs);
    assert_eq!(unsupported("ref=main, ssh-key=key").unwrap(), "ssh-key");
    assert_eq!(unsupported("ref=main, ssh-key="), None);
    job.set("PATH", path.display());
    assert_fails(job.checkout("").await, "This action needs git");
}

#[tokio::test]
async fn fetches_from_the_upstream_only_for_owners_that_are_not_here() {
    let upstream = start("").await;
    let url = format!("http://{}", upstream.forge.address);
    let vendor = upstream.forge.user("vendor").await;
    for (owner, name) in [(&vendor, "vendor/tool"), (&upstream.alice, "alice/tool")] {
        create_repository(&upstream.forge, owner, "tool", false).await;
        upstream.push(name, "main", &[("file", name)]).await;
    }
    let h = start(&url).await;
    let job = job_at(&h, "refs/heads/main", &push(&h, "main", "one").await).await;
    // The upstream would refuse a token of this server.
    let script = "cat file; ! git config --get-regexp extraheader";
    job.checkout("repository=vendor/tool, token=local-secret")
        .await
        .unwrap();
    assert_eq!(job.shell(script).await, "vendor/tool");
    assert_fails(
        job.checkout("repository=alice/tool").await,
        "github-server-url",
    );
    let inputs = format!("repository=alice/tool, github-server-url={url}");
    job.checkout(&inputs).await.unwrap();
    assert_eq!(job.shell(script).await, "alice/tool");
    let anonymous = h
        .forge
        .get("/api/actions/checkout-sources/vendor/tool")
        .await;
    assert_contains(&anonymous.text(), "runtime token");
}
