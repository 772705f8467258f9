//! The use cases on the settings of CI that the pages and both REST APIs share: secrets, variables,
//! environments and runners.
//!
//! The tables belong to `ci-engine` and `ci-dispatch`. All use cases are methods of [`ScopeSettings`],
//! which checks the permission and adds the audit events.

mod environments;
mod limits;
mod overrides;
mod reviewers;
mod runners;
mod scope;
mod sealed;
mod variables;
mod visibility;

pub use environments::{
    environment_path, environment_segment, register_jobs, severity, wait_minutes,
};
pub use reviewers::{Names, Reviewer};
pub use runners::{check_repository_count, group_id};
pub use scope::{Parameters, Scope, ScopeKind, ScopeSettings, in_range, on_guard};
pub use sealed::SealingKey;
pub use variables::{Input, Variable};
pub use visibility::Selection;
