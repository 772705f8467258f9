//! Scheduled workflows as automations. The user who last pushed a new entry of `schedule` is
//! responsible for all entries of that workflow.

use std::collections::BTreeSet;

use ci_engine::WorkflowId;
use domain::automations::{Automations, Kind, NewAutomation, Origin, Place, Source};
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, Repository};
use platform_db::Statement;

use crate::Triggers;
use crate::index::Index;
use crate::schedule::Schedule;

/// An index is JSON, in which only schedules have a `path`.
pub(crate) const SCHEDULES: Source = Source {
    kind: Kind::Schedule,
    rows: r#"SELECT w.id, w.repository_id, 0 AS owner_id, w.created, w.path AS name, i.content AS detail
        FROM ci_workflow_indexes i JOIN ci_workflows w ON w.repository_id = i.repository_id
        WHERE replace(i.content, '"path":"' || w.path || '"', '') <> i.content"#,
    exists: "SELECT 1 FROM ci_workflows w WHERE w.id = au.id",
    describe: |row| {
        let index: Index = serde_json::from_str(&row.detail).unwrap_or_default();
        let schedule = index.schedules.iter().rfind(|it| it.path == row.name);
        (
            row.name.clone(),
            Origin::Stored(schedule.map(|it| it.actor)),
        )
    },
    on_take_over: None,
};

/// Returns the pusher if that is a user. The owner stands in for an unknown one.
pub(crate) fn person(repository: &Repository, pusher: Option<AccountId>) -> Option<AccountId> {
    let owner = &repository.owner;
    pusher.filter(|id| *id != ACTIONS_ACCOUNT && !(owner.is_organization && *id == owner.id))
}

fn paths<'a>(schedules: impl IntoIterator<Item = &'a Schedule>) -> BTreeSet<&'a str> {
    schedules.into_iter().map(|it| it.path.as_str()).collect()
}

impl Triggers {
    /// Returns the statements that record a change of a repository's schedules.
    pub(crate) fn record_schedules(
        &self,
        repository: &Repository,
        old: &[Schedule],
        new: &[Schedule],
        pusher: Option<AccountId>,
    ) -> Vec<Statement> {
        let id = |path: &str| WorkflowId::of(repository.key, path).0;
        let removed = &paths(old) - &paths(new);
        let mut statements = Vec::from_iter(
            removed
                .into_iter()
                .map(|path| Automations::forget(id(path))),
        );
        for path in paths(new.iter().filter(|it| !old.contains(it))) {
            statements.push(self.state.forge.automations.record(NewAutomation {
                id: id(path),
                kind: Kind::Schedule,
                place: Place::Repository(repository.key),
                name: path,
                by: person(repository, pusher),
            }));
        }
        statements
    }
}
