//! Recording ref updates in the audit log.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use domain::audit::{Actor, Event};
use git_pack::Objects;
use git_serve::{CommitError, Push, RefCommand, RefOutcome};
use git_services::merge_bases;

use super::checks::PushOrigin;
use super::session::{PushContext, UploadState, not_stored};

const PUSH: &str = "git.push";
const FORCE_PUSH: &str = "git.force_push";
const DELETE_REF: &str = "git.delete_ref";

/// The most refs of one push and action that get an event each. One more event counts the rest.
pub(super) const LISTED_REFS: usize = 1000;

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
        let result = self.commit(push, upload).await;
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
        self.record_updates(&updates, result.is_ok());
        // An ordinary push leaves its own trace in the history, and does not wait.
        if updates.iter().any(|(action, _)| *action != PUSH) {
            tokio::select! {
                () = self.pusher.authorization.forge.audit.flush() => {}
                () = self.cache.runtime.clock.sleep(WRITE_WAIT) => {}
            }
        }
        result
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
                action_by_ids(it).unwrap_or_else(|| action_by_history(&objects, it))
            };
            Ok(commands.iter().map(action).collect())
        };
        let actions = self.cache.blocking("detect force-pushes", classify).await;
        actions.map_err(not_stored)?.map_err(not_stored)
    }

    fn record_updates(&self, updates: &[(&'static str, RefCommand)], is_certain: bool) {
        let (pusher, address) = (&self.pusher, Actor::current().address);
        let (audit, viewer) = (
            &pusher.authorization.forge.audit,
            &pusher.authorization.viewer,
        );
        let event = |action| {
            let mut event = Event::for_git(action, &pusher.repository, viewer, address);
            if pusher.origin == PushOrigin::Merge {
                event = event.detail("via", "merge");
            }
            if !is_certain {
                event = event.detail("outcome", "unknown");
            }
            event
        };
        let mut counts = BTreeMap::<&'static str, usize>::new();
        for &(action, ref command) in updates {
            let count = counts.entry(action).or_default();
            *count += 1;
            if *count <= LISTED_REFS {
                let event = event(action).detail("ref", &command.name);
                audit.record(
                    event
                        .detail("before", command.old)
                        .detail("after", command.new),
                );
            }
        }
        for (action, count) in counts {
            if count > LISTED_REFS {
                audit.record(event(action).detail("further_refs", count - LISTED_REFS));
            }
        }
    }
}

/// Returns the action, unless it depends on the history. As in git, moving a tag is always forced.
fn action_by_ids(command: &RefCommand) -> Option<&'static str> {
    match (command.old.is_null(), command.new.is_null()) {
        (_, true) => Some(DELETE_REF),
        (true, _) => Some(PUSH),
        _ => command.name.as_tag().map(|_| FORCE_PUSH),
    }
}

/// An update is forced unless it is known to be a fast-forward between two commits.
fn action_by_history(objects: &Objects, command: &RefCommand) -> &'static str {
    match merge_bases(objects, &command.old, &command.new, &AtomicBool::new(false)) {
        Ok(bases) if bases.contains(&command.old) => PUSH,
        _ => FORCE_PUSH,
    }
}
