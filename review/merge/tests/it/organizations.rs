//! The rules of organisations, and lists that name their members.

use domain::Viewer;
use platform_db::sql;
use platform_testkit::{Browser, api, git};
use serde_json::{Value, json};

use crate::review_merge::World;

const RULES: &str = "POST /orgs/acme/branch_protections";

/// The organisation `acme`, which alice owns. Its members bob and carol administer and read the public
/// repository `app`.
struct Acme(World);

impl Acme {
    async fn start() -> Self {
        let acme = Self(World::start().await);
        acme.send("alice", "POST /orgs", json!({"username": "acme"}), 201)
            .await;
        for (user, permission) in [("bob", "admin"), ("carol", "read")] {
            let team = json!({"name": permission, "permission": permission, "includes_all_repositories": true});
            let team = acme.send("alice", "POST /orgs/acme/teams", team, 201).await;
            acme.send(
                "alice",
                &format!("PUT /teams/{}/members/{user}", team["id"]),
                json!({}),
                204,
            )
            .await;
        }
        acme.create("app").await;
        acme
    }

    async fn create(&self, name: &str) {
        let new = json!({"name": name, "auto_init": true, "private": false});
        self.send("alice", "POST /orgs/acme/repos", new, 201).await;
    }

    /// Sends a request in which `~` stands for the path of `app`.
    async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Value {
        let response = api::send(
            &self.0.forge,
            user,
            &line.replace('~', "/repos/acme/app"),
            body,
            status,
        )
        .await;
        serde_json::from_str(&response.text()).unwrap_or_default()
    }

    async fn refuses_bob(&self, line: &str, body: Value, status: u16, text: &str) {
        let refusal = self.send("bob", line, body, status).await;
        assert!(
            refusal["message"].as_str().unwrap().contains(text),
            "{refusal}"
        );
    }

    async fn propose(&self, branch: &str) {
        let file = json!({"content": "eA==", "new_branch": branch});
        self.send("bob", &format!("POST ~/contents/{branch}"), file, 201)
            .await;
        self.send(
            "bob",
            "POST ~/pulls",
            json!({"title": branch, "head": branch, "base": "main"}),
            201,
        )
        .await;
    }

    async fn approve(&self, user: &str) {
        self.send(
            user,
            "POST ~/pulls/1/reviews",
            json!({"event": "APPROVED"}),
            200,
        )
        .await;
    }
}

#[tokio::test]
async fn an_administrator_can_neither_weaken_nor_override_a_rule() {
    let acme = Acme::start().await;
    let rule = json!({"rule_name": "~DEFAULT_BRANCH", "required_approvals": 1, "block_admin_merge_override": false});
    acme.send("bob", RULES, rule.clone(), 403).await;
    acme.send("alice", RULES, rule, 201).await;
    let own = json!({"rule_name": "main", "enable_push": true, "enable_status_check": true, "block_admin_merge_override": false});
    acme.send("bob", "POST ~/branch_protections", own, 201)
        .await;
    acme.refuses_bob(
        "POST ~/contents/x",
        json!({"content": "eA=="}),
        403,
        "organisation's branch rule",
    )
    .await;
    let branch = acme
        .send("bob", "GET ~/branches/main", json!({}), 200)
        .await;
    assert_eq!(
        json!([
            branch["required_approvals"],
            branch["enable_status_check"],
            branch["user_can_push"]
        ]),
        json!([1, true, false])
    );

    acme.propose("a").await;
    let (merge, force) = (
        "POST ~/pulls/1/merge",
        json!({"do": "merge", "force_merge": true}),
    );
    acme.refuses_bob(
        merge,
        force.clone(),
        405,
        "0 of 1 required approval. The organisation's",
    )
    .await;
    acme.approve("alice").await;
    // The repository's own rule holds too, and that one bob may override.
    acme.refuses_bob(
        merge,
        json!({"do": "merge"}),
        405,
        "checks have not been reported",
    )
    .await;
    acme.send("bob", merge, force.clone(), 200).await;
    acme.propose("b").await;
    acme.send("alice", "POST ~/pulls/2/merge", force, 200).await;
}

#[tokio::test]
async fn a_repositorys_queue_waits_for_the_organisations_checks() {
    let acme = Acme::start().await;
    let rule =
        json!({"rule_name": "main", "enable_status_check": true, "status_check_contexts": ["ci"]});
    acme.send("alice", RULES, rule, 201).await;
    acme.send(
        "bob",
        "POST ~/branch_protections",
        json!({"rule_name": "main", "enable_merge_queue": true}),
        201,
    )
    .await;
    acme.propose("a").await;
    let passed = json!({"context": "ci", "state": "success"});
    acme.send("bob", "POST ~/statuses/a", passed.clone(), 201)
        .await;
    acme.send("bob", "POST ~/pulls/1/merge", json!({"do": "merge"}), 201)
        .await;
    acme.0.forge.run_jobs().await;
    acme.send("bob", "GET ~/pulls/1/merge", json!({}), 404)
        .await;
    let group = acme.0.events.groups.lock().unwrap()[0].head_sha.clone();
    acme.send("bob", &format!("POST ~/statuses/{group}"), passed, 201)
        .await;
    acme.0.forge.run_jobs().await;
    acme.send("bob", "GET ~/pulls/1/merge", json!({}), 204)
        .await;
}

#[tokio::test]
async fn only_an_owner_takes_a_repository_out_of_a_rule() {
    let acme = Acme::start().await;
    acme.propose("a").await;
    let rule = json!({"rule_name": "~DEFAULT_BRANCH", "repositories": ["APP*"], "excluded_repositories": ["*-test"]});
    acme.send("alice", RULES, rule, 201).await;
    for edit in [
        json!({"name": "other"}),
        json!({"name": "app-test"}),
        json!({"default_branch": "a"}),
    ] {
        acme.refuses_bob("PATCH ~", edit, 403, "would no longer apply")
            .await;
    }
    acme.send("bob", "POST ~/transfer", json!({"new_owner": "bob"}), 403)
        .await;
    let (forge, protection) = (&acme.0.forge.forge, acme.0.merger().protection);
    let bob = Viewer::with_password(forge.accounts.by_name("bob").await.unwrap().unwrap());
    let app = forge
        .repositories
        .find_as(&bob, "acme", "app")
        .await
        .unwrap()
        .unwrap();
    let refusal = protection
        .prepare_rename(&bob, &app, "main", "old")
        .await
        .unwrap_err();
    assert!(refusal.message().contains("organisation's branch rule"));

    acme.send("alice", "PATCH ~", json!({"default_branch": "a"}), 200)
        .await;
    for (branch, status) in [("a", 403), ("main", 201)] {
        acme.send(
            "bob",
            "POST ~/contents/x",
            json!({"content": "eA==", "branch": branch}),
            status,
        )
        .await;
    }
    acme.send(
        "bob",
        "PATCH ~",
        json!({"name": "app2", "default_branch": "a"}),
        200,
    )
    .await;
    for (name, status) in [("app3", 403), ("app-test", 201), ("other", 201)] {
        acme.create(name).await;
        acme.send(
            "bob",
            &format!("POST /repos/acme/{name}/contents/x"),
            json!({"content": "eA=="}),
            status,
        )
        .await;
    }
}

#[tokio::test]
async fn git_may_fill_an_empty_repository_and_is_then_held_to_the_rules() {
    let acme = Acme::start().await;
    acme.send("alice", RULES, json!({"rule_name": "~DEFAULT_BRANCH"}), 201)
        .await;
    let tags = |user: &str| json!({"name_pattern": "v*", "whitelist_usernames": [user]});
    let rule = acme
        .send(
            "alice",
            "POST /orgs/acme/tag_protections",
            tags("alice"),
            201,
        )
        .await;
    acme.send(
        "alice",
        "POST /orgs/acme/repos",
        json!({"name": "new"}),
        201,
    )
    .await;
    acme.send(
        "bob",
        "POST /repos/acme/new/tag_protections",
        tags("bob"),
        201,
    )
    .await;
    let (world, url) = (&acme.0, acme.0.forge.url("bob", "acme/new.git"));
    world.git(&["push", &url, "HEAD:refs/heads/trunk"]).await;
    world.commit_here(&[("a", "a")]).await;
    for refspec in ["HEAD:refs/heads/trunk", "HEAD:refs/tags/v1"] {
        let said = git::fails(&world.work, &["push", &url, refspec]).await;
        assert!(said.contains("the organisation's"), "{said}");
    }
    let line = format!("PATCH /orgs/acme/tag_protections/{}", rule["id"]);
    acme.send("alice", &line, json!({"whitelist_teams": ["admin"]}), 200)
        .await;
    world.git(&["push", &url, "HEAD:refs/tags/v1"]).await;
}

#[tokio::test]
async fn a_removed_approver_no_longer_counts_and_the_rule_says_so() {
    for line in [RULES, "POST ~/branch_protections"] {
        let acme = Acme::start().await;
        let rule = json!({"rule_name": "main", "required_approvals": 1, "enable_approvals_whitelist": true, "approvals_whitelist_username": ["carol"]});
        acme.send("alice", line, rule, 201).await;
        acme.propose("a").await;
        acme.approve("carol").await;
        let found = acme
            .send("bob", "GET ~/pulls/1/merge/requirements", json!({}), 200)
            .await;
        assert!(
            found.to_string().contains("1 of 1 required approval"),
            "{found}"
        );
        acme.send("alice", "DELETE /orgs/acme/members/carol", json!({}), 204)
            .await;
        acme.approve("carol").await;
        acme.refuses_bob(
            "POST ~/pulls/1/merge",
            json!({"do": "merge"}),
            405,
            "Too few of the rule's approvers",
        )
        .await;
    }
}

#[tokio::test]
async fn rules_are_validated_audited_and_deleted_with_their_organisation() {
    let acme = Acme::start().await;
    acme.send("alice", "POST /orgs", json!({"username": "other"}), 201)
        .await;
    let line = "POST /orgs/other/branch_protections";
    for (field, value) in [
        ("rule_name", json!("~default")),
        ("repositories", json!([])),
        ("repositories", json!(["acme/app"])),
        ("excluded_repositories", json!(["a["])),
        ("push_whitelist_usernames", json!(["bob"])),
        ("push_whitelist_teams", json!(["admin"])),
    ] {
        let mut rule = json!({"rule_name": "main"});
        rule[field] = value;
        let refusal = acme.send("alice", line, rule, 422).await;
        assert!(
            refusal["message"].as_str().unwrap().starts_with(field),
            "{refusal}"
        );
    }
    let rule = acme
        .send("alice", line, json!({"rule_name": "main"}), 201)
        .await;
    assert_eq!(rule["repositories"], json!(["*"]));
    acme.send(
        "alice",
        &format!("DELETE /orgs/acme/branch_protections/{}", rule["id"]),
        json!({}),
        404,
    )
    .await;
    acme.send("alice", "DELETE /orgs/other", json!({}), 204)
        .await;
    for (rows, expected) in [
        ("rulesets", 0),
        ("audit_events WHERE action = 'branch_protection.create'", 1),
    ] {
        let count = sql!(format!("SELECT count(*) FROM {rows}"));
        assert_eq!(
            acme.0.forge.forge.db.fetch_one::<u64>(count).await,
            Ok(expected)
        );
    }
}

#[tokio::test]
async fn owners_edit_rules_on_pages_and_repositories_show_them() {
    let acme = Acme::start().await;
    let alice = Browser::sign_in(&acme.0.forge, "alice").await;
    let bob = Browser::sign_in(&acme.0.forge, "bob").await;
    for (kind, form, field) in [
        ("branches", "/new", "rule_name"),
        ("tags", "", "name_pattern"),
    ] {
        let (list, of_app) = (
            format!("/org/acme/settings/{kind}"),
            format!("/acme/app/settings/{kind}"),
        );
        let new = format!("{list}{form}");
        assert_eq!(bob.post(&new, &[(field, "x")]).await.status, 403);
        let fields = [
            (field, "first*"),
            ("excluded_repositories", "unlisted\r\nold-*"),
        ];
        alice.follow(&alice.submit(&new, &new, &fields).await).await;
        let inherited = acme
            .send("bob", "GET ~/inherited_protections", json!({}), 200)
            .await;
        assert!(!inherited.to_string().contains("unlisted"));
        let edit = format!("{list}/{}", inherited[kind][0]["id"]);
        let page = alice
            .follow(&alice.submit(&edit, &edit, &[(field, "second*")]).await)
            .await;
        assert!(page.contains("All repositories except unlisted, old-*"));
        let page = bob.page(&of_app).await;
        assert!(page.contains("Rules of acme") && page.contains("second*"));
        alice
            .follow(&alice.submit(&list, &format!("{edit}/delete"), &[]).await)
            .await;
        assert!(!bob.page(&of_app).await.contains("Rules of acme"));
    }
}
