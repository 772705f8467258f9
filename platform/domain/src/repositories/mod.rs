//! Repositories: what they are called, whose they are, who may see them.
//!
//! The row in SQL and the record in the group are made and removed in an order
//! that leaves no half of one: SQL `creating` → the group's record → SQL
//! `active`, and SQL `deleting` → seal → delete → no row. Every step may be
//! repeated, so that [`Repositories::reconcile`] can finish what a crash left.
//!
//! A repository may also be *removed* for a while: its row moves from
//! `repositories` to `removed_repositories` in one batch, and its group is left
//! alone, so that forks go on and [`Repositories::restore`] is one batch too.
//! The ways out of `removed` are guarded writes of which one wins: back to
//! `repositories`, or to `purging`, from which there is no return. Only what is
//! `purging` is sealed and deleted in its group; its rows go last. At every
//! instant a repository has a row in exactly one of the two tables. A push that
//! was let in before the removal may still land; it comes back, or goes, with
//! the rest.
//!
//! Not here: objects and pushes, which are git's.

mod activity;
mod adoption;
mod classification;
mod collaborators;
mod content;
mod counts;
mod create;
mod criterion;
mod delete;
mod edit;
mod erase;
mod events;
mod find;
mod fork;
mod grantees;
mod import;
mod initialize;
#[cfg(test)]
mod initialize_tests;
mod lineage;
mod list;
mod merge_messages;
mod merge_settings;
mod mirror;
mod name;
mod people;
mod purge;
#[cfg(test)]
mod purge_tests;
mod reconcile;
mod redirect;
mod remove;
mod removed;
mod repository;
pub(crate) mod residency;
mod restore;
mod service;
#[cfg(test)]
mod tests;
mod topics;
mod transfer;
#[cfg(test)]
mod undelete_tests;
mod unnamed;
mod visibility;
mod wiki;

pub use activity::ActivitySource;
pub use adoption::AdoptionStep;
pub(crate) use adoption::{RESTORABLE, hand_over_restorable};
pub use classification::Classification;
pub use collaborators::Collaborator;
pub use content::ContentError;
pub use counts::RepositoryCount;
pub use create::{CreateRepositoryError, NewRepository};
pub use criterion::Criterion;
pub use delete::DeleteRepositoryError;
pub use edit::is_website;
pub use edit::{Edit, EditRepositoryError};
pub(crate) use erase::PurgeRepository;
pub use erase::PurgeStep;
pub use events::{RepositoryCreated, RepositoryDeleted};
pub use fork::ForkRepositoryError;
pub use grantees::GranteeFilter;
pub use list::{Filter, Sort};
pub use merge_messages::MessagePart;
pub use merge_settings::{MergeMethod, MergeOption, MergeSettings};
pub use mirror::{InvalidInterval, MirrorInterval, MirrorSettings};
pub use name::{RepositoryName, RepositoryNameError};
pub use people::{AccessSource, PersonAccess};
pub use purge::PurgeError;
pub use reconcile::Reconciled;
pub use remove::DeletionPolicy;
pub use removed::RemovedRepository;
pub use repository::Repository;
pub use restore::RestoreError;
pub use service::Repositories;
pub(crate) use service::is_unmoved;
pub use topics::{Topic, TopicError, TopicSet};
pub use transfer::{PendingTransfer, TransferError};
pub use unnamed::RemoveUnnamedError;
pub use visibility::RepositoryVisibility;
pub use wiki::{CreateWikiError, split_wiki_name, wiki_counterpart};
