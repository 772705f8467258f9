//! Rulesets, the one stored form of all rules.
//!
//! A ruleset is a document in GitHub's form. [`Ruleset::define`] parses it, and refuses what cannot be enforced, so the
//! document always says what holds. A branch rule or a tag rule is a ruleset with one pattern and one rule of our own type.

mod bypass;
mod conditions;
mod edit;
mod rules;
mod workflows;

use domain::{AccountId, RepositoryKey};
use git_id::RefName;
use platform_db::text_enum;
use runtime::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) use self::bypass::Bypass;
use self::conditions::Conditions;
pub(crate) use self::conditions::DEFAULT_BRANCH;
pub use self::edit::RulesetEditor;
pub(crate) use self::rules::RulesetRule;
pub use self::workflows::RequiredWorkflow;
use crate::selection::Selection;
use crate::{BranchSettings, ProtectionError, RuleId};

text_enum! {
    /// The refs that a ruleset is for.
    pub enum Target {
        /// The branches that it names.
        Branch = "branch",
        /// The tags that it names.
        Tag = "tag",
        /// Every ref.
        Push = "push",
    }
}

impl Target {
    /// Returns the start of the names of its refs.
    pub(crate) fn prefix(self) -> &'static str {
        match self {
            Self::Branch => "refs/heads/",
            Self::Tag => "refs/tags/",
            Self::Push => "refs/",
        }
    }
}

text_enum! {
    /// The effect of a ruleset.
    pub enum Enforcement {
        /// It refuses what violates it.
        Active = "active",
        /// It is evaluated, and refuses nothing.
        Evaluate = "evaluate",
        /// It is ignored.
        Disabled = "disabled",
    }
}

text_enum! {
    /// The pages and routes through which a ruleset is edited.
    pub enum RulesetKind {
        /// Those of rulesets.
        Ruleset = "ruleset",
        /// Those of branch protection.
        BranchRule = "branch_rule",
        /// Those of tag protection.
        TagRule = "tag_rule",
    }
}

/// The holder of a ruleset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RulesetSource {
    /// The site.
    Site,
    /// An organisation.
    Organization(AccountId),
    /// A repository.
    Repository(RepositoryKey),
}

/// Rules, the refs and repositories that they apply to, and who may bypass them.
#[derive(Clone, Debug)]
pub struct Ruleset {
    /// Its id.
    pub id: RuleId,
    /// Its holder.
    pub source: RulesetSource,
    /// How it is edited.
    pub kind: RulesetKind,
    /// Its name, which is the pattern of a branch rule or tag rule.
    pub name: String,
    /// The refs that it is for.
    pub target: Target,
    /// Its effect.
    pub enforcement: Enforcement,
    /// Its `name`, `target`, `enforcement`, `bypass_actors`, `conditions` and `rules`, as they were given.
    pub document: Value,
    /// Its place among its holder's rulesets of its kind, lowest first.
    pub priority: u32,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
    /// The number of times that it was saved; 0 for a new one.
    pub(crate) revision: u64,
    /// Whether its row is still in a table of release 1.1.0.
    pub(crate) is_in_former_table: bool,
    pub(crate) conditions: Conditions,
    pub(crate) rules: Vec<RulesetRule>,
    pub(crate) bypass: Bypass,
    /// Its rules as the requirements for merging, commits and files.
    pub(crate) settings: BranchSettings,
}

impl Ruleset {
    /// Returns a ruleset that is not stored, and has no name and no rules.
    pub(crate) fn blank(
        id: RuleId,
        source: RulesetSource,
        kind: RulesetKind,
        now: Timestamp,
    ) -> Self {
        Self {
            id,
            source,
            kind,
            name: String::new(),
            target: Target::Branch,
            enforcement: Enforcement::Active,
            document: json!({ "target": "branch", "bypass_actors": [], "conditions": {}, "rules": [] }),
            priority: 1,
            created: now,
            updated: now,
            revision: 0,
            is_in_former_table: false,
            conditions: Conditions::default(),
            rules: Vec::new(),
            bypass: Bypass::default(),
            settings: BranchSettings::default(),
        }
    }

    /// Replaces its document. `bypass` holds the accounts and teams that the document's `bypass_actors` stand for.
    pub(crate) fn define(self, document: Value, bypass: Bypass) -> Result<Self, ProtectionError> {
        let target = Target::deserialize(&document["target"])
            .map_err(|_| ProtectionError::invalid("target", "use branch, tag or push"))?;
        let enforcement = Enforcement::deserialize(&document["enforcement"]).map_err(|_| {
            ProtectionError::invalid("enforcement", "use active, evaluate or disabled")
        })?;
        let conditions = Conditions::parse(&document["conditions"], target, self.kind)?;
        let parsed = rules::parse(&document["rules"], target, self.kind)?;
        Ok(Self {
            name: document["name"].as_str().unwrap_or_default().to_owned(),
            settings: rules::derive_settings(&parsed, &bypass),
            rules: parsed,
            target,
            enforcement,
            document,
            conditions,
            bypass,
            ..self
        })
    }

    /// Replaces the document of a branch rule or tag rule.
    pub(crate) fn define_protection(
        self,
        pattern: &str,
        settings: &Value,
        selection: Option<&Selection>,
    ) -> Result<Self, ProtectionError> {
        let (target, rule_type) = match self.kind {
            RulesetKind::TagRule => (Target::Tag, rules::TAG_PROTECTION),
            _ => (Target::Branch, rules::BRANCH_PROTECTION),
        };
        let is_default =
            target == Target::Branch && self.is_inherited() && pattern == DEFAULT_BRANCH;
        let name = [if is_default { "" } else { target.prefix() }, pattern].concat();
        let mut conditions = json!({ "ref_name": { "include": [name], "exclude": [] } });
        if let Some(it) = selection {
            conditions["repository_name"] =
                json!({ "include": it.included, "exclude": it.excluded });
        }
        let document = json!({
            "name": pattern, "target": target, "enforcement": Enforcement::Active, "bypass_actors": [],
            "conditions": conditions, "rules": [{ "type": rule_type, "parameters": settings }],
        });
        self.define(document, Bypass::default())
    }

    /// Returns whether it belongs to an organisation or the site.
    pub fn is_inherited(&self) -> bool {
        !matches!(self.source, RulesetSource::Repository(_))
    }

    /// Returns whether it refuses what violates it.
    pub fn is_active(&self) -> bool {
        self.enforcement == Enforcement::Active
    }

    /// Names it for a message, after "the".
    pub fn label(&self) -> String {
        let holder = match self.source {
            RulesetSource::Site => "site's ",
            RulesetSource::Organization(_) => "organisation's ",
            RulesetSource::Repository(_) => "",
        };
        let kind = self.kind.as_str().replace('_', " ");
        format!("{holder}{kind} \"{}\"", self.name)
    }

    /// Returns whether it applies to a ref. While there is no `default_branch`, any branch may become that.
    pub fn covers(&self, name: &RefName, default_branch: Option<&str>) -> bool {
        let short = name.as_str().strip_prefix(self.target.prefix());
        self.target == Target::Push
            || short.is_some_and(|it| self.conditions.matches_ref(it, default_branch))
    }

    /// Returns whether no other ruleset of its holder and kind may have its name. The branch and tag rules of an
    /// organisation can have one pattern for different repositories.
    pub(crate) fn has_unique_name(&self) -> bool {
        self.kind == RulesetKind::Ruleset || !self.is_inherited()
    }
}

/// Drops the options that are off. Clients send those that this server lacks too.
fn without_unset(value: &Value) -> Value {
    match value {
        Value::Null => json!({}),
        Value::Array(items) => items.iter().map(without_unset).collect(),
        Value::Object(fields) => {
            let is_set = |it: &Value| ![json!({}), json!(false), json!(0), json!([])].contains(it);
            fields
                .iter()
                .map(|(name, value)| (name, without_unset(value)))
                .filter(|it| is_set(&it.1))
                .collect()
        }
        other => other.clone(),
    }
}

/// Parses a part of a document. Options that are null, false, zero or empty count as absent.
pub(crate) fn read<T: DeserializeOwned>(
    field: &'static str,
    value: &Value,
) -> Result<T, ProtectionError> {
    serde_json::from_value(without_unset(value)).map_err(|error| {
        let message = error.to_string();
        let message = message.replace("unknown field", "this server cannot enforce");
        ProtectionError::invalid(field, message)
    })
}
