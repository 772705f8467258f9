//! The resolvers of accounts, repositories, issues, pull requests and reviews.

mod account;
mod closing;
mod comment;
mod contributions;
mod issue;
mod issue_list;
mod label;
pub(crate) mod merge_queue;
mod milestone;
mod numbered;
mod pull;
mod pull_files;
mod query;
mod reaction;
mod repository;
mod repository_files;
mod repository_list;
mod repository_parts;
mod repository_users;
mod review;
mod team;
mod text;
mod thread;
mod timeline;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use account::AccountNode;
pub(crate) use comment::{CommentNode, edge};
use domain::Repository;
pub(crate) use issue::IssueNode;
pub(crate) use issue_list::of_branches as pulls_of_branches;
pub(crate) use label::LabelNode;
pub(crate) use milestone::MilestoneNode;
pub(crate) use numbered::Numbered;
pub(crate) use pull::PullNode;
pub(crate) use query::Query;
pub(crate) use reaction::{reaction, reaction_name};
pub(crate) use repository::RepositoryNode;
pub(crate) use repository_parts::{manifests, submodules};
pub(crate) use review::ReviewNode;
pub(crate) use team::TeamNode;
pub(crate) use thread::{ReviewCommentNode, ThreadNode};
pub(crate) use timeline::find_event;

use crate::engine::{Field, Value};

/// Returns each repository of a list once, with the indexes at which it occurs.
pub(crate) fn by_repository<'a>(
    repositories: impl Iterator<Item = &'a Arc<Repository>>,
) -> Vec<(&'a Arc<Repository>, Vec<usize>)> {
    let mut groups = BTreeMap::new();
    for (index, repository) in repositories.enumerate() {
        groups
            .entry(repository.key)
            .or_insert((repository, Vec::new()))
            .1
            .push(index);
    }
    groups.into_values().collect()
}

/// Resolves `url` or `resourcePath`.
pub(crate) fn address(field: &Field<'_>, url: &str) -> Value {
    let path = url.strip_prefix(field.cx.base().origin());
    path.filter(|_| field.name == "resourcePath")
        .unwrap_or(url)
        .into()
}

/// Returns a value for each item.
fn each<T, V: Into<Value>>(items: &[T], value: impl FnMut(&T) -> V) -> Vec<Value> {
    items.iter().map(value).map(Into::into).collect()
}
