//! The site's storage: hourly samples, and the page that shows them.

pub(crate) mod history;
pub(crate) mod page;
pub(crate) mod sample;
