use std::collections::BTreeMap;
use std::sync::{Arc, RwLock};

use platform_blobs::Blobs;
use platform_db::{Db, DbError};
use storage_node_api::{DedupDomain, ReadPoint};

use crate::accounts::password::Passwords;
use crate::accounts::{
    OwnedData, PasswordCost, Published, USER_COLUMNS, User, is_plain, read_user,
};
use crate::permissions::may_see_account;
use crate::{AccountId, Viewer};

/// The accounts. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Accounts {
    pub(crate) db: Db,
    pub(super) blobs: Blobs,
    pub(crate) passwords: Passwords,
    pub(super) owned_data: Arc<RwLock<Vec<OwnedData>>>,
    pub(super) revocations: Arc<RwLock<Vec<&'static str>>>,
    pub(super) publisher_conditions: Arc<RwLock<Vec<(Published, &'static str)>>>,
    /// The deduplication domains that are assigned to accounts, by name in lower case.
    pub(crate) domains: Arc<BTreeMap<String, DedupDomain>>,
}

impl Accounts {
    pub(crate) fn new(db: Db, blobs: Blobs, cost: PasswordCost) -> Self {
        let passwords = Passwords::new(db.runtime().clone(), cost);
        Self {
            db,
            blobs,
            passwords,
            owned_data: Arc::default(),
            revocations: Arc::default(),
            publisher_conditions: Arc::default(),
            domains: Arc::default(),
        }
    }

    /// The active account of that name, in any case.
    #[boxed::future]
    pub async fn by_name(&self, name: &str) -> Result<Option<User>, DbError> {
        let user = self.by_name_even_disabled(name).await?;
        Ok(user.filter(|user| user.is_active))
    }

    /// Finds an account by name if the viewer may see it.
    #[boxed::future]
    pub async fn find_visible(&self, viewer: &Viewer, name: &str) -> Result<Option<User>, DbError> {
        let user = self.by_name_even_disabled(name).await?;
        let is_admin = viewer.user().is_some_and(|current| current.is_admin);
        Ok(user
            .filter(|user| (user.is_active || is_admin) && may_see_account(viewer, &user.into())))
    }

    /// The account of that name, in any case, for who administers accounts.
    #[boxed::future]
    pub async fn by_name_even_disabled(&self, name: &str) -> Result<Option<User>, DbError> {
        if !is_plain(name) {
            return Ok(None);
        }
        let sql = format!(
            "SELECT {USER_COLUMNS} FROM users u WHERE u.name_key = $1 AND u.is_organization = 0"
        );
        let rows = self
            .db
            .query(&sql, [name.to_ascii_lowercase().into()])
            .await?;
        rows.into_iter()
            .next()
            .map(|mut row| read_user(&mut row))
            .transpose()
    }

    /// The active account of that id.
    #[boxed::future]
    pub async fn by_id(&self, id: AccountId, point: ReadPoint) -> Result<Option<User>, DbError> {
        let sql = format!("SELECT {USER_COLUMNS} FROM users u WHERE u.id = $1 AND u.is_active = 1");
        let rows = self.db.query_at(point, &sql, [id.into()]).await?;
        rows.into_iter()
            .next()
            .map(|mut row| read_user(&mut row))
            .transpose()
    }
}
