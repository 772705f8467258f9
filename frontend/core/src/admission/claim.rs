use storage_node_api::RepositoryId;

use super::{Cost, Tenant};

/// The capacity that a request needs, and the shares that it counts against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub(super) tenant: Tenant,
    pub(super) cost: Cost,
    /// The repository whose packs it reads or adds to, if any.
    pub(super) repository: Option<RepositoryId>,
}

impl Claim {
    /// Also counts the claim against a repository's share.
    pub fn on(self, repository: RepositoryId) -> Self {
        Self {
            repository: Some(repository),
            ..self
        }
    }
}

impl Tenant {
    /// Returns the claim of a request with that cost.
    pub fn asks(self, cost: Cost) -> Claim {
        Claim {
            tenant: self,
            cost,
            repository: None,
        }
    }
}
