//! Filtered lists of runs and jobs.

use std::collections::BTreeSet;

use ci_engine::{Engine, Error, Job, Result, Run, RunId, WorkflowId, select_jobs, select_runs};
use domain::accounts::USER_IS_LISTED;
use domain::permissions::readable_repositories;
use domain::{AccountId, Page, RepositoryKey, Slice, Unit, Viewer};
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;

/// The repositories that a list covers.
#[derive(Clone, Copy, Debug)]
pub enum Within {
    /// One.
    Repository(RepositoryKey),
    /// Those of an owner that the viewer may read.
    Owner(AccountId),
    /// All that the viewer may read.
    Site,
}

/// The runs to list. The default is all.
#[derive(Debug, Default, PartialEq)]
pub struct RunFilter {
    /// The event that started the run, such as `push`.
    pub event: Option<String>,
    /// The branch or tag; for a pull request, its head branch.
    pub branch: Option<String>,
    /// Any of these statuses or conclusions.
    pub status: Option<Vec<String>>,
    /// The name of the account that caused the event.
    pub actor: Option<String>,
    /// The full id of the commit.
    pub head_sha: Option<String>,
    /// The id of the run.
    pub id: Option<RunId>,
    /// The earliest time of its event.
    pub since: Option<Timestamp>,
    /// The time before which its event happened.
    pub before: Option<Timestamp>,
}

/// The jobs to list.
#[derive(Clone, Copy, Debug)]
pub enum JobSet {
    /// Those of all runs in some repositories.
    Within(Within),
    /// Those of all attempts of a run.
    Run(RunId),
    /// Those of one attempt, with those that it kept from earlier attempts.
    Attempt(RunId, u32),
}

/// The lists of a viewer.
#[derive(Clone, Copy, Debug)]
pub struct Lists<'a> {
    /// The engine.
    pub engine: &'a Engine,
    /// The viewer.
    pub viewer: &'a Viewer,
}

/// Returns the condition that a run or a job has one of these statuses or conclusions, after `AND`.
fn status_condition(names: Option<&[String]>) -> Result<Statement> {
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
pub fn comparable(text: &str) -> String {
    text.replace('\0', "\n")
}

impl Lists<'_> {
    /// Starts the `WHERE` clause of a list of runs or jobs.
    fn within(self, within: Within) -> SqlBuilder {
        if let Within::Repository(key) = within {
            return SqlBuilder::new(sql!("WHERE repository_id = $1", key));
        }
        let mut query = SqlBuilder::new(sql!(format!(
            "WHERE repository_id IN (SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.state = 'active' AND {USER_IS_LISTED} AND"
        )));
        query.push(readable_repositories(self.viewer, Unit::Actions));
        if let Within::Owner(owner) = within {
            query.push(sql!("AND r.owner_id = $1", owner));
        }
        query.push(sql!(")"));
        query
    }

    /// Returns a page of runs, newest first.
    #[boxed::future]
    pub async fn runs(
        self,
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
        let conditions = [
            workflow.map(|id| sql!("AND workflow_id = $1", id)),
            filter.id.map(|id| sql!("AND id = $1", id)),
            filter.since.map(|time| sql!("AND created >= $1", time)),
            filter.before.map(|time| sql!("AND created < $1", time)),
        ];
        for condition in conditions.into_iter().flatten() {
            query.push(condition);
        }
        let query = query.push(sql!("ORDER BY created DESC, id DESC")).build();
        Ok(self.engine.db.fetch_page(select_runs(query), slice).await?)
    }

    /// Returns a page of jobs in the order of their creation, with any of these statuses or conclusions.
    #[boxed::future]
    pub async fn jobs(
        self,
        jobs: JobSet,
        statuses: Option<&[String]>,
        is_descending: bool,
        slice: Slice,
    ) -> Result<Page<Job>> {
        let of_attempt =
            "WHERE run_id = $1 AND attempt <= $2 AND (superseded IS NULL OR superseded > $2)";
        let mut query = match jobs {
            JobSet::Within(within) => self.within(within),
            JobSet::Run(run) => SqlBuilder::new(sql!("WHERE run_id = $1", run)),
            JobSet::Attempt(run, number) => SqlBuilder::new(sql!(of_attempt, run, number)),
        };
        let direction = if is_descending { "DESC" } else { "ASC" };
        let order = ["created", "run_id", "scope", "ordinal", "combination", "id"];
        let order = order
            .map(|column| format!("{column} {direction}"))
            .join(", ");
        // The jobs of a called workflow stand for their call, unless it was skipped or the server ended it.
        query.push(sql!(
            "AND (is_call = 0 OR conclusion = 'skipped' OR message <> '')"
        ));
        query.push(status_condition(statuses)?);
        let query = select_jobs(query.push(sql!(format!("ORDER BY {order}"))).build());
        Ok(self.engine.db.fetch_page(query, slice).await?)
    }
}
