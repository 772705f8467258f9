//! The API that a repository's jobs get.

use ci_workflow::Value;
use domain::RepositoryKey;
use platform_db::{DbError, Statement, sql, text_enum};

use crate::Engine;

pub(crate) const TABLE: &str = "
CREATE TABLE ci_job_apis (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    api TEXT NOT NULL
)";

/// Release 1.1.0 stored `gitea` by itself for repositories with older runs. Only a choice has an audit event.
pub(crate) const RESET_UNCHOSEN: &str = "
UPDATE ci_job_apis SET api = 'github' WHERE api = 'gitea' AND NOT EXISTS (
    SELECT 1 FROM audit_events e WHERE e.repository_id = ci_job_apis.repository_id
        AND e.action = 'ci.policy.edit' AND e.details LIKE '%job_api%'
)";

const INSERT: &str =
    "INSERT INTO ci_job_apis (repository_id, api) VALUES ($1, $2) ON CONFLICT (repository_id)";

text_enum! {
    /// The API behind `GITHUB_API_URL`, which also decides the shape of `github.event`.
    #[derive(Default)]
    pub enum JobApi {
        /// `/api/v1`. A stored run that names no API has it.
        #[default]
        Gitea = "gitea",
        /// `/api/v3` and `/api/graphql`.
        Github = "github",
    }
}

impl JobApi {
    /// Returns the statement that chooses it for a repository's future runs.
    pub fn save(self, repository: RepositoryKey) -> Statement {
        sql!(format!("{INSERT} DO UPDATE SET api = $2"), repository, self)
    }

    /// Returns the statement that each run adds, since a 1.1.0 frontend reads runs without a setting as `gitea`.
    pub(crate) fn save_if_unset(self, repository: RepositoryKey) -> Statement {
        sql!(format!("{INSERT} DO NOTHING"), repository, self)
    }

    /// Adds variables to a task's workflow for the runners that do not set them, unless the workflow
    /// does. Returns their names. `GH_HOST` keeps `gh` from sending the token to github.com.
    pub(crate) fn add_fallback_env(self, workflow: &mut Value, server_url: &str) -> Vec<String> {
        let mut env = workflow.get("env").clone();
        if !matches!(env, Value::Null | Value::Object(_)) {
            return Vec::new();
        }
        let mut added = vec![("DEVFLOW_API_URL", format!("{server_url}/api/v1"))];
        if self == Self::Github {
            added.extend(
                server_url
                    .split('/')
                    .nth(2)
                    .map(|host| ("GH_HOST", host.to_owned())),
            );
        }
        added.retain(|(name, _)| env.get(name).is_null());
        for (name, value) in &added {
            env.set(name, value.as_str());
        }
        workflow.set("env", env);
        added.into_iter().map(|(name, _)| name.to_owned()).collect()
    }
}

impl Engine {
    /// Returns the API of a repository's next run.
    #[boxed::future]
    pub async fn job_api(&self, repository: RepositoryKey) -> Result<JobApi, DbError> {
        let query = sql!(
            "SELECT api FROM ci_job_apis WHERE repository_id = $1",
            repository
        );
        let chosen: Option<JobApi> = self.db.fetch_optional(query).await?;
        Ok(chosen.unwrap_or(JobApi::Github))
    }
}
