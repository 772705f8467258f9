//! The API that a repository's jobs get.

use ci_engine::{JobApi, Result};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::context::Context;

/// The API that a repository's jobs get.
#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct ActionJobApi {
    /// `github` for `/api/v3` and GitHub's event payloads, or `gitea` for `/api/v1` and Gitea's.
    #[schema(value_type = String)]
    pub(crate) api: JobApi,
}

impl Context {
    pub(crate) async fn job_api(&self) -> Result<ActionJobApi> {
        let api = self.engine.job_api(self.repository()?.key).await?;
        Ok(ActionJobApi { api })
    }

    pub(crate) async fn set_job_api(&self, api: JobApi) -> Result<()> {
        let mut batch = self.audit("ci.policy.edit", &[("job_api", api.as_str())]);
        batch.push(api.save(self.repository()?.key));
        self.engine.db.execute(batch).await?;
        Ok(())
    }
}
