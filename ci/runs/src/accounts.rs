//! The accounts that runs name.

use std::collections::{BTreeSet, HashMap};

use ci_engine::{Result, Run};
use domain::accounts::{OWNER_COLUMNS, Owner, Visibility, read_owner};
use domain::{AccountId, User};
use platform_db::{Db, SqlBuilder, sql};

/// The most ids in one query.
const QUERY_IDS: usize = 500;

/// Accounts by their ids.
pub type Accounts = HashMap<AccountId, Owner>;

/// Loads the accounts that still exist. Of one that is not public it returns no profile.
#[boxed::future]
pub async fn load_accounts(db: &Db, ids: Vec<AccountId>) -> Result<Accounts> {
    let (ids, mut accounts) = (Vec::from_iter(BTreeSet::from_iter(ids)), Accounts::new());
    for ids in ids.chunks(QUERY_IDS) {
        let select = sql!(format!(
            "SELECT {OWNER_COLUMNS} FROM users u WHERE u.is_deleted = 0"
        ));
        let query = SqlBuilder::new(select).push_in("AND u.id", ids).build();
        for mut row in db.query(&query.sql, query.params).await? {
            let mut owner = read_owner(&mut row)?;
            if owner.visibility != Visibility::Public {
                let (visibility, is_active) = (owner.visibility, owner.is_active);
                let bare = Owner::from(&User::new(owner.id, owner.name, owner.created));
                owner = Owner {
                    visibility,
                    is_active,
                    ..bare
                };
            }
            accounts.insert(owner.id, owner);
        }
    }
    Ok(accounts)
}

/// Returns the accounts that caused these runs and their latest attempts.
pub fn actors(runs: &[Run]) -> Vec<AccountId> {
    let ids = runs
        .iter()
        .flat_map(|run| [run.actor_id, run.triggering_actor_id]);
    ids.flatten().collect()
}
