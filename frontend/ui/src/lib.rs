//! The frame of all web pages: layout, style sheet, forms, error pages and Markdown.
//!
//! Pages are rendered on the server and work without scripts; the content security policy allows
//! none. Text from users never becomes markup, except Markdown, from which raw HTML and unknown
//! link schemes are removed.
//!
//! Pages write links and redirects from the root, as in `/alice/project`. If the server is published
//! below a sub-path, it is added to all of them after rendering.

mod asset;
pub mod error;
pub mod form;
pub mod format;
pub mod layout;
pub mod limits;
pub mod markdown;
mod middleware;
mod policy;
mod sub_path;
pub mod visitor;

pub use middleware::{fallback, with_middleware};
