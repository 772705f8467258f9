//! The metadata interface on PostgreSQL.
//!
//! [`Postgres`] implements `Metadata` with the semantics of the replicated SQLite:
//!
//! * Batches run concurrently, as serializable transactions that are repeated after a conflict (module `writer`).
//!   No caller sees a serialisation error.
//! * A batch's result is stored with its changes until after its deadline, so a retry returns the first result.
//! * A query is one prepared statement on the primary. It is serializable too, so it never sees a batch without
//!   those that must come before it.
//! * A frontend in another region forwards its batches (module `forward`), and can read from a standby (module `standby`).
//! * The URL may name several hosts, or a pooler in session or transaction mode (module `connect`).
//! * Statements are translated where the two databases differ (module `sql`).
//!
//! [`ForgeStorage`] joins a forge's database with its storage tier and refuses the wrong database.
//! [`Transfer`] moves the rows between SQLite and PostgreSQL.
//!
//! Network timeouts use tokio's clock, because the server does not follow a simulated one.

mod catalog;
mod connect;
mod dump;
mod failure;
mod forge;
mod forward;
mod limits;
mod metadata;
mod metrics;
mod migrate;
mod pool;
mod setup;
mod sql;
mod standby;
mod statement;
pub mod testing;
mod tunnel;
mod url;
mod watch;
mod writer;

pub use connect::ConnectError;
pub use forge::{ForgeStorage, OpenError, Transfer, TransferError};
pub use metadata::{Connections, Postgres};
pub use url::{DatabaseUrl, UrlError};
