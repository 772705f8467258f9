//! The security check that an environment can require before a deployment.

use std::fmt::Debug;

use async_trait::async_trait;
use domain::Repository;

use crate::{Engine, Result};

/// The result of a [`DeploymentGate`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The commit may be deployed.
    Clear,
    /// The commit is being scanned.
    Pending,
    /// The commit may not be deployed, for this reason.
    Refused(String),
}

/// Judges commits by their security findings.
#[async_trait]
pub trait DeploymentGate: Debug + Send + Sync {
    /// Returns whether a commit is free of findings of at least `severity`. It must not wait for a scan.
    async fn check(&self, repository: &Repository, commit: &str, severity: &str)
    -> Result<Verdict>;
}

impl Engine {
    /// Sets the deployment gate. Only the first call has an effect.
    pub fn set_deployment_gate(&self, gate: impl DeploymentGate + 'static) {
        self.gate.get_or_init(|| Box::new(gate));
    }

    /// Returns the verdict of the deployment gate. Without a gate, it refuses.
    #[boxed::future]
    pub async fn check_deployment(
        &self,
        repository: &Repository,
        commit: &str,
        severity: &str,
    ) -> Result<Verdict> {
        match self.gate.get() {
            Some(gate) => gate.check(repository, commit, severity).await,
            None => Ok(Verdict::Refused(
                "this server has no security scanner".to_owned(),
            )),
        }
    }
}
