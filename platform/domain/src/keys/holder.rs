use platform_db::{Columns, DbError};

use crate::accounts::{USER_COLUMNS, read_user};
use crate::allow_lists::{Origin, revision_column};
use crate::keys::key::{KEY_COLUMNS, read_key};
use crate::keys::{Key, KeyOwner, Keys};
use crate::{AccountId, KeyId, RepositoryKey, User};

/// Whom a key stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Holder {
    /// An account.
    Account {
        /// Whose.
        user: Box<User>,
        /// The key.
        key: Box<Key>,
    },
    /// One repository.
    Repository(DeployKey),
}

/// A key that stands for one repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeployKey {
    /// Its id.
    pub id: KeyId,
    /// Which.
    pub repository: RepositoryKey,
    /// Whether it may only fetch.
    pub read_only: bool,
    /// Who added it, and is named by what is pushed with it.
    pub by: AccountId,
    /// Where its holder acts from, as far as IP allow lists are concerned.
    pub origin: Origin,
}

/// The columns of table `keys` (as `k`) that [`read_deploy_key`] reads.
pub(crate) const DEPLOY_COLUMNS: &str = concat!(
    "k.id, k.repository_id, k.read_only, k.user_id, ",
    revision_column!()
);

pub(crate) fn read_deploy_key(row: &mut Columns) -> Result<DeployKey, DbError> {
    Ok(DeployKey {
        id: KeyId(row.integer()?),
        repository: RepositoryKey(row.integer()?),
        read_only: row.boolean()?,
        by: AccountId(row.integer()?),
        origin: Origin::read(row)?,
    })
}

impl Keys {
    /// Whom the key with this fingerprint stands for. That someone holds it is
    /// for the caller to check. A paused deploy key is found too, so that its client can be told
    /// why [`Forge::present`](crate::Forge::present) refuses it.
    #[boxed::future]
    pub async fn holder(&self, fingerprint: &str) -> Result<Option<Holder>, DbError> {
        let sql = format!(
            "SELECT {USER_COLUMNS}, {KEY_COLUMNS} FROM keys k JOIN users u ON u.id = k.user_id \
             WHERE k.fingerprint = $1 AND (u.is_active = 1 OR k.repository_id IS NOT NULL)"
        );
        let rows = self.db.query(&sql, [fingerprint.into()]).await?;
        let Some(mut row) = rows.into_iter().next() else {
            return Ok(None);
        };
        let user = read_user(&mut row)?;
        let key = read_key(&mut row)?;
        self.last_used.note(key.id, key.last_used, self.db.now());
        Ok(Some(match key.owner {
            KeyOwner::Account(_) => Holder::Account {
                user: Box::new(user),
                key: Box::new(key),
            },
            KeyOwner::Repository { repository, by } => Holder::Repository(DeployKey {
                id: key.id,
                repository,
                read_only: key.read_only,
                by,
                origin: user.origin,
            }),
        }))
    }
}
