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
    pub struct ReleaseId;
}

/// A release. It names its tag, so it follows the tag when that is moved.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Release {
    /// Its id.
    pub id: ReleaseId,
    /// Its tag or its [placeholder](Self::placeholder): the unique name in its addresses.
    pub(crate) tag: String,
    /// The branch or commit at which publishing creates the tag if it is missing.
    pub target: String,
    /// The message of that tag; empty for a lightweight tag.
    pub(crate) tag_message: String,
    /// Its title; may be empty.
    pub title: String,
    /// Its notes in Markdown.
    pub notes: String,
    /// Whether only writers see it.
    pub is_draft: bool,
    /// Whether it is marked as not ready for production.
    pub is_prerelease: bool,
    /// The account that created it.
    pub author_id: AccountId,
    pub(crate) created: Timestamp,
    /// The time of publication, or of creation for a draft.
    pub published: Timestamp,
    /// The number of edits, which guards each update.
    pub(crate) revision: u64,
    /// For a draft with a placeholder: the tag that it will get, or empty text if none is chosen.
    pub(crate) pending_tag: Option<String>,
    /// When it was made the latest release, if not by its publication; or [`NEVER_LATEST`].
    pub(crate) promoted_at: Option<Timestamp>,
    /// The time of the tagged commit, as of its last edit.
    pub(crate) committed_at: Option<Timestamp>,
}

/// The value of `promoted_at` for a release that must not be the latest.
pub(crate) const NEVER_LATEST: Timestamp = Timestamp(0);

impl Release {
    /// Returns the name that a draft has in place of a missing tag, or of another release's tag.
    pub(crate) fn placeholder(&self) -> String {
        format!("untagged-{:x}", self.id.0)
    }

    /// Returns the tag that it has or will get. It is empty for a draft without one.
    pub fn tag_name(&self) -> &str {
        match &self.pending_tag {
            Some(tag) if self.is_draft && self.tag == self.placeholder() => tag,
            _ => &self.tag,
        }
    }

    /// Returns the time after which commits belong to the next release: that of the tagged commit
    /// if it is known, and otherwise that of the publication.
    pub fn created_at(&self) -> Timestamp {
        self.committed_at.unwrap_or(self.published)
    }

    /// Returns the title, or the tag if there is none.
    pub(crate) fn display_title(&self) -> &str {
        match self.title.is_empty() {
            true => &self.tag,
            false => &self.title,
        }
    }

    /// Returns the path of one of the release's pages: `tag`, `edit`, `delete` or `download`.
    pub fn path(&self, repository: &Repository, page: &str) -> String {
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
pub struct Scope {
    pub(crate) repository: RepositoryKey,
    pub(crate) with_drafts: bool,
}

/// A way to name one release.
#[derive(Clone, Copy, Debug)]
pub enum Selector<'a> {
    /// By its id.
    Id(i64),
    /// By the name in its addresses, which for a published release is its tag.
    Tag(&'a str),
    /// The published release of a tag, or else the first draft for it.
    TagName(&'a str),
    /// The most recently published or promoted release that is not a pre-release.
    Latest,
}

/// An order of releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// By [`Release::created_at`].
    Created,
    /// By title.
    Name,
}

impl Scope {
    fn select(self) -> SqlBuilder {
        let mut query = SqlBuilder::new(sql!(
            "SELECT id, tag, target, tag_message, title, notes, is_draft, is_prerelease, \
             author_id, created, published, revision, pending_tag, promoted_at, committed_at \
             FROM releases WHERE repository_id = $1",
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
    #[boxed::future]
    pub async fn find(
        &self,
        scope: Scope,
        selector: Selector<'_>,
    ) -> Result<Option<Release>, DbError> {
        let condition: Statement = match selector {
            Selector::Id(id) => sql!("AND id = $1", id),
            Selector::Tag(tag) | Selector::TagName(tag) if tag.contains('\0') => return Ok(None),
            Selector::Tag(tag) => sql!("AND tag = $1", tag),
            Selector::TagName(tag) => sql!(
                "AND (tag = $1 OR (is_draft = 1 AND pending_tag = $1)) ORDER BY is_draft, id LIMIT 1",
                tag
            ),
            Selector::Latest => sql!(
                "AND is_draft = 0 AND is_prerelease = 0 AND (promoted_at IS NULL OR promoted_at <> $1) \
                 ORDER BY coalesce(promoted_at, published) DESC, id DESC LIMIT 1",
                NEVER_LATEST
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

    /// Lists releases in an order.
    #[boxed::future]
    pub async fn list_by(
        &self,
        scope: Scope,
        order: Order,
        is_ascending: bool,
        slice: Slice,
    ) -> Result<Page<Release>, DbError> {
        let key = match order {
            Order::Created => "coalesce(committed_at, published)",
            Order::Name => "title",
        };
        let direction = if is_ascending { "ASC" } else { "DESC" };
        let order = format!("ORDER BY {key} {direction}, published {direction}, id {direction}");
        self.db
            .fetch_page(scope.select().push(sql!(order)).build(), slice)
            .await
    }

    /// Lists releases: drafts first, then the most recently published.
    #[boxed::future]
    pub async fn list(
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
