//! One account's rows of the `access` table, read together with a repository or an owner.

use platform_db::{Columns, DbError, Statement, sql};

use crate::permissions::Rights;
use crate::tokens::TokenSecret;
use crate::{AccountId, Viewer};

/// The SQL condition that the row `a` of `access` is in effect. A row is withheld while its owner or
/// the site requires two-factor authentication and its account has none.
pub const ACCESS_IN_EFFECT: &str = "(NOT EXISTS (SELECT 1 FROM two_factor_requirements tfr \
     WHERE tfr.owner_id IN (0, a.owner_id)) \
     OR EXISTS (SELECT 1 FROM two_factor tf WHERE tf.user_id = a.account_id) \
     OR EXISTS (SELECT 1 FROM users tfu WHERE tfu.id = a.account_id \
     AND (tfu.is_admin = 1 OR tfu.service_of IS NOT NULL)))";

/// The rights that one account was granted. They count for that account only, so a resource that was
/// loaded for one viewer never authorises another. The default grants nothing to anyone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grant {
    account: Option<AccountId>,
    rights: Rights,
    /// The rights that wait for the account to set up two-factor authentication.
    withheld: Rights,
}

impl Grant {
    /// Creates a grant. One that is not read from the database is for work of the server itself.
    pub fn new(account: AccountId, rights: Rights) -> Self {
        Self {
            account: Some(account),
            rights,
            withheld: Rights::NONE,
        }
    }

    /// Returns the rights if they were loaded for this account, and otherwise none.
    pub fn rights_of(self, account: AccountId) -> Rights {
        self.rights.only_if(self.is_of(account))
    }

    /// Returns whether rights are withheld until the account has two-factor authentication.
    pub fn is_withheld(self) -> bool {
        self.withheld != Rights::NONE
    }

    /// Returns the grant as it will be once the account has two-factor authentication. Never
    /// authorise a request with it.
    #[must_use]
    pub fn with_withheld(self) -> Self {
        Self {
            account: self.account,
            rights: self.rights | self.withheld,
            withheld: Rights::NONE,
        }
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
        row.parsed(|list| {
            let mut grant = Self {
                account,
                ..Self::default()
            };
            for bits in list.split(',') {
                match bits.strip_prefix('-') {
                    Some(bits) => grant.withheld.0 |= bits.parse::<i64>().ok()?,
                    None => grant.rights.0 |= bits.parse::<i64>().ok()?,
                }
            }
            Some(grant)
        })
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
    /// Withheld rights are negated.
    pub(crate) fn grant_columns(self, repository: &str) -> Statement {
        let columns = |account: &str| {
            format!(
                ", {account}, (SELECT COALESCE(string_agg(CAST(CASE WHEN {ACCESS_IN_EFFECT} \
                 THEN a.rights ELSE 0 - a.rights END AS TEXT), ','), '0') \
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
