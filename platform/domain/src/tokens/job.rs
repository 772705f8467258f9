//! The tokens of CI jobs.
//!
//! A job acts as one shared account, which is inactive and so has no other way to sign in. All its
//! rights come from the token.

use platform_db::{SqlBuilder, Statement, sql};
use storage_node_api::Timestamp;

use crate::permissions::{AccessLevel, Rights};
use crate::tokens::service::insert;
use crate::tokens::{Scopes, Token, TokenSecret, Tokens};
use crate::{AccountId, RepositoryKey, TokenId, Unit, User};

/// The account of everything that jobs do.
pub const ACTIONS_ACCOUNT: AccountId = AccountId(1_000_001);

/// Its name, which no other account can have.
pub const ACTIONS_NAME: &str = "actions[bot]";

/// The `kind` of a job's token, and the start of its stored scopes.
pub(super) const JOB: &str = "job";

/// The rights of a job's token. Elsewhere it may read what is public.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JobGrant {
    /// The job's repository.
    pub repository: RepositoryKey,
    /// The owner of that repository, for whom the job may create packages.
    pub owner: AccountId,
    /// The rights on the repository's units.
    pub rights: Rights,
    /// Whether it may set commit statuses without the right to push.
    pub may_set_statuses: bool,
    /// Whether it may upload the results of security tools without the right to push.
    pub may_upload_findings: bool,
}

impl JobGrant {
    /// Returns the level on a unit of a repository, without regard to its visibility.
    pub fn level_on(&self, repository: RepositoryKey, unit: Unit) -> AccessLevel {
        self.rights
            .only_if(repository == self.repository)
            .level_on(unit)
    }

    pub(super) fn to_text(self) -> String {
        let statuses = u8::from(self.may_set_statuses);
        let findings = u8::from(self.may_upload_findings);
        format!(
            "{JOB}:{}:{}:{}:{statuses}:{findings}",
            self.repository, self.owner, self.rights.0
        )
    }

    pub(super) fn from_text(text: &str) -> Option<Self> {
        let mut numbers = text.strip_prefix(JOB)?.split(':').skip(1).map(str::parse);
        let mut next = || numbers.next()?.ok();
        Some(Self {
            repository: RepositoryKey(next()?),
            owner: AccountId(next()?),
            rights: Rights(next()?),
            may_set_statuses: next()? == 1,
            may_upload_findings: next() == Some(1),
        })
    }
}

impl Scopes {
    /// Returns the account as the holder of a token with these scopes acts. For a job's token that is
    /// independent of the stored row, which an administrator can edit.
    pub(crate) fn holder(&self, stored: User) -> User {
        match self.job {
            None => User {
                chosen_repositories: self.repositories.clone(),
                ..stored
            },
            job => User {
                job,
                is_restricted: true,
                max_repositories: 0,
                may_create_organizations: false,
                origin: stored.origin,
                ..User::new(ACTIONS_ACCOUNT, ACTIONS_NAME.to_owned(), stored.created)
            },
        }
    }
}

impl Tokens {
    /// Returns the secret of a job's token, and the statements that store it.
    pub fn create_for_job(
        &self,
        job: i64,
        grant: JobGrant,
        expires: Timestamp,
    ) -> (TokenSecret, [Statement; 2]) {
        let secret = TokenSecret::random(&*self.db.runtime().random);
        let token = Token {
            id: TokenId(job),
            account: ACTIONS_ACCOUNT,
            name: job.to_string(),
            last_eight: secret.last_eight().to_owned(),
            scopes: Scopes::of_job(grant),
            created: self.db.now(),
            expires: Some(expires),
            last_used: None,
        };
        let account = sql!(
            "INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, \
             is_active, created, updated) VALUES ($1, $2, $2, '', $3, 'Actions', '', 0, 0, $4, $4) \
             ON CONFLICT DO NOTHING",
            ACTIONS_ACCOUNT,
            ACTIONS_NAME,
            format!("/{ACTIONS_ACCOUNT}"),
            token.created,
        );
        let statements = [account, insert(&token, JOB, &secret)];
        (secret, statements)
    }

    /// Returns the statement that ends a job's token.
    pub fn revoke_for_job(job: i64) -> Statement {
        sql!("DELETE FROM tokens WHERE id = $1 AND kind = $2", job, JOB)
    }

    /// Returns the statement that revokes the tokens of the jobs whose ids a query selects.
    pub fn revoke_for_jobs(ids: Statement) -> Statement {
        let delete = sql!("DELETE FROM tokens WHERE kind = 'job' AND id IN");
        SqlBuilder::new(delete).push_subquery(ids).build()
    }
}
