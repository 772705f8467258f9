//! Classic branch protection rules, with their lists and merge queues.

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::parts::{Change, Part, Refusals, combine, is_set};
use super::{Client, Migration, Pair, get, is_unavailable, items, list, request, segment, text};

/// The fields that have the same name in a rule and in its input.
const REQUIREMENTS: &str = "requiresApprovingReviews requiresCommitSignatures requiresConversationResolution requiresLinearHistory";
/// The same, for those that count only if the rule requires reviews.
const REVIEW_OPTIONS: &str =
    "dismissesStaleReviews requireLastPushApproval requiresCodeOwnerReviews";
/// The options that the forge lacks.
const LOST: &str = "blocksCreations lockAllowsFetchAndMerge lockBranch requiresDeployments restrictsReviewDismissals";
/// The lists of actors, by their names in a rule and in its input.
const LISTS: [(&str, &str); 3] = [
    ("pushAllowances", "pushActorIds"),
    ("bypassPullRequestAllowances", "bypassPullRequestActorIds"),
    (FORCE_PUSHERS, "bypassForcePushActorIds"),
];
const FORCE_PUSHERS: &str = "bypassForcePushAllowances";
const ACTORS: &str = "(first: 100) { totalCount nodes { actor { ... on User { id login } ... on Team { id slug } ... on App { app: slug } } } }";
/// GitHub's longest timeout of a queue. Its schema documents minutes, but a larger number can only be seconds.
const QUEUE_MINUTES: u64 = 360;

const GRAPHQL: &str = "../graphql";
const CREATE: &str = "mutation($input: CreateBranchProtectionRuleInput!) { saved: createBranchProtectionRule(input: $input) { branchProtectionRule { id } } }";
const UPDATE: &str = "mutation($input: UpdateBranchProtectionRuleInput!) { updateBranchProtectionRule(input: $input) { clientMutationId } }";

/// A rule as it is to be stored here.
struct Plan<'a> {
    rule: &'a Value,
    /// Its name in the report.
    subject: String,
    /// Parts of GraphQL's input.
    parts: Vec<Part>,
    /// Parts of the REST model, because GraphQL cannot set a queue.
    queue: Vec<Part>,
    refusals: Refusals,
}

fn mutation(query: &str) -> Change<'_> {
    Change {
        method: Method::POST,
        path: GRAPHQL,
        mutation: Some(query),
    }
}

/// Returns the response to a query for some fields of a repository.
async fn query(client: &Client, repository: &str, fields: &str) -> Result<Value> {
    let query = format!(
        "query($owner: String!, $name: String!) {{ repository(owner: $owner, name: $name) {{ {fields} }} }}"
    );
    let variables =
        json!({ "owner": repository.split('/').nth(1), "name": repository.split('/').nth(2) });
    let body = json!({ "query": query, "variables": variables });
    let reply = request(client, Method::POST, GRAPHQL, &body).await;
    reply.with_context(|| format!("read the rules of {repository}"))
}

/// Reads a repository's id and rules. REST has no patterns.
async fn read_rules(client: &Client, repository: &str) -> Result<Value> {
    let lists = LISTS.map(|(name, _)| format!("{name}{ACTORS}")).join(" ");
    let fields = format!(
        "id viewerCanAdminister rules: branchProtectionRules(first: 100) {{ totalCount nodes {{ databaseId pattern allowsDeletions \
         allowsForcePushes isAdminEnforced restrictsPushes requiredApprovingReviewCount requiresStatusChecks requiresStrictStatusChecks \
         requiredStatusCheckContexts requiredStatusChecks {{ context app {{ slug }} }} {REQUIREMENTS} {REVIEW_OPTIONS} {LOST} {lists} }} }}"
    );
    let mut reply = query(client, repository, &fields).await?;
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

fn actors<'a>(rule: &'a Value, list: &str) -> Vec<&'a Value> {
    items(&rule[list]["nodes"])
        .iter()
        .map(|it| &it["actor"])
        .collect()
}

fn actor_name(list: &str, actor: &Value) -> String {
    let name = ["login", "slug", "app"]
        .into_iter()
        .find_map(|it| actor[it].as_str());
    format!("{list} {}", name.unwrap_or("(hidden)"))
}

/// Returns a rule's settings other than its lists.
fn settings(rule: &Value) -> Vec<Part> {
    let setting =
        |field: &str, value: &Value| Part::new(format!("{field} {value}"), json!({ field: value }));
    // A list restricts force-pushes, even if none of its actors can be copied.
    let allows_force = rule["allowsForcePushes"] == true && actors(rule, FORCE_PUSHERS).is_empty();
    let mut parts = vec![
        setting("allowsDeletions", &rule["allowsDeletions"]),
        setting("allowsForcePushes", &json!(allows_force)),
    ];
    let required = REQUIREMENTS.split(' ').filter(|it| rule[it] == true);
    parts.extend(required.map(|it| setting(it, &rule[it])));
    // A locked branch becomes one that nobody may change.
    if rule["restrictsPushes"] == true || rule["lockBranch"] == true {
        parts.push(setting("restrictsPushes", &json!(true)));
    }
    if rule["requiresApprovingReviews"] == true {
        let count = json!(
            rule["requiredApprovingReviewCount"]
                .as_u64()
                .unwrap_or_default()
        );
        let options = REVIEW_OPTIONS.split(' ').map(|it| (it, &rule[it]));
        for (field, value) in options.chain([("requiredApprovingReviewCount", &count)]) {
            parts.push(match is_set(value) {
                true => setting(field, value),
                false => Part::new("", json!({ field: value })),
            });
        }
    }
    if rule["requiresStatusChecks"] == true {
        for context in items(&rule["requiredStatusCheckContexts"]) {
            let fragment =
                json!({ "requiresStatusChecks": true, "requiredStatusCheckContexts": [context] });
            parts.push(Part::new(format!("the required check {context}"), fragment));
        }
        if rule["requiresStrictStatusChecks"] == true {
            let fragment =
                json!({ "requiresStatusChecks": true, "requiresStrictStatusChecks": true });
            parts.push(Part::new("requiresStrictStatusChecks", fragment));
        }
    }
    parts
}

/// Returns the settings of a merge queue, in the fields of the forge's REST API.
fn queue_settings(queue: &Value) -> Vec<Part> {
    let minutes = queue["checkResponseTimeout"].as_u64();
    let minutes = minutes.map(|it| {
        if it > QUEUE_MINUTES {
            it.div_ceil(60)
        } else {
            it
        }
    });
    let mut parts = vec![Part::new(
        "the merge queue",
        json!({ "enable_merge_queue": true, "enable_push": false }),
    )];
    for (name, field, value) in [
        (
            "mergeMethod",
            "merge_queue_method",
            json!(text(queue, "mergeMethod").to_lowercase()),
        ),
        (
            "maximumEntriesToBuild",
            "merge_queue_builds",
            queue["maximumEntriesToBuild"].clone(),
        ),
        (
            "checkResponseTimeout",
            "merge_queue_timeout_minutes",
            json!(minutes),
        ),
    ] {
        if is_set(&value) {
            parts.push(Part::new(
                format!("the merge queue's {name} {value}"),
                json!({ field: value }),
            ));
        }
    }
    parts
}

impl Migration {
    pub(super) async fn copy_protection(&mut self, repository: &Pair) -> Result<()> {
        let there = read_rules(&self.source, &repository.from).await?;
        if items(&there["rules"]["nodes"]).is_empty() {
            return Ok(());
        }
        // GraphQL also lists the organisation's rules, so REST says which are the repository's own.
        let own = format!("../v1/{}/branch_protections", repository.to);
        let (present, id) = (
            get(&self.forge, &own).await?,
            get(&self.forge, &repository.to).await?["node_id"].take(),
        );
        let mut plans = Vec::new();
        for rule in items(&there["rules"]["nodes"]) {
            let mut plan = self.plan_rule(rule, repository).await;
            let result = self.plan_queue(&mut plan, &repository.from).await;
            self.check(result);
            if items(&present)
                .iter()
                .all(|it| it["rule_name"] != rule["pattern"])
            {
                let result = self.create_rule(&mut plan, &id, &own).await;
                self.check(result.with_context(|| plan.subject.clone()));
            }
            plans.push(plan);
        }
        let (present, here) = (
            get(&self.forge, &own).await?,
            read_rules(&self.forge, &repository.to).await?,
        );
        for plan in plans {
            if let Some(model) = items(&present)
                .iter()
                .find(|it| it["rule_name"] == plan.rule["pattern"])
            {
                let stored = items(&here["rules"]["nodes"])
                    .iter()
                    .find(|it| it["databaseId"] == model["id"]);
                self.compare_rule(&plan, stored.unwrap_or(&Value::Null), model);
            }
        }
        Ok(())
    }

    /// Returns the node id of the team or account that stands for an actor of the source.
    async fn actor_id(&mut self, actor: &Value) -> Option<Value> {
        if actor["login"].is_null() {
            return self
                .teams
                .get(text(actor, "slug"))
                .map(|it| it["node_id"].clone());
        }
        let path = format!("users/{}", self.account(actor)?);
        get(&self.forge, &path)
            .await
            .ok()
            .map(|mut it| it["node_id"].take())
    }

    async fn plan_rule<'a>(&mut self, rule: &'a Value, repository: &Pair) -> Plan<'a> {
        let (subject, mut parts) = (
            format!("the branch rule {} of {}", rule["pattern"], repository.to),
            settings(rule),
        );
        for option in LOST.split(' ').filter(|it| rule[it] == true) {
            let reason = match option {
                "lockBranch" => "instead, nobody may push or merge",
                _ => "this server lacks it",
            };
            self.note_loss(&subject, option, reason);
        }
        if rule["isAdminEnforced"] != true {
            self.note_loss(
                &subject,
                "the administrators' exemption",
                "the copy binds them",
            );
        }
        for check in items(&rule["requiredStatusChecks"])
            .iter()
            .filter(|it| it["app"].is_object())
        {
            let part = format!("the app of the required check {}", check["context"]);
            self.note_loss(&subject, &part, "any writer or app can report the check");
        }
        let is_used = [
            rule["restrictsPushes"] == true,
            rule["requiresApprovingReviews"] == true,
            true,
        ];
        for ((list, input), _) in LISTS.into_iter().zip(is_used).filter(|it| it.1) {
            let all = actors(rule, list);
            if rule[list]["totalCount"].as_u64() > Some(all.len() as u64) {
                self.note_loss(&subject, list, "only the first 100 actors were read");
            }
            for actor in all {
                let name = actor_name(list, actor);
                match self.actor_id(actor).await {
                    _ if rule["lockBranch"] == true => {
                        self.note_loss(&subject, &name, "the branch is locked")
                    }
                    Some(id) => parts.push(Part::new(name, json!({ input: [id] }))),
                    None => self.note_loss(&subject, &name, "it has no counterpart here"),
                }
            }
        }
        Plan {
            rule,
            subject,
            parts,
            queue: Vec::new(),
            refusals: Refusals::new(),
        }
    }

    /// Adds the rule's merge queue. GitHub shows it only for a branch, and allows it only for a pattern without wildcards.
    async fn plan_queue(&mut self, plan: &mut Plan<'_>, repository: &str) -> Result<()> {
        let pattern = &plan.rule["pattern"];
        if text(plan.rule, "pattern").contains(['*', '?', '[']) {
            return Ok(());
        }
        let fields = format!(
            "mergeQueue(branch: {pattern}) {{ configuration {{ mergeMethod checkResponseTimeout maximumEntriesToBuild }} }}"
        );
        let reply = query(&self.source, repository, &fields).await?;
        if let Some(errors) = reply.get("errors") {
            self.note_loss(
                &plan.subject,
                "its merge queue, if it has one",
                text(&errors[0], "message"),
            );
        }
        let queue = &reply["data"]["repository"]["mergeQueue"];
        if queue.is_null() {
            return Ok(());
        }
        let path = format!(
            "{repository}/rules/branches/{}",
            segment(plan.rule, "pattern")
        );
        let of_rulesets = match list(&self.source, &path).await {
            Err(error) if is_unavailable(&error) => Vec::new(),
            rules => rules?,
        };
        if of_rulesets.iter().all(|it| it["type"] != "merge_queue") {
            plan.queue = queue_settings(&queue["configuration"]);
            self.note_loss(
                &plan.subject,
                "the groups of the merge queue",
                "the queue tests and merges each entry alone",
            );
        }
        Ok(())
    }

    async fn create_rule(
        &mut self,
        plan: &mut Plan<'_>,
        repository: &Value,
        own: &str,
    ) -> Result<()> {
        // GitHub exempts administrators by default, so its `false` is nobody's choice.
        let base = json!({ "repositoryId": repository, "pattern": plan.rule["pattern"], "isAdminEnforced": true });
        let (create, whole) = (mutation(CREATE), combine(base.clone(), &plan.parts));
        if self.attempt(&create, &whole).await?.is_err() {
            let created = match self.attempt(&create, &base).await? {
                Ok(created) => created,
                Err(reason) => {
                    self.note_loss(&plan.subject, "all of it", &reason);
                    return Ok(());
                }
            };
            let base = json!({ "branchProtectionRuleId": created["data"]["saved"]["branchProtectionRule"]["id"] });
            plan.refusals = self.add_parts(&mutation(UPDATE), base, &plan.parts).await?;
        }
        *self.added.entry("branch rules").or_default() += 1;
        let path = format!("{own}/{}", segment(plan.rule, "pattern"));
        let refusals = self
            .add_parts(&Change::rest(Method::PATCH, &path), json!({}), &plan.queue)
            .await?;
        plan.refusals.extend(refusals);
        Ok(())
    }

    /// Reports the differences from a stored rule, given as its GraphQL node and its REST model.
    fn compare_rule(&mut self, plan: &Plan<'_>, node: &Value, model: &Value) {
        let mut listed = Vec::new();
        for (list, input) in LISTS {
            let part =
                |actor: &Value| Part::new(actor_name(list, actor), json!({ input: [actor["id"]] }));
            listed.extend(actors(node, list).into_iter().map(part));
        }
        self.note_missing_parts(
            &plan.subject,
            &plan.parts,
            &combine(node.clone(), &listed),
            &plan.refusals,
        );
        self.note_missing_parts(&plan.subject, &plan.queue, model, &plan.refusals);
        self.note_added_exemptions(&plan.subject, &listed, &combine(json!({}), &plan.parts));
    }
}
