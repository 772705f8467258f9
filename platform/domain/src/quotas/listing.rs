//! Listing all repositories with their sizes, for administrators.

use platform_db::{DbError, SqlBuilder, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::quotas::Quotas;
use crate::search::contains;
use crate::{AccountId, Page, Slice};

/// A repository with its last measured size.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct SizedRepository {
    /// The owner's name.
    pub owner: String,
    /// Its name.
    pub name: String,
    /// Whether anonymous clients are excluded.
    pub is_private: bool,
    /// Whether all signed-in users may read it nevertheless.
    pub is_internal: bool,
    /// When it was archived, if it is.
    pub archived: Option<Timestamp>,
    /// When it was last pushed to, or else created.
    pub changed: Timestamp,
    /// The bytes of its packs; `None` until it is measured.
    pub git_bytes: Option<u64>,
    /// The same plus its LFS objects.
    pub total_bytes: Option<u64>,
}

impl Quotas {
    /// Lists repositories whose `owner/name` contains `text`, whatever their visibility. The order is
    /// by name, or by size, which leaves out those that are not measured yet.
    #[boxed::future]
    pub async fn list_repositories(
        &self,
        text: &str,
        owner: Option<AccountId>,
        by_size: bool,
        slice: Slice,
    ) -> Result<Page<SizedRepository>, DbError> {
        let (join, order) = match by_size {
            true => ("JOIN", "s.total_bytes DESC, s.repository_id DESC"),
            false => ("LEFT JOIN", "u.name_key, r.name_key"),
        };
        let mut select = SqlBuilder::new(sql!(format!(
            "SELECT u.name AS owner, r.name, r.is_private, r.is_internal, r.archived, \
             coalesce(r.pushed, r.created) AS changed, s.git_bytes, s.total_bytes \
             FROM repositories r JOIN users u ON u.id = r.owner_id \
             {join} repository_sizes s ON s.repository_id = r.id WHERE r.state || '' = 'active'"
        )));
        if let Some(owner) = owner {
            select.push(sql!("AND r.owner_id = $1", owner));
        }
        if !text.is_empty() {
            select
                .push(sql!("AND"))
                .push(contains("u.name_key || '/' || r.name_key", text));
        }
        select.push(sql!(format!("ORDER BY {order}")));
        self.db.fetch_page(select.build(), slice).await
    }
}
