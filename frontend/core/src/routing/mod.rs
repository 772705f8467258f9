//! Builds routes from handlers.
//!
//! axum compiles its whole stack of services again for each type of handler and of layer. The functions here erase
//! those types first, so that the stack is compiled once. Use them in place of axum's own.

mod api;
mod extension;
mod handler;

pub use api::{ApiRoute, ApiRouter, Endpoint, operations};
pub use extension::{ExtensionLayer, ExtensionService, extension};
pub use handler::{ResponseFuture, any, delete, get, head, patch, post, put};
#[doc(hidden)]
pub use pastey::paste;
