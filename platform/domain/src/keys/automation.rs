//! Deploy keys as automations.

use platform_db::sql;

use crate::AccountId;
use crate::automations::{Kind, Origin, Source};

pub(crate) const DEPLOY_KEYS: Source = Source {
    kind: Kind::DeployKey,
    rows: "SELECT id, repository_id, 0 AS owner_id, created, title AS name, \
           CAST(user_id AS TEXT) AS detail FROM keys WHERE repository_id > 0",
    exists: "SELECT 1 FROM keys k WHERE k.id = au.id",
    describe: |row| {
        let added_by = row.detail.parse().ok().map(AccountId);
        (row.name.clone(), Origin::Stored(added_by))
    },
    // Pushes with the key are attributed to this user.
    on_take_over: Some(|id, user, _, batch| {
        batch.push(sql!("UPDATE keys SET user_id = $2 WHERE id = $1", id, user));
        Ok(())
    }),
};
