//! Copying the LFS objects of every commit of a pull request from its fork to the base repository.

use std::collections::HashSet;
use std::ops::ControlFlow;

use domain::lfs::{LfsObject, parse_pointer};
use domain::permissions::Flow;
use domain::{DbError, Repository, RepositoryKey};
use frontend_content::read_blob;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{Services, visit_changes};
use git_store::View;
use platform_db::{Batch, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};
use tracker_core::IssueId;

use crate::analysis::read_commit;
use crate::limits::{
    CHUNK, LFS_COMMITS_PER_RUN, LFS_OBJECTS_PER_RUN, LFS_POINTER_BYTES, LFS_REPAIR_INTERVAL,
};
use crate::{Analysis, Pulls};

/// Copies the objects of a pull request's commits, in the order of the commits' ids.
#[derive(Serialize, Deserialize)]
pub(crate) struct CopyLfs {
    issue: IssueId,
    /// The last commit that is done, or empty.
    #[serde(default)]
    after: String,
}

impl CopyLfs {
    pub(crate) fn new(issue: IssueId) -> Self {
        let after = String::new();
        Self { issue, after }
    }
}

impl Job for CopyLfs {
    const NAME: &'static str = "pull.copy_lfs_history";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.issue, self.after))
    }
}

/// Migrates stored data: enqueues [`CopyLfs`] once for each pull request whose `is_lfs_checked` is 0.
#[derive(Default, Serialize, Deserialize)]
struct RepairLfs;

impl Job for RepairLfs {
    const NAME: &'static str = "pull.repair_lfs";
}

pub(crate) fn register(pulls: &Pulls, registry: &mut Registry) {
    registry.register(pulls.clone(), copy);
    registry.schedule(Schedule::every(LFS_REPAIR_INTERVAL), pulls.clone(), repair);
}

async fn repair(pulls: Pulls, _: RepairLfs) -> Result<Progress, JobError> {
    let select = sql!(
        "SELECT p.issue_id, CASE WHEN p.head_repository_id <> p.repository_id AND EXISTS \
         (SELECT 1 FROM lfs_objects o WHERE o.repository_id = p.head_repository_id) \
         THEN 1 ELSE 0 END AS has_objects FROM pulls p WHERE p.is_lfs_checked = 0 \
         ORDER BY p.issue_id LIMIT $1",
        CHUNK
    );
    let rows: Vec<(IssueId, bool)> = pulls.db().fetch_all(select).await?;
    if rows.is_empty() {
        return Ok(Progress::Done);
    }
    let mark = SqlBuilder::new(sql!("UPDATE pulls SET is_lfs_checked = 1"))
        .push_in("WHERE issue_id", rows.iter().map(|(issue, _)| *issue))
        .build();
    let mut batch = Batch::from(mark);
    for (issue, _) in rows.iter().filter(|(_, has_objects)| *has_objects) {
        CopyLfs::new(*issue).enqueue(pulls.db(), &mut batch)?;
    }
    pulls.db().execute(batch).await?;
    Ok(Progress::more_if(rows.len() == CHUNK))
}

/// Finds a repository, also a deleted one that can still be restored.
async fn find(pulls: &Pulls, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
    let repositories = &pulls.state().forge.repositories;
    match repositories.by_key(key).await? {
        None => Ok(repositories.removed(key).await?.map(|it| it.repository)),
        found => Ok(found),
    }
}

async fn copy(pulls: Pulls, job: CopyLfs) -> Result<Progress, JobError> {
    let (forge, git, issue) = (&pulls.state().forge, &pulls.state().git, job.issue);
    let Some(pull) = pulls.by_id(issue).await? else {
        return Ok(Progress::Done);
    };
    let any = "SELECT size FROM lfs_objects WHERE repository_id = $1 LIMIT 1";
    let any: Option<u64> = pulls
        .db()
        .fetch_optional(sql!(any, pull.head_repository))
        .await?;
    if any.is_none() {
        return Ok(Progress::Done);
    }
    let fork = find(&pulls, pull.head_repository).await?;
    let Some((fork, base)) = fork.zip(find(&pulls, pull.issue.repository_id).await?) else {
        return Ok(Progress::Done);
    };
    let consent = pulls.consent_of(&pull, &fork, &base).await?;
    let obstacle = forge
        .repositories
        .check_flow(&fork, &base, Flow::Completion(&consent));
    if let Some(widening) = obstacle.await? {
        let (repo, cause) = (base.full_name(), widening.describe("the head", "the base"));
        tracing::warn!(
            repo,
            pull = pull.number(),
            cause,
            "LFS objects of a pull request are not copied"
        );
        return Ok(Progress::Done);
    }
    let mut view = View::open(git, &base).await?;
    if !view.objects().await?.contains(&pull.head()) {
        // The refs of a new pull request are written after its row.
        view = View::open(git, &fork).await?;
    }
    let read = view.run(move |services| find_pointers(services, &pull.analysis, &job.after));
    let ((objects, last), mut copied) = (read.await?, 0);
    let ids = Vec::from_iter(objects.iter().map(|object| object.id));
    for ids in ids.chunks(LFS_OBJECTS_PER_RUN) {
        let present = forge.lfs.find(base.key, ids).await?;
        let mut missing = forge.lfs.find(fork.key, ids).await?;
        missing.retain(|object| !present.contains(object));
        forge.lfs.copy(&fork, &base, &missing).await?;
        copied += missing.len();
        if copied >= LFS_OBJECTS_PER_RUN {
            return Ok(Progress::More);
        }
    }
    if let Some(last) = last {
        let (after, mut batch) = (last.to_string(), Batch::new());
        CopyLfs { issue, after }.enqueue(pulls.db(), &mut batch)?;
        pulls.db().execute(batch).await?;
    }
    Ok(Progress::Done)
}

/// Returns the objects that the next commits add, and the last of those commits if more follow.
fn find_pointers(
    services: &dyn Services,
    analysis: &Analysis,
    after: &str,
) -> Result<(Vec<LfsObject>, Option<ObjectId>), ReadError> {
    let objects = services.objects();
    // A head that is gone cannot be merged.
    if !objects.contains(&analysis.head) || !objects.contains(&analysis.merge_base) {
        return Ok((Vec::new(), None));
    }
    let (mut commits, after) = (
        analysis.commit_ids(services)?,
        after.parse::<ObjectId>().ok(),
    );
    commits.retain(|id| Some(*id) > after);
    commits.sort_unstable();
    let last = (commits.len() > LFS_COMMITS_PER_RUN).then(|| commits[LFS_COMMITS_PER_RUN - 1]);
    let (mut seen, mut found) = (HashSet::new(), Vec::new());
    for id in commits.iter().take(LFS_COMMITS_PER_RUN) {
        let commit = read_commit(services, id)?;
        let parent = commit.parents.first().map(|id| read_commit(services, id));
        let before = parent.transpose()?.map(|parent| parent.tree);
        let (before, after) = (before.as_ref(), Some(&commit.tree));
        visit_changes(objects, before, after, services.cancel(), &mut |change| {
            if let Some(file) = change.after
                && file.mode.is_file()
                && seen.insert(file.id)
            {
                let content = read_blob(objects, &file.id, LFS_POINTER_BYTES)?;
                found.extend(content.and_then(|it| parse_pointer(&it)));
            }
            Ok(ControlFlow::Continue(()))
        })?;
    }
    Ok((found, last))
}
