//! Permissions: who may do what.
//!
//! [`authorize_unit`] decides about repositories, and every protocol calls it. It is pure: the
//! viewer's rows of the `access` table are loaded with the repository, as its [`Grant`].
//! [`Access::Hidden`] is the decision both for what does not exist and for what the viewer may not
//! see. Listings use the SQL conditions, which read the same table.
//!
//! A permission to write also tells the task's [read-only gate](crate::read_only) whose data may change.
//!
//! Not here: authentication (`tokens`, `accounts`), and how a protocol words a refusal.

mod authorize;
#[cfg(test)]
mod authorize_tests;
mod conditions;
mod copy_ban;
mod flow;
pub(crate) mod fork_lock;
mod grant;
mod job;
mod listed;
#[cfg(test)]
mod model_tests;
mod namespace;
mod refresh;
mod rights;
mod role;
pub(crate) mod table;
mod unit;
mod viewer;

pub use authorize::{
    Access, Action, Reason, authorize, authorize_account, authorize_account_permission,
    authorize_administration, authorize_as, authorize_browsing, authorize_unit,
    authorize_unlimited, may_see_account, privileged_user,
};
pub use conditions::{
    accepting_owners, chosen_repositories, granted_owners, granted_repositories, listed_owners,
    notifying_repositories, owner_limits, readable_repositories, visible_accounts,
    visible_repositories, visible_teams,
};
pub use copy_ban::Destination;
pub use flow::{Consent, Flow, Widening};
pub use grant::{ACCESS_IN_EFFECT, Grant, Subject};
pub use job::{JobPermission, authorize_with_job_permission};
pub use listed::Admitted;
pub use namespace::{
    Audience, Namespace, authorize_namespace, authorize_organization, authorize_organization_part,
};
pub use rights::{AccessLevel, Rights};
pub use role::RepositoryRole;
pub use unit::{Unit, Units};
pub use viewer::{Means, SignedIn, Viewer};
