//! Whether a pull request may follow a branch of another repository, and the consent that allows it.

use domain::audit::Event;
use domain::permissions::{Consent, Flow, Widening};
use domain::{AccountId, Action, DbError, Repository, Unit, Viewer};
use git_store::View;
use platform_db::{Batch, Statement, sql};
use platform_jobs::Job;
use tracker_core::{Kind, authorize_participant};

use crate::error::Result;
use crate::jobs::SyncPull;
use crate::pull::to_json;
use crate::sync::Depth;
use crate::{Pull, PullError, Pulls};

/// The state of the other repository that has a pull request's head branch.
pub(crate) enum Fork {
    /// Its commits may be copied.
    Followed(Box<(Repository, View)>),
    /// They may not, for this reason.
    Stopped(String),
    /// It was deleted.
    Deleted,
}

fn describe(widening: Widening) -> String {
    widening.describe("the head repository", "the base repository")
}

impl Pull {
    /// Returns a statement that replaces its consent.
    fn set_consent(&self, consent: &Consent) -> Result<Statement, DbError> {
        let update = "UPDATE pulls SET consent = $1 WHERE issue_id = $2";
        Ok(sql!(update, to_json(consent)?, self.issue.id))
    }
}

impl Pulls {
    /// Opens the head's repository, if its present commits may be copied to the base.
    #[boxed::future]
    pub(crate) async fn open_fork(&self, repository: &Repository, pull: &Pull) -> Result<Fork> {
        let repositories = &self.state().forge.repositories;
        let Some(fork) = repositories.by_key(pull.head_repository).await? else {
            return Ok(Fork::Deleted);
        };
        let view = View::open(&self.state().git, &fork).await?;
        // Read again after the refs, which may have a push from after it was made private.
        let Some(fork) = repositories.by_key(fork.key).await? else {
            return Ok(Fork::Deleted);
        };
        let consent = self.consent_of(pull, &fork, repository).await?;
        let obstacle = repositories.check_flow(&fork, repository, Flow::Standing(&consent));
        Ok(match obstacle.await? {
            None => Fork::Followed(Box::new((fork, view))),
            Some(widening) => Fork::Stopped(format!(
                "New commits of the head branch are not copied here, because {}.",
                describe(widening)
            )),
        })
    }

    /// Returns a pull request's consent. One from an earlier release gets its author's, which covers
    /// the present audiences only if no visibility was changed since it was opened.
    pub(crate) async fn consent_of(
        &self,
        pull: &Pull,
        fork: &Repository,
        repository: &Repository,
    ) -> Result<Consent, DbError> {
        if let Some(consent) = pull.consent {
            return Ok(consent);
        }
        let repositories = &self.state().forge.repositories;
        let mut consent = repositories
            .consent_to_flow(pull.issue.author_id, fork, repository)
            .await?;
        let changed = sql!(
            "SELECT id FROM audit_events WHERE repository_id IN ($1, $2) AND created >= $3 \
             AND action = 'repository.change_visibility' LIMIT 1",
            fork.key,
            repository.key,
            pull.issue.created
        );
        if self.db().fetch_optional::<i64>(changed).await?.is_some() {
            consent = consent.minimal();
        }
        consent.is_suspended = !pull.is_open();
        let update = "UPDATE pulls SET consent = $1 WHERE issue_id = $2 AND consent IS NULL";
        let update = sql!(update, to_json(&consent)?, pull.issue.id);
        self.db().execute(update).await?;
        Ok(consent)
    }

    /// Returns the consent of the author of a new pull request. Fails if its head may not be copied.
    pub(crate) async fn first_consent(
        &self,
        author: AccountId,
        source: &Repository,
        repository: &Repository,
    ) -> Result<Option<Consent>> {
        if source.key == repository.key {
            return Ok(None);
        }
        let repositories = &self.state().forge.repositories;
        let consent = repositories
            .consent_to_flow(author, source, repository)
            .await?;
        if repositories
            .check_flow(source, repository, Flow::Standing(&consent))
            .await?
            .is_some()
            && let Some(widening) = repositories
                .check_flow(source, repository, Flow::Requested)
                .await?
        {
            return Err(PullError::WiderAudience(describe(widening)));
        }
        Ok(Some(consent))
    }

    /// Suspends the consent of a closed pull request, so that others cannot publish later commits by
    /// reopening it. It applies again if `reopened_by` is the user who gave it.
    pub(crate) async fn track_consent(
        &self,
        pull: &mut Pull,
        reopened_by: Option<AccountId>,
    ) -> Result<(), DbError> {
        let Some(old) = pull.consent.filter(|_| pull.merge.is_none()) else {
            return Ok(());
        };
        let mut new = old;
        new.is_suspended = !pull.is_open() || (old.is_suspended && reopened_by != Some(old.by));
        if new != old {
            self.db().execute(pull.set_consent(&new)?).await?;
            pull.consent = Some(new);
        }
        Ok(())
    }

    /// Returns the head's repository and the viewer's consent, if that lets the pull request follow.
    async fn new_consent(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<(Repository, Consent)> {
        let actor = authorize_participant(viewer, repository, Kind::Pull)?;
        let source = self.head_repository(viewer, repository, pull).await?;
        let source = source.filter(|it| it.allows(viewer, Action::Write, Unit::Code));
        let source = source.ok_or(PullError::Forbidden(
            "resuming a pull request needs write access to its head repository",
        ))?;
        if !pull.is_open() {
            return Err(PullError::CLOSED);
        }
        let repositories = &self.state().forge.repositories;
        let consent = repositories
            .consent_to_flow(actor, &source, repository)
            .await?;
        let obstacle = repositories.check_flow(&source, repository, Flow::Standing(&consent));
        match obstacle.await? {
            Some(widening) => Err(PullError::WiderAudience(describe(widening))),
            None => Ok((source, consent)),
        }
    }

    /// Returns whether the pull request is stopped and the viewer can [resume](Self::resume) it.
    #[boxed::future]
    pub async fn may_resume(&self, viewer: &Viewer, repository: &Repository, pull: &Pull) -> bool {
        pull.stop_reason.is_some() && self.new_consent(viewer, repository, pull).await.is_ok()
    }

    /// Agrees to share the head branch with the base's present readers, and follows it again.
    #[boxed::future]
    pub async fn resume(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: Pull,
    ) -> Result<Pull> {
        let (source, consent) = self.new_consent(viewer, repository, &pull).await?;
        if pull.stop_reason.is_none() {
            return Ok(pull);
        }
        let event = Event::for_repository("repository.share_branch", &source)
            .detail("branch", &pull.head_branch)
            .detail(
                "pull",
                format!("{}#{}", repository.full_name(), pull.number()),
            )
            .detail("visibility", repository.audience().as_str());
        let mut batch = Batch::from(vec![
            pull.set_consent(&consent)?,
            event.statement(self.db()),
        ]);
        let issue = pull.issue.id;
        SyncPull { issue }.enqueue(self.db(), &mut batch)?;
        self.db().execute(batch).await?;
        let pull = self.reload(&pull).await?;
        self.synchronize(repository, pull, Depth::All, Some(consent.by))
            .await
    }
}
