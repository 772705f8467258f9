//! The condition of each qualifier.

use domain::AccountId;
use domain::permissions::Audience;
use domain::repositories::RepositoryVisibility;
use domain::statuses::StatusState;
use github_core::Result;
use github_core::search::{Range, Term};
use review_merge::conditions::{review, review_required};
use review_merge::limits::BASE_BRANCHES;
use review_pulls::conditions as pulls;
use tracker_core::{CloseReason, Condition, Kind, Measure};

use super::{Translator, find_login, invalid};

/// GitHub's qualifiers for which there is no filter here.
const UNSUPPORTED: [&str; 8] = [
    "blocked-by",
    "blocking",
    "language",
    "linked",
    "parent-issue",
    "project",
    "sort",
    "team",
];

fn pull_without(condition: Condition) -> Condition {
    Condition::kind(Kind::Pull).and(condition.negate())
}

/// Returns the condition of a qualifier that has a fixed set of values.
fn keyword(name: &str, value: &str) -> Option<Condition> {
    Some(match (name, value) {
        ("is" | "type", "issue") => Condition::kind(Kind::Issue),
        ("is" | "type", "pr" | "pull_request") => Condition::kind(Kind::Pull),
        ("is" | "state", "open") => Condition::closed().negate(),
        ("is" | "state", "closed") => Condition::closed(),
        ("is" | "state", "merged") => Condition::merged(),
        ("is", "unmerged") => pull_without(Condition::merged()),
        ("is", "draft") | ("draft", "true") => Condition::draft(),
        ("draft", "false") => pull_without(Condition::draft()),
        ("is", "queued") => review_merge::queued_condition(),
        ("is", "locked") => Condition::locked(),
        ("is", "unlocked") => Condition::locked().negate(),
        ("is", "public") => Condition::visibility(RepositoryVisibility::Public),
        ("is", "internal") => Condition::visibility(RepositoryVisibility::Internal),
        ("is", "private") => Condition::visibility(RepositoryVisibility::Private),
        ("archived", "true") => Condition::archived(),
        ("archived", "false") => Condition::archived().negate(),
        ("has", "label") => Condition::has_label(),
        ("has", "assignee") => Condition::has_assignee(),
        ("has", "milestone") => Condition::has_milestone(),
        ("no", _) => keyword("has", value)?.negate(),
        ("reason", "completed") => Condition::close_reason(CloseReason::Completed),
        ("reason", "not_planned") => Condition::close_reason(CloseReason::NotPlanned),
        ("reason", "duplicate") => Condition::close_reason(CloseReason::Duplicate),
        ("status", "pending" | "success" | "failure") => pulls::status(StatusState::parse(value)?),
        ("review", _) => review(value)?,
        _ => return None,
    })
}

/// Returns how a qualifier that names an account makes its condition.
fn by_account(name: &str) -> Option<fn(AccountId) -> Condition> {
    match name {
        "author" => Some(Condition::author),
        "assignee" => Some(Condition::assignee),
        "mentions" => Some(Condition::mentions),
        "commenter" => Some(Condition::commenter),
        "reviewed-by" => Some(Condition::reviewed_by),
        "review-requested" => Some(Condition::review_requested),
        "user-review-requested" => Some(Condition::user_review_requested),
        "involves" => Some(|id| {
            Condition::any(vec![
                Condition::author(id),
                Condition::assignee(id),
                Condition::mentions(id),
                Condition::reviewed_by(id),
                Condition::commenter(id),
            ])
        }),
        _ => None,
    }
}

fn within(measure: Measure, range: Range) -> Condition {
    Condition::within(measure, range.min, range.max)
}

impl Translator<'_> {
    /// Returns the condition for one value of a qualifier, or `None` if the term is text.
    pub(super) async fn condition(
        &self,
        name: &str,
        value: &str,
        term: &Term,
    ) -> Result<Option<Condition>> {
        Ok(Some(match name {
            "review" if value.eq_ignore_ascii_case("required") => self.review_required().await?,
            "is" | "type" | "state" | "draft" | "archived" | "has" | "no" | "reason" | "status"
            | "review" => {
                let value = value.to_ascii_lowercase().replace([' ', '-'], "_");
                keyword(name, &value).ok_or_else(|| term.unsupported())?
            }
            "assignee" if value == "*" => Condition::has_assignee(),
            "milestone" if value == "*" => Condition::has_milestone(),
            "milestone" => Condition::milestone_title(value),
            "label" => {
                let (viewer, names) = (&self.cx.viewer, [value.to_owned()]);
                let ids = self
                    .tracker()
                    .label_ids(viewer, self.repository(), &names)
                    .await?;
                Condition::labels(&ids.concat())
            }
            "head" => pulls::head_prefix(value),
            "base" => pulls::base(value),
            "created" => within(Measure::Created, term.times()?),
            "updated" => within(Measure::Updated, term.times()?),
            "closed" => within(Measure::Closed, term.times()?),
            "merged" => within(Measure::Merged, term.times()?),
            "comments" => within(Measure::Comments, term.numbers()?),
            "reactions" => within(Measure::Reactions(None), term.numbers()?),
            "interactions" => within(Measure::Interactions, term.numbers()?),
            "team-review-requested" => self.team_review_requested(value).await?,
            _ if UNSUPPORTED.contains(&name) => return Err(term.unsupported()),
            _ => {
                let Some(condition) = by_account(name) else {
                    return Ok(None);
                };
                let account = find_login(self.cx, self.tracker(), self.repository(), value).await?;
                account.map_or_else(Condition::never, condition)
            }
        }))
    }

    async fn team_review_requested(&self, full_name: &str) -> Result<Condition> {
        let (viewer, organizations) = (&self.cx.viewer, &self.cx.state.forge.organizations);
        let (owner, name) = full_name.split_once('/').unwrap_or_default();
        let found = organizations.namespace(viewer, owner).await?;
        let Some(found) = found.filter(|it| it.includes(viewer, Audience::Members)) else {
            return Ok(Condition::never());
        };
        let team = organizations
            .team_by_name_as(viewer, found.owner.id, name)
            .await?;
        Ok(team.map_or_else(Condition::never, |it| {
            Condition::team_review_requested(it.id)
        }))
    }

    async fn review_required(&self) -> Result<Condition> {
        let too_wide = || {
            invalid(format!(
                "review:required needs one repo: with at most {BASE_BRANCHES} base branches"
            ))
        };
        review_required(&self.merger.protection, self.repository())
            .await?
            .ok_or_else(too_wide)
    }
}
