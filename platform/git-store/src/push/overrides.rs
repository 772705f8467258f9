//! Recording the ref updates that pass a check only through an exemption.

use std::collections::{BTreeMap, HashMap};

use domain::audit::{Event, PendingEvents};
use git_id::RefName;
use git_serve::{CommitError, Push, RefCommand, RefOutcome};

use super::audit::LISTED_REFS;
use super::session::{PushContext, UploadState, not_stored};

/// An override that a check reported.
#[derive(Debug)]
pub(super) struct Override {
    /// `None` if it concerns the whole push.
    name: Option<RefName>,
    event: Event,
}

impl Override {
    pub(super) fn new(update: Option<&RefCommand>, mut event: Event) -> Self {
        if let Some(update) = update {
            event = event
                .detail("ref", &update.name)
                .detail("before", update.old)
                .detail("after", update.new);
        }
        Self {
            name: update.map(|update| update.name.clone()),
            event,
        }
    }
}

/// Returns the events for the commands that all checks allowed, each with the index of its command.
fn select(overrides: Vec<Override>, commands: &[RefCommand]) -> Vec<(Option<usize>, Event)> {
    let indexes: HashMap<&str, usize> = commands
        .iter()
        .map(|it| it.name.as_str())
        .zip(0..)
        .collect();
    let mut by_action = BTreeMap::<&str, Vec<_>>::new();
    for Override { name, event } in overrides {
        let index = name
            .as_ref()
            .and_then(|name| indexes.get(name.as_str()).copied());
        if index.is_some() || name.is_none() {
            by_action
                .entry(event.action())
                .or_default()
                .push((index, event));
        }
    }
    for events in by_action.values_mut().filter(|it| it.len() > LISTED_REFS) {
        let further = events.len() - LISTED_REFS;
        let (_, event) = events.swap_remove(LISTED_REFS);
        events.truncate(LISTED_REFS);
        events.push((None, event.detail("further_refs", further)));
    }
    by_action.into_values().flatten().collect()
}

impl PushContext {
    /// Commits ref updates. The events of their overrides are durable before any ref moves.
    pub(super) async fn commit_overriding(
        &self,
        push: Push,
        upload: UploadState,
        overrides: Vec<Override>,
    ) -> Result<Vec<RefOutcome>, CommitError> {
        let (db, mut pending) = (&self.pusher.authorization.forge.db, Vec::new());
        if !overrides.is_empty() {
            for chunk in select(overrides, &push.commands).chunks(PendingEvents::CAPACITY) {
                let (indexes, events): (Vec<_>, Vec<_>) = chunk.iter().cloned().unzip();
                let events = PendingEvents::begin(db, events).await;
                pending.push((indexes, events.map_err(not_stored)?));
            }
        }
        let result = self.commit_audited(push, upload).await;
        let outcomes = match &result {
            Ok(outcomes) => outcomes.as_slice(),
            Err(CommitError::Unknown { .. }) => return result,
            Err(_) => &[],
        };
        let took_effect = |index: Option<usize>| match index {
            Some(index) => outcomes.get(index).is_some_and(Result::is_ok),
            None => outcomes.iter().any(Result::is_ok),
        };
        for (indexes, events) in pending {
            let effects = indexes.into_iter().map(took_effect).collect();
            if let Err(error) = events.finish(db, effects).await {
                tracing::warn!(%error, "cannot record the overrides of a push, leaving them to a job");
            }
        }
        result
    }
}
