//! The part of the package registry that all package types share: packages, versions, tags, files
//! and dependencies; visibility and permissions; publishing, deletion and purging; the REST API
//! below `/api/v1/packages`; and the page of an owner's packages.
//!
//! A package type implements its wire protocol on [`Registry`]. It reaches a package only through
//! [`Authorized`] or [`Guarded`], so it cannot forget the permission check.

mod access;
mod alias;
mod api;
mod audit;
mod bindings;
mod catalog;
mod change;
mod checksums;
mod commit;
mod config;
mod content;
mod create;
mod delete;
mod deletions;
mod details;
mod download;
mod error;
mod files;
mod freed;
mod gate;
mod import;
mod index;
mod limits;
mod list;
mod lost;
mod migration;
mod module;
mod package;
pub mod pages;
mod paths;
mod permission;
mod publish;
mod publish_policy;
mod purge;
pub mod query;
mod quota;
mod registry;
mod release;
mod rollout;
mod schema;
mod settings;
mod tag_patterns;
mod version;

pub use access::{Authorized, Guarded, OwnerAccess};
pub use catalog::{CatalogState, NameMatches, Owners, PackageHead, stored_keys};
pub use change::{Change, PackageChanged};
pub use commit::NewCommit;
pub use config::Config;
pub use content::{ContentDigest, PackageBlob};
pub use delete::Cascade;
pub use deletions::Deletions;
pub use details::{Details, Property};
pub use download::Download;
pub use error::RegistryError;
pub use freed::{Freed, RemovalSet};
pub use gate::{Refusals, VersionGate};
pub use import::{AliasRecord, FileRecord, ImportOptions, Imported, VersionRecord};
pub use index::{Checksums, FileSource, PackageIndex, Release, ReleaseFile};
pub use limits::MAX_COMMIT_FILES;
pub use list::{Listing, PackageFilter};
pub use migration::Migration;
pub use module::RegistryModule;
pub use package::{Package, PackageId, PackageKey, Visibility, VisibilitySetting, similar_key};
pub use publish::{FileContent, NewTag, NewVersion};
pub use publish_policy::PublishPolicy;
pub use registry::{Registry, search_text};
pub use release::{NewFile, NewRelease};
pub use rollout::{Rollout, Rollouts};
pub use schema::SCHEMA;
pub use tag_patterns::TagPatterns;
pub use version::{Dependency, Version, VersionId, VersionState};
