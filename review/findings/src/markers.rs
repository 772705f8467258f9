//! Turns a comment such as `nosec` into a dismissal, if its author may dismiss.
//!
//! A marker is judged once, in the first scope that reports it. A finding that an outsider marked therefore stays open
//! after its merge, and so does one that a user has reopened. [`JOINED`](crate::JOINED) says where such a dismissal holds.
//!
//! A dismissal holds for the whole repository, including its deployments. A writer's marker of a security finding in a
//! pull request or another pushed branch therefore stays unjudged until a scan of the default branch reports it.

use domain::audit::Event as AuditEvent;
use domain::{AccountId, DbError, ObjectChanged, RepositoryKey, User, Viewer};
use platform_db::{Batch, ReadPoint, SqlBuilder, sql};
use serde_json::json;

use crate::limits::FINDINGS_PER_BATCH;
use crate::list::describe;
use crate::{DismissReason, Findings, Scope, State, StoredFinding, Target, may_dismiss};

/// The comment of such a dismissal.
const COMMENT: &str = "A comment in the code asks to ignore it.";

/// The most accounts with pushes to a pull request whose markers can dismiss.
const MAX_PUSHERS: usize = 20;

const PULL: &str = "SELECT i.id, i.author_id FROM issues i JOIN pulls p ON p.issue_id = i.id \
    WHERE i.repository_id = $1 AND i.number = $2 AND (p.head_repository_id = $1 \
    OR EXISTS (SELECT 1 FROM repositories r WHERE r.id = p.head_repository_id AND r.owner_id = i.author_id))";

/// The origin of a scan's new markers.
enum Author {
    /// A user who may dismiss, in a pull request or in a push outside the default branch.
    Entitled(Box<User>),
    /// They were found in the repository's own branches, and no single push explains them.
    Repository,
    /// Anybody else.
    Other,
}

impl Findings {
    /// Judges the markers of stored findings, except for those that were judged before.
    pub(crate) async fn judge_markers(
        &self,
        target: &Target,
        pusher: Option<AccountId>,
        fingerprints: &[String],
    ) -> Result<(), DbError> {
        let mut new: Vec<StoredFinding> = Vec::new();
        for chunk in fingerprints.chunks(FINDINGS_PER_BATCH) {
            let unjudged = "WHERE f.repository_id = $1 AND f.pull_number = $2 AND NOT EXISTS (SELECT 1 \
                FROM security_findings m WHERE m.repository_id = $1 AND m.fingerprint = f.fingerprint AND m.is_marked = 1)";
            let query = StoredFinding::select()
                .push(sql!(unjudged, target.repository.key, target.scope))
                .push_in("AND f.fingerprint", chunk)
                .build();
            new.extend(self.db.fetch_all::<StoredFinding>(query).await?);
        }
        if new.is_empty() {
            return Ok(());
        }
        let author = Box::pin(self.author(target, pusher)).await?;
        if matches!(author, Author::Entitled(_)) {
            new.retain(|it| !it.category.is_security());
        }
        for chunk in new.chunks(FINDINGS_PER_BATCH) {
            let mark = SqlBuilder::new(sql!("UPDATE security_findings SET is_marked = 1"))
                .push_in("WHERE id", chunk.iter().map(|it| it.id))
                .build();
            let mut batch = Batch::from(mark);
            match &author {
                Author::Entitled(user) => {
                    self.dismiss_marked(target, chunk, Some(user), &mut batch)?
                }
                Author::Repository => self.dismiss_marked(target, chunk, None, &mut batch)?,
                Author::Other => {}
            }
            self.write(target, batch).await?;
        }
        Ok(())
    }

    fn dismiss_marked(
        &self,
        target: &Target,
        findings: &[StoredFinding],
        user: Option<&User>,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        let (repository, reason, mut ids) =
            (&target.repository, DismissReason::WontFix, Vec::new());
        for finding in findings.iter().filter(|it| it.state == State::Open) {
            let account = user.map_or(AccountId(0), |it| it.id);
            batch.push(self.insert_dismissal(finding, account, (reason, COMMENT), true));
            let mut audit = AuditEvent::for_repository("finding.dismiss", repository)
                .detail("reason", reason.as_str())
                .detail("marker", format!("{}:{}", finding.path, finding.line))
                .detail("commit", &finding.commit_sha);
            if let Some(user) = user {
                audit = audit.by(user);
            }
            batch.push(describe(audit, finding).statement(&self.db));
            ids.push(finding.id);
        }
        if !ids.is_empty() {
            ObjectChanged::new("finding", "dismissed", json!({ "ids": ids }))
                .of(repository)
                .add_to(&self.db, batch)?;
        }
        Ok(())
    }

    /// In a pull request, the author and everybody who has pushed to it must be entitled, and so its branch cannot be in
    /// somebody else's fork.
    async fn author(&self, target: &Target, pusher: Option<AccountId>) -> Result<Author, DbError> {
        let key = target.repository.key;
        let author = match (target.scope, pusher) {
            (Scope::DefaultBranch, None) => return Ok(Author::Repository),
            (Scope::DefaultBranch, Some(pusher)) => pusher,
            (Scope::Pull(number), _) => {
                let pull: Option<(i64, AccountId)> =
                    self.db.fetch_optional(sql!(PULL, key, number)).await?;
                let Some((issue, author)) = pull else {
                    return Ok(Author::Other);
                };
                let select = "SELECT DISTINCT actor FROM pull_revisions WHERE issue_id = $1 AND actor <> $2 LIMIT $3";
                let others: Vec<AccountId> = self
                    .db
                    .fetch_all(sql!(select, issue, author, MAX_PUSHERS))
                    .await?;
                if others.len() == MAX_PUSHERS {
                    return Ok(Author::Other);
                }
                for other in others {
                    if self.entitled(key, other).await?.is_none() {
                        return Ok(Author::Other);
                    }
                }
                author
            }
        };
        let user = self.entitled(key, author).await?;
        Ok(user.map_or(Author::Other, |it| Author::Entitled(Box::new(it))))
    }

    /// Returns an account if it may dismiss a repository's findings.
    async fn entitled(
        &self,
        repository: RepositoryKey,
        account: AccountId,
    ) -> Result<Option<User>, DbError> {
        let forge = &self.state.forge;
        let user = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let Some(user) = user.filter(|it| it.is_active) else {
            return Ok(None);
        };
        let viewer = Viewer::with_password(user.clone());
        let repository = forge.repositories.by_key_as(&viewer, repository).await?;
        Ok(repository
            .is_some_and(|it| may_dismiss(&viewer, &it))
            .then_some(user))
    }
}
