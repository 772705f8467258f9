//! The accounts that issues name.

use std::collections::HashMap;
use std::sync::Arc;

use domain::accounts::{OWNER_COLUMNS, Owner, USER_IS_AUTHOR, Visibility, read_owner};
use domain::permissions::{Reason, may_see_account};
use domain::{AccountId, Action, DbError, Page, Repository, Slice, User, Viewer};
use platform_db::{Statement, sql};
use runtime::Timestamp;
use tokio::sync::Mutex;

use crate::access::{authorize_any, is_granted, is_insider, is_reader};
use crate::error::Result;
use crate::limits::IDS_PER_QUERY;
use crate::query::{concat, distinct, exists, is_in};
use crate::{Kind, Tracker, TrackerError};

/// Returns the placeholder for a deleted account, as Gitea has it.
pub fn ghost() -> Owner {
    Owner::from(&User::new(AccountId(-1), "Ghost".to_owned(), Timestamp(0)))
}

/// Accounts by id.
#[derive(Clone, Debug, Default)]
pub struct Accounts(HashMap<AccountId, Owner>);

impl Accounts {
    /// Returns an account, or the [`ghost`] if it was deleted.
    pub fn get(&self, id: AccountId) -> Owner {
        self.0.get(&id).cloned().unwrap_or_else(ghost)
    }

    /// Returns those of some accounts that exist, in the same order.
    pub(crate) fn existing(&self, ids: &[AccountId]) -> Vec<Owner> {
        ids.iter()
            .filter_map(|id| self.0.get(id).cloned())
            .collect()
    }
}

/// The accounts that one request has loaded so far.
pub(crate) type KnownAccounts = Mutex<HashMap<AccountId, Owner>>;

/// Returns a query for the ids of the users `u` who can be assigned.
pub(crate) fn select_assignable(repository: &Repository, kind: Kind) -> Statement {
    concat([
        sql!("SELECT u.id FROM users u WHERE u.is_active = 1 AND"),
        is_granted(repository, kind),
    ])
}

impl Tracker {
    /// Returns a tracker that loads each account only once. It must not outlive the request.
    #[must_use]
    pub fn remembering_accounts(&self) -> Self {
        Self {
            known_accounts: Some(Arc::default()),
            ..self.clone()
        }
    }

    /// Loads accounts. Of one that is not public, readers learn the name but not the profile.
    pub async fn accounts(
        &self,
        ids: impl IntoIterator<Item = AccountId>,
    ) -> Result<Accounts, DbError> {
        let mut ids = distinct(ids);
        // The lock is held during the query, so that the concurrent parts of a page do not load the same accounts.
        let mut known = match &self.known_accounts {
            Some(known) if !ids.is_empty() => Some(known.lock().await),
            _ => None,
        };
        let recalled = ids
            .iter()
            .filter_map(|id| Some((*id, known.as_ref()?.get(id)?.clone())));
        let mut accounts: HashMap<_, _> = recalled.collect();
        ids.retain(|id| !accounts.contains_key(id));
        for ids in ids.chunks(IDS_PER_QUERY) {
            let select =
                format!("SELECT {OWNER_COLUMNS} FROM users u WHERE {USER_IS_AUTHOR} AND u.id");
            let query = is_in(sql!(select), ids);
            for mut row in self.db.query(&query.sql, query.params).await? {
                let mut owner = read_owner(&mut row)?;
                if owner.visibility != Visibility::Public {
                    let Owner {
                        full_name,
                        description,
                        website,
                        location,
                        social,
                        ..
                    } = &mut owner;
                    [full_name, description, website, location]
                        .into_iter()
                        .for_each(String::clear);
                    *social = Default::default();
                }
                if let Some(known) = &mut known {
                    known.insert(owner.id, owner.clone());
                }
                accounts.insert(owner.id, owner);
            }
        }
        Ok(Accounts(accounts))
    }

    /// Lists by name the users `u` whose ids a query selects.
    pub(crate) async fn page_of_users(
        &self,
        ids: Statement,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let query = concat([ids, sql!("ORDER BY u.name_key")]);
        let Page { items, total } = self.db.fetch_page::<AccountId>(query, slice).await?;
        let items = self.accounts(items.clone()).await?.existing(&items);
        Ok(Page { items, total })
    }

    /// Lists the users who can be assigned: the owner, and those who were granted access.
    #[boxed::future]
    pub async fn assignable(
        &self,
        repository: &Repository,
        kind: Kind,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        self.page_of_users(select_assignable(repository, kind), slice)
            .await
    }

    /// Checks that the viewer may learn who can be assigned: an insider, or a job that may assign.
    pub fn authorize_assignable(viewer: &Viewer, repository: &Repository) -> Result<()> {
        authorize_any(viewer, repository, Action::Read)?;
        match viewer.user().ok_or(TrackerError::SignIn)?.job {
            Some(_) => authorize_any(viewer, repository, Action::Write),
            None if is_insider(viewer, repository) => Ok(()),
            None => Err(TrackerError::Forbidden(Reason::NotPermitted)),
        }
    }

    /// Lists the users who can be assigned to issues or to pull requests, if the viewer may know them.
    #[boxed::future]
    pub async fn visible_assignable(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<Owner>> {
        let ids = Self::select_visible_assignable(viewer, repository)?;
        Ok(self.page_of_users(ids, slice).await?)
    }

    /// Returns a query for the ids of the users that [`Self::visible_assignable`] lists.
    pub fn select_visible_assignable(
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Statement> {
        Self::authorize_assignable(viewer, repository)?;
        let [issues, pulls] = Kind::ALL.map(|kind| is_granted(repository, kind));
        let select = sql!("SELECT u.id FROM users u WHERE u.is_active = 1 AND (");
        Ok(concat([select, issues, sql!("OR"), pulls, sql!(")")]))
    }

    /// Finds a user whom the viewer may see, or for an insider one who can be assigned in the repository.
    #[boxed::future]
    pub async fn find_user(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        name: &str,
    ) -> Result<Option<AccountId>, DbError> {
        let accounts = &self.state.forge.accounts;
        let Some(user) = accounts.by_name_even_disabled(name).await? else {
            return Ok(None);
        };
        let mut is_known = may_see_account(viewer, &(&user).into());
        if let Some(repository) = repository.filter(|it| is_insider(viewer, it)) {
            for kind in Kind::ALL {
                is_known = is_known || self.is_assignable(repository, kind, user.id).await?;
            }
        }
        Ok(is_known.then_some(user.id))
    }

    /// Returns whether an account can be assigned.
    #[boxed::future]
    pub async fn is_assignable(
        &self,
        repository: &Repository,
        kind: Kind,
        account: AccountId,
    ) -> Result<bool, DbError> {
        let query = concat([
            select_assignable(repository, kind),
            sql!("AND u.id = $1", account),
        ]);
        exists(&self.db, query).await
    }

    /// Returns those of some accounts that may read a repository's issues or pull requests.
    #[boxed::future]
    pub async fn readers_among(
        &self,
        repository: &Repository,
        kind: Kind,
        accounts: &[AccountId],
    ) -> Result<Vec<AccountId>, DbError> {
        let mut readers = Vec::new();
        for accounts in accounts.chunks(IDS_PER_QUERY) {
            let select = is_in(sql!("SELECT u.id FROM users u WHERE u.id"), accounts);
            let query = concat([select, sql!("AND"), is_reader(repository, kind)]);
            readers.extend(self.db.fetch_all::<AccountId>(query).await?);
        }
        Ok(readers)
    }
}
