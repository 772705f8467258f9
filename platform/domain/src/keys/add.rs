use platform_db::{DbError, sql, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement, Value};

use crate::audit::Event;
use crate::automations::{Kind, NewAutomation, Place};
use crate::keys::event::Change;
use crate::keys::{Key, KeyOwner, Keys, PublicKey, PublicKeyError};
use crate::limits::{KEY_TITLE, KEYS_PER_OWNER};
use crate::organizations::is_no_service_account;
use crate::{AccountId, Failure, KeyId, RepositoryKey};

/// What a key is to be.
#[derive(Clone, Copy, Debug)]
pub struct NewKey<'a> {
    /// What its owner calls it, unique for the owner; if empty, the key's own
    /// comment.
    pub title: &'a str,
    /// The public key, in a form that [`PublicKey::parse`] reads.
    pub text: &'a str,
    /// Whether it may only fetch. An account's key may do what the account may.
    pub read_only: bool,
}

/// Why a key was not added.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddKeyError {
    /// Empty, over [`KEY_TITLE`], or with control characters.
    #[error("a key's title has 1 to {KEY_TITLE} bytes and no control characters")]
    Title,
    /// The owner has one of that title.
    #[error("a key titled {0:?} already exists")]
    TitleTaken(String),
    /// The text is no key that is taken.
    #[error(transparent)]
    Text(#[from] PublicKeyError),
    /// It stands for something already: what, is not told.
    #[error("this key is in use already, by an account or a repository: make one of its own")]
    InUse,
    /// The key would be a credential of a service account that does not expire.
    #[error("a service account cannot have or add keys: use one of its access tokens")]
    ServiceAccount,
    /// The owner has as many as it may have.
    #[error("an account or a repository has at most {KEYS_PER_OWNER} keys; delete some first")]
    TooMany,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl AddKeyError {
    /// What kind of failure this is. What is taken counts as invalid, as Gitea
    /// has it.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}

/// Where the guards stand in the batch that adds a key.
const TITLE_GUARD: usize = 0;
const PERSON_GUARD: usize = 2;

impl Keys {
    /// Adds a key; effective at once everywhere.
    #[boxed::future]
    pub async fn add(&self, owner: KeyOwner, new: NewKey<'_>) -> Result<Key, AddKeyError> {
        let public = PublicKey::parse(new.text)?;
        let title = match new.title.trim() {
            "" => public.comment(),
            title => title,
        };
        if title.is_empty() || title.len() > KEY_TITLE || title.chars().any(char::is_control) {
            return Err(AddKeyError::Title);
        }
        if self.count(owner).await? >= KEYS_PER_OWNER {
            return Err(AddKeyError::TooMany);
        }
        let key = Key {
            id: KeyId::random(&*self.db.runtime().random),
            owner,
            title: title.to_owned(),
            fingerprint: public.fingerprint(),
            content: public.line(),
            comment: public.comment().to_owned(),
            read_only: new.read_only && matches!(owner, KeyOwner::Repository { .. }),
            created: self.db.now(),
            last_used: None,
        };
        let (of_owner, parameter) = owner.condition();
        let is_title_free = format!("SELECT k.id FROM keys k WHERE {of_owner} AND k.title = $2");
        let is_key_free = "SELECT id FROM keys WHERE fingerprint = $1";
        let (KeyOwner::Account(account) | KeyOwner::Repository { by: account, .. }) = owner;
        let mut statements = vec![
            Statement::new(is_title_free, [parameter, title.into()]).guarded(Guard::Rows(0)),
            Statement::new(is_key_free, [key.fingerprint.clone().into()]).guarded(Guard::Rows(0)),
            is_no_service_account(account),
            insert(&key),
            self.audit(&key, Change::Create).await?,
        ];
        if let KeyOwner::Repository { repository, by } = owner {
            statements.push(self.automations.record(NewAutomation {
                id: key.id.0,
                kind: Kind::DeployKey,
                place: Place::Repository(repository),
                name: title,
                by: Some(by),
            }));
        }
        let release = self.release_from_deleted(&key).await?;
        let offset = release.len();
        let batch = self
            .with_event([release, statements].concat(), &key, "created")
            .await?;
        match self.db.execute_raw(batch).await {
            Ok(_) => Ok(key),
            Err(ExecuteError::Guard { statement, .. }) if statement == offset + TITLE_GUARD => {
                Err(AddKeyError::TitleTaken(key.title))
            }
            Err(ExecuteError::Guard { statement, .. }) if statement == offset + PERSON_GUARD => {
                Err(AddKeyError::ServiceAccount)
            }
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                Err(AddKeyError::InUse)
            }
            Err(error) => Err(AddKeyError::Db(error.into())),
        }
    }

    /// Returns the statements that take a key from a deleted repository. A public key is no secret,
    /// so only the user who added it and the other repositories of that owner can take it.
    async fn release_from_deleted(&self, key: &Key) -> Result<Vec<Statement>, DbError> {
        let (user, target) = match key.owner {
            KeyOwner::Account(account) => (account, RepositoryKey(0)),
            KeyOwner::Repository { repository, by } => (by, repository),
        };
        let query = "SELECT k.id, k.repository_id, r.owner_id, u.name || '/' || r.name AS full_name \
             FROM keys k JOIN removed_repositories r ON r.id = k.repository_id \
             JOIN users u ON u.id = r.owner_id WHERE k.fingerprint = $1 AND (k.user_id = $2 \
             OR r.owner_id IN ($2, (SELECT owner_id FROM repositories WHERE id = $3)))";
        let found: Option<(i64, RepositoryKey, AccountId, String)> = self
            .db
            .fetch_optional(sql!(query, key.fingerprint, user, target))
            .await?;
        let Some((id, repository, owner, name)) = found else {
            return Ok(Vec::new());
        };
        let delete = "DELETE FROM keys WHERE id = $1 \
             AND EXISTS (SELECT 1 FROM removed_repositories WHERE id = $2)";
        let event = Event::new("deploy_key.delete", name)
            .owner(owner)
            .repository(repository);
        Ok(vec![
            sql!(delete, id, repository),
            crate::automations::Automations::forget(id),
            event
                .detail("fingerprint", &key.fingerprint)
                .statement(&self.db),
        ])
    }
}

fn insert(key: &Key) -> Statement {
    let (account, repository) = match key.owner {
        KeyOwner::Account(account) => (account, Value::Null),
        KeyOwner::Repository { repository, by } => (by, repository.into()),
    };
    Statement::new(
        "INSERT INTO keys (id, user_id, repository_id, title, fingerprint, content, read_only, \
         created, comment) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
        [
            key.id.into(),
            account.into(),
            repository,
            key.title.clone().into(),
            key.fingerprint.clone().into(),
            key.content.clone().into(),
            Value::Integer(key.read_only.into()),
            time(key.created),
            key.comment.clone().into(),
        ],
    )
}
