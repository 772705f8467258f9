use std::collections::HashMap;

use chunking::BlobId;
use platform_db::{Db, DbError, time};
use storage_node_api::blob::Finished;
use storage_node_api::metadata::{ExecuteError, Statement, Value};
use storage_node_api::{OwnerId, Timestamp};

use crate::lfs::objects::among;
use crate::lfs::owners::take_owner;
use crate::lfs::{Lfs, LfsObject, StoreError};
use crate::limits::{LFS_BATCH, LFS_PARTS_READ, LFS_UNFINISHED_FOR};
use crate::{AccountId, Repository, RepositoryKey};

/// An object that an account has begun to send to a repository. The bytes are nobody else's: who
/// sends what is not the object spoils only their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Sending {
    /// To which repository.
    pub repository: RepositoryKey,
    /// Who sends it.
    pub account: AccountId,
    /// The SHA-256 of all of it.
    pub object: BlobId,
}

/// What was kept of objects, by the object and the byte of it with which the part begins. Each part
/// is a blob for [`Lfs::manifest`].
pub type Begun = HashMap<(BlobId, u64), LfsObject>;

impl Sending {
    fn params(&self) -> [Value; 3] {
        let id = self.object.to_string();
        [self.repository.into(), self.account.into(), id.into()]
    }
}

/// Picks the rows of a [`Sending`].
const OF_SENDING: &str = "repository_id = $1 AND account_id = $2 AND oid = $3";

/// Where parts are kept, and where the release before keeps them.
const TABLES: [&str; 2] = [PARTS, "lfs_begun"];
const PARTS: &str = "lfs_parts";

impl Lfs {
    /// What was kept of objects that an account has begun to send to a repository. At most
    /// [`LFS_BATCH`] objects are looked for, and [`LFS_PARTS_READ`] parts.
    pub async fn begun(
        &self,
        repository: RepositoryKey,
        account: AccountId,
        ids: &[BlobId],
    ) -> Result<Begun, DbError> {
        if ids.is_empty() {
            return Ok(Begun::new());
        }
        let mut params = vec![repository.into(), account.into()];
        let wanted = among(&ids[..ids.len().min(LFS_BATCH)], &mut params);
        let sql = format!(
            "SELECT part, size, oid, pos FROM lfs_parts \
             WHERE repository_id = $1 AND account_id = $2 AND {wanted} LIMIT {LFS_PARTS_READ}"
        );
        let rows = self.db.query(&sql, params).await?;
        rows.into_iter()
            .map(|mut row| {
                let part = LfsObject::read(&mut row)?;
                let object = row.parsed(|hex| hex.parse().ok())?;
                let pos = row.parsed_integer(|pos| u64::try_from(pos).ok())?;
                Ok(((object, pos), part))
            })
            .collect()
    }

    /// Keeps the bytes of an object from `pos` on, before all of it has come, in the place of no
    /// more that were kept from there. They must be durable. They are given up when nothing more
    /// of the object came for [`LFS_UNFINISHED_FOR`]. A crash leaves either them or those before.
    pub async fn keep_part(
        &self,
        repository: &Repository,
        sending: &Sending,
        pos: u64,
        content: Finished,
    ) -> Result<(), StoreError> {
        let part = LfsObject {
            id: content.manifest.blob,
            size: content.manifest.length,
        };
        let owner = OwnerId::random(&*self.db.runtime().random);
        self.begin_owner(repository, part.id, owner).await?;
        self.name(repository, content, owner).await?;
        let whole = |number| Value::Integer(i64::try_from(number).unwrap_or(i64::MAX));
        let no_more = format!("{OF_SENDING} AND pos = $4 AND size <= $5");
        let mut params = sending.params().to_vec();
        params.extend([whole(pos), whole(part.size)]);
        let now = time(self.db.now());
        let mut statements = take_owner(repository.key, owner).to_vec();
        statements.extend(drop_parts(&self.db, PARTS, &no_more, &params));
        params.extend([part.id.to_string().into(), owner.to_string().into()]);
        params.extend([Value::Integer(repository.slot().0.into()), now.clone()]);
        statements.push(Statement::new(
            "INSERT INTO lfs_parts \
             (repository_id, account_id, oid, pos, size, part, owner, slot, updated) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            params,
        ));
        let mut params = sending.params().to_vec();
        params.push(now);
        let others = format!("UPDATE lfs_parts SET updated = $4 WHERE {OF_SENDING}");
        statements.push(Statement::new(others, params));
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(()),
            // More were kept already, or the repository is gone: our record is in the way.
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                Ok(self.give_up_owner(owner).await?)
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    /// Forgets what was kept: the object is whole, or the bytes were not its own.
    pub async fn forget_parts(&self, sending: &Sending) -> Result<(), DbError> {
        let statements = drop_parts(&self.db, PARTS, OF_SENDING, &sending.params());
        self.db.execute_raw(Vec::from(statements)).await?;
        Ok(())
    }

    /// Gives up what nobody went on with for [`LFS_UNFINISHED_FOR`].
    pub(super) async fn drop_old_parts(&self) -> Result<(), DbError> {
        let patience = u64::try_from(LFS_UNFINISHED_FOR.as_millis()).unwrap_or(u64::MAX);
        let now = self.db.now().millis();
        let before = [time(Timestamp(now.saturating_sub(patience)))];
        for table in TABLES {
            let old = format!("SELECT owner FROM {table} WHERE updated <= $1 LIMIT 1");
            if !self.db.query(&old, before.clone()).await?.is_empty() {
                let statements = drop_parts(&self.db, table, "updated <= $1", &before);
                self.db.execute_raw(Vec::from(statements)).await?;
            }
        }
        Ok(())
    }
}

/// Drops all that was kept for a repository.
pub(super) fn drop_parts_of(db: &Db, repository: RepositoryKey) -> Vec<Statement> {
    let (which, params) = ("repository_id = $1", [repository.into()]);
    let drop = |table| drop_parts(db, table, which, &params);
    TABLES.into_iter().flat_map(drop).collect()
}

/// Leaves the owner records of these rows to the reconciler, and removes the rows.
fn drop_parts(db: &Db, table: &str, which: &str, params: &[Value]) -> [Statement; 2] {
    let mut with_time = params.to_vec();
    with_time.push(time(db.now()));
    let now = with_time.len();
    [
        Statement::new(
            format!(
                "INSERT INTO lfs_owners (owner, oid, slot, state, updated) \
                 SELECT owner, part, slot, 'dropping', ${now} FROM {table} WHERE {which}"
            ),
            with_time,
        ),
        Statement::new(
            format!("DELETE FROM {table} WHERE {which}"),
            params.to_vec(),
        ),
    ]
}
