//! Push rules, on every kind of ref and through every interface.

use std::process::Command;

use frontend_code::CodeModule;
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, TestForge, api};
use review_merge::Merger;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::{Value, json};
use tracker_core::Tracker;

use crate::review_protection::push;
use crate::review_protection::pushes::add_key;
use crate::review_protection::rulesets::{EditorRoutes, OF_SITE, OWN, add};

async fn start() -> Project {
    let builder = TestForge::builder().modules(|state| {
        let reviews = Reviews::new(&Pulls::new(&Tracker::new(state)));
        let merger = Merger::new(&reviews, &Protection::new(state));
        vec![
            Box::new(merger.reviews.pulls.tracker.clone()),
            Box::new(merger.reviews.pulls.clone()),
            Box::new(merger.reviews.clone()),
            Box::new(merger.protection.clone()),
            Box::new(merger),
            Box::new(CodeModule),
            Box::new(OrgsModule::new(state)),
            Box::new(ReleasesModule::new(state)),
            Box::new(EditorRoutes),
        ]
    });
    let project = Project::create(builder.start().await).await;
    project.forge.account("root", true).await;
    project
}

/// Runs a script in the working copy as bob, and returns its output. `save MESSAGE` commits everything.
fn shell(project: &Project, script: &str) -> String {
    let start = r#"export GIT_CONFIG_GLOBAL=/dev/null GIT_AUTHOR_NAME=bob GIT_COMMITTER_NAME=bob
        export GIT_AUTHOR_EMAIL=bob@example.org GIT_COMMITTER_EMAIL=bob@example.org
        save() { git add -A; git commit -q --allow-empty -m "$@"; }
        large() { head -c "$1" /dev/zero; }"#;
    let mut command = Command::new("sh");
    command
        .current_dir(&project.work)
        .arg("-ec")
        .arg(format!("{start}\n{script}"));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// Returns a rule whose one parameter has this name.
fn rule(kind: &str, parameter: &str, value: Value) -> Value {
    json!({ "type": kind, "parameters": { parameter: value } })
}

fn pattern(kind: &str, operator: &str, pattern: &str) -> Value {
    json!({ "type": kind, "parameters": { "operator": operator, "pattern": pattern } })
}

fn size() -> Value {
    rule("max_file_size", "max_file_size", json!(1))
}

fn paths() -> Value {
    rule(
        "file_path_restriction",
        "restricted_file_paths",
        json!(["secret/**/*"]),
    )
}

fn ticket() -> Value {
    pattern("commit_message_pattern", "regex", r"(APP|Änderung)-\d+")
}

fn push_ruleset(rules: &[Value]) -> Value {
    json!({ "name": "Policy", "target": "push", "enforcement": "active", "rules": rules })
}

/// A script, the ref that its `HEAD` is pushed to, and a part of the refusal. `$C` stands for the commit that it prints.
const CASES: &str = r#"
large 1048576 >edge; save APP-1 | heads/topic/1 |
large 1048577 >big; save APP-1; git rev-parse HEAD; rm big; save APP-2 | heads/topic/2 | "Policy" limits files to 1 MiB (max_file_size), but commit $C adds or changes big (1.0 MiB); leave the file out, or store it with Git LFS (with git: rebase -i
git mv old/large moved; save APP-1 | heads/topic/3 |
echo x >>old/large; save APP-1 | heads/topic/4 | old/large
large 1048578 >big; git update-index --add --cacheinfo "160000,$(git hash-object big),link"; git commit -qm APP-1; git update-index --force-remove link; save APP-2 | heads/topic/21 | adds or changes big
mkdir -p Secret/a; echo x >Secret/a/b; save APP-1; git rev-parse HEAD | heads/topic/5 | (file_path_restriction), but commit $C adds or changes Secret/a/b
rm secret/old; save APP-1 | heads/topic/6 | deletes secret/old; keep the file
echo x >"$(printf 'caf\351.EXE')"; save APP-1 | heads/topic/7 | (file_extension_restriction)
echo x >a.tar.gz; save APP-1 | heads/topic/8 | a.tar.gz
rm -r old; echo x >flexe; save APP-1 | heads/topic/9 |
git update-index --add --cacheinfo "160000,$(git rev-parse HEAD),lib.exe"; git commit -qm APP-1 | heads/topic/10 |
echo x >ääääääääääääääääääää; echo y >>old/a-path-that-is-too-long; save APP-1 | heads/topic/11 |
echo x >twenty-one-characters; save APP-1 | heads/topic/12 | (max_file_path_length)
save 'No ticket'; git rev-parse HEAD | heads/topic/13 | (commit_message_pattern), but commit $C has "No ticket"; change the message (with git: commit --amend)
git -c i18n.commitEncoding=ISO-8859-1 commit -q --allow-empty -m "$(printf '\304nderung-1')" | heads/topic/14 |
save APP-1; side=$(git rev-parse HEAD); git checkout -q HEAD~; git merge -q --no-ff --no-edit $side | heads/topic/15 | (commit_message_pattern)
save APP-1; side=$(git rev-parse HEAD); git checkout -q HEAD~; git merge -q --no-ff -m 'Merge APP-1' $side | heads/topic/15 |
git checkout -q --orphan root; git rm -qrf .; save 'Initial commit' | heads/topic/22 | has "Initial commit"
save APP-1; side=$(git rev-parse HEAD); git checkout -q HEAD~; git merge -q --no-ff --no-commit $side; echo x >a.exe; save APP-1 | heads/topic/16 | a.exe
GIT_AUTHOR_EMAIL=bob@home.example; save APP-1 | heads/topic/17 | (commit_author_email_pattern)
GIT_AUTHOR_EMAIL=Bob@Example.ORG; save APP-1 | heads/topic/18 |
GIT_COMMITTER_EMAIL=root@localhost; save APP-1 | heads/topic/19 | not to contain "localhost" (committer_email_pattern)
save APP-1 --no-gpg-sign; git rev-parse HEAD; save APP-2 | heads/topic/20 | (required_signatures), but commit $C has no verified signature
true | heads/wip | (branch_name_pattern), but the ref has "wip"; use another name
save APP-1 | heads/legacy |
true | tags/latest | (tag_name_pattern)
true | tags/v1 |
"#;

#[tokio::test(flavor = "multi_thread")]
async fn every_push_rule_refuses_what_breaks_it_and_nothing_else() {
    let project = start().await;
    let key = add_key(&project, "bob", "POST /user/keys", "signing").await;
    let earlier = format!(
        "mkdir old secret; large 2000000 >old/large
        for file in old/tool.exe old/a-path-that-is-too-long secret/old; do echo x >$file; done; save Earlier
        git config gpg.format ssh; git config user.signingKey '{key}'; git config commit.gpgSign true; git rev-parse HEAD"
    );
    let base = shell(&project, &earlier);
    push(&project, "bob", "HEAD:refs/heads/legacy", "").await;
    let mut committer = pattern("committer_email_pattern", "contains", "localhost");
    committer["parameters"]["negate"] = json!(true);
    let mut document = push_ruleset(&[
        size(),
        paths(),
        rule(
            "file_extension_restriction",
            "restricted_file_extensions",
            json!(["*.exe", ".tar.gz"]),
        ),
        rule("max_file_path_length", "max_file_path_length", json!(20)),
        ticket(),
        pattern("commit_author_email_pattern", "ends_with", "@example.org"),
        committer,
        pattern("branch_name_pattern", "starts_with", "topic/"),
        pattern("tag_name_pattern", "regex", r"^v\d+$"),
        json!({ "type": "required_signatures" }),
    ]);
    let saved = add(&project, OWN, document.clone()).await;
    let reset = format!("git checkout -qf --detach {base}; git clean -fdq");
    for case in CASES.trim().lines() {
        let parts = Vec::from_iter(case.split('|').map(str::trim));
        let commit = shell(&project, &format!("{reset}; {}", parts[0]));
        let refusal = parts[2].replace("$C", commit.get(..10).unwrap_or_default());
        push(
            &project,
            "bob",
            &format!("HEAD:refs/{}", parts[1]),
            &refusal,
        )
        .await;
    }
    document["rules"][1]["parameters"]["allow_deletions"] = json!(true);
    add(&project, &saved, document).await;
    shell(&project, &format!("{reset}; rm secret/old; save APP-1"));
    push(&project, "bob", "HEAD:refs/heads/topic/6", "").await;
    push(&project, "bob", ":refs/heads/legacy", "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn push_rules_see_every_kind_of_ref_and_every_interface() {
    let project = start().await;
    let names = pattern("tag_name_pattern", "starts_with", "v");
    let addresses = pattern("committer_email_pattern", "regex", "^bob@");
    let mut document = push_ruleset(&[size(), paths(), ticket(), names, addresses]);
    document["conditions"] =
        json!({ "repository_id": { "repository_ids": [project.repository().await.key] } });
    add(&project, OF_SITE, document).await;
    let script = "mkdir secret; echo x >secret/key; save APP-1; git tag -am note annotated; git tag -am note tree HEAD^{tree}
        large 2000000 | git hash-object -w --stdin";
    let blob = shell(&project, script);
    for name in ["heads/a", "tags/v1", "notes/commits", "x/y"] {
        push(&project, "bob", &format!("HEAD:refs/{name}"), "secret/key").await;
    }
    for source in ["refs/tags/annotated", "refs/tags/tree", "HEAD^{tree}"] {
        push(
            &project,
            "bob",
            &format!("{source}:refs/tags/v1"),
            "secret/key",
        )
        .await;
    }
    push(
        &project,
        "bob",
        &format!("{blob}:refs/x/blob"),
        "the ref has a blob (1.9 MiB)",
    )
    .await;
    push(&project, "bob", "HEAD~^{tree}:refs/tags/v0", "").await;

    let file = |message: &str| json!({ "content": "eA==", "message": message });
    for (line, body, refusal) in [
        ("POST /contents/secret/a", file("APP-1"), "secret/a"),
        ("POST /contents/a", file("No ticket"), "No ticket"),
        (
            "POST /tags",
            json!({ "tag_name": "latest" }),
            "tag_name_pattern",
        ),
    ] {
        let message = project.send("bob", line, body, 403).await.text();
        assert!(message.contains(refusal), "{message}");
    }
    let (bob, editor) = (
        Browser::sign_in(&project.forge, "bob").await,
        "/alice/project/edit/branch/main/README.md",
    );
    let fields = [("content", "kept"), ("new_branch", "")];
    let page = bob.submit(editor, editor, &fields).await.text();
    assert!(
        page.contains("commit_message_pattern") && page.contains("kept"),
        "{page}"
    );
    project
        .send("bob", "POST /contents/a", file("APP-1"), 201)
        .await;
    merge_from_a_fork(&project).await;
}

/// alice merges, whose address the rules do not allow.
async fn merge_from_a_fork(project: &Project) {
    project.fork("carol").await;
    let propose = async |branch: &str, script: &str| {
        project.checkout("main").await;
        shell(project, script);
        project.push(branch).await;
        project.open("carol", branch).await
    };
    let merge = async |number: u64, body: Value, status: u16| {
        let line = format!("POST /pulls/{number}/merge");
        project.send("alice", &line, body, status).await.text()
    };
    let script =
        "mkdir -p secret; echo x >secret/b; save APP-2; rm secret/b; echo x >b; save APP-2";
    let number = propose("carol:files", script).await;
    let found = project
        .get(&format!("/pulls/{number}/merge/requirements"))
        .await;
    let items = found["requirements"].as_array().unwrap();
    let item = items.iter().find(|it| it["kind"] == "push_rules").unwrap();
    assert!(
        item["message"].as_str().unwrap().contains("secret/b"),
        "{item}"
    );
    assert_eq!(found["next_step"]["state"], "blocked");
    for method in ["merge", "squash", "rebase"] {
        assert!(
            merge(number, json!({ "do": method }), 405)
                .await
                .contains("secret/b")
        );
    }

    let number = propose("carol:message", "echo x >c; save 'No ticket'").await;
    assert!(
        merge(number, json!({ "do": "merge" }), 405)
            .await
            .contains("No ticket")
    );
    let squash = |title: &str| json!({ "do": "squash", "merge_title_field": title });
    assert!(
        merge(number, squash("Still none"), 403)
            .await
            .contains("Still none")
    );
    merge(number, squash("APP-3"), 200).await;
    let number = propose("carol:clean", "echo x >d; save APP-4").await;
    // The site's own merge into the branch needs no ticket, also when the pull request is merged.
    let file = json!({ "content": "eA==", "message": "APP-5" });
    project.send("bob", "POST /contents/e", file, 201).await;
    let line = format!("POST /pulls/{number}/update");
    project.send("carol", &line, json!({}), 200).await;
    merge(number, json!({ "do": "merge" }), 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_is_checked_when_it_reaches_a_selected_ref() {
    let project = start().await;
    for (target, name) in [
        ("branch", "refs/heads/{main,release/*}"),
        ("tag", "refs/tags/v*"),
    ] {
        let mut document = push_ruleset(&[paths(), ticket()]);
        (document["name"], document["target"]) = (json!(target), json!(target));
        document["conditions"] = json!({ "ref_name": { "include": [name] } });
        document["bypass_actors"] = json!([{ "actor_type": "RepositoryRole", "actor_id": 5 }]);
        add(&project, OWN, document).await;
    }
    push(&project, "bob", "HEAD:refs/heads/release/1", "").await;
    shell(&project, "mkdir secret; echo x >secret/key; save APP-1");
    push(&project, "bob", "HEAD:refs/heads/topic", "").await;
    for name in [
        "heads/main",
        "heads/release/1",
        "heads/release/2",
        "tags/v1",
    ] {
        push(&project, "bob", &format!("HEAD:refs/{name}"), "secret/key").await;
    }
    let line = format!("POST /pulls/{}/merge", project.open("bob", "topic").await);
    let refusal = project
        .send("bob", &line, json!({ "do": "merge" }), 405)
        .await
        .text();
    assert!(refusal.contains("secret/key"), "{refusal}");
    // What a bypass actor has put on the default branch holds nobody up.
    push(&project, "alice", "HEAD:refs/heads/main", "").await;
    push(&project, "bob", "HEAD:refs/heads/release/1", "").await;

    let names = pattern("branch_name_pattern", "starts_with", "topic/");
    let addresses = pattern("commit_author_email_pattern", "ends_with", "@example.org");
    add(
        &project,
        OF_SITE,
        push_ruleset(&[ticket(), names, addresses]),
    )
    .await;
    let new = json!({ "name": "fresh", "auto_init": true });
    api::send(&project.forge, "bob", "POST /user/repos", new, 201).await;
}
