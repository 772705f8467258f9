//! The rules on which actions and reusable workflows a job may use.
//!
//! The server applies them to workflow files. Only the runner reads the files of actions, so it
//! applies them to what those use in turn.

mod pattern;

use ci_workflow::Uses;
use ci_workflow::action::{Action, Runs};
use serde::{Deserialize, Serialize};

use self::pattern::Address;
pub use self::pattern::{matches_wildcard, validate_pattern};

/// The part of a runner's version which says that it applies the policy.
pub const RUNNER_CAPABILITY: &str = "+policy";

/// The built-in actions that have no repository, and so no commit.
const WITHOUT_COMMITS: [&str; 3] = [
    "devflow/hub-query@",
    "devflow/registry-publish@",
    "devflow/runtime-deploy@",
];

/// The rules of the site, an owner or a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ActionRules {
    /// The patterns of which one must match; `None` allows everything.
    pub allowed: Option<Vec<String>>,
    /// The patterns of which none may match.
    pub blocked: Vec<String>,
    /// Whether a reference must be a full commit id, or an image's digest.
    pub require_pinning: bool,
    /// Whether runners that do not apply the policy may run actions.
    pub allow_unchecked_runners: bool,
}

impl ActionRules {
    /// Returns whether they can refuse anything.
    pub fn is_restrictive(&self) -> bool {
        self.allowed.is_some() || !self.blocked.is_empty() || self.require_pinning
    }

    fn blocks(&self, address: &Address) -> bool {
        self.blocked.iter().any(|it| address.is_blocked_by(it))
    }

    fn allows(&self, address: &Address) -> bool {
        let allowed = self.allowed.as_ref();
        allowed.is_none_or(|all| all.iter().any(|it| address.is_allowed_by(it)))
    }
}

/// The rules that apply to a job, each with the name of its level, such as `site`. All must be met.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionPolicy(pub Vec<(String, ActionRules)>);

impl ActionPolicy {
    /// Returns whether there are no rules.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the first level whose rules meet a condition.
    fn level(&self, condition: impl Fn(&ActionRules) -> bool) -> Option<&str> {
        let found = self.0.iter().find(|(_, rules)| condition(rules));
        found.map(|(level, _)| level.as_str())
    }

    /// Returns a level that lets only runners with [`RUNNER_CAPABILITY`] run actions.
    pub fn level_requiring_capability(&self) -> Option<&str> {
        self.level(|rules| !rules.allow_unchecked_runners)
    }

    /// Applies all rules to a `uses`. A path in the same repository always passes.
    pub fn check(&self, uses: &Uses) -> Result<(), String> {
        if self.is_empty() || matches!(uses, Uses::Local(_)) {
            return Ok(());
        }
        let text = uses.to_string();
        self.check_not_blocked(&text)?;
        let address = Address::of_uses(&text);
        if let Some(level) = self.level(|rules| !rules.allows(&address)) {
            return Err(format!(
                "{text} is not among the actions that the {level}'s rules allow"
            ));
        }
        match WITHOUT_COMMITS.iter().any(|it| text.starts_with(it)) {
            true => Ok(()),
            false => self.check_pinned(&text),
        }
    }

    /// Applies all rules to the image of a container action, unless it is built from a Dockerfile.
    pub fn check_image(&self, action: &Action) -> Result<(), String> {
        let Runs::Docker { image, .. } = &action.runs else {
            return Ok(());
        };
        let name = image.strip_prefix("docker://");
        name.map_or(Ok(()), |name| self.check(&Uses::Docker(name.to_owned())))
    }

    /// Applies only the blocked patterns to the text of a `uses`.
    pub fn check_not_blocked(&self, uses: &str) -> Result<(), String> {
        let address = Address::of_uses(uses);
        match self.level(|rules| rules.blocks(&address)) {
            Some(level) => Err(format!("{uses} is blocked by the {level}'s rules")),
            None => Ok(()),
        }
    }

    /// Applies only the requirement of pinning to the text of a `uses`.
    pub fn check_pinned(&self, uses: &str) -> Result<(), String> {
        let level = self.level(|rules| rules.require_pinning);
        match level.zip(Address::of_uses(uses).missing_pin()) {
            Some((level, pin)) => Err(format!(
                "{uses} must be pinned to {pin}, as the {level}'s rules require"
            )),
            None => Ok(()),
        }
    }
}
