//! The jobs that follow pushes and edits.

use domain::{AccountId, DbError, Repository, RepositoryKey, Viewer};
use git_id::ObjectId;
use git_store::{Changes, PushOrigin, RefUpdate, View};
use platform_db::{Batch, Db, SqlBuilder, sql};
use platform_jobs::{
    Event, Job, JobError, Progress, RefsPushed, Registry, RepositoryChange, RepositoryChanged,
};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueChanged, IssueId, Topic};

use crate::attribution::record_push;
use crate::limits::{CHUNK, INHERITED_REFS_PER_RUN, PULLS_PER_RUN};
use crate::pull::{OPEN, OPEN_FROM};
use crate::refs::{Input, PREFIX, analyze, existing, merge_update, number_of, tip};
use crate::sync::Depth;
use crate::{Pull, PullError, Pulls};

type JobResult = Result<Progress, JobError>;

/// The merge base of an open pull request moved, so it has other changes, even if its head is the same.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MergeBaseMoved {
    /// The base repository.
    pub repository: RepositoryKey,
    /// The number of the pull request.
    pub number: u64,
}

impl Event for MergeBaseMoved {
    const NAME: &'static str = "pull.merge_base_moved";

    fn subject(&self) -> Option<String> {
        Some(format!("merge_base.{}.{}", self.repository, self.number))
    }

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }
}

impl Pull {
    /// Publishes [`MergeBaseMoved`] unless the merge base is still `old`.
    pub(crate) fn publish_merge_base(
        &self,
        old: ObjectId,
        db: &Db,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        if self.analysis.merge_base == old {
            return Ok(());
        }
        let (repository, number) = (self.issue.repository_id, self.number());
        MergeBaseMoved { repository, number }.publish(db, batch)
    }
}

/// Synchronizes one pull request.
#[derive(Serialize, Deserialize)]
pub(crate) struct SyncPull {
    pub(crate) issue: IssueId,
}

impl Job for SyncPull {
    const NAME: &'static str = "pull.sync";

    fn dedup_key(&self) -> Option<String> {
        Some(self.issue.to_string())
    }
}

/// Analyzes the open pull requests into a branch again, a few per run.
#[derive(Serialize, Deserialize)]
struct SyncBase {
    repository: RepositoryKey,
    branch: String,
}

impl Job for SyncBase {
    const NAME: &'static str = "pull.sync_base";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.repository.0, self.branch))
    }
}

pub(crate) fn register(pulls: &Pulls, registry: &mut Registry) {
    // A pull request's workflows and webhooks wait for these.
    registry.urgent(|registry| {
        registry
            .consume("pushers", pulls.clone(), remember_pusher)
            .when(RefsPushed::has_branch);
        registry
            .subscribe("pulls", pulls.clone(), on_push)
            .when(RefsPushed::has_branch)
            .only_if(has_open_pulls);
        registry
            .subscribe("pulls", pulls.clone(), on_issue_change)
            .when(changes_state);
        registry.register(pulls.clone(), |pulls, job: SyncPull| {
            sync_pull(pulls, job.issue, None, false)
        });
    });
    registry
        .subscribe("pulls", pulls.clone(), on_fork)
        .when(|it| matches!(it.change, RepositoryChange::ForkedFrom(_)));
    registry.register(pulls.clone(), sync_base);
}

async fn remember_pusher(pulls: Pulls, push: RefsPushed) -> Result<Batch, JobError> {
    let repositories = &pulls.state().forge.repositories;
    let pushed = repositories.by_storage(push.repository).await?;
    Ok(pushed.map_or_default(|it| record_push(pulls.db(), it.key, &push)))
}

/// Returns whether a pushed repository has the base or the head of an open pull request.
async fn has_open_pulls(pulls: Pulls, push: RefsPushed) -> Result<bool, JobError> {
    let repositories = &pulls.state().forge.repositories;
    let Some(pushed) = repositories.by_storage(push.repository).await? else {
        return Ok(false);
    };
    let select =
        format!("SELECT p.issue_id {OPEN} UNION ALL SELECT p.issue_id {OPEN_FROM} LIMIT 1");
    let found = pulls
        .db()
        .fetch_optional::<IssueId>(sql!(select, pushed.key));
    Ok(found.await?.is_some())
}

/// Enqueues a job for each pushed branch that is the base or the head of an open pull request.
async fn on_push(pulls: Pulls, push: RefsPushed) -> JobResult {
    let names = push
        .updates
        .iter()
        .filter_map(|update| update.name.strip_prefix("refs/heads/"));
    let (db, names) = (pulls.db(), Vec::from_iter(names));
    let Some(pushed) = pulls
        .state()
        .forge
        .repositories
        .by_storage(push.repository)
        .await?
    else {
        return Ok(Progress::Done);
    };
    let repository = pushed.key;
    // The jobs read who pushed, and `remember_pusher` may still be running.
    let pushers = record_push(db, repository, &push);
    if !pushers.is_empty() {
        db.execute(pushers).await?;
    }
    for names in names.chunks(CHUNK) {
        let select = |columns: String, column| {
            SqlBuilder::new(sql!(columns, repository))
                .push_in(column, names)
                .build()
        };
        let heads = select(
            format!("SELECT p.issue_id {OPEN_FROM}"),
            "AND p.head_branch",
        );
        let bases = select(
            format!("SELECT DISTINCT p.base_branch {OPEN}"),
            "AND p.base_branch",
        );
        let heads: Vec<IssueId> = db.fetch_all(heads).await?;
        enqueue_all(
            &pulls,
            heads.into_iter().map(|issue| SyncPull { issue }).collect(),
        )
        .await?;
        let bases: Vec<String> = db.fetch_all(bases).await?;
        enqueue_all(
            &pulls,
            bases
                .into_iter()
                .map(|branch| SyncBase { repository, branch })
                .collect(),
        )
        .await?;
    }
    Ok(Progress::Done)
}

async fn enqueue_all(pulls: &Pulls, jobs: Vec<impl Job + Sync>) -> Result<(), JobError> {
    for jobs in jobs.chunks(CHUNK) {
        let mut batch = Batch::new();
        for job in jobs {
            job.enqueue(pulls.db(), &mut batch)?;
        }
        pulls.db().execute(batch).await?;
    }
    Ok(())
}

fn changes_state(event: &IssueChanged) -> bool {
    use Change::{BaseChanged, Closed, DraftChanged, Merged, Reopened};
    event.is_pull
        && matches!(
            event.change,
            Closed { .. } | Reopened | Merged { .. } | DraftChanged { .. } | BaseChanged { .. }
        )
}

async fn on_issue_change(pulls: Pulls, event: IssueChanged) -> JobResult {
    if !changes_state(&event) {
        return Ok(Progress::Done);
    }
    let is_reopened = matches!(event.change, Change::Reopened);
    sync_pull(pulls, event.issue, Some(event.actor), is_reopened).await
}

/// Loads a pull request and its repository, unless that is deleted or archived.
async fn load(pulls: &Pulls, issue: IssueId) -> Result<Option<(Repository, Pull)>, JobError> {
    let Some(pull) = pulls.by_id(issue).await? else {
        return Ok(None);
    };
    Ok(writable(pulls, pull.issue.repository_id)
        .await?
        .map(|repository| (repository, pull)))
}

async fn writable(pulls: &Pulls, key: RepositoryKey) -> Result<Option<Repository>, JobError> {
    let found = pulls.state().forge.repositories.by_key(key).await?;
    Ok(found.filter(|repository| repository.archived.is_none()))
}

async fn sync_pull(
    pulls: Pulls,
    issue: IssueId,
    actor: Option<AccountId>,
    is_reopened: bool,
) -> JobResult {
    let Some((repository, mut pull)) = load(&pulls, issue).await? else {
        return Ok(Progress::Done);
    };
    pulls
        .track_consent(&mut pull, actor.filter(|_| is_reopened))
        .await?;
    let pull = pulls
        .synchronize(&repository, pull, Depth::All, actor)
        .await?;
    Ok(Progress::more_if(
        pull.needs_owners() && pull.refusal.is_none(),
    ))
}

/// Updates some pull requests with one push and one batch.
async fn sync_base(pulls: Pulls, job: SyncBase) -> JobResult {
    let Some(repository) = writable(&pulls, job.repository).await? else {
        return Ok(Progress::Done);
    };
    let git = &pulls.state().git;
    let base = tip(View::open(git, &repository).await?.refs(), &job.branch);
    let select = format!(
        "SELECT p.issue_id {OPEN} AND p.base_branch = $2 AND p.base_commit <> $3 \
         ORDER BY i.updated DESC LIMIT $4"
    );
    let commit = base.map(|base| base.to_string()).unwrap_or_default();
    let select = sql!(select, repository.key, job.branch, commit, PULLS_PER_RUN);
    let mut stale = pulls.select(select).await?;
    if stale.is_empty() {
        return Ok(Progress::Done);
    }
    // Read after the rows, so that it has the objects of their heads.
    let view = View::open(git, &repository).await?;
    let base = tip(view.refs(), &job.branch);
    let input = |pull: &Pull| match base {
        Some(base) => Input::Moved([base, pull.head()], pull.analysis.clone()),
        None => Input::Closed(pull.analysis.clone()),
    };
    let inputs = stale.iter().map(input).collect();
    let merge_bases = Vec::from_iter(stale.iter().map(|pull| pull.analysis.merge_base));
    for pull in &mut stale {
        pull.has_base_branch = base.is_some();
    }
    let mut written = write_merges(&pulls, &repository, &view, &mut stale, inputs).await;
    if written.as_ref().is_err_and(PullError::is_refusal) {
        // They follow their base without test merges, for which there may be no quota left.
        let inputs = stale
            .iter()
            .map(|pull| Input::Closed(pull.analysis.clone()))
            .collect();
        written = write_merges(&pulls, &repository, &view, &mut stale, inputs).await;
    }
    if written? {
        let mut batch = Batch::new();
        for pull in &stale {
            batch.push(pull.save_if_unchanged()?);
        }
        for (pull, old) in stale.iter().zip(merge_bases) {
            pull.publish_merge_base(old, pulls.db(), &mut batch)?;
        }
        let topics = stale.iter().map(|pull| Topic::issue(&pull.issue));
        Topic::touch_all(pulls.db(), &mut batch, topics);
        let results = pulls.db().execute(batch).await?;
        // A concurrent writer of a row did not expect its merge ref to move.
        let overtaken = stale
            .iter()
            .enumerate()
            .filter(|(index, _)| results.changed(*index) == 0);
        let jobs = overtaken
            .map(|(_, pull)| SyncPull {
                issue: pull.issue.id,
            })
            .collect();
        enqueue_all(&pulls, jobs).await?;
    }
    Ok(Progress::More)
}

/// Analyzes pull requests and writes their merge refs. Returns false if one was changed meanwhile.
async fn write_merges(
    pulls: &Pulls,
    repository: &Repository,
    view: &View,
    stale: &mut [Pull],
    inputs: Vec<Input>,
) -> Result<bool, PullError> {
    let (analyzed, mut updates) = (analyze(view, None, inputs).await?, Vec::new());
    for (pull, analysis) in stale.iter_mut().zip(analyzed.analyses) {
        pull.analysis = analysis;
        updates.extend(merge_update(view.refs(), pull));
    }
    pulls.write_refs(repository, &updates, analyzed.pack).await
}

/// Deletes from a new fork the refs of its parent's pull requests, which it inherited.
async fn on_fork(pulls: Pulls, event: RepositoryChanged) -> JobResult {
    let RepositoryChange::ForkedFrom(parent) = event.change else {
        return Ok(Progress::Done);
    };
    let (state, repositories) = (pulls.state(), &pulls.state().forge.repositories);
    let (fork, parent) = tokio::try_join!(
        repositories.by_storage(event.repository),
        repositories.by_storage(parent)
    )?;
    let Some((fork, parent)) = fork.zip(parent) else {
        return Ok(Progress::Done);
    };
    let refs = View::open(&state.git, &fork).await?.snapshot();
    let entries = refs.beginning_with(PREFIX);
    let numbers: Vec<u64> = entries
        .iter()
        .filter_map(|entry| number_of(&entry.name))
        .collect();
    let own = existing(pulls.db(), fork.key, numbers.clone()).await?;
    let inherited = &existing(pulls.db(), parent.key, numbers).await? - &own;
    if inherited.is_empty() {
        return Ok(Progress::Done);
    }
    let writer = state.writer_for(Viewer::Anonymous, fork, PushOrigin::Server);
    let write = writer.write_all(move |context| {
        let entries = context.refs.beginning_with(PREFIX).iter();
        let updates = entries
            .filter(|entry| {
                number_of(&entry.name).is_some_and(|number| inherited.contains(&number))
            })
            .take(INHERITED_REFS_PER_RUN)
            .map(|entry| RefUpdate {
                name: entry.name.clone(),
                old: Some(entry.id),
                new: None,
            });
        Ok(Changes {
            updates: updates.collect(),
            pack: None,
        })
    });
    Ok(Progress::more_if(
        write.await?.len() == INHERITED_REFS_PER_RUN,
    ))
}
