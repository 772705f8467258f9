//! Recording ref updates in the audit log.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use domain::Forge;
use domain::audit::{Actor, Event};
use git_id::ObjectId;
use git_pack::Objects;
use git_serve::{CommitError, Push, RefCommand, RefOutcome};
use git_services::merge_bases;
use tokio::sync::oneshot;

use super::checks::PushOrigin;
use super::session::{PushContext, UploadState, not_stored};
use super::summary::{PushMethod, PushSummary};

const PUSH: &str = "git.push";
const FORCE_PUSH: &str = "git.force_push";
const DELETE_REF: &str = "git.delete_ref";

/// The most created or fast-forwarded refs of one push, and the most overrides of one action, that
/// get an event each. One more event counts the rest.
pub(super) const LISTED_REFS: usize = 1000;

/// The events of one batch, where a push deletes or overwrites too many refs for the audit buffer.
const EVENTS_PER_BATCH: usize = 200;

/// How long a force-push or a deletion waits for its event to be durable.
const WRITE_WAIT: Duration = Duration::from_secs(2);

impl PushContext {
    /// Commits ref updates, and records those that took effect or may have.
    pub(super) async fn commit_audited(
        &self,
        push: Push,
        upload: UploadState,
    ) -> Result<Vec<RefOutcome>, CommitError> {
        let commands = match self.pusher.origin {
            PushOrigin::Server => Vec::new(),
            _ => push.commands.clone(),
        };
        let actions = self.actions(&commands, &push).await?;
        let summary = self.summarize(&commands, &actions);
        let result = self.commit(push, upload, summary).await;
        let mut updates: Vec<_> = actions.into_iter().zip(commands).collect();
        match &result {
            Ok(outcomes) => {
                let mut outcomes = outcomes.iter();
                updates.retain(|_| outcomes.next().is_some_and(Result::is_ok));
            }
            Err(CommitError::Unknown { .. }) => {}
            Err(_) => updates.clear(),
        }
        updates.retain(|(_, command)| command.old != command.new);
        self.record_updates(&updates, result.is_ok()).await;
        // An ordinary push leaves its own trace in the history, and does not wait.
        if updates.iter().any(|(action, _)| *action != PUSH) {
            tokio::select! {
                () = self.pusher.authorization.forge.audit.flush() => {}
                () = self.cache.runtime.clock.sleep(WRITE_WAIT) => {}
            }
        }
        result
    }

    fn summarize(&self, commands: &[RefCommand], actions: &[&'static str]) -> PushSummary {
        let compared = commands.iter().zip(actions);
        let compared = compared.filter(|(command, _)| action_by_ids(command).is_none());
        let mut forced = compared.map(|(_, action)| *action == FORCE_PUSH);
        let first = forced.next();
        PushSummary {
            method: match self.pusher.origin {
                PushOrigin::Merge => Some(PushMethod::Merge),
                PushOrigin::Restore => Some(PushMethod::Restore),
                _ => self.pusher.edited.has_changes.then_some(PushMethod::Edit),
            },
            is_forced: first.filter(|first| forced.all(|it| it == *first)),
        }
    }

    /// Returns the audit action of each command.
    async fn actions(
        &self,
        commands: &[RefCommand],
        push: &Push,
    ) -> Result<Vec<&'static str>, CommitError> {
        if let Some(actions) = commands.iter().map(action_by_ids).collect() {
            return Ok(actions);
        }
        let objects = self.cache.objects(&self.entry, self.seen_version()).await;
        let (objects, commands) = (objects.map_err(not_stored)?, commands.to_vec());
        let pack = push.pack.as_ref().map(|pack| pack.pack.clone());
        let classify = move || -> Result<Vec<&'static str>, git_pack::OpenError> {
            let objects = match pack {
                Some(pack) => objects.with_pack(&pack)?,
                None => objects,
            };
            let action = |it: &RefCommand| {
                action_by_ids(it).unwrap_or_else(|| {
                    match is_fast_forward(&objects, &it.old, &it.new) {
                        true => PUSH,
                        false => FORCE_PUSH,
                    }
                })
            };
            Ok(commands.iter().map(action).collect())
        };
        let actions = self.cache.blocking("detect force-pushes", classify).await;
        actions.map_err(not_stored)?.map_err(not_stored)
    }

    async fn record_updates(&self, updates: &[(&'static str, RefCommand)], is_certain: bool) {
        let (pusher, address) = (&self.pusher, Actor::current().address);
        let (forge, viewer) = (&pusher.authorization.forge, &pusher.authorization.viewer);
        let event = |action| {
            let event = Event::for_git(action, &pusher.repository, viewer, address);
            let event = match pusher.origin {
                PushOrigin::Merge => event.detail("via", "merge"),
                PushOrigin::Restore => event.detail("via", "restore"),
                _ => event,
            };
            match is_certain {
                true => event,
                false => event.detail("outcome", "unknown"),
            }
        };
        let (mut pushed, mut destructive) = (0, Vec::new());
        for &(action, ref command) in updates {
            pushed += usize::from(action == PUSH);
            if action == PUSH && pushed > LISTED_REFS {
                continue;
            }
            let event = event(action)
                .detail("ref", &command.name)
                .detail("before", command.old)
                .detail("after", command.new);
            match action {
                PUSH => forge.audit.record(event),
                _ => destructive.push(event),
            }
        }
        if pushed > LISTED_REFS {
            let rest = event(PUSH).detail("further_refs", pushed - LISTED_REFS);
            forge.audit.record(rest);
        }
        if destructive.len() <= LISTED_REFS {
            destructive
                .into_iter()
                .for_each(|it| forge.audit.record(it));
            return;
        }
        // The push keeps its permit meanwhile, and the task outlasts a client that disconnects.
        let (forge, (sender, written)) = (forge.clone(), oneshot::channel::<()>());
        let write = async move {
            write_events(&forge, destructive).await;
            drop(sender);
        };
        let tasks = &self.cache.runtime.tasks;
        tasks.spawn("audit a large push", Box::pin(write));
        drop(written.await);
    }
}

/// Writes events without the audit buffer, which gets only those that remain after a failure.
async fn write_events(forge: &Forge, mut events: Vec<Event>) {
    while !events.is_empty() {
        let start = events.len().saturating_sub(EVENTS_PER_BATCH);
        let batch = events[start..].iter().cloned();
        let batch = Vec::from_iter(batch.map(|it| it.statement(&forge.db)));
        if let Err(error) = forge.db.execute(batch).await {
            tracing::warn!(%error, "cannot write the audit events of a push, buffering them");
            break;
        }
        events.truncate(start);
    }
    events.into_iter().for_each(|it| forge.audit.record(it));
}

/// Returns the action, unless it depends on the history. As in git, moving a tag is always forced.
fn action_by_ids(command: &RefCommand) -> Option<&'static str> {
    match (command.old.is_null(), command.new.is_null()) {
        (_, true) => Some(DELETE_REF),
        (true, _) => Some(PUSH),
        _ => command.name.as_tag().map(|_| FORCE_PUSH),
    }
}

/// Returns whether both objects are known to be commits, of which the new one contains the old one.
pub fn is_fast_forward(objects: &Objects, old: &ObjectId, new: &ObjectId) -> bool {
    merge_bases(objects, old, new, &AtomicBool::new(false)).is_ok_and(|bases| bases.contains(old))
}
