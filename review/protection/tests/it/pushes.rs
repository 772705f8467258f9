//! Enforcement on every way of changing a ref.

use std::process::Command;

use domain::Viewer;
use git_id::RefName;
use git_store::{PushOrigin, RefUpdate};
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, api};
use serde_json::json;

use crate::review_protection::{change, expect, protect, push, start};

const MAIN: &str = "HEAD:refs/heads/main";
const NO_PUSH: &str = "the branch rule \"main\" does not allow you to push";

/// Creates a key, registers it with a request, and returns its path.
pub(super) async fn add_key(project: &Project, user: &str, line: &str, name: &str) -> String {
    let path = project.forge.path(name);
    let mut keygen = Command::new("ssh-keygen");
    keygen.args(["-q", "-N", "", "-t", "ed25519", "-f"]);
    assert!(keygen.arg(&path).status().unwrap().success());
    let key = std::fs::read_to_string(path.with_extension("pub")).unwrap();
    let new = json!({ "title": name, "key": key, "read_only": false });
    api::send(&project.forge, user, line, new, 201).await;
    path.display().to_string()
}

async fn push_over_ssh(project: &Project, key: &str, refspec: &str, refusal: &str) {
    let ssh = format!(
        "core.sshCommand=ssh -F /dev/null -i {key} -o UserKnownHostsFile={} -o BatchMode=yes \
         -o StrictHostKeyChecking=accept-new -o IdentitiesOnly=yes -o IdentityAgent=none",
        project.forge.path("known_hosts").display()
    );
    let url = format!("ssh://git@{}/alice/project.git", project.forge.ssh);
    expect(project, &["-c", &ssh, "push", &url, refspec], refusal).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_holds_for_http_ssh_deploy_keys_rest_and_the_editor() {
    let (project, _) = start().await;
    let own = add_key(&project, "bob", "POST /user/keys", "own").await;
    let deploy = add_key(
        &project,
        "alice",
        "POST /repos/alice/project/keys",
        "deploy",
    )
    .await;
    protect(&project, json!({ "rule_name": "main" })).await;
    project.commit_here(&[("a", "1")]).await;
    push(&project, "alice", MAIN, NO_PUSH).await;
    push_over_ssh(&project, &own, MAIN, "open a pull request").await;
    push_over_ssh(&project, &deploy, MAIN, NO_PUSH).await;
    push(&project, "bob", "HEAD:refs/heads/topic", "").await;
    let file = json!({ "content": "eA==" });
    let refused = project.send("alice", "POST /contents/b", file, 403).await;
    assert!(refused.message().contains(NO_PUSH));
    let (alice, editor) = (
        Browser::sign_in(&project.forge, "alice").await,
        "/alice/project/edit/branch/main/README.md",
    );
    let refused = alice
        .submit(editor, editor, &[("content", "kept"), ("new_branch", "")])
        .await;
    let page = refused.text();
    assert!(
        page.contains("does not allow you to push") && page.contains("kept"),
        "{page}"
    );
    let wiki = json!({ "title": "Home", "content_base64": "eA==" });
    project.send("bob", "POST /wiki/new", wiki, 201).await;

    let only_bob = json!({ "enable_push": true, "enable_push_whitelist": true, "push_whitelist_usernames": ["BOB"] });
    change(&project, only_bob).await;
    push(&project, "alice", MAIN, NO_PUSH).await;
    push_over_ssh(&project, &deploy, MAIN, NO_PUSH).await;
    push_over_ssh(&project, &own, MAIN, "").await;
    change(&project, json!({ "push_whitelist_deploy_keys": true })).await;
    project.commit_here(&[("a", "2")]).await;
    push_over_ssh(&project, &deploy, MAIN, "").await;
    push(&project, "alice", "+HEAD~1:main", NO_PUSH).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rewriting_and_deleting_need_their_own_permission() {
    let (project, _) = start().await;
    project.commit("release/1", &[("a", "1")]).await;
    protect(
        &project,
        json!({ "rule_name": "release/*", "enable_push": true }),
    )
    .await;
    let (rewind, line) = ("+HEAD~1:release/1", "PATCH /branch_protections/release%2F*");
    push(
        &project,
        "alice",
        rewind,
        "does not allow you to force-push",
    )
    .await;
    push(
        &project,
        "alice",
        ":release/1",
        "does not allow you to delete",
    )
    .await;
    project
        .call("alice", "DELETE /branches/release/1", 403)
        .await;
    push(&project, "bob", "HEAD:refs/heads/release/2", "").await;
    let fields = json!({
        "enable_force_push": true, "enable_force_push_allowlist": true,
        "force_push_allowlist_usernames": ["alice"], "enable_deletion": true,
    });
    project.send("alice", line, fields, 200).await;
    push(&project, "bob", rewind, "force-push").await;
    push(&project, "alice", rewind, "").await;
    push(&project, "bob", ":release/1", "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn files_and_history_are_checked() {
    let (project, _) = start().await;
    let rule = json!({ "rule_name": "main", "unprotected_file_patterns": "docs/**; **.txt" });
    protect(&project, rule).await;
    project
        .commit_here(&[("docs/a", "1"), ("x/B.TXT", "1")])
        .await;
    push(&project, "bob", MAIN, "").await;
    push(&project, "bob", "+HEAD~1:main", "force-push").await;
    project
        .commit_here(&[("docs/a", "2"), ("ci/run", "1")])
        .await;
    push(&project, "bob", MAIN, NO_PUSH).await;
    change(&project, json!({ "enable_push": true })).await;
    push(&project, "bob", MAIN, "").await;

    let rule = json!({ "protected_file_patterns": "ci/**", "require_linear_history": true });
    change(&project, rule).await;
    project.git(&["mv", "ci/run", "docs/run"]).await;
    project.commit_here(&[]).await;
    push(&project, "alice", MAIN, "protects ci/run").await;
    project.checkout("main").await;
    let side = project.commit_here(&[("side", "1")]).await;
    project.checkout("main").await;
    project
        .git(&["merge", "-q", "--no-ff", "-m", "merge", &side])
        .await;
    push(&project, "alice", MAIN, "requires a linear history").await;
    push(&project, "alice", &format!("{side}:main"), "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_protected_file_cannot_hide_behind_many_paths_or_levels() {
    let (project, _) = start().await;
    let rule =
        json!({ "rule_name": "main", "enable_push": true, "protected_file_patterns": "zone;d/**" });
    protect(&project, rule).await;
    // 65,536 long paths come before the protected one.
    let script = r#"blob=$(echo x | git hash-object -w --stdin); entry="100644 blob $blob"
        for _ in $(seq 16); do
            entry="040000 tree $(printf "$entry\t%0250d\n" 1 2 | git mktree)"
        done
        printf "$entry\ta\n100644 blob $blob\tzone\n" | git mktree"#;
    let mut shell = Command::new("sh");
    let tree = shell.current_dir(&project.work).args(["-ec", script]);
    let tree = String::from_utf8(tree.output().unwrap().stdout).unwrap();
    let arguments = ["commit-tree", tree.trim(), "-p", "HEAD", "-m", "hide"];
    let refspec = format!("{}:main", project.git(&arguments).await);
    push(&project, "bob", &refspec, "zone").await;
    let deep = format!("{}zone", "d/".repeat(300));
    project.commit_here(&[(&deep, "x")]).await;
    push(&project, "bob", MAIN, "d/d/d/").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_new_commit_needs_a_verified_signature() {
    let (project, _) = start().await;
    let key = add_key(&project, "bob", "POST /user/keys", "own").await;
    let rule =
        json!({ "rule_name": "{main,v*}", "enable_push": true, "require_signed_commits": true });
    protect(&project, rule).await;
    let commit_signed = |email: &str| {
        let mut git = Command::new("git");
        git.current_dir(&project.work)
            .env("GIT_CONFIG_GLOBAL", "/dev/null")
            .args(["-c", "gpg.format=ssh", "-c", "user.name=bob"])
            .args(["-c", &format!("user.signingkey={key}")])
            .args(["-c", &format!("user.email={email}")])
            .args(["commit", "-qS", "--allow-empty", "-m", "signed"]);
        assert!(git.status().unwrap().success());
    };
    let unsigned = project.commit_here(&[("a", "1")]).await;
    commit_signed("bob@example.org");
    push(&project, "bob", MAIN, &unsigned[..7]).await;
    // A detour through an unprotected branch does not make the commit acceptable.
    push(&project, "bob", "HEAD:refs/heads/topic", "").await;
    push(
        &project,
        "bob",
        "HEAD:refs/heads/v1",
        "requires signed commits",
    )
    .await;
    project.checkout("main").await;
    commit_signed("alice@example.org");
    push(&project, "bob", MAIN, "requires signed commits").await;
    project.checkout("main").await;
    commit_signed("bob@example.org");
    push(&project, "alice", "HEAD:refs/heads/v1", "").await;
    push(&project, "bob", MAIN, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_passes_the_push_rule_but_not_the_others() {
    let (project, protection) = start().await;
    let old = project.tip("alice", "main").await.unwrap();
    let plain = project.commit("topic", &[("a", "1")]).await;
    let guarded = project.commit("topic", &[("LICENSE", "1")]).await;
    let rule = json!({ "rule_name": "main", "protected_file_patterns": "LICENSE", "block_admin_merge_override": false });
    protect(&project, rule).await;
    let merge = async |user: &str, old: &str, new: &str| {
        let user = project.forge.forge.accounts.by_name(user).await.unwrap();
        let (viewer, repository) = (
            Viewer::with_password(user.unwrap()),
            project.repository().await,
        );
        let writer = (protection.state).writer_for(viewer, repository, PushOrigin::Merge);
        let update = RefUpdate {
            name: RefName::branch("main").unwrap(),
            old: old.parse().ok(),
            new: new.parse().ok(),
        };
        let written = writer.write(move |_| Ok(update.clone())).await;
        written
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default()
    };
    assert_eq!(merge("bob", &old, &plain).await, "");
    assert!(
        merge("bob", &plain, &guarded)
            .await
            .contains("protects LICENSE")
    );
    assert!(merge("alice", &plain, &old).await.contains("force-push"));
    assert_eq!(merge("alice", &plain, &guarded).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_listed_people_change_protected_tags() {
    let (project, _) = start().await;
    for (pattern, user) in [("v*", "alice"), (r"/^v\d+-rc$/", "bob")] {
        let rule = json!({ "name_pattern": pattern, "whitelist_usernames": [user] });
        project
            .send("alice", "POST /tag_protections", rule, 201)
            .await;
    }
    let refusal = "the tag rule \"v*\" does not allow you";
    push(&project, "bob", "HEAD:refs/tags/v1", refusal).await;
    push(&project, "bob", "HEAD:refs/tags/v1-rc", refusal).await;
    push(&project, "alice", "HEAD:refs/tags/v1-rc", "-rc$/").await;
    push(&project, "bob", "HEAD:refs/tags/other", "").await;
    push(&project, "alice", "HEAD:refs/tags/v1", "").await;
    push(&project, "bob", ":refs/tags/v1", refusal).await;
    project.call("bob", "DELETE /tags/v1", 403).await;
    for line in ["POST /tags", "POST /releases"] {
        let refused = project.send("bob", line, json!({ "tag_name": "v2" }), 403);
        assert!(refused.await.message().contains(refusal));
    }
    assert_eq!(project.tip("alice", "refs/tags/v2").await, None);
}
