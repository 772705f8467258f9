//! IP allow lists: the networks from which an organisation may be used.
//!
//! A protocol passes each authenticated viewer through [`AllowLists::locate`], which records the
//! organisations that refuse the client's address. In those, [`permissions`](crate::permissions)
//! lets the viewer read only what is public. The viewers of background work are never located.
//!
//! Each process keeps all lists in memory. Authentication reads their revision with the account or
//! the key, so a change applies to the next request, and only that request needs another query.

mod list;
mod origin;
mod service;
#[cfg(test)]
mod tests;

pub use list::{AllowList, AllowListError};
pub use origin::Origin;
pub(crate) use origin::revision_column;
pub use service::AllowLists;
