//! Lists, changes and deletes environments.

use ci_engine::limits::{NAME_CHARS, one_line};
use ci_engine::{
    Engine, Environment, EnvironmentId, EnvironmentRules, Error, Job, Json, Result, Review, RunId,
    select_jobs, settings,
};
use ci_workflow::filter::Filter;
use domain::{Repository, RepositoryKey};
use frontend_core::request::encode_path;
use platform_db::{Batch, Guard, Page, Slice, sql};
use platform_jobs::{Job as _, JobError, Progress, Registry};
use scan_core::Severity;
use serde::{Deserialize, Serialize};

use crate::limits::{
    ENVIRONMENTS, PATTERN_BYTES, RUNS_PER_STEP, SEARCHED_JOBS, SHOWN_DEPLOYMENTS, WAIT_MINUTES,
};
use crate::scope::{ScopeSettings, in_range, on_guard};

/// Makes the runs of a repository that wait for an environment advance, so that they apply its new rules.
#[derive(Serialize, Deserialize)]
struct WakeRuns {
    repository: RepositoryKey,
    after: RunId,
}

impl platform_jobs::Job for WakeRuns {
    const NAME: &'static str = "ci.wake_waiting_runs";
}

/// Registers the job that a change of an environment enqueues.
pub fn register_jobs(engine: &Engine, registry: &mut Registry) {
    registry.register(engine.clone(), wake_runs);
}

async fn wake_runs(
    engine: Engine,
    WakeRuns { repository, after }: WakeRuns,
) -> Result<Progress, JobError> {
    let query = "SELECT DISTINCT run_id FROM ci_jobs \
                 WHERE status = 'waiting' AND repository_id + 0 = $1 AND run_id + 0 > $2 ORDER BY run_id LIMIT $3";
    let runs: Vec<RunId> = engine
        .db
        .fetch_all(sql!(query, repository, after, RUNS_PER_STEP))
        .await?;
    let mut batch = Batch::new();
    for run in &runs {
        engine.wake(*run, &mut batch)?;
    }
    if let Some(&after) = runs.get(RUNS_PER_STEP - 1) {
        WakeRuns { repository, after }.enqueue(&engine.db, &mut batch)?;
    }
    if !batch.is_empty() {
        engine.db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

/// Encodes an environment's name as one segment of a path.
pub fn environment_segment(name: &str) -> String {
    encode_path(name).replace('/', "%2F")
}

/// Returns the path of an environment's page.
pub fn environment_path(repository: &Repository, name: &str) -> String {
    format!(
        "/{}/settings/actions/environments/{}",
        repository.full_name(),
        environment_segment(name)
    )
}

/// Checks the minutes of a wait timer.
pub fn wait_minutes(minutes: Option<i64>) -> Result<Option<u32>> {
    in_range("the wait timer's minutes", minutes, 0..=WAIT_MINUTES)
}

/// Checks the severity from which findings refuse a deployment. An empty text means no such rule.
pub fn severity(text: &str) -> Result<Option<String>> {
    match Severity::parse(text) {
        Some(severity) => Ok(Some(severity.as_str().to_owned())),
        None if text.trim().is_empty() => Ok(None),
        None => Err(Error::Invalid(
            "block_on_findings must be info, low, medium, high or critical".to_owned(),
        )),
    }
}

fn check(name: &str, rules: &EnvironmentRules) -> Result<()> {
    let invalid = |problem| Err(Error::Invalid(problem));
    // Browsers remove `.` and `..` from a path.
    if ["", ".", ".."].contains(&name) || one_line(name) != name {
        return invalid(format!(
            "an environment's name is one line of 1 to {NAME_CHARS} characters, without outer spaces, and not . or .."
        ));
    }
    let patterns = || rules.branches.iter().chain(&rules.tags);
    if patterns().map(String::len).sum::<usize>() > PATTERN_BYTES
        || patterns().any(|it| it.contains(char::is_control))
    {
        return invalid(format!(
            "each pattern is one line, and together they have at most {PATTERN_BYTES} bytes"
        ));
    }
    for (noun, patterns) in [("branches", &rules.branches), ("tags", &rules.tags)] {
        if let Err(cause) = Filter::new(patterns, false) {
            return invalid(format!("{noun}: {cause}"));
        }
        if !patterns.is_empty() && patterns.iter().all(|it| it.starts_with('!')) {
            return invalid(format!(
                "{noun}: patterns with ! only exclude; put one such as ** before them"
            ));
        }
    }
    Ok(())
}

impl ScopeSettings {
    /// Lists the repository's environments by name.
    #[boxed::future]
    pub async fn environments(&self, slice: Slice) -> Result<Page<Environment>> {
        let query = "SELECT id, name, rules, created, updated FROM ci_environments \
                     WHERE repository_id = $1 ORDER BY name_key";
        Ok(self
            .engine
            .db
            .fetch_page(sql!(query, self.repository()?.key), slice)
            .await?)
    }

    /// Finds the environment that the path names.
    #[boxed::future]
    pub async fn find_environment(&self) -> Result<Option<Environment>> {
        let (key, name) = (self.repository()?.key, &self.parameters.environment_name);
        Ok(self.engine.environment(key, name).await?)
    }

    /// Creates an environment, or replaces the rules of `old`. The reviewers must have been checked.
    #[boxed::future]
    pub async fn save_environment(
        &self,
        old: Option<&Environment>,
        name: &str,
        mut rules: EnvironmentRules,
    ) -> Result<Environment> {
        if rules.protected_branches && rules.branches.is_empty() {
            rules.branches.push(EnvironmentRules::NO_BRANCH.to_owned());
        }
        check(name, &rules)?;
        let (db, repository, rules) = (&self.engine.db, self.repository()?.key, Json(rules));
        let (name, now) = (old.map_or(name, |old| &old.name), db.now());
        // Each change has a later time, so that the next one can detect it.
        let now = old.map_or(now, |old| {
            now.max(old.updated.plus(std::time::Duration::from_millis(1)))
        });
        let (id, created) = old.map_or((EnvironmentId(db.new_id()), now), |old| {
            (old.id, old.created)
        });
        let action = old.map_or("ci.environment.create", |_| "ci.environment.edit");
        let summary = serde_json::json!(rules.0).to_string();
        let mut batch = self.audit(action, &[("environment", name), ("rules", &summary)]);
        let environment = Environment {
            id,
            name: name.to_owned(),
            rules,
            created,
            updated: now,
        };
        if let Some(old) = old {
            batch.push(
                sql!(
                    "SELECT id FROM ci_environments WHERE id = $1 AND updated = $2",
                    id,
                    old.updated
                )
                .guarded(Guard::Rows(1)),
            );
        }
        let write = batch.push(match old {
            Some(_) => settings::update_environment(&environment),
            None => settings::insert_environment(repository, &environment),
        });
        let within_limit = "SELECT id FROM ci_environments WHERE id = $1 \
                            AND (SELECT count(*) FROM ci_environments WHERE repository_id = $2) <= $3";
        batch.push(sql!(within_limit, id, repository, ENVIRONMENTS).guarded(Guard::Rows(1)));
        if let Some(old) = old {
            batch.extend(self.override_event(old, &environment.rules).await?);
        }
        WakeRuns {
            repository,
            after: RunId(0),
        }
        .enqueue(db, &mut batch)?;
        on_guard(db.execute(batch).await, |index| match old {
            _ if index > write => Error::Invalid(format!(
                "there are already {ENVIRONMENTS} environments here; delete one first"
            )),
            Some(_) => Error::Conflict(
                "the environment was changed or deleted meanwhile; try again".to_owned(),
            ),
            None => Error::Conflict(format!("there is already an environment named “{name}”")),
        })?;
        Ok(environment)
    }

    /// Changes the rules of the request's environment, and keeps what others change at the same time.
    #[boxed::future]
    pub async fn change_rules(
        &self,
        change: &(dyn Fn(&mut EnvironmentRules) + Sync),
    ) -> Result<()> {
        const ATTEMPTS: usize = 32;
        let mut result = Ok(());
        for _ in 0..ATTEMPTS {
            let old = self
                .find_environment()
                .await?
                .ok_or(Error::NotFound("environment"))?;
            let mut rules = old.rules.0.clone();
            change(&mut rules);
            result = self
                .save_environment(Some(&old), &old.name, rules)
                .await
                .map(drop);
            if !matches!(result, Err(Error::Conflict(_))) {
                break;
            }
        }
        result
    }

    /// Deletes an environment with its secrets and variables. The jobs that wait for it are rejected,
    /// since they would otherwise start without approval.
    #[boxed::future]
    pub async fn delete_environment(&self, environment: &Environment) -> Result<()> {
        let (db, repository, id) = (&self.engine.db, self.repository()?.key, environment.id);
        let mut batch = self.audit(
            "ci.environment.delete",
            &[("environment", &environment.name)],
        );
        batch.extend(settings::delete_environment(id));
        // SQL's `lower` knows only ASCII, so the spellings are compared here.
        let spellings = "SELECT DISTINCT environment FROM ci_jobs WHERE status = 'waiting' AND repository_id + 0 = $1";
        let mut spellings: Vec<String> = db.fetch_all(sql!(spellings, repository)).await?;
        spellings.retain(|name| name.to_lowercase() == environment.name.to_lowercase());
        spellings.push(environment.name.clone());
        let reviewer = self
            .viewer
            .account()
            .ok_or(Error::NotFound("environment"))?;
        let review = Review {
            reviewer,
            is_approved: false,
            comment: "The environment was deleted.".to_owned(),
        };
        batch.push(settings::review_waiting_jobs(
            repository, &spellings, review,
        ));
        WakeRuns {
            repository,
            after: RunId(0),
        }
        .enqueue(db, &mut batch)?;
        on_guard(db.execute(batch).await, |_| Error::NotFound("environment")).map(drop)
    }

    /// Returns the latest jobs that name the scope's environment.
    #[boxed::future]
    pub async fn deployments(&self) -> Result<Vec<Job>> {
        let rest = "WHERE id IN (SELECT id FROM (SELECT id, environment, created FROM ci_jobs WHERE repository_id = $1 \
            ORDER BY created DESC, id DESC LIMIT $2) AS recent WHERE lower(environment) = lower($3) \
            ORDER BY created DESC, id DESC LIMIT $4) ORDER BY created DESC, id DESC";
        let rest = sql!(
            rest,
            self.repository()?.key,
            SEARCHED_JOBS,
            self.environment()?.name,
            SHOWN_DEPLOYMENTS
        );
        Ok(self.engine.db.fetch_all(select_jobs(rest)).await?)
    }
}
