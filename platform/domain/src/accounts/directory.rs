//! Searching users and organisations together.

use platform_db::{DbError, SqlBuilder, sql};

use crate::accounts::{Accounts, USER_COLUMNS, USER_IS_LISTED, User, read_user};
use crate::permissions::visible_accounts;
use crate::search::contains;
use crate::{AccountId, Page, Slice, Viewer};

use super::list::{UserFilter, UserSort};

/// A filter on active users and organisations. The default matches all.
#[derive(Clone, Debug, Default)]
pub struct DirectoryFilter {
    /// Texts that must all be in the name or the full name.
    pub words: Vec<String>,
    /// Whether the name is not searched.
    pub skips_name: bool,
    /// Whether the full name is not searched.
    pub skips_full_name: bool,
    /// Only organisations, or only users.
    pub is_organization: Option<bool>,
    /// Only these accounts.
    pub ids: Option<Vec<AccountId>>,
    /// Only accounts with a greater id.
    pub after: Option<AccountId>,
    /// The order of the list.
    pub sort: UserSort,
    /// Whether to reverse the order.
    pub is_descending: bool,
}

impl Accounts {
    /// Lists the matching users and organisations that the viewer may see.
    #[boxed::future]
    pub async fn directory(
        &self,
        viewer: &Viewer,
        filter: &DirectoryFilter,
        slice: Slice,
    ) -> Result<Page<User>, DbError> {
        let from = format!("FROM users u WHERE u.is_deleted = 0 AND {USER_IS_LISTED} AND");
        let mut from = SqlBuilder::new(sql!(from));
        from.push(visible_accounts(viewer));
        for word in &filter.words {
            from.push(sql!("AND (1 = 0"));
            if !filter.skips_name {
                from.push(sql!("OR")).push(contains("u.name_key", word));
            }
            if !filter.skips_full_name {
                from.push(sql!("OR")).push(contains("u.full_name", word));
            }
            from.push(sql!(")"));
        }
        if let Some(is_organization) = filter.is_organization {
            from.push(sql!("AND u.is_organization = $1", is_organization));
        }
        if let Some(ids) = &filter.ids {
            from.push_in("AND u.id", ids);
        }
        if let Some(after) = filter.after {
            from.push(sql!("AND u.id > $1", after));
        }
        let from = from.build();
        let sorting = UserFilter {
            sort: filter.sort,
            is_descending: filter.is_descending,
            ..UserFilter::default()
        };
        let order = format!("ORDER BY {} LIMIT $1 OFFSET $2", sorting.order());
        let query = SqlBuilder::new(sql!(format!("SELECT {USER_COLUMNS}")))
            .push(from.clone())
            .push(sql!(order, slice.limit, slice.offset))
            .build();
        let mut rows = self.db.query(&query.sql, query.params).await?;
        let items = rows.iter_mut().map(read_user).collect::<Result<_, _>>()?;
        let count = SqlBuilder::new(sql!("SELECT count(*)")).push(from).build();
        let total = match slice.total_if_last(rows.len()) {
            Some(total) => total,
            None => self.db.fetch_one(count).await?,
        };
        Ok(Page { items, total })
    }
}
