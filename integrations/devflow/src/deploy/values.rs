//! The secrets, service addresses and flags that Runtime stores here for jobs.
//!
//! Jobs read this copy, so they start while Runtime is down.

use std::collections::BTreeMap;

use async_trait::async_trait;
use ci_engine::{Engine, Job, OutsideValues, Run, ValueSource};
use domain::audit::Event;
use domain::secrets::Secrets;
use domain::{Repository, RepositoryKey};
use platform_db::{Batch, Guard, Statement, sql};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::access::refusal;
use super::file::check_name;
use crate::error::{Error, Result};
use crate::limits::ENVIRONMENTS;
use crate::{Platform, derive_id};

/// The `kind` in `module_secrets` of an environment's [`Stored`] values.
pub(crate) const SECRET_KIND: &str = "devflow.environment";

/// Everything that Runtime gives to the jobs of an environment.
#[derive(Default, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = DevFlowEnvironmentValues)]
pub(crate) struct Values {
    /// Jobs get each as the secret `NAME`.
    secrets: BTreeMap<String, String>,
    /// Addresses. Jobs get each as the secret `SERVICE_NAME_URL`.
    services: BTreeMap<String, String>,
    /// Jobs get each as the variable `FLAG_NAME`; any value but text as JSON.
    flags: BTreeMap<String, Value>,
}

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    secrets: BTreeMap<String, String>,
    variables: BTreeMap<String, String>,
}

/// Adds a value under the name that jobs use, which is `pattern` with `*` replaced.
fn add(map: &mut BTreeMap<String, String>, pattern: &str, name: &str, value: String) -> Result<()> {
    check_name(&format!("the name `{name:.100}`"), name).map_err(Error::Invalid)?;
    let full = pattern.replace('*', &name.to_ascii_uppercase().replace(['-', '.'], "_"));
    let problem = if full.starts_with("GITHUB_") || full.starts_with("GITEA_") {
        "must not start with GITHUB_ or GITEA_".to_owned()
    } else if full.starts_with(|c: char| c.is_ascii_digit()) {
        "must not start with a digit".to_owned()
    } else if value.contains('\0') {
        "has a value with the character NUL".to_owned()
    } else if map.insert(full.clone(), value).is_some() {
        format!("and another name both become {full}")
    } else {
        return Ok(());
    };
    Err(Error::Invalid(format!("the name `{name}` {problem}")))
}

impl Values {
    fn check(self) -> Result<Stored> {
        let mut stored = Stored::default();
        for (name, value) in self.secrets {
            add(&mut stored.secrets, "*", &name, value)?;
        }
        for (name, value) in self.services {
            add(&mut stored.secrets, "SERVICE_*_URL", &name, value)?;
        }
        for (name, value) in self.flags {
            let text = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            add(&mut stored.variables, "FLAG_*", &name, text)?;
        }
        Ok(stored)
    }
}

fn environment_id(repository: RepositoryKey, name: &str) -> i64 {
    derive_id(&format!("environment {repository} {}", name.to_lowercase()))
}

/// Returns the statements that delete some of the values of repositories that have another owner now.
pub(crate) fn delete_transferred() -> [Statement; 2] {
    let ids = "SELECT e.id FROM devflow_environments e JOIN repositories r ON r.id = e.repository_id \
               WHERE r.owner_id <> e.owner_id ORDER BY e.id LIMIT 1000";
    [
        Secrets::delete_selected(SECRET_KIND, sql!(ids)),
        sql!(format!(
            "DELETE FROM devflow_environments WHERE id IN ({ids})"
        )),
    ]
}

impl Platform {
    /// Replaces the values of an environment.
    pub(crate) async fn store_values(
        &self,
        repository: &Repository,
        name: &str,
        values: Values,
    ) -> Result<()> {
        check_name("an environment's name", name).map_err(Error::Invalid)?;
        let (id, text) = (
            environment_id(repository.key, name),
            serde_json::json!(values.check()?).to_string(),
        );
        let mut batch = Batch::from(
            self.state
                .forge
                .secrets
                .store(SECRET_KIND, id, &text)
                .await?,
        );
        batch.push(sql!(
            "INSERT INTO devflow_environments (id, repository_id, name, updated, owner_id) \
             VALUES ($1, $2, $3, $4, $5) ON CONFLICT (id) DO UPDATE SET name = $3, updated = $4, owner_id = $5",
            id,
            repository.key,
            name,
            self.db.now(),
            repository.owner.id
        ));
        let within_limit = "SELECT id FROM devflow_environments WHERE id = $1 \
                            AND (SELECT count(*) FROM devflow_environments WHERE repository_id = $2) <= $3";
        batch.push(sql!(within_limit, id, repository.key, ENVIRONMENTS).guarded(Guard::Rows(1)));
        let event = Event::for_repository("devflow.set_values", repository);
        batch.push(event.detail("environment", name).statement(&self.db));
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(Error::Invalid(format!(
                "{ENVIRONMENTS} environments have values already; delete one first"
            ))),
        }
    }

    pub(crate) async fn delete_values(&self, repository: &Repository, name: &str) -> Result<()> {
        let id = environment_id(repository.key, name);
        let event = Event::for_repository("devflow.delete_values", repository);
        check_name("an environment's name", name).map_err(Error::Invalid)?;
        let batch = Batch::from(vec![
            sql!("DELETE FROM devflow_environments WHERE id = $1", id).guarded(Guard::Rows(1)),
            Secrets::delete(SECRET_KIND, id),
            event.detail("environment", name).statement(&self.db),
        ]);
        let is_deleted = self.try_execute(batch).await?;
        is_deleted
            .then_some(())
            .ok_or(Error::NotFound("environment"))
    }
}

/// Gives a job the values of the environment that it names.
#[derive(Debug)]
pub(crate) struct RuntimeValues;

#[async_trait]
impl ValueSource for RuntimeValues {
    async fn values(
        &self,
        engine: &Engine,
        repository: &Repository,
        run: &Run,
        job: &Job,
    ) -> ci_engine::Result<OutsideValues> {
        let (none, name) = (OutsideValues::default(), job.environment.as_str());
        if name.is_empty() {
            return Ok(none);
        }
        let (secrets, id) = (
            &engine.state.forge.secrets,
            environment_id(repository.key, name),
        );
        let owned = "SELECT id FROM devflow_environments WHERE id = $1 AND owner_id = $2";
        let owned = sql!(owned, id, repository.owner.id);
        if engine.db.fetch_optional::<i64>(owned).await?.is_none() {
            return Ok(none);
        }
        let Some(text) = secrets.load(SECRET_KIND, id).await? else {
            return Ok(none);
        };
        match refusal(engine, (repository, run, job), name, None).await? {
            Some(_) => Ok(none),
            None => {
                let Stored { secrets, variables } = serde_json::from_str(&text).map_err(|_| {
                    ci_engine::Error::Invalid(format!("Runtime's values for {name} are unreadable"))
                })?;
                Ok(OutsideValues { secrets, variables })
            }
        }
    }
}
