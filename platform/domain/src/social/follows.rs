use platform_db::{DbError, Statement, sql};

use crate::accounts::Owner;
use crate::organizations::Change;
use crate::social::{Social, SocialError, exists, is_blocked};
use crate::{AccountId, Page, Slice, Viewer};

const FOLLOWS: &str = "SELECT target_id FROM follows WHERE account_id = $1 AND target_id = $2";

/// Returns the statements that make `account` follow `target`, or stop following.
pub(super) fn set_following(
    account: AccountId,
    target: AccountId,
    follows: bool,
) -> [Statement; 3] {
    let (step, changes, write) = match follows {
        true => (
            "+ 1",
            "NOT EXISTS",
            "INSERT INTO follows (account_id, target_id) VALUES ($1, $2) ON CONFLICT DO NOTHING",
        ),
        false => (
            "- 1",
            "EXISTS",
            "DELETE FROM follows WHERE account_id = $1 AND target_id = $2",
        ),
    };
    let count = |column: &str, id: &str| {
        format!(
            "UPDATE users SET {column} = {column} {step} WHERE id = {id} AND {changes} ({FOLLOWS})"
        )
    };
    [
        count("following_count", "$1"),
        count("follower_count", "$2"),
        write.to_owned(),
    ]
    .map(|text| sql!(text, account, target))
}

impl Social {
    /// Follows a user or an organisation, or stops following. Repeating it has no effect.
    #[boxed::future]
    pub async fn set_following(
        &self,
        account: AccountId,
        target: AccountId,
        follows: bool,
    ) -> Result<(), SocialError> {
        let mut change = Change::new();
        if follows {
            if account == target {
                return Err(SocialError::OwnAccount);
            }
            for (one, other) in [(account, target), (target, account)] {
                change.require(exists(one), SocialError::NotFound);
                change.forbid(is_blocked(one, other), SocialError::Blocked);
            }
        }
        change.batch.extend(set_following(account, target, follows));
        change.execute(&self.db, []).await
    }

    /// Returns whether `account` follows `target`.
    #[boxed::future]
    pub async fn is_following(
        &self,
        account: AccountId,
        target: AccountId,
    ) -> Result<bool, DbError> {
        let found: Option<AccountId> = self
            .db
            .fetch_optional(sql!(FOLLOWS, account, target))
            .await?;
        Ok(found.is_some())
    }

    /// Lists an account's followers.
    #[boxed::future]
    pub async fn followers(
        &self,
        viewer: &Viewer,
        account: AccountId,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let ids = sql!(
            "SELECT account_id FROM follows WHERE target_id = $1",
            account
        );
        self.accounts(viewer, ids, slice).await
    }

    /// Lists the accounts that a user follows.
    #[boxed::future]
    pub async fn following(
        &self,
        viewer: &Viewer,
        account: AccountId,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let ids = sql!(
            "SELECT target_id FROM follows WHERE account_id = $1",
            account
        );
        self.accounts(viewer, ids, slice).await
    }
}
