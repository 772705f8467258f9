//! Automations: what a person set up and what then works unattended, such as a webhook or a mirror.
//!
//! Each has a row in `automations`, under the id that it has in its module. The row names the user
//! who is responsible for it, and the owner for whom that user authorised it. [`pause_of`] computes
//! a pause from the present rights, so no way of losing them can be overlooked. Only the pause after a
//! restore is stored.
//!
//! A module adds [`Automations::record`] and [`Automations::forget`] to its batches, reads
//! [`pause_of`] before each use, and offers a [`Source`] that describes its rows.

mod kind;
mod list;
mod pause;
mod reconcile;
mod record;
mod restore;
mod take_over;

use std::sync::{Arc, PoisonError, RwLock};

pub use kind::{Kind, Place};
pub use list::{Automation, Filter, Tally};
pub use pause::{Pause, pause_for, pause_of};
use platform_db::Db;
pub(crate) use reconcile::ReconcileAutomations;
pub use reconcile::{Origin, Source, SourceRow};
pub use record::NewAutomation;
pub use restore::SiteTask;
pub use take_over::{TakeOverError, TakeOverStep};

/// The automations of all modules. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Automations {
    db: Db,
    sources: Arc<RwLock<Vec<Source>>>,
}

impl Automations {
    pub(crate) fn new(db: Db) -> Self {
        let sources = Arc::new(RwLock::new(vec![
            crate::keys::DEPLOY_KEYS,
            crate::tokens::SERVICE_TOKENS,
        ]));
        Self { db, sources }
    }

    /// Registers a kind of automation, for all clones of this service.
    pub fn add_source(&self, source: Source) {
        let sources = self.sources.write();
        sources.unwrap_or_else(PoisonError::into_inner).push(source);
    }

    fn sources(&self) -> Vec<Source> {
        let sources = self.sources.read();
        sources.unwrap_or_else(PoisonError::into_inner).clone()
    }
}
