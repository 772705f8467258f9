use platform_db::{Columns, DbError, text_enum};
use storage_node_api::Timestamp;

use crate::AccountId;

text_enum! {
    /// The audience of an account. Its repositories and packages have no wider one.
    #[derive(Default)]
    pub enum Visibility {
        /// Everyone.
        #[default]
        Public = "public",
        /// Signed-in accounts that are not restricted.
        Limited = "limited",
        /// The account itself and administrators.
        Private = "private",
    }
}

impl Visibility {
    /// Parses a visibility's name in any letter case.
    pub fn parse(name: &str) -> Option<Self> {
        let all = [Self::Public, Self::Limited, Self::Private];
        all.into_iter()
            .find(|known| known.as_str().eq_ignore_ascii_case(name))
    }
}

/// An account, without its password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// Its id, which never changes.
    pub id: AccountId,
    /// The name that it signs in with, and that its repositories' addresses begin with.
    pub name: String,
    /// Its email address.
    pub email: String,
    /// The person's name; may be empty.
    pub full_name: String,
    /// Whether it is a site administrator.
    pub is_admin: bool,
    /// Whether it may sign in.
    pub is_active: bool,
    /// Its audience.
    pub visibility: Visibility,
    /// Whether it sees only its own repositories.
    pub is_restricted: bool,
    /// Whether its password and tokens are refused until the password is changed.
    pub must_change_password: bool,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed. A change ends requests that were authenticated by password.
    pub updated: Timestamp,
}

/// The public part of a listed account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// Its id, which never changes.
    pub id: AccountId,
    /// Its name.
    pub name: String,
    /// The person's name; may be empty.
    pub full_name: String,
    /// When it was created.
    pub created: Timestamp,
    /// Its audience.
    pub visibility: Visibility,
    /// Whether it sees only its own repositories.
    pub is_restricted: bool,
    /// Whether it may sign in.
    pub is_active: bool,
}

impl From<&User> for Owner {
    fn from(user: &User) -> Self {
        Self {
            id: user.id,
            name: user.name.clone(),
            full_name: user.full_name.clone(),
            created: user.created,
            visibility: user.visibility,
            is_restricted: user.is_restricted,
            is_active: user.is_active,
        }
    }
}

/// The SQL condition that an account `u` and what it owns are shown.
pub const USER_IS_LISTED: &str = "u.is_active = 1";

/// The columns of table `users` (as `u`) that [`read_user`] reads.
pub(crate) const USER_COLUMNS: &str = "u.id, u.name, u.email, u.full_name, u.is_admin, \
     u.is_active, u.visibility, u.is_restricted, u.must_change_password, u.created, u.updated";

pub(crate) fn read_user(row: &mut Columns) -> Result<User, DbError> {
    Ok(User {
        id: AccountId(row.integer()?),
        name: row.text()?,
        email: row.text()?,
        full_name: row.text()?,
        is_admin: row.boolean()?,
        is_active: row.boolean()?,
        visibility: row.parsed(Visibility::parse)?,
        is_restricted: row.boolean()?,
        must_change_password: row.boolean()?,
        created: row.time()?,
        updated: row.time()?,
    })
}
