//! Branch protection rules and rulesets. The report names each requirement or exemption that does not carry over.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use http::{Method, StatusCode};
use serde_json::{Value, json};

use super::{Client, Migration, Pair, items, list, request, text};

/// The fields that have the same name in a rule and in its input.
const COPIED: &str = "pattern allowsDeletions allowsForcePushes dismissesStaleReviews isAdminEnforced requireLastPushApproval \
    requiredApprovingReviewCount requiredStatusCheckContexts requiresApprovingReviews requiresCodeOwnerReviews requiresCommitSignatures \
    requiresConversationResolution requiresLinearHistory requiresStatusChecks requiresStrictStatusChecks restrictsPushes";
const LOST: &str = "blocksCreations lockBranch requiresDeployments restrictsReviewDismissals";
const ACTORS: &str =
    "(first: 100) { nodes { actor { ... on User { login } ... on Team { slug } } } }";
const CHECK_SOURCE: &str = "which app must report a check";
const GRAPHQL: &str = "../graphql";

/// Reads a repository's id and rules. REST has no patterns.
async fn read_rules(client: &Client, repository: &str) -> Result<Value> {
    let query = format!(
        "query($owner: String!, $name: String!) {{ repository(owner: $owner, name: $name) {{ id viewerCanAdminister \
         rules: branchProtectionRules(first: 100) {{ totalCount nodes {{ {COPIED} {LOST} requiredStatusChecks {{ app {{ slug }} }} pushActorIds: pushAllowances{ACTORS} \
         bypassPullRequestActorIds: bypassPullRequestAllowances{ACTORS} }} }} }} }}"
    );
    let variables =
        json!({ "owner": repository.split('/').nth(1), "name": repository.split('/').nth(2) });
    let mut reply = request(
        client,
        Method::POST,
        GRAPHQL,
        &json!({ "query": query, "variables": variables }),
    )
    .await?;
    ensure!(
        reply.get("errors").is_none(),
        "read the rules of {repository}: {}",
        reply["errors"][0]["message"]
    );
    let found = reply["data"]["repository"].take();
    ensure!(
        found["viewerCanAdminister"] == true,
        "the token may not read the rules of {repository}"
    );
    ensure!(
        found["rules"]["totalCount"] == items(&found["rules"]["nodes"]).len(),
        "{repository} has more than 100 rules"
    );
    Ok(found)
}

/// Returns the settings of a branch rule for a ruleset, and the kinds of its rules that have none.
fn translate(ruleset: &Value) -> (Value, Vec<&str>) {
    let mut settings =
        json!({ "enable_push": true, "enable_force_push": true, "enable_deletion": true });
    let mut lost = Vec::new();
    for rule in items(&ruleset["rules"]) {
        let it = &rule["parameters"];
        lost.extend(
            items(&it["required_status_checks"])
                .iter()
                .any(|it| it["integration_id"].is_number())
                .then_some(CHECK_SOURCE),
        );
        let changes = match text(rule, "type") {
            "deletion" => json!({ "enable_deletion": false }),
            "non_fast_forward" => json!({ "enable_force_push": false }),
            "update" => json!({ "enable_push": false, "enable_merge_whitelist": true }),
            "required_linear_history" => json!({ "require_linear_history": true }),
            "required_signatures" => json!({ "require_signed_commits": true }),
            "merge_queue" => json!({ "enable_push": false, "enable_merge_queue": true }),
            "pull_request" => json!({
                "enable_push": false, "block_on_rejected_reviews": true, "required_approvals": it["required_approving_review_count"],
                "dismiss_stale_approvals": it["dismiss_stale_reviews_on_push"], "require_code_owner_approval": it["require_code_owner_review"],
                "require_last_push_approval": it["require_last_push_approval"], "require_resolved_threads": it["required_review_thread_resolution"],
            }),
            "required_status_checks" => json!({
                "enable_push": false, "enable_checked_push": true, "enable_status_check": true, "status_check_job_names": true,
                "status_check_contexts": Vec::from_iter(items(&it["required_status_checks"]).iter().map(|it| &it["context"])),
                "block_on_outdated_branch": it["strict_required_status_checks_policy"],
            }),
            other => {
                lost.push(other);
                continue;
            }
        };
        changes
            .as_object()
            .into_iter()
            .flatten()
            .for_each(|(name, value)| settings[name] = value.clone());
    }
    (settings, lost)
}

impl Migration {
    async fn actor_id(&mut self, actor: &Value) -> Option<Value> {
        if actor["login"].is_null() {
            return self
                .teams
                .get(text(actor, "slug"))
                .map(|it| it["node_id"].clone());
        }
        let path = format!("users/{}", self.account(actor)?);
        request(&self.forge, Method::GET, &path, &Value::Null)
            .await
            .ok()
            .map(|mut it| it["node_id"].take())
    }

    /// Notes the settings of a branch rule that its copy lacks.
    fn note_losses(&mut self, rule: &Value, name: &str) {
        let checks = items(&rule["requiredStatusChecks"]);
        let has_app = checks.iter().any(|it| it["app"].is_object());
        let lost = (LOST.split(' ').filter(|it| rule[it] == true))
            .chain(has_app.then_some(CHECK_SOURCE))
            .chain((rule["isAdminEnforced"] != true).then_some("the administrators' exemption"));
        self.notes
            .extend(lost.map(|it| format!("not carried over: {it} of {name}")));
    }

    pub(super) async fn copy_protection(&mut self, repository: &Pair) -> Result<()> {
        const CREATE: &str = "mutation($input: CreateBranchProtectionRuleInput!) { createBranchProtectionRule(input: $input) { clientMutationId } }";
        let (there, here) = (
            read_rules(&self.source, &repository.from).await?,
            read_rules(&self.forge, &repository.to).await?,
        );
        let present = request(
            &self.forge,
            Method::GET,
            &format!("../v1/{}/branch_protections", repository.to),
            &Value::Null,
        )
        .await?;
        for rule in items(&there["rules"]["nodes"]).iter().filter(|it| {
            items(&present)
                .iter()
                .all(|had| had["rule_name"] != it["pattern"])
        }) {
            let name = format!("{} {}", repository.to, rule["pattern"]);
            self.note_losses(rule, &name);
            let mut input = Value::from_iter(COPIED.split(' ').map(|it| (it, rule[it].clone())));
            input["repositoryId"] = here["id"].clone();
            // GitHub exempts administrators by default, so its `false` is nobody's choice.
            input["isAdminEnforced"] = json!(true);
            // A locked branch becomes one that nobody may change.
            input["restrictsPushes"] =
                json!(rule["restrictsPushes"] == true || rule["lockBranch"] == true);
            let bare = input.clone();
            for field in ["pushActorIds", "bypassPullRequestActorIds"]
                .into_iter()
                .filter(|_| rule["lockBranch"] != true)
            {
                let mut ids = Vec::new();
                for it in items(&rule[field]["nodes"]) {
                    match self.actor_id(&it["actor"]).await {
                        Some(id) => ids.push(id),
                        None => drop(self.notes.insert(format!(
                            "left off a list of {name}: {}",
                            it["actor"]["login"].as_str().unwrap_or("an app or a team")
                        ))),
                    }
                }
                input[field] = ids.into();
            }
            // If a list is refused, the branch is still protected.
            for input in [input, bare] {
                if self
                    .add(
                        "rules",
                        Method::POST,
                        GRAPHQL,
                        json!({ "name": name, "query": CREATE, "variables": { "input": input } }),
                    )
                    .await
                    .is_some()
                {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns the rules for a ruleset, each with its route.
    fn rules_of(&mut self, ruleset: &Value) -> Vec<(&'static str, Value)> {
        let (name, refs) = (
            format!(
                "the ruleset {} of {}",
                ruleset["name"],
                text(ruleset, "source")
            ),
            &ruleset["conditions"]["ref_name"],
        );
        let (route, field, (settings, mut lost)) =
            match (text(ruleset, "enforcement"), text(ruleset, "target")) {
                ("active", "branch") => ("branch_protections", "rule_name", translate(ruleset)),
                ("active", "tag") => (
                    "tag_protections",
                    "name_pattern",
                    (json!({}), vec!["who may change tags (now nobody)"]),
                ),
                _ => {
                    self.notes.insert(format!(
                        "not carried over: {name}, which is not active or is about files"
                    ));
                    return Vec::new();
                }
            };
        for (part, list) in [
            ("the bypass list", &ruleset["bypass_actors"]),
            ("the excluded refs", &refs["exclude"]),
        ] {
            lost.extend((!items(list).is_empty()).then_some(part));
        }
        self.notes.extend(
            lost.iter()
                .map(|it| format!("not carried over: {it} of {name}")),
        );
        let rule = |pattern: &str| {
            let mut rule = settings.clone();
            rule[field] = pattern
                .trim_start_matches("refs/heads/")
                .trim_start_matches("refs/tags/")
                .replace("~ALL", "**")
                .replace("**/*", "**")
                .into();
            (route, rule)
        };
        items(&refs["include"])
            .iter()
            .filter_map(Value::as_str)
            .map(rule)
            .collect()
    }

    /// Copies rulesets as rules of the organisation. Equal ones of several repositories become one rule.
    pub(super) async fn copy_rulesets(&mut self, repositories: &[Pair]) -> Result<()> {
        let mut rules = BTreeMap::<(&str, String), (Value, Vec<Value>)>::new();
        for repository in repositories {
            let summaries = match list(
                &self.source,
                &format!("{}/rulesets?includes_parents=true", repository.from),
            )
            .await
            {
                // The source's release or plan has none.
                Err(error)
                    if error
                        .downcast_ref::<super::RequestError>()
                        .is_some_and(|it| {
                            it.status == Some(StatusCode::NOT_FOUND)
                                || it.to_string().starts_with("Upgrade")
                        }) =>
                {
                    continue;
                }
                summaries => summaries?,
            };
            for summary in summaries {
                let id = summary["id"].as_i64().unwrap_or_default();
                let ruleset = request(
                    &self.source,
                    Method::GET,
                    &format!("{}/rulesets/{id}", repository.from),
                    &Value::Null,
                )
                .await?;
                for (route, rule) in self.rules_of(&ruleset) {
                    rules
                        .entry((route, rule.to_string()))
                        .or_insert((rule, Vec::new()))
                        .1
                        .push(json!(repository.to.rsplit('/').next()));
                }
            }
        }
        for ((route, _), (mut rule, mut names)) in rules {
            let path = format!("../v1/{}/{route}", self.organization.to);
            let present = request(&self.forge, Method::GET, &path, &Value::Null).await?;
            let is_equal = |had: &&Value| {
                rule.as_object()
                    .into_iter()
                    .flatten()
                    .all(|(name, value)| value.is_null() || had[name] == *value)
            };
            names.retain(|name| {
                !items(&present)
                    .iter()
                    .filter(is_equal)
                    .any(|it| items(&it["repositories"]).contains(name))
            });
            for names in names.chunks(50) {
                rule["repositories"] = names.into();
                self.add("rules", Method::POST, &path, rule.clone()).await;
                self.notes.insert("rulesets became rules of the organisation for the imported repositories; add new ones to them".to_owned());
            }
        }
        Ok(())
    }
}
