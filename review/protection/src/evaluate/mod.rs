//! The evaluator of rulesets for ref updates.
//!
//! It evaluates every rule of every ruleset that covers a ref, and decides nothing: verdicts and audit events derive from its
//! [`Evaluation`]s. It loads the actor's rights, the refs and the objects only when a rule needs them. What a pull request
//! needs before it is merged is evaluated by `review-merge`.

mod check;
mod exemption;

use std::sync::Arc;

use async_trait::async_trait;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use git_id::{ObjectId, RefName};
use git_pack::Objects;
use git_serve::RefCommand;
use git_store::{CheckError, NewCommits, PushOrigin};
use platform_db::text_enum;
use tokio::sync::OnceCell;

pub(crate) use self::check::{Check, Violation};
use crate::push_rules::Scans;
use crate::store::RuleStore;
use crate::{Enforcement, Person, Ruleset};

text_enum! {
    /// How an update stands with a rule.
    pub enum RuleResult {
        /// It satisfies the rule.
        Pass = "pass",
        /// It violates the rule.
        Fail = "fail",
        /// It violates the rule, and its actor is exempt.
        Bypass = "bypass",
    }
}

/// The result of one rule for one ref update.
#[derive(Clone, Debug)]
pub struct Evaluation {
    /// The rule's ruleset, with its id, name, source and enforcement.
    pub ruleset: Arc<Ruleset>,
    /// The rule's type, under GitHub's name where that has one; `unknown` if the ruleset could not be evaluated.
    pub rule_type: &'static str,
    /// The result.
    pub result: RuleResult,
    /// What violates the rule, and how to repair it; empty if it passed.
    pub details: String,
    /// For a bypass, the audit log's names for the requirement and for the exemption.
    pub(crate) overridden: Option<(&'static str, &'static str)>,
}

impl Evaluation {
    /// Returns whether the update must be refused.
    pub fn refuses(&self) -> bool {
        self.result == RuleResult::Fail && self.ruleset.is_active()
    }
}

/// A repository's content as some updates find it.
#[async_trait]
pub trait History: Sync {
    /// Opens its objects, including those that the updates bring.
    async fn objects(&self) -> Result<Objects, CheckError>;

    /// Returns whether it had a branch before the updates.
    async fn has_branches(&self) -> Result<bool, CheckError>;

    /// Returns the commits that a new ref may build on unchecked: the tip of the default branch, and then those of the refs
    /// that the ruleset [covers](Ruleset::covers).
    async fn accepted_tips(
        &self,
        ruleset: &Ruleset,
        default_branch: Option<&str>,
    ) -> Result<Vec<ObjectId>, CheckError>;

    /// Returns the default branch and its tip, if they are known. Other branches may take in its commits unchecked.
    async fn head(&self) -> Result<Option<(RefName, Option<ObjectId>)>, CheckError> {
        Ok(None)
    }

    /// Returns the commits that are new to the repository, with one tip for each update. Without them, push rulesets see
    /// what the updates add to the [accepted tips](Self::accepted_tips).
    async fn new_commits(&self) -> Result<Option<Arc<NewCommits>>, CheckError> {
        Ok(None)
    }
}

/// Ref updates that are made together.
#[derive(Clone, Copy)]
pub struct Attempt<'a> {
    /// Who makes them.
    pub actor: &'a Viewer,
    /// On whose authority they are made.
    pub origin: PushOrigin,
    /// Their repository.
    pub repository: &'a Repository,
    /// The updates.
    pub updates: &'a [RefCommand],
    /// The repository's content.
    pub history: &'a dyn History,
}

/// Evaluates rulesets for the updates of one [`Attempt`].
pub struct Evaluator<'a> {
    pub(crate) state: &'a AppState,
    pub(crate) attempt: Attempt<'a>,
    store: RuleStore,
    person: OnceCell<Person>,
    has_branches: OnceCell<bool>,
    default_branch: OnceCell<Option<String>>,
    pub(crate) scans: Scans,
}

impl<'a> Evaluator<'a> {
    /// Creates an evaluator. It loads nothing yet.
    pub fn new(state: &'a AppState, attempt: Attempt<'a>) -> Self {
        Self {
            state,
            attempt,
            store: RuleStore::new(&state.forge),
            person: OnceCell::new(),
            has_branches: OnceCell::new(),
            default_branch: OnceCell::new(),
            scans: Scans::default(),
        }
    }
}

impl Evaluator<'_> {
    /// Evaluates those of `rulesets` that cover an update and are not disabled. They must select the repository, and need not be
    /// stored. It fails only if an active ruleset cannot be evaluated and none has refused the update.
    #[boxed::future]
    pub async fn evaluate(
        &self,
        rulesets: &[Arc<Ruleset>],
        update: &RefCommand,
    ) -> Result<Vec<Evaluation>, CheckError> {
        let mut all = Vec::new();
        for ruleset in rulesets {
            if ruleset.enforcement == Enforcement::Disabled {
                continue;
            }
            let check = Check::new(self, rulesets, ruleset, update);
            let Err(error) = check.run(&mut all).await else {
                continue;
            };
            if ruleset.is_active() && !all.iter().any(Evaluation::refuses) {
                return Err(error);
            }
            tracing::warn!(%error, ruleset = ruleset.id.0, "cannot evaluate a ruleset");
            all.push(Evaluation {
                ruleset: Arc::clone(ruleset),
                rule_type: "unknown",
                result: RuleResult::Fail,
                details: format!("the {} could not be evaluated", ruleset.label()),
                overridden: None,
            });
        }
        Ok(all)
    }

    /// Returns the actor as the repository's rules see it.
    pub(crate) async fn person(&self) -> Result<&Person, CheckError> {
        let load = || {
            self.store
                .person(self.attempt.actor, self.attempt.repository)
        };
        Ok(self.person.get_or_try_init(load).await?)
    }

    /// Returns whether the updates create the first branches.
    async fn is_initial(&self) -> Result<bool, CheckError> {
        if self.attempt.updates.iter().any(|it| !it.old.is_null()) {
            return Ok(false);
        }
        let load = || self.attempt.history.has_branches();
        Ok(!*self.has_branches.get_or_try_init(load).await?)
    }

    /// Returns the default branch if a ruleset names it, and there is one.
    pub(crate) async fn default_branch(
        &self,
        ruleset: &Ruleset,
    ) -> Result<Option<&str>, CheckError> {
        if !ruleset.conditions.names_default_branch() || self.is_initial().await? {
            return Ok(None);
        }
        let load = || self.store.default_branch(self.attempt.repository);
        Ok(self.default_branch.get_or_try_init(load).await?.as_deref())
    }
}
