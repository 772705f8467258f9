//! The policy that keeps a readable version from being downloaded or copied.

use std::collections::HashMap;
use std::fmt::Debug;

use async_trait::async_trait;

use crate::{PackageKey, Registry, RegistryError};

/// The reasons for refusing versions or tags, by name.
pub type Refusals = HashMap<String, String>;

/// A package type's verdicts on its local versions, for callers outside its protocol.
#[async_trait]
pub trait VersionGate: Debug + Send + Sync {
    /// Returns whether any version of a package could be refused.
    async fn applies_to(&self, package: &PackageKey) -> Result<bool, RegistryError>;

    /// Returns the reason why the type's clients do not get a version or tag.
    async fn refusal(
        &self,
        registry: &Registry,
        package: &PackageKey,
        version: &str,
    ) -> Result<Option<String>, RegistryError>;
}

impl Registry {
    /// Installs the gate. Only the first call has an effect.
    pub fn set_gate(&self, gate: Box<dyn VersionGate>) {
        self.gate.get_or_init(|| gate);
    }

    /// Returns whether any version of a package could be refused.
    #[boxed::future]
    pub async fn is_gated(&self, package: &PackageKey) -> Result<bool, RegistryError> {
        match self.gate.get() {
            Some(gate) => gate.applies_to(package).await,
            None => Ok(false),
        }
    }

    /// Judges versions or tags of a package that the caller may read.
    #[boxed::future]
    pub async fn refusals(
        &self,
        package: &PackageKey,
        versions: &[&str],
    ) -> Result<Refusals, RegistryError> {
        let mut refusals = Refusals::new();
        if let Some(gate) = self.gate.get()
            && gate.applies_to(package).await?
        {
            for version in versions {
                if let Some(reason) = gate.refusal(self, package, version).await? {
                    refusals.insert((*version).to_owned(), reason);
                }
            }
        }
        Ok(refusals)
    }
}
