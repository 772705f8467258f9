//! The revocation of the site's own credentials once they are published.
//!
//! A search of public and internal content reports what looks like a credential in [`CredentialsPublished`].
//! Every module that issues credentials subscribes to it, and revokes those that are its own.

use platform_db::{Batch, Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Event, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::guarded::try_execute;
use crate::tokens::ACTIONS_ACCOUNT;
use crate::{AccountId, RepositoryKey, audit};

/// Repositories and their packages that were private, deleted or being imported may have become public or internal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AudienceWidened {
    /// One repository.
    Repository(RepositoryKey),
    /// Those of an owner.
    Owner(AccountId),
    /// Only the package with this id.
    Package(i64),
}

impl Event for AudienceWidened {
    const NAME: &'static str = "repository.audience_widened";
}

/// A public or internal repository or package has text in the form of the site's credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialsPublished {
    /// The repository; `None` for a package that is linked to none.
    pub repository: Option<RepositoryKey>,
    /// The path of the page that shows them, such as `/acme/app/issues/1`.
    pub page: String,
    /// The SHA-256 of each secret, in hexadecimal. Of a refresh token, it is that of its key.
    pub hashes: Vec<String>,
    /// The public half of each private RSA key, as apps store it.
    pub public_keys: Vec<String>,
}

impl Event for CredentialsPublished {
    const NAME: &'static str = "credentials.published";
}

/// A published credential was revoked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialRevoked {
    /// The id of the occurrence.
    pub id: i64,
    /// See [`CredentialsPublished::repository`].
    pub repository: Option<RepositoryKey>,
    /// The user or organisation that it belonged to; `None` for the site.
    pub owner: Option<AccountId>,
    /// Its kind and name, such as `the access token "deploy" of alice`.
    pub description: String,
    /// The path of the page that shows it.
    pub page: String,
}

impl Event for CredentialRevoked {
    const NAME: &'static str = "credential.revoked";
}

/// The revocation of one credential.
#[derive(Debug)]
pub struct Revocation {
    /// See [`CredentialRevoked::owner`].
    pub owner: Option<AccountId>,
    /// See [`CredentialRevoked::description`].
    pub description: String,
    /// The audit event, which is put into the owner's log.
    pub event: audit::Event,
    /// The statements that end it. One of their guards must fail if it has ended already.
    pub statements: Vec<Statement>,
}

#[derive(Deserialize)]
struct TokenRow {
    id: i64,
    kind: String,
    name: String,
    user_id: AccountId,
    account: String,
    service_of: Option<AccountId>,
}

impl CredentialsPublished {
    /// Completes a query with the condition that a column holds one of the hashes.
    pub fn select(&self, select: &str, column: &str) -> Statement {
        SqlBuilder::new(sql!(select))
            .push_in(&format!("WHERE {column}"), &self.hashes)
            .build()
    }

    /// Revokes a credential, records that in the audit log, and publishes [`CredentialRevoked`].
    #[boxed::future]
    pub async fn revoke(&self, db: &Db, revocation: Revocation) -> Result<(), DbError> {
        let Revocation {
            owner,
            description,
            mut event,
            statements,
        } = revocation;
        if let Some(owner) = owner {
            event = event.owner(owner);
        }
        let event = event.detail("reason", "published");
        let mut batch = Batch::from(statements);
        batch.push(event.detail("page", &self.page).statement(db));
        let revoked = CredentialRevoked {
            id: db.new_id(),
            repository: self.repository,
            owner,
            description,
            page: self.page.clone(),
        };
        revoked.publish(db, &mut batch)?;
        try_execute(db, batch).await.map(drop)
    }

    /// Revokes the tokens, sessions, mailed links and keys of apps among them.
    pub(crate) async fn revoke_own(db: Db, event: Self) -> Result<Progress, JobError> {
        let tokens = event.tokens(&db).await?;
        let links = event.links(&db).await?;
        let keys = event.app_keys(&db).await?;
        for revocation in tokens.into_iter().chain(links).chain(keys) {
            event.revoke(&db, revocation).await?;
        }
        Ok(Progress::Done)
    }

    async fn tokens(&self, db: &Db) -> Result<Vec<Revocation>, DbError> {
        let select = "SELECT t.id, t.kind, t.name, t.user_id, u.name AS account, u.service_of \
                      FROM tokens t JOIN users u ON u.id = t.user_id";
        let rows: Vec<TokenRow> = db.fetch_all(self.select(select, "t.hash")).await?;
        let revocation = |it: TokenRow| {
            let (name, account) = (&it.name, &it.account);
            let description = match it.kind.as_str() {
                "session" => format!("a browser session of {account}"),
                "oauth" => format!("an OAuth access token of {account}"),
                "job" => format!("the token of the CI job {name}"),
                _ => format!("the access token \"{name}\" of {account}"),
            };
            let owner = it.service_of.unwrap_or(it.user_id);
            let delete = sql!("DELETE FROM tokens WHERE id = $1", it.id);
            Revocation {
                owner: Some(owner).filter(|it| *it != ACTIONS_ACCOUNT),
                description,
                event: audit::Event::new("token.revoke", name).detail("account", account),
                statements: vec![delete.guarded(Guard::Rows(1))],
            }
        };
        Ok(rows.into_iter().map(revocation).collect())
    }

    async fn links(&self, db: &Db) -> Result<Vec<Revocation>, DbError> {
        let mut revocations = Vec::new();
        for (select, delete, kind) in [
            (
                "SELECT hash, user_id, email_key FROM account_links",
                "DELETE FROM account_links WHERE hash = $1",
                "a link that was mailed",
            ),
            (
                "SELECT hash, inviter_id, email_key FROM invitations",
                "DELETE FROM invitations WHERE hash = $1",
                "the invitation",
            ),
        ] {
            let rows: Vec<(String, Option<AccountId>, String)> =
                db.fetch_all(self.select(select, "hash")).await?;
            revocations.extend(rows.into_iter().map(|(hash, owner, email)| Revocation {
                owner,
                description: format!("{kind} to {email}"),
                event: audit::Event::new("link.revoke", email),
                statements: vec![sql!(delete, hash).guarded(Guard::Rows(1))],
            }));
        }
        Ok(revocations)
    }

    async fn app_keys(&self, db: &Db) -> Result<Vec<Revocation>, DbError> {
        if self.public_keys.is_empty() {
            return Ok(Vec::new());
        }
        let select = "SELECT k.id, k.app_id, p.owner_id, p.slug FROM app_keys k JOIN apps p ON p.id = k.app_id";
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE k.public_key", &self.public_keys)
            .build();
        let rows: Vec<(i64, i64, AccountId, String)> = db.fetch_all(query).await?;
        let tokens = "DELETE FROM tokens WHERE user_id IN (SELECT id FROM app_installations WHERE app_id = $1)";
        let revocations = rows.into_iter().map(|(id, app, owner, slug)| Revocation {
            owner: Some(owner),
            description: format!("a private key of the app {slug}"),
            event: audit::Event::new("app.delete_key", slug).detail("key", id),
            statements: vec![
                sql!("DELETE FROM app_keys WHERE id = $1", id).guarded(Guard::Rows(1)),
                sql!(tokens, app),
            ],
        });
        Ok(revocations.collect())
    }
}
