//! Turning the events of pushes into entries.

use std::sync::Arc;

use domain::{Failure, Repository};
use frontend_core::AppState;
use git_id::ObjectId;
use git_store::{PushMethod, PushSummary, View, ViewError, is_fast_forward};
use platform_db::{Batch, SqlBuilder, Statement, ToValue, sql};
use platform_jobs::{JobError, RefUpdate, RefsPushed, Registry};
use storage_node_api::limits::EVENT_CHANGES;

use crate::entry::{Kind, Via};
use crate::subject::history_key;

/// The ids that each event of a repository has for its entries. Stored ids depend on it.
pub(crate) const IDS_PER_EVENT: i64 = 128;
const _: () = assert!(EVENT_CHANGES as i64 <= IDS_PER_EVENT);

/// The refs that the server keeps for pull requests, mirrors and imports.
const INTERNAL: [&str; 4] = [
    "refs/pull/",
    "refs/replaced/",
    "refs/replacing/",
    "refs/import/",
];

/// Subscribes to pushes. Most are recorded in the router's batch, and the rest in the batch that ends their delivery.
pub(crate) fn subscribe(registry: &mut Registry, state: &Arc<AppState>) {
    registry
        .consume("ref_history", Arc::clone(state), record)
        .when(|push| push.updates.iter().any(is_recorded) && !needs_objects(push));
    registry
        .consume("ref_history.compare", Arc::clone(state), record)
        .when(needs_objects)
        .in_job();
}

fn is_recorded(update: &RefUpdate) -> bool {
    !INTERNAL.iter().any(|it| update.name.starts_with(it))
}

/// Returns the two values of a recorded update whose kind depends on their history.
fn compared(update: &RefUpdate) -> Option<(ObjectId, ObjectId)> {
    if !is_recorded(update) || update.name.starts_with("refs/tags/") {
        return None;
    }
    let parse = |hex: &Option<String>| hex.as_ref()?.parse::<ObjectId>().ok();
    parse(&update.old).zip(parse(&update.new))
}

/// Returns whether only the commits show which updates were forced: for mirrors, for a push with both
/// sorts, and for the later events of a large one.
fn needs_objects(push: &RefsPushed) -> bool {
    let is_forced = PushSummary::parse(&push.options).and_then(|it| it.is_forced);
    is_forced.is_none() && push.updates.iter().any(|it| compared(it).is_some())
}

/// Returns for each update whether it is known to be a fast-forward.
async fn find_fast_forwards(
    state: &AppState,
    repository: &Repository,
    push: &RefsPushed,
) -> Result<Vec<bool>, ViewError> {
    let pairs = Vec::from_iter(push.updates.iter().map(compared));
    if !needs_objects(push) {
        let is_forced = PushSummary::parse(&push.options).and_then(|it| it.is_forced);
        let known = pairs
            .iter()
            .map(|it| it.is_some() && is_forced == Some(false));
        return Ok(known.collect());
    }
    let view = View::open(&state.git, repository).await?;
    view.read(move |objects| {
        let compare = |pair: Option<(ObjectId, ObjectId)>| {
            pair.is_some_and(|(old, new)| is_fast_forward(objects, &old, &new))
        };
        Ok(pairs.into_iter().map(compare).collect())
    })
    .await
}

async fn record(state: Arc<AppState>, push: RefsPushed) -> Result<Batch, JobError> {
    let repositories = &state.forge.repositories;
    let found = repositories.code_or_wiki_by_storage(push.repository);
    let Some(repository) = found.await? else {
        return Ok(Batch::new());
    };
    let fast_forwards = match find_fast_forwards(&state, &repository, &push).await {
        Ok(found) => found,
        // The commits are lost, or too many to walk. The entries matter more than their kind.
        Err(error)
            if matches!(
                error.failure(),
                Failure::Lost | Failure::NotFound | Failure::Invalid
            ) =>
        {
            vec![false; push.updates.len()]
        }
        Err(error) => return Err(error.into()),
    };
    let mut batch = Batch::from(insert(&repository, &push, &fast_forwards));
    if PushSummary::parse(&push.options).is_none() || push.updates.len() == EVENT_CHANGES {
        batch.push(mark_restore(&repository, &push));
    }
    Ok(batch)
}

/// Folds the id of the push's write into a number that JavaScript represents exactly.
fn push_id(push: &RefsPushed) -> i64 {
    let request = u128::from_be_bytes(push.request.0);
    (((request >> 64) as u64 ^ request as u64) >> 11).cast_signed()
}

fn first_id(push: &RefsPushed) -> i64 {
    push.number.cast_signed() * IDS_PER_EVENT
}

fn insert(repository: &Repository, push: &RefsPushed, fast_forwards: &[bool]) -> Statement {
    let summary = PushSummary::parse(&push.options);
    let method = summary.and_then(|it| it.method);
    let via = match method {
        Some(PushMethod::Edit) => Some(Via::Edit),
        Some(PushMethod::Restore) => Some(Via::Restore),
        // A mirror may leave its wiki to users.
        _ if repository.is_wiki() && push.actor != 0 => None,
        // Only its sync can change a mirror.
        _ => repository.mirror.is_some().then_some(Via::Mirror),
    };
    // The neighbours of a later event include a full predecessor.
    let preceding = if summary.is_some() { 0 } else { EVENT_CHANGES };
    let is_continued = push.adjacent.branches + push.adjacent.tags > preceding;
    let actor = (push.actor != 0).then_some(push.actor);
    let updates = push.updates.iter().zip(fast_forwards).zip(first_id(push)..);
    let updates = updates.filter(|((update, _), _)| is_recorded(update));
    let rows = updates.map(|((update, is_fast_forward), id)| {
        let kind = match (&update.old, &update.new) {
            (_, None) => Kind::Deletion,
            _ if method == Some(PushMethod::Merge) => Kind::Merge,
            (None, _) => Kind::Creation,
            _ if *is_fast_forward => Kind::Push,
            _ => Kind::ForcePush,
        };
        [
            history_key(repository).to_value(),
            id.to_value(),
            push_id(push).to_value(),
            update.name.to_value(),
            update.old.to_value(),
            update.new.to_value(),
            actor.to_value(),
            push.time.to_value(),
            kind.to_value(),
            via.to_value(),
            is_continued.to_value(),
        ]
    });
    let insert = "INSERT INTO ref_changes (repository_id, id, push_id, ref_name, old_sha, new_sha, \
                  actor_id, created, kind, via, is_continued)";
    SqlBuilder::new(sql!(insert))
        .push_values(rows)
        .push(sql!("ON CONFLICT DO NOTHING"))
        .build()
}

/// Returns the statement that marks the entries of a large undo, of whose events only the first has a summary.
/// They can be delivered in any order, so the first one marks all that exist, and each later one its own.
fn mark_restore(repository: &Repository, push: &RefsPushed) -> Statement {
    let end = match PushSummary::parse(&push.options) {
        Some(_) => i64::MAX,
        None => first_id(push) + IDS_PER_EVENT,
    };
    sql!(
        "UPDATE ref_changes SET via = $1 WHERE repository_id = $2 AND push_id = $3 AND id >= $4 AND id < $5 \
         AND $1 = (SELECT f.via FROM ref_changes f WHERE f.repository_id = $2 AND f.push_id = $3 ORDER BY f.id LIMIT 1)",
        Via::Restore,
        history_key(repository),
        push_id(push),
        first_id(push),
        end
    )
}
