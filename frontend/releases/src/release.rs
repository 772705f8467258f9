//! Finding and listing releases.

use domain::{AccountId, DbError, Page, Repository, RepositoryKey, Slice};
use frontend_core::request::encode_path;
use platform_db::{SqlBuilder, Statement, id_type, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::error::ReleaseError;
use crate::store::ReleaseStore;

id_type! {
    /// The id of a release.
    pub(crate) struct ReleaseId;
}

/// A release. It names its tag, so it follows the tag when that is moved.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Release {
    pub(crate) id: ReleaseId,
    pub(crate) tag: String,
    /// The branch or commit at which publishing creates the tag if it is missing.
    pub(crate) target: String,
    /// The message of that tag; empty for a lightweight tag.
    pub(crate) tag_message: String,
    pub(crate) title: String,
    pub(crate) notes: String,
    pub(crate) is_draft: bool,
    pub(crate) is_prerelease: bool,
    pub(crate) author_id: AccountId,
    pub(crate) created: Timestamp,
    /// The time of publication, or of creation for a draft.
    pub(crate) published: Timestamp,
    /// The number of edits, which guards each update.
    pub(crate) revision: u64,
}

impl Release {
    /// Returns the title, or the tag if there is none.
    pub(crate) fn display_title(&self) -> &str {
        match self.title.is_empty() {
            true => &self.tag,
            false => &self.title,
        }
    }

    /// Returns the path of one of the release's pages: `tag`, `edit`, `delete` or `download`.
    pub(crate) fn path(&self, repository: &Repository, page: &str) -> String {
        let (name, tag) = (repository.full_name(), encode_path(&self.tag));
        format!("/{name}/releases/{page}/{tag}")
    }

    /// Returns the path of the source archive with this extension.
    pub(crate) fn archive_path(&self, repository: &Repository, extension: &str) -> String {
        let (name, tag) = (repository.full_name(), encode_path(&self.tag));
        format!("/{name}/archive/{tag}.{extension}")
    }
}

/// The releases of one repository that a viewer may see.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scope {
    pub(crate) repository: RepositoryKey,
    pub(crate) with_drafts: bool,
}

/// A way to name one release.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Selector<'a> {
    Id(i64),
    Tag(&'a str),
    /// The most recently published release that is not a pre-release.
    Latest,
}

impl Scope {
    fn select(self) -> SqlBuilder {
        let mut query = SqlBuilder::new(sql!(
            "SELECT id, tag, target, tag_message, title, notes, is_draft, is_prerelease, \
             author_id, created, published, revision FROM releases WHERE repository_id = $1",
            self.repository
        ));
        if !self.with_drafts {
            query.push(sql!("AND is_draft = 0"));
        }
        query
    }
}

impl ReleaseStore {
    /// Finds a release.
    pub(crate) async fn find(
        &self,
        scope: Scope,
        selector: Selector<'_>,
    ) -> Result<Option<Release>, DbError> {
        let condition: Statement = match selector {
            Selector::Id(id) => sql!("AND id = $1", id),
            Selector::Tag(tag) if tag.contains('\0') => return Ok(None),
            Selector::Tag(tag) => sql!("AND tag = $1", tag),
            Selector::Latest => sql!(
                "AND is_draft = 0 AND is_prerelease = 0 ORDER BY published DESC, id DESC LIMIT 1"
            ),
        };
        let query = scope.select().push(condition).build();
        self.db.fetch_optional(query).await
    }

    /// Finds a release that must exist.
    pub(crate) async fn get(
        &self,
        scope: Scope,
        selector: Selector<'_>,
    ) -> Result<Release, ReleaseError> {
        let found = self.find(scope, selector).await?;
        found.ok_or(ReleaseError::NotFound)
    }

    /// Lists releases: drafts first, then the most recently published.
    pub(crate) async fn list(
        &self,
        scope: Scope,
        is_draft: Option<bool>,
        is_prerelease: Option<bool>,
        slice: Slice,
    ) -> Result<Page<Release>, DbError> {
        let mut query = scope.select();
        for (column, value) in [("is_draft", is_draft), ("is_prerelease", is_prerelease)] {
            if let Some(value) = value {
                query.push(sql!(format!("AND {column} = $1"), value));
            }
        }
        query.push(sql!("ORDER BY is_draft DESC, published DESC, id DESC"));
        self.db.fetch_page(query.build(), slice).await
    }
}
