//! Issues and pull requests in the activity feeds.

use domain::RepositoryKey;
use domain::social::{ActivityKind, Details, NewActivity, Social};
use platform_db::{Batch, Statement, sql};
use platform_jobs::JobError;

use crate::{Change, IssueChanged, Tracker, Verdict};

fn kind_of(event: &IssueChanged) -> Option<ActivityKind> {
    Some(match (&event.change, event.is_pull) {
        (Change::Opened, false) => ActivityKind::OpenIssue,
        (Change::Closed { .. }, false) => ActivityKind::CloseIssue,
        (Change::Reopened, false) => ActivityKind::ReopenIssue,
        (Change::Commented, false) => ActivityKind::CommentIssue,
        (Change::Opened, true) => ActivityKind::OpenPull,
        (Change::Closed { .. }, true) => ActivityKind::ClosePull,
        (Change::Reopened, true) => ActivityKind::ReopenPull,
        (Change::Commented, true) => ActivityKind::CommentPull,
        (Change::Merged { .. }, _) => ActivityKind::MergePull,
        (Change::ReviewSubmitted { verdict, .. }, _) => match verdict {
            Verdict::Approved => ActivityKind::ApprovePull,
            Verdict::ChangesRequested => ActivityKind::RejectPull,
            Verdict::Commented => ActivityKind::CommentPull,
        },
        _ => return None,
    })
}

/// Returns whether [`record`] has anything to do for a change.
pub(crate) fn is_affected_by(event: &IssueChanged) -> bool {
    use Change::{Deleted, TitleChanged, Transferred};
    kind_of(event).is_some()
        || matches!(
            event.change,
            Deleted { .. } | TitleChanged { .. } | Transferred { .. }
        )
}

/// Returns the statements that record a change in the feeds, and keep the titles there current.
pub(crate) async fn record(tracker: Tracker, event: IssueChanged) -> Result<Batch, JobError> {
    let (social, kind) = (tracker.state.forge.social(), kind_of(&event));
    let vacated = match &event.change {
        Change::Deleted { issue } => Some((event.repository, issue.number)),
        Change::Transferred { repository, number } => Some((*repository, *number)),
        _ => None,
    };
    if let Some((repository, number)) = vacated {
        return Ok(Social::retitle_issue(repository, &number.to_string(), None).into());
    }
    let issue = tracker.issue_by_id(event.issue).await?;
    let Some(issue) = issue.filter(|it| it.repository_id == event.repository) else {
        return Ok(Batch::new());
    };
    let (number, title) = (issue.number.to_string(), issue.title);
    let Some(kind) = kind else {
        return Ok(Social::retitle_issue(event.repository, &number, Some(title)).into());
    };
    let activity = NewActivity {
        occurrence: event.entry.0.to_string(),
        kind,
        actor: event.actor,
        time: event.time,
        ref_name: number,
        details: Details {
            title,
            ..Details::default()
        },
    };
    Ok(social.record(event.repository, None, &[activity]).await?)
}

/// Returns a query for the times of the latest changes to a repository's issues and pull requests.
pub(crate) fn select_latest(repository: RepositoryKey) -> Statement {
    let latest = [(0, 0), (0, 1), (1, 0), (1, 1)].map(|(is_pull, is_closed)| {
        format!(
            "SELECT coalesce(max(updated), 0) AS latest FROM issues \
             WHERE repository_id = $1 AND is_pull = {is_pull} AND is_closed = {is_closed}"
        )
    });
    sql!(latest.join(" UNION ALL "), repository)
}
