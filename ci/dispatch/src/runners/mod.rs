//! The registered runners, their groups and their registration tokens.
//!
//! Methods check no permissions. Those that take a `batch` commit it together with their change, which
//! is the place for an audit event.

mod automation;
mod cleanup;
mod groups;
mod health;
mod personal_tokens;
mod pools;
mod published;
mod register;
mod tokens;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use ci_engine::{Engine, Error, Json, Result};
use domain::automations::{Automations, Pause, pause_of};
use domain::secrets::Secrets;
use domain::{AccountId, RepositoryKey};
use frontend_core::AppState;
use platform_db::{
    Batch, Db, DbError, Guard, Page, Slice, SqlBuilder, Statement, id_type, sql, text_enum,
};
use runtime::Timestamp;
use serde::Deserialize;

pub(crate) use self::automation::AUTOMATIONS;
pub(crate) use self::cleanup::{OWNED_DATA, SCHEMA, register_jobs};
pub use self::groups::{DEFAULT_GROUP, GroupId, GroupSettings, RunnerGroup};
pub use self::health::Health;
pub(crate) use self::published::revoke_published;
pub(crate) use self::register::label_names;

id_type! {
    /// The id of a runner.
    pub struct RunnerId;
}

/// The repositories whose jobs a runner takes, and so who manages it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunnerScope {
    /// All.
    Instance,
    /// Those of a user or an organisation.
    Owner(AccountId),
    /// One.
    Repository(RepositoryKey),
}

text_enum! {
    /// The column that tells what a `holder_id` is.
    pub(crate) enum ScopeKind {
        Instance = "instance",
        Owner = "owner",
        Repository = "repository",
    }
}

impl RunnerScope {
    fn new(kind: ScopeKind, holder: i64) -> Self {
        match kind {
            ScopeKind::Instance => Self::Instance,
            ScopeKind::Owner => Self::Owner(AccountId(holder)),
            ScopeKind::Repository => Self::Repository(RepositoryKey(holder)),
        }
    }

    /// Returns the value of `holder_id` columns. Ids are random, so one column serves all kinds.
    pub(crate) fn holder(self) -> i64 {
        match self {
            Self::Instance => 0,
            Self::Owner(id) => id.0,
            Self::Repository(key) => key.0,
        }
    }

    fn kind(self) -> ScopeKind {
        match self {
            Self::Instance => ScopeKind::Instance,
            Self::Owner(_) => ScopeKind::Owner,
            Self::Repository(_) => ScopeKind::Repository,
        }
    }
}

/// A registered runner.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Runner {
    /// Its id, which is the `runner_id` of its jobs.
    pub id: RunnerId,
    kind: ScopeKind,
    pub(crate) holder_id: i64,
    /// Changes with everything that decides which jobs it may take.
    pub(crate) revision: i64,
    /// Its name, which need not be unique.
    pub name: String,
    /// The version of its program; may be empty.
    pub version: String,
    /// Its labels in lower case, as it declared them at its last start.
    pub labels: Json<Vec<String>>,
    /// Its group, unless that is the default one.
    pub group_id: Option<GroupId>,
    /// That group's name.
    pub group_name: Option<String>,
    pub(crate) repositories: Json<Option<Vec<RepositoryKey>>>,
    /// Whether it is deleted after one job.
    pub is_ephemeral: bool,
    /// Whether it gets no new jobs.
    pub is_disabled: bool,
    /// Why it gets no new jobs until it is taken over, if so.
    pub pause: Option<Pause>,
    /// Whether it has a job that has not ended.
    pub is_busy: bool,
    /// When it registered.
    pub created: Timestamp,
    /// Its last contact, which is written once a minute.
    pub last_seen: Timestamp,
}

impl Runner {
    /// Returns its scope.
    pub fn scope(&self) -> RunnerScope {
        RunnerScope::new(self.kind, self.holder_id)
    }
}

/// The runners to list. The default is all.
#[derive(Clone, Debug, Default)]
pub struct RunnerFilter {
    /// Only those with one of these scopes.
    pub scopes: Option<Vec<RunnerScope>>,
    /// Only those with exactly this name.
    pub name: Option<String>,
    /// Only those of this group.
    pub group: Option<GroupId>,
    /// Only disabled or only enabled ones.
    pub is_disabled: Option<bool>,
}

/// The changes to a runner. `None` keeps a value.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunnerChange {
    /// Whether it gets no new jobs. A running job continues.
    pub is_disabled: Option<bool>,
    /// Its group, which must have the same scope; `Some(None)` for the default one.
    pub group: Option<Option<GroupId>>,
}

/// The store of runners. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Runners {
    state: Arc<AppState>,
    db: Db,
    secrets: Secrets,
    automations: Automations,
    /// The contacts that are not written yet.
    contacts: Arc<Mutex<BTreeMap<RunnerId, Timestamp>>>,
}

/// The condition that the runner `r` has a job.
const IS_BUSY: &str =
    "EXISTS (SELECT 1 FROM ci_jobs j WHERE j.runner_id = r.id AND j.status = 'in_progress')";

fn select(rest: Statement) -> SqlBuilder {
    let pause = pause_of("r.id");
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT r.id, r.kind, r.holder_id, r.revision, r.name, r.version, r.labels, r.group_id, \
         g.name AS group_name, coalesce(g.repositories, 'null') AS repositories, r.is_ephemeral, \
         r.is_disabled, CASE WHEN {IS_BUSY} THEN 1 ELSE 0 END AS is_busy, r.created, r.last_seen, \
         {pause} AS pause FROM ci_runners r LEFT JOIN ci_runner_groups g ON g.id = r.group_id"
    )));
    query.push(rest);
    query
}

/// A batch whose guards each stand for an error.
struct Checked {
    batch: Batch,
    errors: Vec<(usize, Error)>,
}

impl Checked {
    fn new(batch: Batch) -> Self {
        Self {
            batch,
            errors: Vec::new(),
        }
    }

    /// Adds a statement that must return or change one row.
    fn require(&mut self, statement: Statement, error: Error) {
        self.errors
            .push((self.batch.push(statement.guarded(Guard::Rows(1))), error));
    }

    fn require_group(&mut self, scope: RunnerScope, group: Option<GroupId>) {
        if let Some(group) = group {
            let query = sql!(
                "SELECT id FROM ci_runner_groups WHERE id = $1 AND holder_id = $2",
                group,
                scope.holder()
            );
            self.require(query, Error::NotFound("runner group"));
        }
    }

    async fn execute(self, db: &Db) -> Result<()> {
        let Err(error) = db.execute(self.batch).await else {
            return Ok(());
        };
        let known = self
            .errors
            .into_iter()
            .find(|(index, _)| error.failed_guard() == Some(*index));
        Err(known.map_or(Error::Db(error), |(_, error)| error))
    }
}

impl Runners {
    /// Creates the store. Its tables are those of [`Dispatch`](crate::Dispatch).
    pub fn new(engine: &Engine) -> Self {
        Self {
            state: Arc::clone(&engine.state),
            db: engine.db.clone(),
            secrets: engine.state.forge.secrets.clone(),
            automations: engine.state.forge.automations.clone(),
            contacts: Arc::default(),
        }
    }

    /// Lists runners by name.
    #[boxed::future]
    pub async fn list(&self, filter: &RunnerFilter, slice: Slice) -> Result<Page<Runner>, DbError> {
        let mut query = select(sql!("WHERE 1 = 1"));
        if let Some(scopes) = &filter.scopes {
            query.push_in("AND r.holder_id", scopes.iter().map(|scope| scope.holder()));
        }
        if let Some(name) = &filter.name {
            // No name has a control character, and the databases refuse NUL.
            query.push(sql!("AND r.name = $1", name.replace('\0', "\n")));
        }
        if let Some(group) = filter.group {
            query.push(sql!("AND r.group_id = $1", group));
        }
        if let Some(is_disabled) = filter.is_disabled {
            query.push(sql!("AND r.is_disabled = $1", is_disabled));
        }
        self.db
            .fetch_page(query.push(sql!("ORDER BY r.name, r.id")).build(), slice)
            .await
    }

    /// Finds a runner of any scope.
    #[boxed::future]
    pub async fn find(&self, id: RunnerId) -> Result<Option<Runner>, DbError> {
        self.db
            .fetch_optional(select(sql!("WHERE r.id = $1", id)).build())
            .await
    }

    /// Returns a runner of a scope.
    #[boxed::future]
    pub async fn get(&self, scope: RunnerScope, id: RunnerId) -> Result<Runner> {
        let runner = self
            .find(id)
            .await?
            .filter(|runner| runner.scope() == scope);
        runner.ok_or(Error::NotFound("runner"))
    }

    /// Changes a runner and returns it.
    #[boxed::future]
    pub async fn update(
        &self,
        runner: &Runner,
        change: RunnerChange,
        batch: Batch,
    ) -> Result<Runner> {
        let mut update = SqlBuilder::new(sql!("UPDATE ci_runners SET revision = revision + 1"));
        if let Some(is_disabled) = change.is_disabled {
            update.push(sql!(", is_disabled = $1", is_disabled));
        }
        if let Some(group) = change.group {
            update.push(sql!(", group_id = $1", group));
        }
        let mut checked = Checked::new(batch);
        checked.require_group(runner.scope(), change.group.flatten());
        checked.require(
            update.push(sql!("WHERE id = $1", runner.id)).build(),
            Error::NotFound("runner"),
        );
        checked.execute(&self.db).await?;
        self.get(runner.scope(), runner.id).await
    }

    /// Deletes a runner. A job that it has fails once the engine notices its silence.
    #[boxed::future]
    pub async fn delete(&self, runner: &Runner, batch: Batch) -> Result<()> {
        let mut checked = Checked::new(batch);
        checked.batch.push(Automations::forget(runner.id.0));
        checked.require(
            sql!("DELETE FROM ci_runners WHERE id = $1", runner.id),
            Error::NotFound("runner"),
        );
        checked.execute(&self.db).await
    }
}
