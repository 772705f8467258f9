//! Limits of SCIM.

use std::time::Duration;

/// The largest request body.
pub(crate) const BODY_BYTES: usize = 8 << 20;

/// The largest resource, without its members.
pub(crate) const DOCUMENT_BYTES: usize = 16 << 10;

/// The longest text value.
pub(crate) const TEXT_BYTES: usize = 1024;

/// The most resources in one response or one query.
pub(crate) const PAGE_RESOURCES: usize = 100;

/// The most resources that a filter without an index is tested on.
pub(crate) const SCANNED_RESOURCES: usize = 50_000;

/// The most comparisons and parentheses in a filter.
pub(crate) const FILTER_TERMS: usize = 64;

/// The most operations of one PATCH.
pub(crate) const OPERATIONS: usize = 1000;

/// The most memberships that are read for one page of resources.
pub(crate) const LOADED_MEMBERS: usize = 100_000;

/// The most members that one request adds or removes.
pub(crate) const CHANGED_MEMBERS: usize = 10_000;

/// The most ids in one SQL statement.
pub(crate) const STATEMENT_IDS: usize = 500;

/// How often a change is tried while other requests change the same resource.
pub(crate) const ATTEMPTS: usize = 20;

/// The accounts whose rights one request or one run of the job updates.
pub(crate) const RIGHTS_BATCH: usize = 25;

/// The most tokens of the site.
pub(crate) const TOKENS: usize = 50;

/// The precision of a token's time of last use.
pub(crate) const LAST_USED_PRECISION: Duration = Duration::from_secs(300);
