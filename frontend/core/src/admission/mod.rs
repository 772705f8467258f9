//! Admission control: decides which requests run, wait or are refused.
//!
//! Each kind of request (fetches, pushes, all others) has a capacity in units of work. A request
//! holds as many units as it costs, and none while its client is slower than the server. A tenant
//! (an account, or all anonymous clients) and a repository each get at most a share. People go before
//! programs. An admitted request is then paced by its tenant's measured usage. A request that cannot be
//! served in time gets 429.
//!
//! Not here: limits on bytes, connections and failed sign-ins.

mod claim;
mod cost;
mod error;
mod held;
mod metrics;
mod permit;
mod queue;
mod rate;
mod slots;
mod tenant;

pub use claim::Claim;
pub use cost::{Cost, FetchKind};
pub use error::AdmissionError;
pub(crate) use metrics::{AdmissionMetrics, KindMetrics};
pub use permit::Admission;
pub use permit::Permit;
pub(crate) use queue::Limits;
pub use rate::{RateLimited, RateLimits, RateLimitsConfig, RateStatus};
pub use slots::Slots;
pub use tenant::Tenant;
