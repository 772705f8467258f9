//! Turns pushes and releases into activity.

use std::sync::Arc;

use domain::commit_copies::{PUSH_ACTIVITIES, STATUSES};
use domain::social::{ActivityKind, Details, NewActivity, PushedCommit, ReleasePublished};
use domain::{AccountId, Failure, Repository};
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::{Copies, rows_step};
use frontend_core::{AppState, Module};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::{View, ViewError};
use platform_db::Batch;
use platform_jobs::payloads::DEAD_JOBS;
use platform_jobs::{Job, JobError, RefUpdate, RefsPushed, Registry, Schedule};
use serde::{Deserialize, Serialize};

use crate::limits::{COMMITS_PER_PUSH, COUNTED_COMMITS, REFS_PER_PUSH, SWEEP_INTERVAL, TEXT_CHARS};

/// The jobs that record and expire activity.
#[derive(Debug)]
pub struct ActivityModule(Arc<AppState>);

impl ActivityModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self(Arc::clone(state))
    }
}

/// Deletes old activity.
#[derive(Default, Serialize, Deserialize)]
struct SweepActivity;

impl Job for SweepActivity {
    const NAME: &'static str = "activity.sweep";
}

/// The rows of the platform's tables that a purge of content removes.
const COPIES: &[Copies] = &[
    Copies::new("activity", "Entries of activity feeds", PUSH_ACTIVITIES),
    Copies::new("commit_status", "Commit statuses", STATUSES),
    Copies::new("dead_job", "Failed background jobs", DEAD_JOBS).named("%"),
];

impl Module for ActivityModule {
    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.0.forge, COPIES)]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .consume("activity", Arc::clone(&self.0), record_push)
            .when(RefsPushed::has_branch_or_tag)
            .in_job();
        registry.consume("activity", Arc::clone(&self.0), record_release);
        registry.schedule(
            Schedule::every(SWEEP_INTERVAL),
            self.0.forge.social(),
            |social, SweepActivity| async move { Ok(social.sweep().await?) },
        );
    }
}

async fn record_release(state: Arc<AppState>, event: ReleasePublished) -> Result<Batch, JobError> {
    let activity = NewActivity {
        occurrence: String::new(),
        kind: ActivityKind::PublishRelease,
        actor: event.actor,
        time: state.runtime.clock.now(),
        ref_name: event.tag,
        details: Details {
            title: first_line(event.title.as_bytes()),
            ..Details::default()
        },
    };
    let social = state.forge.social();
    Ok(social.record(event.repository, None, &[activity]).await?)
}

async fn record_push(state: Arc<AppState>, event: RefsPushed) -> Result<Batch, JobError> {
    let Some(repository) = state
        .forge
        .repositories
        .by_storage(event.repository)
        .await?
    else {
        return Ok(Batch::new());
    };
    // The actor is 0 if no account made the push.
    let updates = event.updates.iter().filter(|_| event.actor != 0);
    let updates = updates.filter_map(|update| Some((update, classify(update)?)));
    let updates: Vec<_> = updates.take(REFS_PER_PUSH).collect();
    let mut activities = Vec::new();
    for (update, (kind, name)) in updates {
        let mut details = Details::default();
        if matches!(kind, ActivityKind::Push | ActivityKind::CreateBranch) {
            details = match new_commits(&state, &repository, update).await {
                Ok(details) => details,
                Err(error) if is_temporary(error.failure()) => return Err(error.into()),
                // The commits may be gone, or too many to walk. The push is still worth showing.
                Err(_) => details,
            };
        }
        (details.before, details.after) = (update.old.clone(), update.new.clone());
        activities.push(NewActivity {
            occurrence: event.number.to_string(),
            kind,
            actor: AccountId(event.actor.cast_signed()),
            time: event.time,
            ref_name: name.to_owned(),
            details,
        });
    }
    let social = state.forge.social();
    Ok(social
        .record(repository.key, Some(event.time), &activities)
        .await?)
}

fn is_temporary(failure: Failure) -> bool {
    matches!(
        failure,
        Failure::Overloaded | Failure::Unavailable | Failure::Uncertain
    )
}

/// Returns the kind of an update and the short name of its ref, if it is a branch or a tag.
fn classify(update: &RefUpdate) -> Option<(ActivityKind, &str)> {
    if let Some(tag) = update.name.strip_prefix("refs/tags/") {
        return Some(match update.new {
            Some(_) => (ActivityKind::PushTag, tag),
            None => (ActivityKind::DeleteTag, tag),
        });
    }
    let kind = match (&update.old, &update.new) {
        (_, None) => ActivityKind::DeleteBranch,
        (None, _) => ActivityKind::CreateBranch,
        _ => ActivityKind::Push,
    };
    Some((kind, update.name.strip_prefix("refs/heads/")?))
}

/// Finds the commits that an update added to a branch. Those of a new branch are the ones that the
/// default branch lacks.
async fn new_commits(
    state: &AppState,
    repository: &Repository,
    update: &RefUpdate,
) -> Result<Details, ViewError> {
    let parse = |hex: &Option<String>| hex.as_ref()?.parse::<ObjectId>().ok();
    let Some(tip) = parse(&update.new) else {
        return Ok(Details::default());
    };
    let view = View::open(&state.git, repository).await?;
    let head = view.refs().head_target();
    let is_default = head.is_some_and(|head| head.as_str() == update.name);
    let base = parse(&update.old).or(view.refs().head_id().filter(|_| !is_default));
    let options = LogOptions {
        not: Vec::from_iter(base),
        limit: COUNTED_COMMITS,
        ..LogOptions::default()
    };
    view.run(move |services| read_commits(services, &tip, &options))
        .await
}

fn read_commits(
    services: &dyn Services,
    tip: &ObjectId,
    options: &LogOptions,
) -> Result<Details, ReadError> {
    let log = services.log(tip, options)?;
    let mut commits = Vec::new();
    for id in log.commits.iter().take(COMMITS_PER_PUSH) {
        commits.extend(services.objects().commit(id)?.map(|commit| PushedCommit {
            id: id.to_string(),
            subject: first_line(&commit.message),
            author_name: first_line(&commit.author.name),
            author_email: first_line(&commit.author.email),
            time: commit.author.time,
        }));
    }
    Ok(Details {
        commit_count: log.commits.len() as u64,
        has_more_commits: log.more,
        commits,
        ..Details::default()
    })
}

fn first_line(text: &[u8]) -> String {
    let text = String::from_utf8_lossy(&text[..text.len().min(TEXT_CHARS * 4)]);
    let line = text.trim_start().lines().next().unwrap_or_default();
    line.chars()
        .filter(|c| *c != '\0')
        .take(TEXT_CHARS)
        .collect()
}
