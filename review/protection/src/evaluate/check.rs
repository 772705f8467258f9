//! What violates each type of rule.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_serve::RefCommand;
use git_services::merge_bases;
use git_store::{CheckError, PushOrigin};
use tokio::sync::OnceCell;

use super::{Evaluation, Evaluator, RuleResult};
use crate::inspect::match_files;
use crate::push_rules::Findings;
use crate::ruleset::RulesetRule;
use crate::{BranchSettings, Ruleset, RulesetKind, RulesetSource, Target};

const NO_PUSH: &str = "does not allow you to push to this branch; \
     push to another branch and open a pull request";
const NO_WORKFLOWS: &str = "requires workflows, which run only for pull requests; \
     push to another branch and open a pull request";
const NO_FORCE: &str = "does not allow you to force-push; \
     add commits on top of the branch instead of rewriting it";

/// The way in which an update violates a rule.
pub(crate) struct Violation {
    /// The requirement's name in the audit log.
    pub(crate) unmet: &'static str,
    /// The message, after "the ruleset".
    pub(crate) reason: String,
}

impl Violation {
    pub(crate) fn new(unmet: &'static str, reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self { unmet, reason }
    }
}

/// What an update contains, as far as one ruleset has requirements for it.
#[derive(Default)]
pub(super) struct Contents {
    is_forced: bool,
    /// Whether files change, and only unprotected ones.
    pub(super) is_unprotected: bool,
    /// The first few protected files that change.
    protected_files: Vec<String>,
}

/// One ruleset and one update.
pub(crate) struct Check<'a> {
    pub(crate) evaluator: &'a Evaluator<'a>,
    /// All rulesets that are evaluated for the update.
    pub(crate) rulesets: &'a [Arc<Ruleset>],
    pub(crate) ruleset: &'a Arc<Ruleset>,
    pub(crate) update: &'a RefCommand,
    contents: OnceCell<Contents>,
    pub(crate) findings: OnceCell<Arc<Findings>>,
}

impl<'a> Check<'a> {
    pub(super) fn new(
        evaluator: &'a Evaluator<'a>,
        rulesets: &'a [Arc<Ruleset>],
        ruleset: &'a Arc<Ruleset>,
        update: &'a RefCommand,
    ) -> Self {
        Self {
            evaluator,
            rulesets,
            ruleset,
            update,
            contents: OnceCell::new(),
            findings: OnceCell::new(),
        }
    }
}

impl Check<'_> {
    /// Adds the evaluation of each rule, if the ruleset covers the ref.
    #[boxed::future]
    pub(super) async fn run(&self, all: &mut Vec<Evaluation>) -> Result<(), CheckError> {
        let (evaluator, ruleset) = (self.evaluator, self.ruleset);
        let default_branch = evaluator.default_branch(ruleset).await?;
        if !ruleset.covers(&self.update.name, default_branch) {
            return Ok(());
        }
        let is_writer =
            ruleset.kind != RulesetKind::BranchRule || evaluator.person().await?.may_write();
        let rules = Vec::from_iter(ruleset.rules.iter().flat_map(|it| it.expand(is_writer)));
        let is_tried_merge = !ruleset.is_active() && evaluator.attempt.origin == PushOrigin::Merge;
        for rule in &rules {
            // Only an active ruleset starts its workflows, so this rule has no result.
            if is_tried_merge && matches!(rule, RulesetRule::Workflows(_)) {
                continue;
            }
            let mut evaluation = Evaluation {
                ruleset: Arc::clone(ruleset),
                rule_type: rule.name(),
                result: RuleResult::Pass,
                details: String::new(),
                overridden: None,
            };
            if let Some(Violation { unmet, reason }) = self.violation(rule).await? {
                let exemption = self.exemption(rule).await?;
                evaluation.result = exemption.map_or(RuleResult::Fail, |_| RuleResult::Bypass);
                evaluation.details = format!("the {} {reason}", ruleset.label());
                evaluation.overridden = exemption.map(|it| (unmet, it));
            }
            all.push(evaluation);
        }
        Ok(())
    }

    async fn violation(&self, rule: &RulesetRule) -> Result<Option<Violation>, CheckError> {
        let (is_new, is_tag) = (
            self.update.old.is_null(),
            self.ruleset.target == Target::Tag,
        );
        let is_merge = self.evaluator.attempt.origin == PushOrigin::Merge;
        Ok(match rule {
            RulesetRule::Deletion if self.update.new.is_null() => {
                Some(self.forbidden("deletion", "delete"))
            }
            _ if self.update.new.is_null() => None,
            RulesetRule::Creation => is_new.then(|| self.forbidden("creation", "create")),
            RulesetRule::Update | RulesetRule::NonFastForward if is_tag => {
                (!is_new).then(|| self.forbidden("force_push", "move"))
            }
            RulesetRule::Update | RulesetRule::PullRequest(_) | RulesetRule::MergeQueue(_) => {
                // A branch rule has no separate setting for creation.
                let applies = !is_new || self.ruleset.kind == RulesetKind::BranchRule;
                (applies && !is_merge).then(|| Violation::new("pull_request", NO_PUSH))
            }
            RulesetRule::Workflows(it) => {
                let is_exempt = is_merge || (is_new && it.do_not_enforce_on_create);
                (!is_exempt).then(|| Violation::new("statuses", NO_WORKFLOWS))
            }
            RulesetRule::NonFastForward => {
                let is_forced = !is_new && self.contents().await?.is_forced;
                is_forced.then(|| Violation::new("force_push", NO_FORCE))
            }
            RulesetRule::RequiredStatusChecks(it)
                if is_merge || is_new && it.do_not_enforce_on_create =>
            {
                None
            }
            RulesetRule::RequiredStatusChecks(_) => {
                let names = self.unpassed_checks().await?.join(", ");
                let reason = format!(
                    "requires checks that have not passed: {names}; push the commit to another branch, and wait for them"
                );
                if !names.is_empty() {
                    return Ok(Some(Violation::new("statuses", reason)));
                }
                // Every earlier commit of the branch has passed too, and must not replace it.
                let is_forced = !is_new && !is_tag && self.contents().await?.is_forced;
                is_forced.then(|| Violation::new("force_push", NO_FORCE))
            }
            RulesetRule::RequiredSignatures
            | RulesetRule::RequiredLinearHistory
            | RulesetRule::Push(_) => self.push_violation(rule).await?,
            RulesetRule::ProtectedFiles => self.contents().await?.protected_files(),
            // The last two were expanded.
            RulesetRule::Deletion
            | RulesetRule::BranchProtection(_)
            | RulesetRule::TagProtection(_) => None,
        })
    }

    fn forbidden(&self, unmet: &'static str, verb: &str) -> Violation {
        let holder = match self.ruleset.source {
            RulesetSource::Site => "a site administrator",
            RulesetSource::Organization(_) => "an owner of the organisation",
            RulesetSource::Repository(_) => "an administrator of the repository",
        };
        let noun = self.ruleset.target.as_str();
        let reason =
            format!("does not allow you to {verb} this {noun}; ask {holder} to change the rule");
        Violation::new(unmet, reason)
    }

    /// Returns the required checks that have not passed on the new commit.
    pub(super) async fn unpassed_checks(&self) -> Result<Vec<String>, CheckError> {
        let (attempt, mut commit) = (self.evaluator.attempt, self.update.new);
        if self.ruleset.target == Target::Tag {
            let (objects, tag) = (attempt.history.objects().await?, commit);
            commit = tokio::task::spawn_blocking(move || peel(&objects, tag)).await??;
        }
        let statuses = &self.evaluator.state.forge.statuses;
        let statuses = statuses.latest(attempt.repository.key, &commit).await?;
        let checks = self.ruleset.settings.required_checks(&statuses).into_iter();
        Ok(checks
            .filter(|it| !it.has_passed())
            .map(|it| it.pattern)
            .collect())
    }

    pub(super) async fn contents(&self) -> Result<&Contents, CheckError> {
        self.contents.get_or_try_init(|| self.inspect()).await
    }

    #[boxed::future]
    async fn inspect(&self) -> Result<Contents, CheckError> {
        let (evaluator, update) = (self.evaluator, self.update.clone());
        let (history, settings) = (evaluator.attempt.history, self.ruleset.settings.clone());
        let mut known = Vec::from_iter((!update.old.is_null()).then_some(update.old));
        if update.old.is_null() || self.ruleset.target == Target::Tag {
            let default_branch = evaluator.default_branch(self.ruleset).await?;
            known.extend(history.accepted_tips(self.ruleset, default_branch).await?);
        }
        let objects = history.objects().await?;
        let read = tokio::task::spawn_blocking(move || {
            read_contents(&objects, &settings, &update, &known)
        });
        Ok(read.await??)
    }
}

fn peel(objects: &Objects, id: ObjectId) -> Result<ObjectId, ReadError> {
    Ok(objects.peel(&id)?.unwrap_or(id))
}

/// Returns whether an update rewrites history, and which files it changes. A tag of a blob or tree has no contents. This blocks.
fn read_contents(
    objects: &Objects,
    settings: &BranchSettings,
    update: &RefCommand,
    known: &[ObjectId],
) -> Result<Contents, ReadError> {
    let (old, new, cancel) = (
        update.old,
        peel(objects, update.new)?,
        AtomicBool::new(false),
    );
    if update.name.as_tag().is_some()
        && objects
            .header(&new)?
            .is_some_and(|it| it.kind != Kind::Commit)
    {
        return Ok(Contents::default());
    }
    // A client may name an old value that the ref never had.
    let mut known = Vec::from_iter(known.iter().filter_map(|id| peel(objects, *id).ok()));
    known.retain(|id| matches!(objects.commit(id), Ok(Some(_))));
    let bases = match known.first() {
        Some(tip) => merge_bases(objects, tip, &new, &cancel)?,
        None => Vec::new(),
    };
    let is_forced = !old.is_null() && !bases.contains(&old);
    let start = if old.is_null() { &bases } else { &known };
    let start = start.first().copied();
    let (protected_files, is_unprotected) = match_files(objects, settings, start, new, &cancel)?;
    Ok(Contents {
        is_forced,
        is_unprotected,
        protected_files,
    })
}

impl Contents {
    fn protected_files(&self) -> Option<Violation> {
        let files = self.protected_files.join(", ");
        let reason = format!(
            "protects {files}; leave that unchanged, or ask an administrator to merge the change"
        );
        (!files.is_empty()).then(|| Violation::new("protected_files", reason))
    }
}
