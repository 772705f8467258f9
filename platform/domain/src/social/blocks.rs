use platform_db::{Columns, Db, DbError, Statement, sql};

use crate::accounts::{OWNER_COLUMNS, Owner, USER_IS_LISTED, is_plain, read_owner};
use crate::audit::{Actor, Event};
use crate::limits::BLOCK_NOTE;
use crate::organizations::{Change, page_of_accounts};
use crate::permissions::table::COLLABORATION;
use crate::social::follows::set_following;
use crate::social::{Mark, Social, SocialError, exists};
use crate::{AccountId, Page, Slice, User};

/// The condition that a repository id belongs to the owner `$2`.
const OF_OWNER: &str = "IN (SELECT id FROM repositories WHERE owner_id = $2)";

const FROM: &str = "FROM blocks b JOIN users u ON u.id = b.target_id WHERE b.account_id = $1";

/// An entry in an account's list of blocked users.
#[derive(Clone, Debug)]
pub struct BlockedUser {
    /// The user.
    pub user: Owner,
    /// The blocker's private note; may be empty.
    pub note: String,
}

/// Returns a query that has a row if `blocker` has blocked `account`.
pub(crate) fn is_blocked(blocker: AccountId, account: AccountId) -> Statement {
    let query = "SELECT target_id FROM blocks WHERE account_id = $1 AND target_id = $2";
    sql!(query, blocker, account)
}

/// Returns whether an account has blocked the user on whose behalf the current task runs.
pub(crate) async fn blocks_caller(db: &Db, blocker: AccountId) -> Result<bool, DbError> {
    let Some(caller) = Actor::current().account.filter(|caller| *caller != blocker) else {
        return Ok(false);
    };
    let found: Option<AccountId> = db.fetch_optional(is_blocked(blocker, caller)).await?;
    Ok(found.is_some())
}

impl Social {
    /// Blocks a user, or changes the note. The two stop following each other, and the user loses
    /// stars, watches and collaborations on the blocker's repositories, and pending transfers to it.
    #[boxed::future]
    pub async fn block(&self, blocker: &Owner, user: &User, note: &str) -> Result<(), SocialError> {
        let (id, target, note) = (blocker.id, user.id, note.trim());
        if id == target {
            return Err(SocialError::OwnAccount);
        }
        if note.chars().count() > BLOCK_NOTE || note.chars().any(char::is_control) {
            return Err(SocialError::Note);
        }
        let mut change = Change::new();
        for (one, other) in [(id, target), (target, id)] {
            change.require(exists(one), SocialError::NotFound);
            change.batch.extend(set_following(one, other, false));
        }
        let is_member =
            "SELECT role FROM organization_members WHERE organization_id = $1 AND account_id = $2";
        change.forbid(sql!(is_member, id, target), SocialError::Member);
        for mark in Mark::ALL {
            change.batch.extend(mark.remove(OF_OWNER, target, id.0));
        }
        let removals = [
            format!("DELETE FROM collaborators WHERE account_id = $1 AND repository_id {OF_OWNER}"),
            "DELETE FROM collaborators WHERE account_id = $1 AND repository_id IN \
             (SELECT id FROM removed_repositories WHERE owner_id = $2)"
                .to_owned(),
            format!(
                "DELETE FROM access WHERE account_id = $1 AND owner_id = $2 AND source_id = {COLLABORATION}"
            ),
            "DELETE FROM repository_transfers WHERE sender_id = $1 AND recipient_id = $2"
                .to_owned(),
        ];
        change
            .batch
            .extend(removals.map(|text| sql!(text, target, id)));
        let insert = "INSERT INTO blocks (account_id, target_id, note) VALUES ($1, $2, $3) \
             ON CONFLICT (account_id, target_id) DO UPDATE SET note = excluded.note";
        change.batch.push(sql!(insert, id, target, note));
        let event = Event::new("user.block", &user.name).owner(id);
        change.execute(&self.db, [event]).await
    }

    /// Unblocks a user. Returns whether the user was blocked.
    #[boxed::future]
    pub async fn unblock(&self, blocker: AccountId, user: &Owner) -> Result<bool, SocialError> {
        let mut change = Change::new();
        let delete = "DELETE FROM blocks WHERE account_id = $1 AND target_id = $2";
        change.require(sql!(delete, blocker, user.id), SocialError::NotFound);
        let event = Event::new("user.unblock", &user.name).owner(blocker);
        match change.execute(&self.db, [event]).await {
            Err(SocialError::NotFound) => Ok(false),
            result => result.map(|()| true),
        }
    }

    /// Finds a user by name among those that an account has blocked, even one that is hidden since.
    #[boxed::future]
    pub async fn find_blocked(
        &self,
        blocker: AccountId,
        name: &str,
    ) -> Result<Option<Owner>, DbError> {
        if !is_plain(name) {
            return Ok(None);
        }
        let query = format!("SELECT {OWNER_COLUMNS} {FROM} AND u.name_key = $2");
        let query = sql!(query, blocker, name.to_ascii_lowercase());
        let mut rows = self.db.query(&query.sql, query.params).await?;
        rows.first_mut().map(read_owner).transpose()
    }

    /// Lists the users that an account has blocked.
    #[boxed::future]
    pub async fn blocked(
        &self,
        blocker: AccountId,
        slice: Slice,
    ) -> Result<Page<BlockedUser>, DbError> {
        let read = |row: &mut Columns| {
            let (user, note) = (read_owner(row)?, row.text()?);
            Ok(BlockedUser { user, note })
        };
        let from = sql!(format!("{FROM} AND {USER_IS_LISTED}"), blocker);
        page_of_accounts(
            &self.db,
            &format!("{OWNER_COLUMNS}, b.note"),
            from,
            slice,
            read,
        )
        .await
    }
}
