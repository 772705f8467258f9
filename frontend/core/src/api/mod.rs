//! Conventions of the REST API at `/api/v1`, which follows Gitea's API so that its SDKs work.
//!
//! A resource that the viewer may not see is reported as 404. Credentials come from headers or
//! the query, never from a browser's cookie.

pub mod caller;
mod description;
mod error;
mod internal;
pub mod json;
pub mod keys;
mod lenient;
pub mod lookup;
mod middleware;
pub mod paging;
mod query;
pub mod repository;
mod site_admin;
mod unsupported;
pub mod user;

pub use description::ApiDescription;
pub use error::{ApiError, ErrorBody};
pub use internal::{InternalApi, SignedViewer};
pub use middleware::with_middleware;
pub use query::Query;
pub use site_admin::SiteAdmin;
pub use unsupported::{Ignored, Unsupported, require_one_of};
