//! The dumps that readers have open.

use std::sync::PoisonError;
use std::time::Duration;

use storage_node_api::dump::{DumpOrder, DumpPart};
use storage_node_api::metadata::QueryError;
use storage_node_metadata::{FactsDump, Fault, Reader};

use super::readings::Readings;

/// Each holds SQLite's log of changes.
pub(crate) type Dumps = Readings<FactsDump>;

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DumpFailure {
    /// The reader has to begin again.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The replica is at fault.
    #[error(transparent)]
    Fault(#[from] Fault),
}

impl Dumps {
    /// Does what is asked. Blocks.
    pub(crate) fn order(
        &self,
        facts: &Reader,
        order: DumpOrder,
        now: Duration,
    ) -> Result<DumpPart, DumpFailure> {
        match order {
            DumpOrder::Open => {
                let message =
                    "a release before 1.1.0 cannot back up this cluster: use the nodes' release"
                        .to_owned();
                Err(QueryError::BadStatement { message }.into())
            }
            DumpOrder::OpenWithModules => {
                let dump = facts.dump()?;
                let (migrations, modules) = (dump.migrations()?, dump.module_migrations()?);
                let dump = self.keep(dump, now);
                Ok(DumpPart::OpenedWithModules {
                    dump,
                    migrations,
                    modules,
                })
            }
            DumpOrder::Next(number) => {
                let dump = self.get(number, now).ok_or(QueryError::Unavailable)?;
                let mut dump = dump.lock().unwrap_or_else(PoisonError::into_inner);
                let page = dump.next_page()?;
                if page.is_none() {
                    self.close(number);
                }
                Ok(page.map_or(DumpPart::End, DumpPart::Rows))
            }
            DumpOrder::Close(number) => {
                self.close(number);
                Ok(DumpPart::End)
            }
        }
    }
}
