use platform_db::DbError;
use storage_node_api::{ReadPoint, Timestamp};

use crate::accounts::{USER_COLUMNS, read_user};
use crate::automations::pause_of;
use crate::keys::{DEPLOY_COLUMNS, read_deploy_key};
use crate::permissions::{Means, SignedIn, Viewer};
use crate::tokens::Scopes;
use crate::tokens::{AGE_LIMITS, AgedToken};
use crate::{AccountId, Forge, KeyId, Repository, RepositoryKey, TokenId, User};

impl Forge {
    /// The viewer and a repository as they are now, both read at once.
    ///
    /// For long requests, before what they lead to takes effect.
    #[boxed::future]
    pub async fn refresh(
        &self,
        viewer: &Viewer,
        repository: RepositoryKey,
        point: ReadPoint,
    ) -> Result<(Viewer, Option<Repository>), DbError> {
        let repository = self
            .repositories
            .by_key_at(viewer.into(), repository, point);
        tokio::try_join!(self.present(viewer, point), repository)
    }

    /// The viewer as it is now: with the account's present rights, and nobody
    /// in particular if the account, token, session, key or certificate has
    /// ended since. A client's address is checked against the current allow lists.
    #[boxed::future]
    pub async fn present(&self, viewer: &Viewer, point: ReadPoint) -> Result<Viewer, DbError> {
        let current = self.reload(viewer, point).await?;
        match viewer.address() {
            Some(address) => self.allow_lists.locate(current, address).await,
            None => Ok(current),
        }
    }

    async fn reload(&self, viewer: &Viewer, point: ReadPoint) -> Result<Viewer, DbError> {
        match viewer {
            Viewer::Anonymous => Ok(Viewer::Anonymous),
            Viewer::DeployKey(key) => self.deploy_key(key.id, point).await,
            Viewer::SignedIn(someone) => {
                let holder = someone.sudo_by.as_deref().unwrap_or(&someone.user);
                let viewer = self
                    .viewer_of(holder.id, someone.means, holder.updated, point)
                    .await?;
                if someone.sudo_by.is_none() {
                    return Ok(viewer);
                }
                let user = self.accounts.by_id(someone.user.id, point).await?;
                let acting = user.and_then(|user| viewer.acting_as(user));
                Ok(acting.unwrap_or(Viewer::Anonymous))
            }
        }
    }

    /// Who proved so to have that account, as [`Forge::present`] has it. `known`
    /// is when the account had been changed last then: a later change ends what
    /// was proved by its password.
    #[boxed::future]
    pub async fn viewer_of(
        &self,
        account: AccountId,
        means: Means,
        known: Timestamp,
        point: ReadPoint,
    ) -> Result<Viewer, DbError> {
        let now = match means {
            Means::Certificate { until: Some(until) } if until <= self.accounts.db.now() => None,
            Means::Password => {
                let user = self.accounts.by_id(account, point).await?;
                // A replica that is behind may know of an earlier change only.
                let user = user.filter(|user| user.updated <= known);
                user.map(|user| (user, Scopes::all()))
            }
            Means::Certificate { .. } => {
                let user = self.accounts.by_id(account, point).await?;
                user.map(|user| (user, Scopes::all()))
            }
            Means::Token(id) | Means::Session(id) => self.holder(id, point).await?,
            Means::Key(id) => {
                let user = self.key_holder(id, point).await?;
                user.map(|user| (user, Scopes::all()))
            }
        };
        Ok(now.map_or(Viewer::Anonymous, |(user, scopes)| {
            Viewer::SignedIn(Box::new(SignedIn {
                user,
                scopes,
                means,
                sudo_by: None,
            }))
        }))
    }

    /// Who holds the key of that id: an account, one repository's deploy key, or nobody any more.
    #[boxed::future]
    pub async fn viewer_of_key(&self, id: KeyId, point: ReadPoint) -> Result<Viewer, DbError> {
        if let Some(user) = self.key_holder(id, point).await? {
            return Ok(Viewer::with_key(user, id));
        }
        self.deploy_key(id, point).await
    }

    /// The account whose key it still is.
    async fn key_holder(&self, id: KeyId, point: ReadPoint) -> Result<Option<User>, DbError> {
        let sql = format!(
            "SELECT {USER_COLUMNS} FROM keys k JOIN users u ON u.id = k.user_id \
             WHERE k.id = $1 AND k.repository_id IS NULL AND u.is_active = 1"
        );
        let rows = self.accounts.db.query_at(point, &sql, [id.into()]).await?;
        rows.into_iter()
            .next()
            .map(|mut row| read_user(&mut row))
            .transpose()
    }

    /// The key as it is now, unless it is deleted or paused.
    async fn deploy_key(&self, id: KeyId, point: ReadPoint) -> Result<Viewer, DbError> {
        let sql = format!(
            "SELECT {DEPLOY_COLUMNS} FROM keys k \
             WHERE k.id = $1 AND k.repository_id IS NOT NULL AND {} IS NULL",
            pause_of("k.id")
        );
        let db = &self.accounts.db;
        let rows = db.query_at(point, &sql, [id.into()]).await?;
        match rows.into_iter().next() {
            Some(mut row) => Ok(Viewer::DeployKey(read_deploy_key(&mut row)?)),
            None => Ok(Viewer::Anonymous),
        }
    }

    /// The account and scopes of a token or session that is still good.
    async fn holder(
        &self,
        id: TokenId,
        point: ReadPoint,
    ) -> Result<Option<(User, Scopes)>, DbError> {
        let db = &self.accounts.db;
        // The time is no parameter, so that the result can be cached.
        let sql = format!(
            "SELECT {USER_COLUMNS}, t.scopes, t.expires, t.created, t.kind, {AGE_LIMITS} \
             FROM tokens t JOIN users u ON u.id = t.user_id \
             WHERE t.id = $1 AND (u.is_active = 1 OR t.kind = 'job')"
        );
        let rows = db.query_at(point, &sql, [id.into()]).await?;
        let Some(mut row) = rows.into_iter().next() else {
            return Ok(None);
        };
        let (user, scopes) = (read_user(&mut row)?, row.parsed(Scopes::from_text)?);
        let (mut expires, created) = (row.optional_time()?, row.time()?);
        if row.text()? == "access" {
            expires = self.policies.site.get().token_expiry(created, expires);
        }
        if expires.is_some_and(|at| at <= db.now()) {
            return Ok(None);
        }
        let aged_token = AgedToken::read(&mut row, created, db.now())?;
        Ok(Some((
            User {
                aged_token,
                ..scopes.holder(user)
            },
            scopes,
        )))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use storage_node_api::ReadPoint;

    use crate::accounts::AccountEdit;
    use crate::testing::{forge, forge_and_clock, user};
    use crate::tokens::{NewToken, Scopes};
    use crate::{RepositoryKey, Viewer};

    #[tokio::test]
    async fn sudo_stays_the_other_account_and_ends_with_the_administrators_rights() {
        let forge = forge().await;
        let set_admin = async |user, is_admin| {
            let edit = AccountEdit {
                is_admin: Some(is_admin),
                ..AccountEdit::default()
            };
            forge.accounts.edit(&user, edit).await.unwrap()
        };
        set_admin(user(&forge, "other").await, true).await;
        let boss = set_admin(user(&forge, "boss").await, true).await;
        let new = NewToken {
            name: "ci",
            scopes: Scopes::all(),
            expires: None,
        };
        let (_, secret) = forge.tokens.create(boss.id, new).await.unwrap();
        let viewer = Viewer::with_token(forge.tokens.authenticate(&secret).await.unwrap());
        let acting = viewer.acting_as(user(&forge, "alice").await).unwrap();
        let point = ReadPoint::Linearizable;
        assert_eq!(forge.present(&acting, point).await.unwrap(), acting);
        set_admin(boss, false).await;
        assert_eq!(forge.present(&acting, point).await, Ok(Viewer::Anonymous));
    }

    #[tokio::test]
    async fn the_holder_of_a_token_is_anonymous_from_the_instant_of_its_expiry() {
        let (forge, clock) = forge_and_clock().await;
        let alice = user(&forge, "alice").await;
        let new = NewToken {
            name: "ci",
            scopes: Scopes::all(),
            expires: Some(forge.db.now().plus(Duration::from_secs(60))),
        };
        let (_, secret) = forge.tokens.create(alice.id, new).await.unwrap();
        let viewer = Viewer::with_token(forge.tokens.authenticate(&secret).await.unwrap());
        let point = ReadPoint::Linearizable;
        clock.advance(Duration::from_secs(59));
        assert_eq!(forge.present(&viewer, point).await.unwrap(), viewer);
        clock.advance(Duration::from_secs(1));
        assert_eq!(forge.present(&viewer, point).await, Ok(Viewer::Anonymous));
    }

    #[tokio::test]
    async fn a_revoked_token_makes_its_holder_nobody() {
        let forge = forge().await;
        let alice = user(&forge, "alice").await;
        let new = NewToken {
            name: "ci",
            scopes: Scopes::all(),
            expires: None,
        };
        let (_, secret) = forge.tokens.create(alice.id, new).await.unwrap();
        let viewer = Viewer::with_token(forge.tokens.authenticate(&secret).await.unwrap());
        let nothing = RepositoryKey(7);
        for point in [ReadPoint::Linearizable, ReadPoint::Stale] {
            let present = forge.refresh(&viewer, nothing, point).await.unwrap();
            assert_eq!(present, (viewer.clone(), None));
        }
        forge.tokens.revoke(alice.id, "ci").await.unwrap();
        for point in [ReadPoint::Linearizable, ReadPoint::Stale] {
            let present = forge.refresh(&viewer, nothing, point).await.unwrap();
            assert_eq!(present, (Viewer::Anonymous, None));
        }
        let viewer = Viewer::with_password(alice);
        let present = forge.refresh(&viewer, nothing, ReadPoint::Stale).await;
        assert_eq!(present.unwrap(), (viewer, None));
    }
}
