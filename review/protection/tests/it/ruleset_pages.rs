//! The list and the form of rulesets.

use std::time::Duration;

use domain::properties::Definition;
use platform_db::sql;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, Response, TestForge, api};
use serde_json::{Value, json};

use super::rulesets::{self, add, push_to, ruleset, start_site};

const OF_APP: &str = "/acme/app/settings/rulesets";
const OF_ACME: &str = "/org/acme/settings/rulesets";
const OF_SITE: &str = "/-/admin/rulesets";

type Fields<'a> = [(&'a str, &'a str)];

/// A site on which acme has the team `core`, the custom property `tier`, and the installed app `helper` with the id 7.
struct Site {
    project: Project,
    root: Browser,
    team: Value,
    /// The id of `acme/app`.
    repository: Value,
}

impl Site {
    async fn start() -> Self {
        let (project, _) = start_site(TestForge::builder()).await;
        let (forge, services) = (&project.forge, &project.forge.forge);
        let team = json!({ "name": "core", "permission": "write" });
        let team = api::send(forge, "alice", "POST /orgs/acme/teams", team, 201)
            .await
            .json()["id"]
            .take();
        let app = services
            .repositories
            .find("acme", "app")
            .await
            .unwrap()
            .unwrap();
        let tier = Definition {
            name: "tier".to_owned(),
            ..Definition::default()
        };
        services
            .properties
            .define(&app.owner, vec![tier])
            .await
            .unwrap();
        for insert in [
            "INSERT INTO apps (id, owner_id, slug, description, permissions, is_public, created, updated) \
             VALUES (7, $1, 'helper', '', '{}', 0, 0, 0)",
            "INSERT INTO app_installations (id, app_id, owner_id, permissions, all_repositories, is_removed, created, updated) \
             VALUES (8, 7, $1, '{}', 1, 0, 0, 0)",
        ] {
            services
                .db
                .execute(sql!(insert, app.owner.id))
                .await
                .unwrap();
        }
        let root = Browser::sign_in(forge, "root").await;
        Self {
            project,
            root,
            team,
            repository: json!(app.key),
        }
    }

    /// Returns the id and the document of the ruleset with this name.
    async fn stored(&self, name: &str) -> Option<(i64, Value)> {
        let query = sql!("SELECT id, document FROM rulesets WHERE name = $1", name);
        let row: Option<(i64, String)> = self
            .project
            .forge
            .forge
            .db
            .fetch_optional(query)
            .await
            .unwrap();
        row.map(|(id, text)| (id, serde_json::from_str(&text).unwrap()))
    }

    async fn submit(&self, page: &str, fields: &Fields<'_>) -> Response {
        self.root.submit(page, page, fields).await
    }

    /// Submits a form that must be accepted, and returns the list.
    async fn save(&self, page: &str, fields: &Fields<'_>) -> String {
        self.root.follow(&self.submit(page, fields).await).await
    }
}

/// The fields that every level has, with every rule of a branch ruleset but `workflows`.
#[rustfmt::skip]
const COMMON: &Fields<'static> = &[
    ("enforcement", "evaluate"), ("refs", "~DEFAULT_BRANCH\r\n\r\n release/* "), ("excluded_refs", "release/old"),
    ("bypass_owners", "always"), ("bypass_writers", "pull_request"), ("bypass_deploy_keys", "always"),
    ("rule-creation", "true"), ("rule-update", "true"), ("rule-deletion", "true"), ("rule-non_fast_forward", "true"),
    ("rule-pull_request", "true"), ("pull_request-required_approving_review_count", "2"),
    ("pull_request-require_code_owner_review", "true"), ("pull_request-allowed_merge_methods", "squash"),
    ("rule-required_status_checks", "true"), ("required_status_checks-required_status_checks", "ci/<a>\r\nlint, strict"),
    ("required_status_checks-strict_required_status_checks_policy", "true"),
    ("rule-merge_queue", "true"), ("merge_queue-merge_method", "SQUASH"), ("merge_queue-max_entries_to_build", "3"),
    ("rule-required_signatures", "true"), ("rule-required_linear_history", "true"),
    ("rule-max_file_size", "true"), ("max_file_size-max_file_size", "25"),
    ("rule-file_path_restriction", "true"), ("file_path_restriction-restricted_file_paths", "secrets/**"),
    ("rule-file_extension_restriction", "true"), ("file_extension_restriction-restricted_file_extensions", "*.exe"),
    ("rule-max_file_path_length", "true"),
    ("rule-commit_message_pattern", "true"), ("commit_message_pattern-pattern", "fix: "), ("commit_message_pattern-name", "Fixes"),
    ("rule-commit_author_email_pattern", "true"), ("commit_author_email_pattern-operator", "ends_with"),
    ("commit_author_email_pattern-pattern", "@example.org"),
    ("rule-committer_email_pattern", "true"), ("committer_email_pattern-pattern", "root@"), ("committer_email_pattern-negate", "true"),
    ("rule-branch_name_pattern", "true"), ("branch_name_pattern-operator", "regex"), ("branch_name_pattern-pattern", "^[a-z/]+$"),
];

/// Returns the document that [`COMMON`] gives, with a team that may bypass it.
#[rustfmt::skip]
fn common_document(name: &str, team: &Value) -> Value {
    let rule = |name: &str, parameters: Value| json!({ "type": name, "parameters": parameters });
    let plain = |name: &str| json!({ "type": name });
    let actor = |name: &str, id: Value, mode: &str| json!({ "actor_type": name, "actor_id": id, "bypass_mode": mode });
    let rules = [
        plain("creation"), plain("update"), plain("deletion"), plain("non_fast_forward"),
        rule("pull_request", json!({
            "required_approving_review_count": 2, "dismiss_stale_reviews_on_push": false, "require_code_owner_review": true,
            "require_last_push_approval": false, "required_review_thread_resolution": false, "allowed_merge_methods": ["squash"],
        })),
        rule("required_status_checks", json!({
            "required_status_checks": [{ "context": "ci/<a>" }, { "context": "lint, strict" }],
            "strict_required_status_checks_policy": true, "do_not_enforce_on_create": false,
        })),
        rule("merge_queue", json!({
            "merge_method": "SQUASH", "max_entries_to_build": 3, "check_response_timeout_minutes": 60, "grouping_strategy": "ALLGREEN",
            "max_entries_to_merge": 1, "min_entries_to_merge": 1, "min_entries_to_merge_wait_minutes": 0,
        })),
        plain("required_signatures"), plain("required_linear_history"),
        rule("max_file_size", json!({ "max_file_size": 25 })),
        rule("file_path_restriction", json!({ "restricted_file_paths": ["secrets/**"], "allow_deletions": false })),
        rule("file_extension_restriction", json!({ "restricted_file_extensions": ["*.exe"] })),
        rule("max_file_path_length", json!({ "max_file_path_length": 255 })),
        rule("commit_message_pattern", json!({ "operator": "starts_with", "pattern": "fix: ", "negate": false, "name": "Fixes" })),
        rule("commit_author_email_pattern", json!({ "operator": "ends_with", "pattern": "@example.org", "negate": false })),
        rule("committer_email_pattern", json!({ "operator": "starts_with", "pattern": "root@", "negate": true })),
        rule("branch_name_pattern", json!({ "operator": "regex", "pattern": "^[a-z/]+$", "negate": false })),
    ];
    let actors = [
        actor("OrganizationAdmin", Value::Null, "always"), actor("RepositoryRole", json!(4), "pull_request"),
        actor("DeployKey", Value::Null, "always"), actor("Team", team.clone(), "always"),
    ];
    let refs = json!({ "include": ["~DEFAULT_BRANCH", "refs/heads/release/*"], "exclude": ["refs/heads/release/old"] });
    json!({ "name": name, "target": "branch", "enforcement": "evaluate", "bypass_actors": actors, "conditions": { "ref_name": refs }, "rules": rules })
}

fn insert(list: &mut Value, index: usize, item: Value) {
    list.as_array_mut().unwrap().insert(index, item);
}

/// Returns the fields of a level that are not [`COMMON`], and the document of both.
#[rustfmt::skip]
fn example(site: &Site, list: &'static str) -> (Vec<(&'static str, &'static str)>, Value) {
    let (mut fields, mut document) = (vec![("name", list)], common_document(list, &site.team));
    if list == OF_SITE {
        fields.extend([("bypass_teams", "Acme/Core"), ("bypass_site_administrators", "always"), ("organizations", "ac*")]);
        let actor = json!({ "actor_type": "EnterpriseOwner", "actor_id": null, "bypass_mode": "always" });
        insert(&mut document["bypass_actors"], 0, actor);
        document["conditions"]["organization_name"] = json!({ "include": ["ac*"], "exclude": [] });
    } else {
        fields.extend([("bypass_teams", "@core"), ("merging_apps", "helper"), ("pull_request-required_reviewers", "core 2 /a b/; *.sql")]);
        let actor = json!({ "actor_type": "Integration", "actor_id": 7, "bypass_mode": "pull_request" });
        insert(&mut document["bypass_actors"], 4, actor);
        let reviewer = json!({ "reviewer": { "id": site.team, "type": "Team" }, "minimum_approvals": 2, "file_patterns": ["/a b/", "*.sql"] });
        document["rules"][4]["parameters"]["required_reviewers"] = json!([reviewer]);
    }
    if list != OF_APP {
        fields.extend([
            ("repositories", "a*"), ("excluded_repositories", "archive"), ("excluded_topics", "toy"), ("excluded_properties", "tier = tin | lead"),
            ("rule-workflows", "true"), ("workflows-workflows", "acme/app/.github/workflows/scan.yml@main"),
        ]);
        let conditions = &mut document["conditions"];
        let tier = json!({ "name": "tier", "property_values": ["tin", "lead"], "source": "custom" });
        conditions["repository_name"] = json!({ "include": ["a*"], "exclude": ["archive"] });
        conditions["repository_topic"] = json!({ "include": [], "exclude": ["toy"] });
        conditions["repository_property"] = json!({ "include": [], "exclude": [tier] });
        let file = json!({ "repository_id": site.repository, "path": ".github/workflows/scan.yml", "ref": "main" });
        let rule = json!({ "type": "workflows", "parameters": { "workflows": [file], "do_not_enforce_on_create": false } });
        insert(&mut document["rules"], 6, rule);
    }
    (fields, document)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ruleset_with_every_rule_passes_through_the_form_at_each_level() {
    let site = Site::start().await;
    for list in [OF_APP, OF_ACME, OF_SITE] {
        let (mut fields, mut expected) = example(&site, list);
        fields.extend_from_slice(COMMON);
        assert!(site.root.page(list).await.contains("No rulesets"));
        let page = site.save(&format!("{list}/new"), &fields).await;
        assert!(
            page.contains("Evaluate") && page.contains("ci/&lt;a&gt;"),
            "{page}"
        );
        let (id, document) = site.stored(list).await.unwrap();
        assert_eq!(document, expected);

        let edit = format!("{list}/{id}");
        let form = site.root.page(&edit).await;
        assert!(
            form.contains("core</textarea>") && form.contains("\nrelease/*</textarea>"),
            "{form}"
        );
        let changes = [
            ("enforcement", "active"),
            ("rule-creation", "false"),
            ("excluded_refs", ""),
        ];
        site.save(&edit, &changes).await;
        expected["enforcement"] = json!("active");
        expected["rules"].as_array_mut().unwrap().remove(0);
        expected["conditions"]["ref_name"]["exclude"] = json!([]);
        assert_eq!(site.stored(list).await.unwrap().1, expected);

        let deleted = site
            .root
            .submit(&edit, &format!("{edit}/delete"), &[])
            .await;
        assert!(site.root.follow(&deleted).await.contains("No rulesets"));
        assert_eq!(site.root.get(&edit).await.status, 404);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_save_keeps_what_the_form_does_not_show_and_follows_the_target() {
    let site = Site::start().await;
    let mut document = ruleset("Kept", &["deletion"]);
    document["conditions"] = json!({
        "ref_name": { "include": ["refs/heads/v*"] },
        "repository_name": { "include": ["app"], "protected": true },
        "repository_id": { "repository_ids": [site.repository, 5] },
    });
    document["bypass_actors"] =
        json!([{ "actor_type": "Team", "actor_id": site.team, "bypass_mode": "exempt" }]);
    let checks = json!({ "required_status_checks": [{ "context": "ci", "integration_id": null }] });
    insert(
        &mut document["rules"],
        0,
        json!({ "type": "required_status_checks", "parameters": checks }),
    );
    insert(
        &mut document["rules"],
        1,
        json!({ "type": "update", "parameters": { "update_allows_fetch_and_merge": false } }),
    );
    add(&site.project, rulesets::OF_ACME, document).await;
    let (id, mut expected) = site.stored("Kept").await.unwrap();
    let edit = format!("{OF_ACME}/{id}");
    assert!(
        site.root
            .page(&edit)
            .await
            .contains(">acme/app\n#5</textarea>")
    );

    let changes = [
        ("target", "tag"),
        ("excluded_repositories", "old"),
        (
            "required_status_checks-required_status_checks",
            "lint\r\nci",
        ),
        ("rule-tag_name_pattern", "true"),
        ("tag_name_pattern-pattern", "v"),
    ];
    site.save(&edit, &changes).await;
    expected["target"] = json!("tag");
    expected["conditions"]["ref_name"] = json!({ "include": ["refs/tags/v*"], "exclude": [] });
    expected["conditions"]["repository_name"]["exclude"] = json!(["old"]);
    insert(
        &mut expected["rules"][0]["parameters"]["required_status_checks"],
        0,
        json!({ "context": "lint" }),
    );
    let pattern = json!({ "operator": "starts_with", "pattern": "v", "negate": false });
    insert(
        &mut expected["rules"],
        3,
        json!({ "type": "tag_name_pattern", "parameters": pattern }),
    );
    assert_eq!(site.stored("Kept").await.unwrap().1, expected);

    site.root
        .follow(&site.root.post(&edit, &[("target", "push")]).await)
        .await;
    let pushes = site.stored("Kept").await.unwrap().1;
    assert!(
        pushes["target"] == "push" && pushes["conditions"].get("ref_name").is_none(),
        "{pushes}"
    );
}

/// The fields of a submission, the field at which its error must appear, and a part of that error.
#[rustfmt::skip]
const MISTAKES: &[(&Fields<'static>, &str, &str)] = &[
    (&[("name", "Taken")], "name", "another ruleset"),
    (&[("refs", "")], "refs", "at least one"),
    (&[("target", "tag")], "refs", "is no tag"),
    (&[("excluded_refs", "refs/tags/v1"), ("topics", "go")], "excluded_refs", "must begin with"),
    (&[("repositories", "")], "repositories", "at least one"),
    (&[("repositories", "a/b"), ("excluded_repositories", "c")], "repositories", "without a slash"),
    (&[("topics", "a b"), ("properties", "tier = gold")], "topics", "one topic"),
    (&[("properties", "tear = gold")], "properties", "no custom property"),
    (&[("bypass_teams", "core\r\n<nobody>")], "bypass_teams", "no team “&lt;nobody&gt;”"),
    (&[("bypass_teams", "#5"), ("bypass_apps", "helper")], "bypass_teams", "no team 5"),
    (&[("target", "push"), ("rule-deletion", "true")], "rule-deletion", "A push ruleset cannot"),
    (&[("rule-max_file_size", "true"), ("max_file_size-max_file_size", "0")], "max_file_size-max_file_size", "whole number"),
    (&[("rule-workflows", "true"), ("workflows-workflows", "acme/app/ci.yml")], "workflows-workflows", "must be like"),
    (&[("rule-pull_request", "true"), ("pull_request-required_reviewers", "core 0")], "pull_request-required_reviewers", "must be from 1"),
    (&[("rule-merge_queue", "true"), ("rule-required_linear_history", "true")], "rule-required_linear_history", "rebase or squash"),
    (
        &[
            ("rule-commit_message_pattern", "true"), ("commit_message_pattern-operator", "regex"), ("commit_message_pattern-pattern", "(a"),
            ("rule-branch_name_pattern", "true"), ("branch_name_pattern-pattern", "b"),
        ],
        "commit_message_pattern-pattern", "unclosed",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn an_error_is_shown_at_its_field_with_the_input() {
    let (site, new) = (Site::start().await, format!("{OF_ACME}/new"));
    site.save(&new, &[("name", "Taken")]).await;
    for &(mistake, field, cause) in MISTAKES {
        let mut fields = mistake.to_vec();
        fields.extend([("name", "Refused"), ("tag_name_pattern-name", "<typed>")]);
        let response = site.submit(&new, &fields).await;
        let page = response.text();
        let notes = page.split(&format!("id=\"{field}-0-notes\"")).nth(1);
        let notes = notes
            .and_then(|it| it.split("</div>").next())
            .unwrap_or_default();
        assert!(
            response.status == 422 && notes.contains(cause),
            "{mistake:?}: {notes}\n{page}"
        );
        assert!(page.contains("value=\"&lt;typed&gt;\""), "{mistake:?}");
    }
    assert_eq!(site.stored("Refused").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_holder_changes_its_rulesets_and_others_see_the_inherited_rules() {
    let site = Site::start().await;
    let alice = Browser::sign_in(&site.project.forge, "alice").await;
    let bob = Browser::sign_in(&site.project.forge, "bob").await;
    let carol = Browser::sign_in(&site.project.forge, "carol").await;
    let size = [
        ("rule-max_file_size", "true"),
        ("excluded_repositories", "secret-plan"),
    ];
    for (list, name, refused) in [
        (OF_SITE, "Everywhere", &alice),
        (OF_ACME, "Company", &bob),
        (OF_APP, "Own", &carol),
    ] {
        site.save(
            &format!("{list}/new"),
            &[("name", name), ("repositories", "~ALL"), size[0], size[1]],
        )
        .await;
        let edit = format!("{list}/{}", site.stored(name).await.unwrap().0);
        for response in [
            refused.get(list).await,
            refused.get(&edit).await,
            refused.post(&edit, &[("name", "Mine")]).await,
            refused
                .post(
                    &format!("{list}/new"),
                    &[("name", "Mine"), ("intent", "try")],
                )
                .await,
            refused.post(&format!("{edit}/delete"), &[]).await,
        ] {
            assert!(
                [403, 404].contains(&response.status),
                "{list}: {}",
                response.status
            );
        }
        assert!(site.stored(name).await.is_some());
    }
    site.save(
        &format!("{OF_SITE}/new"),
        &[("name", "Elsewhere"), ("organizations", "other")],
    )
    .await;

    let page = bob.page(OF_APP).await;
    for shown in [
        ">Own</a>",
        ">Company</span>",
        ">Everywhere</span>",
        "Largest file, in MiB: 10",
    ] {
        assert!(page.contains(shown), "no {shown} in {page}");
    }
    assert!(!page.contains("secret-plan") && !page.contains("Elsewhere"));
    let page = alice.page(OF_ACME).await;
    assert!(
        page.contains(">Everywhere</span>")
            && !page.contains("Elsewhere")
            && !page.contains(">Own<")
    );
    let inherited = format!("{OF_APP}/{}", site.stored("Company").await.unwrap().0);
    for path in [format!("{inherited}/delete"), inherited] {
        assert_eq!(bob.post(&path, &[("name", "Mine")]).await.status, 404);
    }
    assert_eq!(site.stored("Mine").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_draft_is_tried_on_recent_pushes_without_being_saved() {
    let site = Site::start().await;
    site.project.commit_here(&[("notes.md", "text")]).await;
    push_to(
        &site.project,
        "alice",
        "acme/app",
        "HEAD:refs/heads/main",
        "",
    )
    .await;
    site.save(&format!("{OF_APP}/new"), &[("name", "Stored")])
        .await;
    let before = site.stored("Stored").await.unwrap();
    let draft = [
        ("name", "Draft"),
        ("target", "push"),
        ("rule-file_extension_restriction", "true"),
        (
            "file_extension_restriction-restricted_file_extensions",
            "*.md",
        ),
        ("intent", "try"),
    ];
    for form in [
        format!("{OF_APP}/{}", before.0),
        format!("{OF_ACME}/new"),
        format!("{OF_SITE}/new"),
    ] {
        let mut page = String::new();
        // The history of refs is written in the background.
        for _ in 0..200 {
            let response = site.submit(&form, &draft).await;
            page = response.text();
            assert_eq!(response.status, 200, "{page}");
            if page.contains("notes.md") {
                break;
            }
            site.project.forge.run_jobs().await;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        for shown in [
            "would have refused",
            "notes.md",
            "value=\"Draft\"",
            ">*.md</textarea>",
        ] {
            assert!(page.contains(shown), "no {shown} in {page}");
        }
    }
    assert_eq!(site.stored("Draft").await, None);
    assert_eq!(site.stored("Stored").await, Some(before));
}
