//! One account's rows of the `access` table, read together with a repository or an owner.

use platform_db::{Columns, DbError, Statement, sql};

use crate::permissions::Rights;
use crate::tokens::TokenSecret;
use crate::{AccountId, Viewer};

/// The rights that one account was granted. They count for that account only, so a resource that was
/// loaded for one viewer never authorises another. The default grants nothing to anyone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grant {
    account: Option<AccountId>,
    rights: Rights,
}

impl Grant {
    /// Creates a grant. One that is not read from the database is for work of the server itself.
    pub fn new(account: AccountId, rights: Rights) -> Self {
        Self {
            account: Some(account),
            rights,
        }
    }

    /// Returns the rights if they were loaded for this account, and otherwise none.
    pub fn rights_of(self, account: AccountId) -> Rights {
        self.rights.only_if(self.is_of(account))
    }

    pub(crate) fn is_of(self, account: AccountId) -> bool {
        self.account == Some(account)
    }

    /// Returns the account that has `right` without owning the resource.
    pub(crate) fn delegate(self, right: Rights) -> Option<AccountId> {
        let is_delegated = self.rights.contains(right) && !self.rights.contains(Rights::OWN);
        self.account.filter(|_| is_delegated)
    }

    /// Reads the columns of [`Subject::grant_columns`].
    pub(crate) fn read(row: &mut Columns) -> Result<Self, DbError> {
        let account = row.optional_integer()?.map(AccountId);
        let rights = row.parsed(|list| {
            let rows = list.split(',').map(|bits| bits.parse().ok().map(Rights));
            rows.collect::<Option<Rights>>()
        })?;
        Ok(Self { account, rights })
    }
}

/// The account for which a query loads the [`Grant`].
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// No account.
    Nobody,
    /// This account.
    Account(AccountId),
    /// The holder of a token, which may be verified while the query runs.
    Token(&'a TokenSecret),
}

impl From<&Viewer> for Subject<'_> {
    fn from(viewer: &Viewer) -> Self {
        (viewer.user()).map_or(Self::Nobody, |user| Self::Account(user.id))
    }
}

impl Subject<'_> {
    /// Returns two select columns, after a comma, with the grant on the repository with the id
    /// `repository` of the owner `u`. The id 0 selects the grant on the owner itself.
    pub(crate) fn grant_columns(self, repository: &str) -> Statement {
        let columns = |account: &str| {
            format!(
                ", {account}, (SELECT COALESCE(string_agg(CAST(a.rights AS TEXT), ','), '0') \
                 FROM access a WHERE a.account_id = {account} AND a.owner_id = u.id \
                 AND a.repository_id IN (0, {repository}))"
            )
        };
        match self {
            Self::Nobody => sql!(", CAST(NULL AS BIGINT), '0'"),
            Self::Account(id) => sql!(columns("CAST($1 AS BIGINT)"), id),
            Self::Token(secret) => sql!(
                columns("(SELECT t.user_id FROM tokens t WHERE t.hash = $1)"),
                secret.hash()
            ),
        }
    }
}
