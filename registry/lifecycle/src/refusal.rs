//! The versions that are not copied, because their owner's policy refuses them or one of their parts.

use std::collections::{HashMap, HashSet};

use registry_core::{PackageKey, VersionId};

use crate::error::Result;
use crate::module::Lifecycle;
use crate::outline::Item;

/// The reasons for refusing versions or tags.
pub(crate) type Refused = HashMap<VersionId, String>;

impl Lifecycle {
    /// Judges items, each of which follows its target or parts.
    pub(crate) async fn refused(&self, package: &PackageKey, items: &[&Item]) -> Result<Refused> {
        let names = Vec::from_iter(items.iter().map(|item| item.version.as_str()));
        let reasons = self.registry.refusals(package, &names).await?;
        // An index of signatures is served only by its tag.
        let served = items.iter().filter(|it| !reasons.contains_key(&it.version));
        let served: HashSet<_> = served.map(|item| item.target_id).collect();
        let mut refused = Refused::new();
        for item in items {
            let own = reasons
                .get(&item.version)
                .filter(|_| !served.contains(&item.id));
            if let Some(reason) = own.or_else(|| item.children().find_map(|id| refused.get(&id))) {
                refused.insert(item.id, reason.clone());
            }
        }
        Ok(refused)
    }
}
