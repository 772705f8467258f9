//! Pinning and deleting issues and pull requests.

use domain::audit::Event;
use domain::{Action, Repository, Viewer};
use futures_util::future::BoxFuture;
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::{JobError, Progress};

use crate::access::{authorize, authorize_participant};
use crate::cleanup::CleanUp;
use crate::error::Result;
use crate::limits::PINS;
use crate::query::{concat, has_room};
use crate::record::count_open;
use crate::search::reindex;
use crate::{Change, Issue, IssueChanged, IssueDetails, IssueId, Kind, Tracker, TrackerError};

/// The [extension](Tracker::add_extension) that takes part in deleting a pull request.
#[derive(Clone, Copy, Debug)]
pub struct PullCleanup {
    /// Returns the reason why it must stay, if there is one.
    pub refusal: fn(&Issue) -> Option<&'static str>,
    /// Deletes its refs before the request ends. Its module also subscribes to the event, so a failure only delays that.
    pub clean_up: fn(Tracker, IssueChanged) -> CleanupFuture,
}

type CleanupFuture = BoxFuture<'static, Result<Progress, JobError>>;

/// Returns the condition that an issue is among a repository's pinned ones of a kind.
fn is_pinned(repository: &Repository, kind: Kind) -> Statement {
    let condition =
        "WHERE repository_id = $1 AND is_pull = $2 AND is_closed IN (0, 1) AND pin_order > 0";
    sql!(condition, repository.key, kind == Kind::Pull)
}

/// Returns a statement that moves up the issues that are pinned after this one.
pub(super) fn close_gap(repository: &Repository, issue: &Issue) -> Statement {
    concat([
        sql!("UPDATE issues SET pin_order = pin_order - 1"),
        is_pinned(repository, issue.kind()),
        sql!(
            "AND pin_order + 0 > (SELECT nullif(p.pin_order, 0) FROM issues p WHERE p.id = $1)",
            issue.id
        ),
    ])
}

fn set_position(issue: &Issue, position: u64) -> Statement {
    let update = "UPDATE issues SET pin_order = $2 WHERE id = $1 AND pin_order > 0";
    sql!(update, issue.id, position).guarded(Guard::Rows(1))
}

impl Tracker {
    /// Pins an issue after the other pinned ones, or unpins it.
    #[boxed::future]
    pub async fn pin(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        is_added: bool,
    ) -> Result<()> {
        issue.authorize(viewer, repository, Action::Write)?;
        let actor = authorize_participant(viewer, repository, issue.kind())?;
        let (mut batch, pinned) = (Batch::new(), is_pinned(repository, issue.kind()));
        let mut room = None;
        if is_added {
            let update = concat([
                sql!("UPDATE issues SET pin_order = (SELECT count(*) + 1 FROM issues"),
                pinned.clone(),
                sql!(") WHERE id = $1 AND pin_order = 0", issue.id),
            ]);
            batch.push(update.guarded(Guard::Rows(1)));
            room = Some(batch.push(has_room(concat([sql!("issues"), pinned]), PINS + 1)));
        } else {
            batch.extend([close_gap(repository, issue), set_position(issue, 0)]);
        }
        self.record(
            &mut batch,
            issue,
            actor,
            if is_added {
                Change::Pinned
            } else {
                Change::Unpinned
            },
        )?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            Err(error) if error.failed_guard() == room => Err(TrackerError::invalid(
                "pin",
                format!("at most {PINS} can be pinned: unpin another first"),
            )),
            _ => Ok(()),
        }
    }

    /// Moves a pinned issue to a position from 1.
    #[boxed::future]
    pub async fn move_pin(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        position: u64,
    ) -> Result<()> {
        issue.authorize(viewer, repository, Action::Write)?;
        let pinned = is_pinned(repository, issue.kind());
        let last = concat([sql!("SELECT id FROM issues"), pinned.clone()]);
        let make_room = concat([
            sql!("UPDATE issues SET pin_order = pin_order + 1"),
            pinned,
            sql!("AND pin_order + 0 >= $1", position),
        ]);
        let is_valid = last.guarded(Guard::AtLeast(if position == 0 {
            u64::MAX
        } else {
            position
        }));
        let batch = vec![
            is_valid,
            close_gap(repository, issue),
            make_room,
            set_position(issue, position),
        ];
        let Err(error) = self.db.execute(batch).await else {
            return Ok(());
        };
        let message = match error.failed_guard() {
            Some(0) => "the position must be between 1 and the number of pinned issues",
            Some(_) => "the issue is not pinned",
            None => return Err(error.into()),
        };
        Err(TrackerError::invalid("position", message))
    }

    /// Lists the pinned issues or pull requests in their order.
    #[boxed::future]
    pub async fn pinned(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        kind: Kind,
    ) -> Result<Vec<IssueDetails>> {
        authorize(viewer, repository, kind, Action::Read)?;
        let query = concat([
            sql!("SELECT id FROM issues"),
            is_pinned(repository, kind),
            sql!("ORDER BY pin_order"),
        ]);
        let ids: Vec<IssueId> = self.db.fetch_all(query).await?;
        Ok(self
            .details(repository, self.issues_by_ids(&ids).await?)
            .await?)
    }

    /// Deletes an issue or a pull request for good. Its number is not used again.
    #[boxed::future]
    pub async fn delete_issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
    ) -> Result<()> {
        issue.authorize(viewer, repository, Action::Administer)?;
        let actor = authorize_participant(viewer, repository, issue.kind())?;
        let cleanup = self.extension::<PullCleanup>().filter(|_| issue.is_pull);
        if let Some(reason) = cleanup.and_then(|it| (it.refusal)(issue)) {
            return Err(TrackerError::invalid("index", reason));
        }
        let mut batch = Batch::from(close_gap(repository, issue));
        batch.extend(count_open(issue, -1, false));
        reindex(&self.db, &mut batch, issue.id);
        let delete = "DELETE FROM issues WHERE id = $1 AND repository_id + 0 = $2";
        batch.push(sql!(delete, issue.id, repository.key).guarded(Guard::Rows(1)));
        self.start_clean_up(&mut batch, CleanUp::Issue(issue.id))?;
        let audit = match issue.is_pull {
            true => Event::for_repository("pull_request.delete", repository),
            false => Event::for_repository("issue.delete", repository),
        };
        let audit = audit.detail("number", issue.number);
        batch.push(audit.statement(&self.db));
        let change = Change::Deleted {
            issue: Box::new(issue.clone()),
        };
        let event = self.event(issue, actor, change);
        self.append(&mut batch, &event)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => return Err(TrackerError::NotFound),
            result => drop(result?),
        }
        if let Some(PullCleanup { clean_up, .. }) = cleanup
            && let Err(error) = clean_up(self.clone(), event).await
        {
            tracing::warn!(%error, "cannot delete a pull request's refs, retrying in a job");
        }
        Ok(())
    }
}
