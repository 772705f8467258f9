//! Links from the pages of code, releases and wikis to issues and pull requests, whose tables those
//! modules do not read.

use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::Repository;
use git_id::ObjectId;
use maud::Markup;

use crate::visitor::Visitor;

/// Renders links to what the visitor may read. Pages must work without them, so a failed lookup
/// gives the method's default.
#[async_trait]
pub trait LinkSource: Debug + Send + Sync {
    /// Links the references in rendered texts, and returns all of them in order.
    async fn link_references(
        &self,
        _visitor: &Visitor,
        _repository: &Repository,
        texts: Vec<Markup>,
    ) -> Vec<Markup> {
        texts
    }

    /// Returns the statements that keep the uploads which a text links to.
    async fn keep_uploads(
        &self,
        _text: frontend_core::SavedText<'_>,
    ) -> Result<Vec<platform_db::Statement>, domain::DbError> {
        Ok(Vec::new())
    }

    /// Renders a link to each pull request that has a commit.
    async fn pulls_of_commit(
        &self,
        _visitor: &Visitor,
        _repository: &Repository,
        _commit: ObjectId,
    ) -> Vec<Markup> {
        Vec::new()
    }

    /// Renders links to the pull requests of branches, which are given with their tips.
    async fn pulls_of_branches(
        &self,
        _visitor: &Visitor,
        _repository: &Repository,
        _branches: &[(String, ObjectId)],
    ) -> HashMap<String, Markup> {
        HashMap::new()
    }

    /// Returns the pull requests whose merges ended at one of these commits.
    async fn merged_pulls(
        &self,
        _viewer: &domain::Viewer,
        _repository: &Repository,
        _commits: &[ObjectId],
    ) -> Vec<MergedPull> {
        Vec::new()
    }

    /// If `BRANCH/PATH` begins with the former name of a branch, returns it with the present one.
    async fn renamed_branch(&self, _repository: &Repository, _text: &str) -> Option<String> {
        None
    }

    /// Renders a link to the form that renames a branch.
    fn rename_link(&self, _repository: &Repository, _branch: &str) -> Markup {
        Markup::default()
    }

    /// Renders offers to open pull requests for the branches that the visitor pushed recently.
    async fn push_offers(&self, _visitor: &Visitor, _repository: &Repository) -> Markup {
        Markup::default()
    }
}

/// A merged pull request, as release notes name it.
#[derive(Debug)]
pub struct MergedPull {
    /// Its number.
    pub number: u64,
    /// Its title.
    pub title: String,
    /// The name of its author.
    pub author: String,
    /// The base branch's commits before and after the merge.
    pub range: [ObjectId; 2],
    /// The number of its own commits.
    pub commits: usize,
}

#[derive(Debug)]
struct NoLinks;

impl LinkSource for NoLinks {}

/// The `Extension` of a module's pages that supplies [`Visitor::cross_links`].
#[derive(Clone, Debug, Default)]
pub struct CrossLinks(Option<Arc<dyn LinkSource>>);

impl CrossLinks {
    /// Returns the source.
    pub fn source(&self) -> &dyn LinkSource {
        self.0.as_deref().unwrap_or(&NoLinks)
    }

    /// Wraps a source.
    pub fn new(source: impl LinkSource + 'static) -> Self {
        Self(Some(Arc::new(source)))
    }
}

impl Visitor {
    /// Returns the source of links to issues and pull requests.
    pub fn cross_links(&self) -> &dyn LinkSource {
        self.cross_links.source()
    }
}
