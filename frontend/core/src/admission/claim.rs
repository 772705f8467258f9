use storage_node_api::RepositoryId;

use super::{Cost, Tenant};

/// What a request takes while it is served, and of whose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub(super) tenant: Tenant,
    pub(super) cost: Cost,
    /// The repository whose packs it reads or adds to, if it is about one.
    pub(super) repository: Option<RepositoryId>,
}

impl Claim {
    /// The same, which counts on a repository's share as well.
    pub fn on(self, repository: RepositoryId) -> Self {
        Self {
            repository: Some(repository),
            ..self
        }
    }
}

impl Tenant {
    /// What a request of that cost takes.
    pub fn asks(self, cost: Cost) -> Claim {
        Claim {
            tenant: self,
            cost,
            repository: None,
        }
    }
}
