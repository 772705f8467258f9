//! The permission to use a remote or virtual registry.

use domain::permissions::{AccessLevel, Means};
use domain::{Unit, Viewer};
use platform_db::sql;
use registry_core::{PackageKey, RegistryError};

use crate::{NamedRegistry, Upstreams};

impl Upstreams {
    /// Checks that the viewer may use a registry. Its local packages have checks of their own.
    #[boxed::future]
    pub async fn check_read(
        &self,
        viewer: &Viewer,
        named: &NamedRegistry,
    ) -> Result<(), RegistryError> {
        if self.is_open_to_job(viewer, named).await? {
            return Ok(());
        }
        let key = PackageKey {
            owner: named.owner.clone(),
            package_type: named.package_type.clone(),
            name: String::new(),
        };
        self.registry
            .check_read(viewer, key, (named.owner_id, named.visibility))
            .await
    }

    /// Returns whether the viewer is a job of the registry's owner that may read packages.
    ///
    /// The run of a fork executes anybody's code, so it reaches no private upstream.
    async fn is_open_to_job(
        &self,
        viewer: &Viewer,
        named: &NamedRegistry,
    ) -> Result<bool, RegistryError> {
        let (Some(job), Some(Means::Token(token))) =
            (viewer.user().and_then(|it| it.job), viewer.means())
        else {
            return Ok(false);
        };
        if job.owner != named.owner_id || job.rights.level_on(Unit::Packages) < AccessLevel::Read {
            return Ok(false);
        }
        let repository = self
            .registry
            .state
            .forge
            .repositories
            .by_key(job.repository)
            .await?;
        if repository.is_none_or(|it| it.owner.id != named.owner_id) {
            return Ok(false);
        }
        if !self
            .members(named)
            .await?
            .iter()
            .any(|it| self.is_private(it))
        {
            return Ok(true);
        }
        // A job's token has the job's id.
        let trusted = "SELECT j.id FROM ci_jobs j JOIN ci_runs r ON r.id = j.run_id WHERE j.id = $1 AND r.is_fork = 0";
        Ok(self
            .registry
            .db
            .fetch_optional::<i64>(sql!(trusted, token))
            .await?
            .is_some())
    }
}
