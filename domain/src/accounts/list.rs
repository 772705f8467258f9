//! Listing accounts and finding them by email address.

use std::collections::{BTreeSet, HashMap};

use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::accounts::{Accounts, USER_COLUMNS, USER_IS_LISTED, User, read_user};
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
}

impl Accounts {
    /// Lists the matching accounts that the viewer may see, by name. Administrators also see
    /// deactivated ones.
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
        self.page(condition.build(), slice).await
    }

    /// Lists all accounts by name, for an operator.
    pub async fn list_all(&self, slice: Slice) -> Result<Page<User>, DbError> {
        self.page(sql!("1 = 1"), slice).await
    }

    /// Finds the accounts with these email addresses, or placeholder addresses, that the viewer may
    /// see. The map's keys are the addresses in lower case.
    pub async fn by_emails<'a>(
        &self,
        viewer: &Viewer,
        emails: impl IntoIterator<Item = &'a str>,
    ) -> Result<HashMap<String, User>, DbError> {
        let emails = emails.into_iter().filter(|email| is_storable(email));
        let keys = Vec::from_iter(emails.map(str::to_lowercase).collect::<BTreeSet<_>>());
        let mut found = HashMap::new();
        for keys in keys.chunks(EMAILS_PER_QUERY) {
            let names = keys
                .iter()
                .filter_map(|key| key.strip_suffix(NO_REPLY_SUFFIX));
            let query = select(USER_COLUMNS, visible_accounts(viewer))
                .push_in(&format!("AND {USER_IS_LISTED} AND (u.email_key"), keys)
                .push_in("OR u.name_key", names)
                .push(sql!(")"))
                .build();
            for user in self.fetch(query).await? {
                let placeholder = format!("{}{NO_REPLY_SUFFIX}", user.name);
                for key in [user.email.to_lowercase(), placeholder.to_lowercase()] {
                    if keys.contains(&key) {
                        found.insert(key, user.clone());
                    }
                }
            }
        }
        Ok(found)
    }

    async fn page(&self, condition: Statement, slice: Slice) -> Result<Page<User>, DbError> {
        let count = select("count(*)", condition.clone()).build();
        let order = sql!(
            "ORDER BY u.name_key LIMIT $1 OFFSET $2",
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

/// Returns whether text can be an account's address, and so is safe as a parameter.
fn is_storable(email: &str) -> bool {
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
