//! Releases together with what is shown beside them.

use std::collections::{BTreeSet, HashMap};

use domain::accounts::{OWNER_COLUMNS, Owner, USER_IS_AUTHOR, read_owner};
use domain::permissions::visible_accounts;
use domain::{AccountId, DbError, User, Viewer};
use platform_db::{SqlBuilder, sql};
use runtime::Timestamp;

use crate::asset::Asset;
use crate::release::Release;
use crate::store::ReleaseStore;

/// A release with its author and its assets.
#[derive(Debug)]
pub(crate) struct Details {
    pub(crate) release: Release,
    /// `None` if the account was deleted or is hidden from the viewer.
    pub(crate) author: Option<Owner>,
    pub(crate) assets: Vec<Asset>,
}

/// Returns the placeholder that Gitea's API has for a missing account.
pub(crate) fn ghost() -> Owner {
    Owner::from(&User::new(AccountId(-1), "Ghost".to_owned(), Timestamp(0)))
}

impl ReleaseStore {
    /// Loads those of some authors and uploaders whom the viewer may see.
    #[boxed::future]
    pub async fn authors(
        &self,
        viewer: &Viewer,
        ids: BTreeSet<AccountId>,
    ) -> Result<HashMap<AccountId, Owner>, DbError> {
        let select = format!("SELECT {OWNER_COLUMNS} FROM users u WHERE {USER_IS_AUTHOR} AND");
        let query = SqlBuilder::new(sql!(select))
            .push(visible_accounts(viewer))
            .push_in("AND u.id", ids)
            .build();
        let mut authors = HashMap::new();
        for mut row in self.db.query(&query.sql, query.params).await? {
            let author = read_owner(&mut row)?;
            authors.insert(author.id, author);
        }
        Ok(authors)
    }

    /// Loads the authors and assets of releases.
    pub(crate) async fn details(
        &self,
        viewer: &Viewer,
        releases: Vec<Release>,
    ) -> Result<Vec<Details>, DbError> {
        let ids = releases.iter().map(|release| release.author_id).collect();
        let authors = self.authors(viewer, ids).await?;
        let mut assets: HashMap<_, Vec<Asset>> = HashMap::new();
        for asset in self.assets(&releases).await? {
            assets.entry(asset.release_id).or_default().push(asset);
        }
        let details = releases.into_iter().map(|release| Details {
            author: authors.get(&release.author_id).cloned(),
            assets: assets.remove(&release.id).unwrap_or_default(),
            release,
        });
        Ok(details.collect())
    }
}
