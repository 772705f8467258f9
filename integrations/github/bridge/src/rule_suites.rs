//! Rule suites: what the rules said about pushes and merges.

use frontend_core::api::Query;
use github_core::models::account_name;
use github_core::{Error, Result, Routes, Time, ok};
use review_protection::{RuleOutcome, RuleResult, RuleSuite, RuleSuites, RulesetKind, SuiteFilter};
use serde_json::{Value, json};

use crate::call::Call;

pub(crate) fn routes() -> Routes {
    let mut routes = Routes::new();
    for holder in [crate::REPOSITORY, crate::ORGANIZATION, crate::ENTERPRISE] {
        routes = routes
            .get(&format!("{holder}/rulesets/rule-suites"), list)
            .get(
                &format!("{holder}/rulesets/rule-suites/{{rule_suite_id}}"),
                one,
            );
    }
    routes
}

async fn list(suites: RuleSuites, call: Call) -> Result {
    let Query(mut filter) = Query::<SuiteFilter>::parse(&call.api.parts.uri)?;
    filter.actor_name = call
        .query("actor_name")
        .map(|it| account_name(it).to_owned());
    let (found, has_more) = suites.list(&filter, call.paging.slice()).await?;
    let mut models = Vec::from_iter(found.iter().map(summary));
    // Unlike that of one suite, the schema of the list allows no null.
    for model in models.iter_mut().filter_map(Value::as_object_mut) {
        model.retain(|_, value| !value.is_null());
    }
    Ok(call.paging.respond_open(&models, has_more))
}

async fn one(suites: RuleSuites, call: Call) -> Result {
    let id = call
        .parameter("rule_suite_id")
        .and_then(|it| it.parse().ok());
    let found = suites.find(id.ok_or_else(Error::not_found)?).await?;
    let suite = found.ok_or_else(Error::not_found)?;
    let mut model = summary(&suite);
    model["rule_evaluations"] = suite.outcomes.iter().map(evaluation).collect();
    Ok(ok(&model))
}

fn summary(it: &RuleSuite) -> Value {
    json!({
        "id": it.id, "actor_id": it.actor_id, "actor_name": it.actor_name, "before_sha": it.before_sha, "after_sha": it.after_sha,
        "ref": it.ref_name, "repository_id": it.repository_id, "repository_name": it.repository_name,
        "pushed_at": Time::from(it.created), "result": it.result, "evaluation_result": it.evaluation_result,
    })
}

/// A bypassed rule has failed: only the suite's result shows a bypass.
fn evaluation(it: &RuleOutcome) -> Value {
    let kind = match it.kind {
        RulesetKind::Ruleset => "ruleset",
        RulesetKind::BranchRule => "protected_branch",
        RulesetKind::TagRule => "protected_tag",
    };
    let result = if it.result == RuleResult::Pass {
        "pass"
    } else {
        "fail"
    };
    json!({
        "rule_source": { "type": kind, "id": it.ruleset_id, "name": it.name }, "enforcement": it.enforcement, "result": result,
        "rule_type": it.rule_type, "details": (!it.details.is_empty()).then_some(&it.details),
    })
}
