//! The limits of a token on merges, and on the work that continues after its request.

use domain::permissions::{Means, Reason};
use domain::tokens::{Level, TokenPermission};
use domain::{DbError, User, Viewer};
use domain::{Repository, TokenId, Tokens};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::{CommitWriter, PushOrigin, View};
use platform_db::sql;
use review_pulls::Pull;
use tracker_core::TrackerError;

use crate::error::Result;
use crate::limits::JOB_TOKEN_LIFE;
use crate::merge::Candidate;
use crate::pending::Pending;

/// Returns whether a token for chosen repositories asks for a merge, or asked for the pending one.
pub(crate) fn is_confined(user: &User, source: Option<&Pending>) -> Result<bool, DbError> {
    Ok(user.has_confined_token() || source.map_or(Ok(false), Pending::is_confined)?)
}

/// Returns why the viewer's credentials may not change workflows.
fn workflow_refusal(viewer: &Viewer) -> Option<Reason> {
    let (permission, level) = (TokenPermission::Workflows, Level::Write);
    // A job's scopes include workflows, but the push check, which a queue's commit skips, refuses them.
    let of_job = viewer
        .user()
        .and_then(|it| it.job)
        .map(|_| Reason::Permission { permission, level });
    viewer
        .signed_in()
        .and_then(|it| it.scopes.lack(level, permission))
        .or(of_job)
}

/// Returns whether the credentials that ask for a merge, or asked for the pending one, may change workflows.
pub(crate) fn may_change_workflows(
    viewer: &Viewer,
    source: Option<&Pending>,
) -> Result<bool, DbError> {
    Ok(workflow_refusal(viewer).is_none()
        && source.map_or(Ok(true), Pending::may_change_workflows)?)
}

pub(crate) async fn changes_workflows(view: &View, pull: &Pull) -> Result<bool> {
    let (start, head) = (pull.analysis.merge_base, pull.head());
    Ok(view
        .read(move |objects| Ok(workflows(objects, start)? != workflows(objects, head)?))
        .await?)
}

/// Fails unless the viewer's credentials may leave a merge for later, when its account carries it out.
pub(crate) async fn require_deferrable(viewer: &Viewer, candidate: &Candidate) -> Result<()> {
    if let Some(job) = viewer.user().and_then(|it| it.job) {
        let (permission, level) = (TokenPermission::PullRequests, Level::Write);
        if !job.has(permission, level) {
            return Err(
                TrackerError::Forbidden(Reason::JobPermission { permission, level }).into(),
            );
        }
    }
    match workflow_refusal(viewer) {
        Some(reason) if changes_workflows(&candidate.view, &candidate.pull).await? => {
            Err(TrackerError::Forbidden(reason).into())
        }
        _ => Ok(()),
    }
}

/// Returns a commit's directories such as `.github/workflows`, each with its tree.
fn workflows(objects: &Objects, commit: ObjectId) -> Result<Vec<(Vec<u8>, ObjectId)>, ReadError> {
    let mut found = Vec::new();
    if let Some(commit) = objects.commit(&commit)? {
        for entry in objects.tree(&commit.tree)?.unwrap_or_default() {
            if entry.name.starts_with(b".") && entry.mode == 0o040_000 {
                let inner = objects.entry_at_path(&entry.id, b"workflows")?;
                found.extend(inner.map(|it| (entry.name, it.id)));
            }
        }
    }
    Ok(found)
}

impl crate::Merger {
    /// Returns whether the viewer is an app whose installation may no longer push.
    pub(crate) async fn is_barred_app(&self, viewer: &Viewer) -> Result<bool> {
        let Some(app) = viewer
            .user()
            .filter(|it| it.is_bot() && it.service_of.is_some())
        else {
            return Ok(false);
        };
        let filter = domain::apps::InstallationFilter {
            id: Some(app.id),
            ..Default::default()
        };
        Ok(!self
            .state()
            .forge
            .apps()
            .installation(filter)
            .await?
            .is_some_and(|it| it.may_push()))
    }

    /// Returns the writer of a merge. A push checks its credentials again, so a job that has ended gets a short
    /// token whose secret nobody sees.
    #[boxed::future]
    pub(crate) async fn writer(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        origin: PushOrigin,
    ) -> Result<CommitWriter> {
        let (mut viewer, db) = (viewer.clone(), self.db());
        if let Viewer::SignedIn(it) = &mut viewer
            && let (Some(grant), Means::Password) = (it.user.job, it.means)
        {
            let id = db.new_id();
            let (_, insert) =
                self.state()
                    .forge
                    .tokens
                    .create_for_job(id, grant, db.now().plus(JOB_TOKEN_LIFE));
            let expired = sql!(
                "SELECT id FROM tokens WHERE user_id = $1 AND expires < $2 LIMIT 100",
                it.user.id,
                db.now()
            );
            db.execute(Vec::from_iter(
                insert.into_iter().chain([Tokens::revoke_for_jobs(expired)]),
            ))
            .await?;
            it.means = Means::Token(TokenId(id));
        }
        Ok(self.state().writer_for(viewer, repository.clone(), origin))
    }
}
