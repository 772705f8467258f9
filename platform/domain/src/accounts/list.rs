//! Listing accounts and finding them by email address.

use std::collections::{BTreeSet, HashMap};

use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::accounts::{Accounts, USER_COLUMNS, USER_IS_LISTED, User, Visibility, read_user};
use crate::limits::{EMAIL, EMAILS_PER_QUERY};
use crate::permissions::visible_accounts;
use crate::search::contains;
use crate::{AccountId, Page, Slice, Viewer};

/// The end of the placeholder address that stands for an account's private one, as in Gitea.
pub const NO_REPLY_SUFFIX: &str = "@noreply.localhost";

/// A filter on accounts. The default matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct UserFilter<'a> {
    /// Text in the name or full name. An administrator also finds a whole email address.
    pub text: &'a str,
    /// Only the account with this id.
    pub id: Option<AccountId>,
    /// Only accounts with this [`User::login_name`].
    pub login_name: Option<&'a str>,
    /// Only accounts that may, or may not, sign in.
    pub is_active: Option<bool>,
    /// Only site administrators, or only other accounts.
    pub is_admin: Option<bool>,
    /// Only restricted accounts, or only other accounts.
    pub is_restricted: Option<bool>,
    /// Only accounts with, or without, two-factor sign-in.
    pub has_two_factor: Option<bool>,
    /// Only accounts with this audience.
    pub visibility: Option<Visibility>,
    /// The order of the list.
    pub sort: UserSort,
    /// Whether to reverse the order.
    pub is_descending: bool,
}

/// The order of a list of accounts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UserSort {
    /// By name.
    #[default]
    Name,
    /// By the time of creation.
    Created,
    /// By the time of the last change.
    Updated,
    /// By id.
    Id,
}

impl UserFilter<'_> {
    pub(super) fn order(&self) -> String {
        let direction = if self.is_descending { "DESC" } else { "ASC" };
        match self.sort {
            UserSort::Name => format!("u.name_key {direction}"),
            UserSort::Created => format!("u.created {direction}, u.id {direction}"),
            UserSort::Updated => format!("u.updated {direction}, u.id {direction}"),
            UserSort::Id => format!("u.id {direction}"),
        }
    }
}

impl Accounts {
    /// Lists the matching accounts that the viewer may see. Administrators also see deactivated
    /// ones.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        filter: UserFilter<'_>,
        slice: Slice,
    ) -> Result<Page<User>, DbError> {
        let is_admin = viewer.user().is_some_and(|user| user.is_admin);
        let mut condition = SqlBuilder::new(visible_accounts(viewer));
        if !is_admin {
            condition.push(sql!(format!("AND {USER_IS_LISTED}")));
        }
        if let Some(id) = filter.id {
            condition.push(sql!("AND u.id = $1", id));
        }
        if let Some(name) = filter.login_name {
            condition.push(match is_storable(name) {
                true => sql!("AND u.login_name = $1", name),
                false => sql!("AND 1 = 0"),
            });
        }
        for (column, wanted) in [
            ("is_active", filter.is_active),
            ("is_admin", filter.is_admin),
            ("is_restricted", filter.is_restricted),
        ] {
            if let Some(wanted) = wanted {
                condition.push(sql!(format!("AND u.{column} = $1"), wanted));
            }
        }
        if let Some(wanted) = filter.has_two_factor {
            let count = "AND (SELECT count(*) FROM two_factor f WHERE f.user_id = u.id) = $1";
            condition.push(sql!(count, wanted));
        }
        if let Some(visibility) = filter.visibility {
            condition.push(sql!("AND u.visibility = $1", visibility));
        }
        if !filter.text.is_empty() {
            condition
                .push(sql!("AND ("))
                .push(contains("u.name_key", filter.text));
            condition
                .push(sql!("OR"))
                .push(contains("u.full_name", filter.text));
            if is_admin && is_storable(filter.text) {
                condition.push(sql!("OR u.email_key = $1", filter.text.to_lowercase()));
            }
            condition.push(sql!(")"));
        }
        self.page(condition.build(), &filter.order(), slice).await
    }

    /// Lists all accounts by name, for an operator.
    #[boxed::future]
    pub async fn list_all(&self, slice: Slice) -> Result<Page<User>, DbError> {
        self.page(sql!("1 = 1"), "u.name_key", slice).await
    }

    /// Finds the accounts with these verified or placeholder addresses that the viewer may
    /// see. The map's keys are the addresses in lower case.
    pub async fn by_emails<'a>(
        &self,
        viewer: &Viewer,
        emails: impl IntoIterator<Item = &'a str>,
    ) -> Result<HashMap<String, User>, DbError> {
        let emails = emails
            .into_iter()
            .filter(|email| email.contains('@') && is_storable(email));
        let keys = Vec::from_iter(emails.map(str::to_lowercase).collect::<BTreeSet<_>>());
        let mut found = HashMap::new();
        for keys in keys.chunks(EMAILS_PER_QUERY) {
            let query = by_keys(viewer, keys);
            for mut row in self.db.query(&query.sql, query.params).await? {
                let (user, key) = (read_user(&mut row)?, row.text()?);
                match key.contains('@') {
                    true => found.insert(key, user),
                    false => found.insert(key + NO_REPLY_SUFFIX, user),
                };
            }
        }
        Ok(found)
    }

    async fn page(
        &self,
        condition: Statement,
        order: &str,
        slice: Slice,
    ) -> Result<Page<User>, DbError> {
        let count = select("count(*)", condition.clone()).build();
        let order = sql!(
            format!("ORDER BY {order} LIMIT $1 OFFSET $2"),
            slice.limit,
            slice.offset
        );
        let query = select(USER_COLUMNS, condition).push(order).build();
        let (total, items) = tokio::try_join!(self.db.fetch_one(count), self.fetch(query))?;
        Ok(Page { items, total })
    }

    async fn fetch(&self, query: Statement) -> Result<Vec<User>, DbError> {
        let mut rows = self.db.query(&query.sql, query.params).await?;
        rows.iter_mut().map(read_user).collect()
    }
}

fn select(columns: &str, condition: Statement) -> SqlBuilder {
    let select = format!(
        "SELECT {columns} FROM users u WHERE u.is_deleted = 0 AND u.is_organization + 0 = 0 AND"
    );
    let mut query = SqlBuilder::new(sql!(select));
    query.push(condition);
    query
}

/// Returns a query for users, each with the address or the present or former name that matched.
fn by_keys(viewer: &Viewer, keys: &[String]) -> Statement {
    let names = keys
        .iter()
        .filter_map(|key| key.strip_suffix(NO_REPLY_SUFFIX));
    SqlBuilder::new(sql!(format!("SELECT {USER_COLUMNS}, k.matched FROM (")))
        .push_in(
            "SELECT id, email_key AS matched FROM users WHERE email_key",
            keys,
        )
        .push(sql!("UNION ALL SELECT user_id, email_key FROM user_emails"))
        .push_in("WHERE is_verified = 1 AND email_key", keys)
        .push(sql!("UNION ALL SELECT id, name_key FROM users"))
        .push_in("WHERE name_key", names.clone())
        .push(sql!(
            "UNION ALL SELECT user_id, name_key FROM user_redirects"
        ))
        .push_in("WHERE name_key", names)
        .push(sql!(
            ") AS k CROSS JOIN users u WHERE u.id = k.id AND u.is_active = 1 AND"
        ))
        .push(visible_accounts(viewer))
        .build()
}

/// Returns whether text can be an account's address, and so is safe as a parameter.
pub(super) fn is_storable(email: &str) -> bool {
    email.len() <= EMAIL && !email.chars().any(char::is_control)
}

#[cfg(test)]
mod tests {
    use crate::Viewer;
    use crate::accounts::{AccountEdit, Visibility};
    use crate::testing::{forge, user};

    #[tokio::test]
    async fn addresses_find_only_visible_accounts() {
        let forge = forge().await;
        let (alice, bob) = (user(&forge, "Alice").await, user(&forge, "bob").await);
        let hide = AccountEdit {
            visibility: Some(Visibility::Limited),
            ..AccountEdit::default()
        };
        forge.accounts.edit(&bob, hide).await.unwrap();
        let unknown: Vec<_> = (0..2500)
            .map(|number| format!("b{number}@example.org"))
            .collect();
        let known = [
            "ALICE@example.org",
            "alice@noreply.localhost",
            "bob@example.org",
            "\0",
        ];
        let emails = || unknown.iter().map(String::as_str).chain(known);
        let found = forge
            .accounts
            .by_emails(&Viewer::Anonymous, emails())
            .await
            .unwrap();
        assert_eq!(found.len(), 2);
        assert_eq!(found["alice@example.org"], alice);
        assert_eq!(found["alice@noreply.localhost"], alice);
        let found = forge
            .accounts
            .by_emails(&Viewer::with_password(alice), emails())
            .await;
        assert_eq!(found.unwrap()["bob@example.org"].id, bob.id);
    }
}
