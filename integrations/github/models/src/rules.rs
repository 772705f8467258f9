//! Rulesets, and a repository's branch rules as the payloads of events show them.

use domain::RepositoryKey;
use domain::accounts::Owner;
use github_core::NodeId;
use github_core::Time;
use review_protection::RuleSummary;
use serde_json::{Value, json};

/// Returns the rules of a ruleset, or those that are closest to a branch rule or tag rule.
pub fn rules(rule: &RuleSummary) -> Vec<Value> {
    if let Some(document) = &rule.document {
        return document["rules"].as_array().cloned().unwrap_or_default();
    }
    let Some(it) = &rule.branch else {
        return ["creation", "update", "deletion"]
            .map(|kind| json!({ "type": kind }))
            .into();
    };
    let plain = [
        ("deletion", !it.enable_deletion),
        ("non_fast_forward", !it.enable_force_push),
        (
            "update",
            it.enable_merge_whitelist && (it.enable_push_whitelist || !it.enable_push),
        ),
        ("required_linear_history", it.require_linear_history),
        ("required_signatures", it.require_signed_commits),
    ];
    let mut rules = Vec::from_iter(
        plain
            .iter()
            .filter(|it| it.1)
            .map(|it| json!({ "type": it.0 })),
    );
    if !it.enable_push || it.required_approvals > 0 {
        rules.push(json!({ "type": "pull_request", "parameters": {
            "dismiss_stale_reviews_on_push": it.drops_stale_approvals(), "require_code_owner_review": it.require_code_owner_approval,
            "require_last_push_approval": it.require_last_push_approval, "required_approving_review_count": it.required_approvals,
            "required_review_thread_resolution": it.require_resolved_threads,
        } }));
    }
    if it.enable_status_check {
        rules.push(json!({ "type": "required_status_checks", "parameters": {
            "required_status_checks": Vec::from_iter(it.status_check_contexts.iter().map(|it| json!({ "context": it }))),
            "strict_required_status_checks_policy": it.block_on_outdated_branch,
        } }));
    }
    rules
}

/// The name of the site as the source of a ruleset.
pub const SITE: &str = "site";

/// Returns the document of a ruleset. A branch rule or tag rule is named after its pattern.
fn document(rule: &RuleSummary) -> Value {
    if let Some(document) = &rule.document {
        return document.clone();
    }
    let (target, prefix) = if rule.branch.is_some() {
        ("branch", "refs/heads/")
    } else {
        ("tag", "refs/tags/")
    };
    let pattern = [
        if rule.pattern.starts_with('~') {
            ""
        } else {
            prefix
        },
        &rule.pattern,
    ]
    .concat();
    let mut conditions = json!({ "ref_name": { "include": [pattern], "exclude": [] } });
    if let Some((include, exclude)) = &rule.repositories {
        conditions["repository_name"] = json!({ "include": include, "exclude": exclude });
    }
    json!({ "name": rule.pattern, "target": target, "enforcement": "active", "conditions": conditions, "rules": rules(rule) })
}

/// Builds a ruleset of `repository`, or else of the organisation.
pub fn ruleset(
    rule: &RuleSummary,
    organization: &Owner,
    repository: Option<&domain::Repository>,
) -> Value {
    match repository {
        Some(it) => build(
            rule,
            "Repository",
            &it.full_name(),
            &NodeId::Repository(it.key).to_string(),
        ),
        None => build(
            rule,
            "Organization",
            &organization.name,
            &NodeId::account(organization).to_string(),
        ),
    }
}

/// Builds a ruleset of the site. The site is no node, so the repository through which it is read stands for it.
pub fn site_ruleset(rule: &RuleSummary, repository: Option<RepositoryKey>) -> Value {
    let holder =
        repository.map_or_else(|| SITE.to_owned(), |it| NodeId::Repository(it).to_string());
    build(rule, "Enterprise", SITE, &holder)
}

/// `holder` is the node id below which the ruleset can be read.
fn build(rule: &RuleSummary, kind: &str, source: &str, holder: &str) -> Value {
    let mut model = document(rule);
    (model["id"], model["node_id"]) = (
        json!(rule.id),
        json!(NodeId::Ruleset(holder.to_owned(), rule.id.0)),
    );
    (model["source_type"], model["source"]) = (kind.into(), source.into());
    model["source_node_id"] = json!(holder);
    (model["created_at"], model["updated_at"]) = (
        json!(Time::from(rule.created)),
        json!(Time::from(rule.updated)),
    );
    model
}

/// Builds the `rule` of the event `branch_protection_rule`. `pushers` names the users who alone may push.
pub fn protection_rule(rule: &RuleSummary, repository: RepositoryKey, pushers: &[String]) -> Value {
    let it = rule.branch.clone().unwrap_or_default();
    let mut model = json!({
        "id": rule.id, "repository_id": repository, "name": rule.pattern, "admin_enforced": it.block_admin_merge_override,
        "created_at": Time::from(rule.created), "updated_at": Time::from(rule.updated),
        "authorized_actor_names": pushers, "authorized_actors_only": it.enable_push_whitelist, "authorized_dismissal_actors_only": false,
        "dismiss_stale_reviews_on_push": it.drops_stale_approvals(), "ignore_approvals_from_contributors": false,
        "require_code_owner_review": it.require_code_owner_approval, "required_approving_review_count": it.required_approvals,
        "required_status_checks": it.status_check_contexts, "strict_required_status_checks_policy": it.block_on_outdated_branch,
    });
    let bound = if it.block_admin_merge_override {
        "everyone"
    } else {
        "non_admins"
    };
    for (name, is_on) in [
        ("allow_deletions_enforcement", it.enable_deletion),
        ("allow_force_pushes_enforcement", it.enable_force_push),
        (
            "linear_history_requirement_enforcement",
            it.require_linear_history,
        ),
        ("lock_branch_enforcement", false),
        ("merge_queue_enforcement", it.enable_merge_queue),
        (
            "pull_request_reviews_enforcement",
            !it.enable_push || it.required_approvals > 0,
        ),
        (
            "required_conversation_resolution",
            it.require_resolved_threads,
        ),
        ("required_deployments_enforcement", false),
        ("required_status_checks_enforcement", it.enable_status_check),
        (
            "signature_requirement_enforcement",
            it.require_signed_commits,
        ),
    ] {
        let level = if name.starts_with("allow") {
            "everyone"
        } else {
            bound
        };
        model[format!("{name}_level")] = json!(if is_on { level } else { "off" });
    }
    model
}
