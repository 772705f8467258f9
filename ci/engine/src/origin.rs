//! The people behind a run.

use domain::tokens::{ACTIONS_ACCOUNT, JobOrigin};
use domain::{AccountId, DbError, Repository};

use crate::definition::Definition;
use crate::{Engine, Run, RunId};

impl Engine {
    /// Returns the origin of a run that causes another one; an unknown origin if it was deleted.
    pub(crate) async fn origin_of(
        &self,
        repository: &Repository,
        id: Option<RunId>,
    ) -> Result<Option<JobOrigin>, DbError> {
        let Some(id) = id else {
            return Ok(None);
        };
        let (run, definition) = tokio::try_join!(self.find_run(id), self.definition(id))?;
        let found = run
            .zip(definition)
            .map(|(run, definition)| origin(repository, &run, &definition));
        Ok(Some(found.unwrap_or_default()))
    }
}

/// Returns the origin of a run's present attempt.
pub(crate) fn origin(repository: &Repository, run: &Run, definition: &Definition) -> JobOrigin {
    let owner = &repository.owner;
    // A schedule that no account pushed runs as the repository's owner.
    let organization = owner.is_organization.then_some(owner.id);
    let is_person = |id: &AccountId| *id != ACTIONS_ACCOUNT && Some(*id) != organization;
    let mut origin = definition.cause.clone().unwrap_or_else(|| JobOrigin {
        is_known: run.actor_id.as_ref().is_some_and(is_person),
        ..JobOrigin::default()
    });
    let actors = [run.actor_id, run.triggering_actor_id]
        .into_iter()
        .flatten();
    origin.people.extend(actors.filter(is_person));
    if definition.github.get("ref_protected").to_text() != "true" {
        origin
            .commits
            .extend([run.sha.clone(), run.head_sha.clone()]);
    }
    origin
}
