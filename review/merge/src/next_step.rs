//! The one state of a pull request that all pages and REST show, with its next step and whose turn that is.

use domain::statuses::StatusState;
use platform_db::text_enum;
use review_pulls::{Mergeability, Pull};
use serde::Serialize;
use utoipa::ToSchema;

use crate::error::Result;
use crate::requirements::state_items;
use crate::{Overview, Requirement, RequirementKind as Kind};

text_enum! {
    /// The state of a pull request on its way to a merge.
    #[derive(ToSchema)]
    #[schema(as = PullStage)]
    #[expect(missing_docs, reason = "`label` describes them")]
    pub enum Stage {
        Ended = "ended",
        Draft = "draft",
        Conflicts = "conflicts",
        ChecksFailed = "checks_failed",
        ChangesRequested = "changes_requested",
        Blocked = "blocked",
        Review = "needs_review",
        Checks = "checks_running",
        Stacked = "waiting_for_stack",
        Queued = "queued",
        Ready = "ready",
    }
}

text_enum! {
    /// The people who can take the next step.
    #[derive(ToSchema)]
    #[schema(as = PullTurn)]
    #[expect(missing_docs, reason = "the names describe them")]
    pub enum Turn {
        Author = "author",
        Reviewers = "reviewers",
        Maintainers = "maintainers",
        Nobody = "nobody",
    }
}

/// The state of a pull request. It is ready only if no check fails and nobody objects, even where no rule says so.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct NextStep {
    /// The state.
    pub state: Stage,
    /// The people who can take the next step.
    pub turn: Turn,
    /// The next step, in one or two sentences.
    pub message: String,
    /// The number of the open pull request below it.
    pub parent: Option<u64>,
}

impl Stage {
    /// Returns its name on pages.
    pub fn label(self) -> &'static str {
        match self {
            Self::Ended => "Closed",
            Self::Draft => "Draft",
            Self::Conflicts => "Has conflicts",
            Self::ChecksFailed => "Checks failed",
            Self::ChangesRequested => "Changes requested",
            Self::Blocked => "Blocked",
            Self::Review => "Needs review",
            Self::Checks => "Waiting for checks",
            Self::Stacked => "Waiting for its stack",
            Self::Queued => "Queued",
            Self::Ready => "Ready to merge",
        }
    }

    fn turn(self) -> Turn {
        match self {
            Self::Review => Turn::Reviewers,
            Self::Ready => Turn::Maintainers,
            Self::Ended | Self::Checks | Self::Stacked | Self::Queued => Turn::Nobody,
            _ => Turn::Author,
        }
    }

    fn of(unmet: &Requirement, pull: &Pull) -> (Self, String) {
        let stage = match unmet.kind {
            Kind::Open if !pull.is_open() => Self::Ended,
            Kind::Draft => Self::Draft,
            Kind::Conflicts if pull.analysis.mergeability == Mergeability::Conflicts => {
                Self::Conflicts
            }
            Kind::Stack if pull.restack.as_ref().is_some_and(|it| it.problem.is_none()) => {
                Self::Stacked
            }
            Kind::RequestedChanges => Self::ChangesRequested,
            Kind::Approvals | Kind::LastPush | Kind::ReviewRequests | Kind::CodeOwners => {
                Self::Review
            }
            Kind::Statuses => Self::Checks,
            _ => Self::Blocked,
        };
        (stage, unmet.message.clone())
    }
}

impl Overview<'_> {
    /// Returns the state of a pull request. It does not depend on whether the viewer may merge.
    #[boxed::future]
    pub async fn next_step(&self, pull: &Pull) -> Result<NextStep> {
        let parent = match self.flags(pull).may_have_parent && pull.is_open() {
            true => self.inputs.parent(pull).await?,
            false => None,
        };
        let (state, message) = match (self.obstacle(pull).await?, parent) {
            (Some(obstacle), _) => obstacle,
            (None, Some(parent)) => (
                Stage::Stacked,
                format!("It follows once #{parent} is merged."),
            ),
            (None, None) => (
                Stage::Ready,
                "Anyone who may merge can do so now.".to_owned(),
            ),
        };
        Ok(NextStep {
            state,
            turn: state.turn(),
            message,
            parent,
        })
    }

    /// The rules are evaluated last, because only they cost further queries and read git.
    async fn obstacle(&self, pull: &Pull) -> Result<Option<(Stage, String)>> {
        if let Some(unmet) = state_items(pull).iter().find(|it| !it.is_met) {
            return Ok(Some(Stage::of(unmet, pull)));
        }
        let (flags, rules, checks) = (
            self.flags(pull),
            self.rules(pull),
            self.statuses.get(&pull.head()).copied(),
        );
        let needs_approval = flags.is_requested
            || rules
                .iter()
                .any(|it| it.required_approvals > 0 && !it.enable_approvals_whitelist);
        let known = [
            (
                flags.is_queued,
                Stage::Queued,
                "The merge queue tests and merges it.",
            ),
            (
                checks.is_some_and(StatusState::has_failed),
                Stage::ChecksFailed,
                "Fix the failed checks, or run them again.",
            ),
            (
                flags.is_objection_open,
                Stage::ChangesRequested,
                "Push the requested changes, or reply.",
            ),
            (
                flags.is_rejected,
                Stage::Review,
                "The author has responded to the requested changes.",
            ),
            (
                needs_approval && !flags.is_approved,
                Stage::Review,
                "It has no approval yet.",
            ),
        ];
        if let Some((_, stage, message)) = known.into_iter().find(|it| it.0) {
            return Ok(Some((stage, message.to_owned())));
        }
        if rules.with_push_rulesets().next().is_some() || flags.has_blockers {
            let found = self.requirements(pull).await?;
            let unmet = found
                .unmet()
                .filter(|it| it.kind != Kind::Permission)
                .map(|it| Stage::of(it, pull));
            let no_method = found
                .methods
                .is_empty()
                .then(|| (Stage::Blocked, "No merge method is allowed.".to_owned()));
            if let Some(first) = unmet.chain(no_method).min_by_key(|it| it.0 as u8) {
                return Ok(Some(first));
            }
        }
        Ok(checks
            .filter(|it| !it.has_passed())
            .map(|_| (Stage::Checks, "Some checks have not finished.".to_owned())))
    }
}
