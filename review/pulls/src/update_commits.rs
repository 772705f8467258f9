//! The commits of dependency updates, which CI does not trust under any name until they are accepted.
//!
//! The commits that a push brings to an update branch are recorded before it takes effect. One is
//! accepted in what descends from a person's merge of it, and while the default branch or a protected one
//! contains it.

use std::collections::HashSet;
use std::sync::Weak;
use std::time::Duration;

use async_trait::async_trait;
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{DbError, Repository, RepositoryKey, Viewer};
use frontend_core::AppState;
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_services::{CachedServices, LogOptions, compare, log};
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict, View};
use platform_db::{Db, SqlBuilder, Statement, ToValue, sql};

use crate::{PullError, Pulls, UPDATE_BRANCH_PREFIX};

/// The `kind` is `update`; `base` for the tip of an update branch without commits of its own; or `merge` for a
/// merge that its pull request may not show yet. Only the last kind `expires`.
pub(crate) const TABLE: &str = "
CREATE TABLE update_commits (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    commit_id TEXT NOT NULL,
    kind TEXT NOT NULL,
    expires BIGINT,
    CONSTRAINT update_commits_commit UNIQUE (repository_id, kind, commit_id)
)
";

/// The most commits in one statement.
const COMMITS_PER_STATEMENT: usize = 200;

/// The most new commits that one push may bring to an update branch.
const COMMITS_PER_PUSH: usize = 10_000;

/// How long a merge counts before its pull request confirms that it took effect.
const UNCONFIRMED_MERGE: Duration = Duration::from_secs(5 * 60);

fn is_update(name: &RefName) -> bool {
    name.as_branch()
        .is_some_and(|branch| branch.starts_with(UPDATE_BRANCH_PREFIX))
}

/// Returns a statement for each chunk of commits, which compares them with the column `column`.
fn for_commits(start: &Statement, column: &str, commits: &[ObjectId]) -> Vec<Statement> {
    let statement = |commits: &[ObjectId]| {
        SqlBuilder::new(start.clone())
            .push_in(
                &format!("AND {column}"),
                commits.iter().map(ToString::to_string),
            )
            .build()
    };
    commits
        .chunks(COMMITS_PER_STATEMENT)
        .map(statement)
        .collect()
}

/// Returns the commits that `tip` reaches and none of `others` does.
fn exclusive(
    services: &CachedServices<'_>,
    tip: ObjectId,
    others: Vec<ObjectId>,
) -> Result<Vec<ObjectId>, ReadError> {
    if let [other] = others[..] {
        return Ok(compare(services.objects, &other, &tip, services.cancel)?.ahead);
    }
    let options = LogOptions {
        not: others,
        limit: usize::MAX,
        ..LogOptions::default()
    };
    Ok(log(services.objects, &tip, &options, services.cancel)?.commits)
}

async fn has_updates(db: &Db, repository: RepositoryKey) -> Result<bool, DbError> {
    let query =
        "SELECT id FROM update_commits WHERE repository_id = $1 AND kind = 'update' LIMIT 1";
    Ok(db
        .fetch_optional::<i64>(sql!(query, repository))
        .await?
        .is_some())
}

impl Pulls {
    /// Returns whether a commit is, or descends from, a commit of a dependency update that is not accepted.
    #[boxed::future]
    pub async fn contains_unaccepted_update(
        &self,
        repository: &Repository,
        view: &View,
        commit: ObjectId,
    ) -> Result<bool, PullError> {
        let (refs, default) = (view.snapshot(), view.refs().head_id());
        let (updates, others): (Vec<_>, Vec<_>) = refs
            .beginning_with("refs/heads/")
            .iter()
            .partition(|it| is_update(&it.name));
        if default == Some(commit)
            || (updates.is_empty() && !has_updates(self.db(), repository.key).await?)
        {
            return Ok(false);
        }
        let ahead = view.run(move |services| exclusive(services, commit, Vec::from_iter(default)));
        let tips: HashSet<ObjectId> = updates.iter().map(|it| it.id).collect();
        let ahead = ahead.await?;
        let unaccepted = self.update_commits(repository.key, &ahead, &tips).await?;
        if unaccepted.is_empty() {
            return Ok(false);
        }
        let names = Vec::from_iter(others.iter().filter_map(|it| it.name.as_branch()));
        let protection = &self.state().forge.protected_branches;
        let rules = protection
            .describe(&Viewer::Anonymous, repository, &names)
            .await?;
        let mut accepted: Vec<ObjectId> = (others.iter().zip(rules))
            .filter_map(|(branch, rule)| rule.map(|_| branch.id))
            .filter(|tip| Some(*tip) != default)
            .collect();
        accepted.extend(self.merges(repository.key, &ahead).await?);
        if accepted.is_empty() {
            return Ok(true);
        }
        let outside = view
            .run(move |services| exclusive(services, commit, accepted))
            .await?;
        Ok(outside.iter().any(|it| unaccepted.contains(it)))
    }

    /// Returns those of the commits that belong to updates. `tips` are those of the update branches, which have
    /// no rows if an earlier release, a fork or an import made them.
    async fn update_commits(
        &self,
        repository: RepositoryKey,
        commits: &[ObjectId],
        tips: &HashSet<ObjectId>,
    ) -> Result<HashSet<ObjectId>, DbError> {
        let select = "SELECT commit_id FROM update_commits WHERE repository_id = $1 AND kind = $2";
        let tips = Vec::from_iter(commits.iter().copied().filter(|it| tips.contains(it)));
        let bases = self
            .among(sql!(select, repository, "base"), "commit_id", &tips)
            .await?;
        let mut found = self
            .among(sql!(select, repository, "update"), "commit_id", commits)
            .await?;
        found.extend(tips.into_iter().filter(|it| !bases.contains(it)));
        Ok(found)
    }

    /// Returns those of the commits with which somebody other than a job merged into an ordinary branch.
    async fn merges(
        &self,
        repository: RepositoryKey,
        commits: &[ObjectId],
    ) -> Result<HashSet<ObjectId>, DbError> {
        let recent = "SELECT commit_id FROM update_commits WHERE repository_id = $1 AND kind = 'merge' AND expires > $2";
        let mut found = self
            .among(
                sql!(recent, repository, self.db().now()),
                "commit_id",
                commits,
            )
            .await?;
        let merged = format!(
            "SELECT merge_commit FROM pulls WHERE repository_id = $1 AND COALESCE(merged_by, 0) <> $2 \
             AND substr(base_branch, 1, {}) <> $3",
            UPDATE_BRANCH_PREFIX.len()
        );
        let merged = sql!(merged, repository, ACTIONS_ACCOUNT, UPDATE_BRANCH_PREFIX);
        found.extend(self.among(merged, "merge_commit", commits).await?);
        Ok(found)
    }

    /// Returns those of the commits that a query finds in its only column.
    async fn among(
        &self,
        select: Statement,
        column: &str,
        commits: &[ObjectId],
    ) -> Result<HashSet<ObjectId>, DbError> {
        let mut found = HashSet::new();
        for query in for_commits(&select, column, commits) {
            let rows: Vec<String> = self.db().fetch_all(query).await?;
            found.extend(rows.iter().filter_map(|id| id.parse::<ObjectId>().ok()));
        }
        Ok(found)
    }
}

/// A push check that records the commits of updates, and their merges.
#[derive(Debug)]
pub(crate) struct UpdateRecorder(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for UpdateRecorder {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let mut verdicts = vec![Verdict::Allow; push.updates.len()];
        if push.is_preview() || push.repository.is_wiki() {
            return Ok(verdicts);
        }
        let state = || self.0.upgrade().ok_or("the server is shutting down");
        for (update, verdict) in push.updates.iter().zip(&mut verdicts) {
            if update.new.is_null() {
                continue;
            }
            if is_update(&update.name) {
                *verdict = record(&*state()?, push, update.new).await?;
            } else if push.origin == PushOrigin::Merge
                && push.actor.account() != Some(ACTIONS_ACCOUNT)
            {
                record_merge(&state()?.forge.db, push.repository.key, update.new).await?;
            }
        }
        Ok(verdicts)
    }
}

/// Like [`exclusive`], among the objects of a push.
async fn pushed_commits(
    view: &View,
    push: &IncomingPush<'_>,
    tip: ObjectId,
    others: Vec<ObjectId>,
) -> Result<Vec<ObjectId>, CheckError> {
    let objects = push.objects().await?;
    let read = view.run(move |services| {
        // The view may be newer than the push.
        let others = others
            .into_iter()
            .filter(|it| objects.contains(it))
            .collect();
        exclusive(
            &CachedServices {
                objects: &objects,
                ..*services
            },
            tip,
            others,
        )
    });
    Ok(read.await?)
}

/// Records the commits of an update branch that no ordinary branch has.
async fn record(
    state: &AppState,
    push: &IncomingPush<'_>,
    tip: ObjectId,
) -> Result<Verdict, CheckError> {
    let (db, view) = (
        &state.forge.db,
        View::open(&state.git, push.repository).await?,
    );
    let ordinary: Vec<ObjectId> = (view.refs().beginning_with("refs/heads/").iter())
        .map(|it| (&it.name, it.id))
        .chain(push.updates.iter().map(|it| (&it.name, it.new)))
        .filter(|(name, id)| name.as_branch().is_some() && !is_update(name) && !id.is_null())
        .map(|(_, id)| id)
        .collect();
    // An import may bring this branch first, with the project's whole history.
    if view.refs().head_id().is_none() {
        return Ok(Verdict::Allow);
    }
    let mut commits = pushed_commits(&view, push, tip, ordinary).await?;
    if commits.len() > COMMITS_PER_PUSH {
        return Ok(Verdict::Deny(format!(
            "a branch below {UPDATE_BRANCH_PREFIX} may have at most {COMMITS_PER_PUSH} commits of its own; \
             push its base branch first"
        )));
    }
    // A branch without commits of its own must not restrict the one that it starts from.
    let mut kind = "update";
    if commits.is_empty() {
        (kind, commits) = ("base", vec![tip]);
    }
    for commits in commits.chunks(COMMITS_PER_STATEMENT) {
        let row = |commit: &ObjectId| {
            [
                db.new_id().to_value(),
                push.repository.key.to_value(),
                commit.to_string().to_value(),
                kind.to_value(),
            ]
        };
        let insert = "INSERT INTO update_commits (id, repository_id, commit_id, kind)";
        let insert = SqlBuilder::new(sql!(insert))
            .push_values(commits.iter().map(row))
            .push(sql!("ON CONFLICT DO NOTHING"))
            .build();
        db.execute(insert).await?;
    }
    Ok(Verdict::Allow)
}

/// Records a merge, whose runs can start before its pull request shows it.
async fn record_merge(db: &Db, repository: RepositoryKey, commit: ObjectId) -> Result<(), DbError> {
    if has_updates(db, repository).await? {
        let prune = "DELETE FROM update_commits WHERE repository_id = $1 AND kind = 'merge' AND expires <= $2";
        let insert = sql!(
            "INSERT INTO update_commits (id, repository_id, commit_id, kind, expires) VALUES ($1, $2, $3, 'merge', $4) \
             ON CONFLICT (repository_id, kind, commit_id) DO UPDATE SET expires = $4",
            db.new_id(),
            repository,
            commit.to_string(),
            db.now().plus(UNCONFIRMED_MERGE),
        );
        db.execute(vec![sql!(prune, repository, db.now()), insert])
            .await?;
    }
    Ok(())
}
