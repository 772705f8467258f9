//! Reads and changes the rules for actions, labels and ID tokens.

use ci_engine::limits::NAME_CHARS;
use ci_engine::rules::{
    ActionRules, LEVELS, LabelRules, RuleChange, Rules, SITE, validate_pattern,
};
use ci_engine::{Error, Result};
use domain::name_bindings::subjects;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::context::{Context, Scope};
use crate::limits::{RULE_LIST_BYTES, RULE_PATTERNS};

/// The actions, reusable workflows and `docker://` images that jobs may use.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AllowedActions {
    /// Patterns such as `actions/*`, of which one must match; null allows everything.
    pub(crate) allowed: Option<Vec<String>>,
    /// Patterns of which none may match.
    pub(crate) blocked: Vec<String>,
    /// Whether a reference must be a full commit id, or an image's digest.
    pub(crate) require_pinning: bool,
    /// Whether runners that cannot check the actions inside other actions may run actions.
    pub(crate) allow_unchecked_runners: bool,
}

/// Patterns of labels, such as `windows-*`, for jobs that no runner can take. The first of these lists
/// that matches decides.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct MissingRunnerLabels {
    pub(crate) wait: Vec<String>,
    pub(crate) skip: Vec<String>,
    pub(crate) fail: Vec<String>,
}

/// The form of `sub` in ID tokens.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct IdTokenSubject {
    /// Whether it has the ids of the owner and the repository; null inherits.
    pub(crate) use_immutable_subject: Option<bool>,
}

/// The rules of the site, an owner or a repository.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct CiRuleLevel {
    /// `site`, `owner` or `repository`.
    pub(crate) level: &'static str,
    pub(crate) actions: AllowedActions,
    pub(crate) labels: MissingRunnerLabels,
    pub(crate) id_token: IdTokenSubject,
}

/// The rules that apply in a scope.
#[derive(Serialize, ToSchema)]
pub(crate) struct CiRules {
    pub(crate) own: CiRuleLevel,
    /// Those of the outer levels, starting with the site.
    pub(crate) inherited: Vec<CiRuleLevel>,
    /// The start of `sub` in a repository's ID tokens; null for other scopes.
    pub(crate) sub_claim_prefix: Option<String>,
}

fn describe((level, rules): (&'static str, Rules)) -> CiRuleLevel {
    let (actions, LabelRules { wait, skip, fail }) = (rules.action_rules.0, rules.label_rules.0);
    CiRuleLevel {
        level,
        actions: AllowedActions {
            allowed: actions.allowed,
            blocked: actions.blocked,
            require_pinning: actions.require_pinning,
            allow_unchecked_runners: actions.allow_unchecked_runners,
        },
        labels: MissingRunnerLabels { wait, skip, fail },
        id_token: IdTokenSubject {
            use_immutable_subject: rules.has_subject_ids,
        },
    }
}

/// Returns the trimmed patterns of the list `name`, if all are valid.
fn patterns(
    name: &str,
    list: &[String],
    validate: fn(&str) -> Result<(), &'static str>,
) -> Result<Vec<String>> {
    if list.len() > RULE_PATTERNS || list.iter().map(String::len).sum::<usize>() > RULE_LIST_BYTES {
        return Err(Error::Invalid(format!(
            "the list `{name}` has at most {RULE_PATTERNS} patterns, of {} KiB in all",
            RULE_LIST_BYTES >> 10
        )));
    }
    let check = |text: &String| {
        let text = text.trim_start_matches('\u{feff}').trim();
        validate(text).map(|()| text.to_owned()).map_err(|cause| {
            Error::Invalid(format!(
                "invalid pattern “{text:.NAME_CHARS$}” in `{name}`: {cause}"
            ))
        })
    };
    list.iter().map(check).collect()
}

fn label_patterns(name: &str, list: &[String]) -> Result<Vec<String>> {
    let list = Vec::from_iter(list.iter().map(|it| it.to_lowercase()));
    patterns(name, &list, |text| {
        match text.is_empty() || text.contains(|c: char| c.is_control() || ",!?[]".contains(c)) {
            true => Err("write one label, with * as the only wildcard"),
            false => Ok(()),
        }
    })
}

impl Context {
    /// Returns the holders of the rules that apply, of which the last is this scope.
    fn rule_holders(&self) -> Vec<i64> {
        match &self.scope {
            Scope::Site => vec![SITE],
            Scope::Owner(it) => vec![SITE, it.owner.id.0],
            Scope::Repository(it) | Scope::Environment(it, _) => {
                vec![SITE, it.owner.id.0, it.key.0]
            }
        }
    }

    pub(crate) async fn rules(&self) -> Result<CiRules> {
        let chain = self.engine.rules_of(&self.rule_holders()).await?;
        let mut sub_claim_prefix = None;
        if let Ok(repository) = self.repository() {
            let is_reused = subjects::is_bound_to_other(&self.engine.db, repository, false).await?;
            sub_claim_prefix = Some(chain.subject_prefix(repository, is_reused));
        }
        let mut inherited = Vec::from_iter(LEVELS.into_iter().zip(chain.0).map(describe));
        Ok(CiRules {
            own: inherited.pop().unwrap_or_default(),
            inherited,
            sub_claim_prefix,
        })
    }

    pub(crate) async fn set_allowed_actions(&self, new: &AllowedActions) -> Result<()> {
        let allowed = (new.allowed.as_ref()).map(|it| patterns("allowed", it, validate_pattern));
        let rules = ActionRules {
            allowed: allowed.transpose()?,
            blocked: patterns("blocked", &new.blocked, validate_pattern)?,
            require_pinning: new.require_pinning,
            allow_unchecked_runners: new.allow_unchecked_runners,
        };
        self.change_rules(RuleChange::Actions(rules)).await
    }

    pub(crate) async fn set_label_rules(&self, new: &MissingRunnerLabels) -> Result<()> {
        let rules = LabelRules {
            wait: label_patterns("wait", &new.wait)?,
            skip: label_patterns("skip", &new.skip)?,
            fail: label_patterns("fail", &new.fail)?,
        };
        self.change_rules(RuleChange::Labels(rules)).await
    }

    pub(crate) async fn set_subject_ids(&self, value: Option<bool>) -> Result<()> {
        self.change_rules(RuleChange::SubjectIds(value)).await
    }

    async fn change_rules(&self, change: RuleChange) -> Result<()> {
        // An audit detail is shortened, so a long list must not hide the other values.
        let details = match &change {
            RuleChange::Actions(it) => vec![
                ("allowed", json!(it.allowed)),
                ("blocked", json!(it.blocked)),
                ("require_pinning", json!(it.require_pinning)),
                ("allow_unchecked_runners", json!(it.allow_unchecked_runners)),
            ],
            RuleChange::Labels(it) => vec![("labels", json!(it))],
            RuleChange::SubjectIds(it) => vec![("use_immutable_subject", json!(it))],
        };
        let texts = Vec::from_iter(details.iter().map(|(name, it)| (*name, it.to_string())));
        let details = Vec::from_iter(texts.iter().map(|(name, it)| (*name, it.as_str())));
        let mut batch = self.audit("ci.policy.edit", &details);
        let (engine, holder) = (&self.engine, self.rule_holders().pop().unwrap_or(SITE));
        if matches!(change, RuleChange::Labels(_)) {
            engine.check_queue(&mut batch)?;
        }
        batch.push(change.save(holder));
        engine.db.execute(batch).await?;
        Ok(())
    }
}
