//! Filtered lists of runs and jobs, and the workflows and accounts that they name.

use std::collections::{BTreeSet, HashMap};

use ci_engine::{Error, Result, Run, WorkflowId, WorkflowRow, select_runs, select_workflows};
use domain::accounts::{OWNER_COLUMNS, Owner, USER_IS_LISTED, Visibility, read_owner};
use domain::permissions::readable_repositories;
use domain::{AccountId, Page, RepositoryKey, Slice, Unit, User};
use platform_db::{SqlBuilder, Statement, sql};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::context::{Caller, Context};
use crate::limits::QUERY_IDS;

pub(crate) type Accounts = HashMap<AccountId, Owner>;

/// The repositories that a list covers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Within {
    Repository(RepositoryKey),
    /// Those of an owner that the viewer may read.
    Owner(AccountId),
    /// All that the viewer may read.
    Site,
}

#[derive(Debug, Default, PartialEq, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct RunFilter {
    /// The event that started the run, such as `push`.
    pub(crate) event: Option<String>,
    /// The branch or tag; for a pull request, its head branch.
    pub(crate) branch: Option<String>,
    /// A status or a conclusion. Repeat it for several.
    pub(crate) status: Option<Vec<String>>,
    /// The name of the account that caused the event.
    pub(crate) actor: Option<String>,
    /// The full id of the commit.
    pub(crate) head_sha: Option<String>,
    /// Whether `pull_requests` is left empty.
    pub(crate) exclude_pull_requests: Option<bool>,
}

/// Returns the condition that a run or a job has one of these statuses or conclusions, after `AND`.
pub(crate) fn status_condition(names: Option<&[String]>) -> Result<Statement> {
    let mut conditions = BTreeSet::new();
    for name in names.unwrap_or_default() {
        conditions.insert(match name.as_str() {
            "pending" | "requested" => "status IN ('blocked', 'pending')".to_owned(),
            "action_required" => "status = 'waiting'".to_owned(),
            "waiting" | "queued" | "in_progress" | "completed" => format!("status = '{name}'"),
            "success" | "failure" | "cancelled" | "skipped" => format!("(status = 'completed' AND conclusion = '{name}')"),
            _ => {
                let known = "pending, waiting, queued, in_progress, completed, success, failure, cancelled or skipped";
                return Err(Error::Invalid(format!("the status {name:?} is unknown; use {known}")));
            }
        });
    }
    Ok(match conditions.is_empty() {
        true => sql!(""),
        false => sql!(format!("AND ({})", Vec::from_iter(conditions).join(" OR "))),
    })
}

/// Makes a user's text fit for comparison. No stored text has NUL.
pub(crate) fn comparable(text: &str) -> String {
    text.replace('\0', "\n")
}

impl Caller {
    /// Starts the `WHERE` clause of a list of runs or jobs.
    pub(crate) fn within(&self, within: Within) -> SqlBuilder {
        if let Within::Repository(key) = within {
            return SqlBuilder::new(sql!("WHERE repository_id = $1", key));
        }
        let mut query = SqlBuilder::new(sql!(format!(
            "WHERE repository_id IN (SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.state = 'active' AND {USER_IS_LISTED} AND"
        )));
        query.push(readable_repositories(&self.viewer, Unit::Actions));
        if let Within::Owner(owner) = within {
            query.push(sql!("AND r.owner_id = $1", owner));
        }
        query.push(sql!(")"));
        query
    }

    /// Returns a page of runs, newest first.
    pub(crate) async fn runs(
        &self,
        within: Within,
        workflow: Option<WorkflowId>,
        filter: &RunFilter,
        slice: Slice,
    ) -> Result<Page<Run>> {
        let mut query = self.within(within);
        query.push(status_condition(filter.status.as_deref())?);
        for (condition, value) in [
            ("AND event = $1", filter.event.clone()),
            ("AND head_branch = $1", filter.branch.clone()),
            (
                "AND head_sha = $1",
                filter.head_sha.as_deref().map(str::to_ascii_lowercase),
            ),
            (
                "AND actor_id IN (SELECT id FROM users WHERE name_key = $1 AND is_deleted = 0)",
                filter.actor.as_deref().map(str::to_ascii_lowercase),
            ),
        ] {
            if let Some(value) = value {
                query.push(sql!(condition, comparable(&value)));
            }
        }
        if let Some(workflow) = workflow {
            query.push(sql!("AND workflow_id = $1", workflow));
        }
        let query = query.push(sql!("ORDER BY created DESC, id DESC")).build();
        Ok(self.engine.db.fetch_page(select_runs(query), slice).await?)
    }

    /// Loads the accounts that still exist. Of one that is not public it returns no profile.
    pub(crate) async fn accounts(
        &self,
        ids: impl IntoIterator<Item = AccountId>,
    ) -> Result<Accounts> {
        let (ids, mut accounts) = (Vec::from_iter(BTreeSet::from_iter(ids)), Accounts::new());
        for ids in ids.chunks(QUERY_IDS) {
            let select = sql!(format!(
                "SELECT {OWNER_COLUMNS} FROM users u WHERE u.is_deleted = 0"
            ));
            let query = SqlBuilder::new(select).push_in("AND u.id", ids).build();
            for mut row in self.engine.db.query(&query.sql, query.params).await? {
                let mut owner = read_owner(&mut row)?;
                if owner.visibility != Visibility::Public {
                    let (visibility, is_active) = (owner.visibility, owner.is_active);
                    let bare = Owner::from(&User::new(owner.id, owner.name, owner.created));
                    owner = Owner {
                        visibility,
                        is_active,
                        ..bare
                    };
                }
                accounts.insert(owner.id, owner);
            }
        }
        Ok(accounts)
    }
}

/// Returns the accounts that caused these runs and their latest attempts.
pub(crate) fn actors(runs: &[Run]) -> Vec<AccountId> {
    let ids = runs
        .iter()
        .flat_map(|run| [run.actor_id, run.triggering_actor_id]);
    ids.flatten().collect()
}

/// Returns the last part of a workflow's path.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Context {
    /// Finds a workflow by its id or its file name.
    pub(crate) async fn workflow(&self, name: &str) -> Result<WorkflowRow> {
        let key = self.repo.key;
        let of_file = ci_workflow::DIRECTORIES
            .map(|directory| WorkflowId::of(key, &format!("{directory}/{name}")));
        let query = SqlBuilder::new(sql!("WHERE repository_id = $1", key))
            .push_in(
                "AND id",
                of_file.into_iter().chain(name.parse().map(WorkflowId)),
            )
            .push(sql!("ORDER BY is_on_default_branch DESC, path LIMIT 1"))
            .build();
        let workflow = self
            .engine
            .db
            .fetch_optional(select_workflows(query))
            .await?;
        workflow.ok_or(Error::NotFound("workflow"))
    }
}
