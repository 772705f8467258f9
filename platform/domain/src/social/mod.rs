//! Stars, watching, following, blocking and activity.
//!
//! The counts in `users` and `repositories` change in the batch that changes the rows they count.
//! They include accounts and repositories that a viewer may not see; `counts` leaves those out.
//!
//! Not here: permission checks. Callers pass repositories and accounts that the viewer may see.

mod activity;
mod blocks;
mod cleanup;
mod counts;
mod feed;
mod follows;
mod marks;

use platform_db::{Columns, Db, DbError, SqlBuilder, Statement, sql};

pub use activity::{ActivityKind, Details, NewActivity, PushedCommit, ReleasePublished};
pub(crate) use activity::{initial_watchers, on_create};
pub use blocks::BlockedUser;
pub(crate) use blocks::{blocks_caller, is_blocked};
pub(crate) use cleanup::{OWNED_DATA, PurgeSocial, on_undo_create};
pub use feed::{Activity, Feed};
pub use marks::Mark;

use crate::accounts::{OWNER_COLUMNS, Owner, USER_IS_LISTED, read_owner};
use crate::limits::BLOCK_NOTE;
use crate::organizations::page_of_accounts;
use crate::permissions::visible_accounts;
use crate::{AccountId, Failure, Forge, Page, Repositories, Slice, Viewer};

/// The refusal of something that a block rules out.
pub(crate) const BLOCKED: &str =
    "this is not possible while one of the two accounts blocks the other";

/// The use cases of this module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Social {
    db: Db,
    repositories: Repositories,
}

impl Forge {
    /// Returns the use cases for stars, watching, following, blocking and activity.
    pub fn social(&self) -> Social {
        Social {
            db: self.db.clone(),
            repositories: self.repositories.clone(),
        }
    }
}

/// An account's numbers of followers, followed accounts and starred repositories.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SocialCounts {
    /// The users who follow it.
    pub followers: u64,
    /// The accounts that it follows.
    pub following: u64,
    /// The repositories that it has starred.
    pub starred: u64,
}

impl SocialCounts {
    /// Reads the columns `follower_count`, `following_count` and `starred_count`.
    pub(crate) fn read(row: &mut Columns) -> Result<Self, DbError> {
        let mut count = || row.integer().map(|count| count.max(0).unsigned_abs());
        Ok(Self {
            followers: count()?,
            following: count()?,
            starred: count()?,
        })
    }
}

/// An error from starring, watching, following or blocking.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SocialError {
    /// One of the two accounts has blocked the other.
    #[error("{BLOCKED}")]
    Blocked,
    /// The account or repository was deleted meanwhile.
    #[error("the account or repository does not exist")]
    NotFound,
    /// The target is the account itself.
    #[error("you cannot follow or block yourself")]
    OwnAccount,
    /// An organisation cannot block one of its members.
    #[error("a member cannot be blocked: remove the user from the organization first")]
    Member,
    /// The note breaks a rule.
    #[error("a note is one line of at most {BLOCK_NOTE} characters")]
    Note,
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl SocialError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Blocked => Failure::Forbidden,
            Self::NotFound => Failure::NotFound,
            Self::OwnAccount | Self::Member | Self::Note => Failure::Invalid,
            Self::Db(error) => error.failure(),
        }
    }
}

/// Returns a query that finds the account unless it was deleted.
fn exists(account: AccountId) -> Statement {
    sql!(
        "SELECT id FROM users WHERE id = $1 AND is_deleted = 0",
        account
    )
}

impl Social {
    /// Lists by name those accounts of a query for ids that the viewer may see.
    async fn accounts(
        &self,
        viewer: &Viewer,
        ids: Statement,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let from = SqlBuilder::new(sql!("FROM users u WHERE u.id IN ("))
            .push(ids)
            .push(sql!(format!(") AND {USER_IS_LISTED} AND")))
            .push(visible_accounts(viewer))
            .build();
        let mut page = page_of_accounts(&self.db, OWNER_COLUMNS, from, slice, read_owner).await?;
        let counts = Vec::from_iter(page.items.iter_mut().map(|it| (it.id, &mut it.social)));
        self.restrict_counts(viewer, counts).await?;
        Ok(page)
    }
}
