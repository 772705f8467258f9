//! A package as the clients in its rollouts see it.

use frontend_core::request::Peer;

use crate::server::Fingerprint;
use crate::{Context, Package, PackageIndex, Result};

impl Context {
    /// Returns the package with its aliases moved by the rollouts that include this client.
    #[boxed::future]
    pub async fn with_rollouts(&self, package: Package) -> Result<Package> {
        let peer = Peer::of(&self.parts.extensions);
        let mut rollouts = (package.head()).map_or_else(Vec::new, |head| head.rollouts.list());
        rollouts.retain(|rollout| {
            let release = package.release(&rollout.version);
            package.aliases.get(&rollout.tag) == Some(&rollout.from)
                && release.is_some_and(|release| !release.is_yanked())
                && rollout.includes(&self.viewer, peer)
        });
        if rollouts.is_empty() {
            return Ok(package);
        }
        let fingerprint = Fingerprint::of(("rollouts", package.fingerprint, &rollouts));
        let moved = async {
            let mut index = PackageIndex::clone(&package.index);
            let aliases = rollouts.into_iter().map(|it| (it.tag, it.version));
            index.aliases.extend(aliases);
            Ok(index)
        };
        let index = self.server.cached(fingerprint, moved).await?;
        Ok(Package {
            index,
            fingerprint,
            origin: package.origin,
        })
    }
}
