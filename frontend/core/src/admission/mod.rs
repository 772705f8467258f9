//! Who is served now, who waits, and who is told to come back.
//!
//! A kind of request (fetches, pushes, everything else) has so many units of
//! work that may be under way; a request takes as many as it costs, and none
//! while its client is slower than the server. One tenant, an account or an
//! address, has at most a share of them, and so has one repository: a build farm
//! that clones with one account delays itself, not its neighbours. People go
//! before programs. Who is not served in time, or would not be, is told to come
//! back (429).
//!
//! Not here: limits of bytes, of connections, and of wrong passwords.

mod claim;
mod cost;
mod error;
mod held;
mod metrics;
mod permit;
mod queue;
mod tenant;

pub use claim::Claim;
pub use cost::{Cost, FetchKind};
pub use error::AdmissionError;
pub(crate) use metrics::{AdmissionMetrics, KindMetrics};
pub use permit::Admission;
pub use permit::Permit;
pub(crate) use queue::Limits;
pub use tenant::Tenant;
