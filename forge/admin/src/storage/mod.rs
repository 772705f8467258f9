//! The site's storage: hourly samples, the reclaiming of space, and their page.

pub(crate) mod archives;
pub(crate) mod history;
pub(crate) mod page;
pub(crate) mod reclaim;
pub(crate) mod sample;
mod space;
