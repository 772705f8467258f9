//! The settings that administrators store in the database, read-only windows, and the policies and IP allow lists below the site.
//!
//! Stored settings are one more layer of the configuration, below its file and variables. This crate stores them and
//! offers their pages and routes. The binary knows the configuration, and implements [`Configuration`].

mod allow_list;
mod api;
mod catalog;
mod module;
mod pages;
mod policy;
mod read_only;
mod settings;
mod store;
mod value;

pub use module::SiteModule;
pub use settings::{Configuration, Validated};
