//! The limits of a token on merges, and on the work that continues after its request.

use domain::permissions::Means;
use domain::tokens::{Level, TokenPermission};
use domain::{DbError, User, Viewer};
use domain::{Repository, TokenId, Tokens};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::{CommitWriter, PushOrigin};
use platform_db::sql;
use tracker_core::TrackerError;

use crate::error::Result;
use crate::limits::JOB_TOKEN_LIFE;
use crate::merge::Candidate;
use crate::pending::Pending;

/// Returns whether a token for chosen repositories asks for a merge, or asked for the pending one.
pub(crate) fn is_confined(user: &User, source: Option<&Pending>) -> Result<bool, DbError> {
    Ok(user.has_confined_token() || source.map_or(Ok(false), Pending::is_confined)?)
}

/// Fails unless the viewer's credentials may leave a merge for later, when its account carries it out.
pub(crate) async fn require_deferrable(viewer: &Viewer, candidate: &Candidate) -> Result<()> {
    if let Some(job) = viewer.user().and_then(|it| it.job) {
        let (permission, level) = (TokenPermission::PullRequests, Level::Write);
        if !job.has(permission, level) {
            return Err(
                TrackerError::Forbidden(domain::permissions::Reason::JobPermission {
                    permission,
                    level,
                })
                .into(),
            );
        }
    }
    let scopes = viewer.signed_in().map(|it| &it.scopes);
    let (permission, level) = (TokenPermission::Workflows, Level::Write);
    // A job's scopes include workflows, but the push check, which a queue's commit skips, refuses them.
    let of_job = viewer
        .user()
        .and_then(|it| it.job)
        .map(|_| domain::permissions::Reason::Permission { permission, level });
    let Some(reason) = scopes.and_then(|it| it.lack(level, permission)).or(of_job) else {
        return Ok(());
    };
    let (start, head) = (candidate.pull.analysis.merge_base, candidate.pull.head());
    let is_same = candidate
        .view
        .read(move |objects| Ok(workflows(objects, start)? == workflows(objects, head)?));
    match is_same.await? {
        true => Ok(()),
        false => Err(TrackerError::Forbidden(reason).into()),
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
