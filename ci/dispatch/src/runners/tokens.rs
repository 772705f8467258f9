//! Registration tokens. Each scope and each group has at most one, which registers any number of runners.

use ci_engine::{Error, Json, Result};
use domain::audit::Actor;
use domain::automations::{Automations, Kind, Pause, pause_for, pause_of};
use domain::secrets::Secrets;
use domain::{AccountId, RepositoryKey};
use platform_db::{Batch, DbError, Statement, sql};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::automation::TOKEN_NAME;
use super::{Checked, GroupId, RunnerScope, Runners, ScopeKind};

/// The `kind` in `module_secrets` of a token. The holder is the id of its row.
const SECRET_KIND: &str = "ci.runner_token";

/// Selects the token of a scope and a group, which is 0 for the default one.
const TOKEN: &str = "FROM ci_runner_tokens WHERE holder_id = $1 AND group_id = $2";

/// A registration token, with what decides the jobs that its runners may take.
#[derive(Debug, Deserialize)]
pub(crate) struct RegistrationToken {
    pub(super) id: i64,
    pub(super) kind: ScopeKind,
    pub(super) responsible_id: Option<AccountId>,
    pub(crate) pause: Option<Pause>,
    pub(crate) holder_id: i64,
    pub(crate) group_name: Option<String>,
    pub(crate) repositories: Json<Option<Vec<RepositoryKey>>>,
}

/// Returns the stored form of a random secret.
pub(super) fn hash(secret: &str) -> String {
    hex::encode(Sha256::digest(secret))
}

fn group_key(group: Option<GroupId>) -> i64 {
    group.map_or(0, |id| id.0)
}

/// Returns the SQL expression for the [`Pause`] of a token `t`, which depends on all who have seen it.
fn token_pause() -> String {
    format!(
        "COALESCE({}, (SELECT max({}) FROM ci_runner_token_viewers v \
         WHERE v.holder_id = t.holder_id AND v.token_hash = t.token_hash))",
        pause_of("t.id"),
        pause_for("t.id", "v.account_id")
    )
}

pub(super) fn delete_tokens(scope: RunnerScope, group: Option<GroupId>) -> [Statement; 4] {
    let viewers = format!(
        "DELETE FROM ci_runner_token_viewers WHERE holder_id = $1 AND token_hash IN (SELECT token_hash {TOKEN})"
    );
    let [ids, viewers, delete] = [
        format!("SELECT id {TOKEN}"),
        viewers,
        format!("DELETE {TOKEN}"),
    ]
    .map(|text| sql!(text, scope.holder(), group_key(group)));
    [
        Automations::forget_selected(ids.clone()),
        Secrets::delete_selected(SECRET_KIND, ids),
        viewers,
        delete,
    ]
}

/// Returns the statement that deletes the secrets of all tokens of an account or a repository.
pub(super) fn delete_secrets(holder: i64) -> Statement {
    let ids = "SELECT id FROM ci_runner_tokens WHERE holder_id = $1";
    Secrets::delete_selected(SECRET_KIND, sql!(ids, holder))
}

impl Runners {
    /// Returns 160 random bits in hexadecimal.
    pub(super) fn new_secret(&self) -> String {
        let mut bytes = [0; 20];
        self.db.runtime().random.fill(&mut bytes);
        hex::encode(bytes)
    }

    /// Returns the token that registers runners in a scope and a group. The first call creates it.
    /// A paused one is replaced, because somebody knows it who should not.
    #[boxed::future]
    pub async fn registration_token(
        &self,
        scope: RunnerScope,
        group: Option<GroupId>,
    ) -> Result<String> {
        loop {
            let id = self.db.fetch_optional::<i64>(sql!(
                format!("SELECT id {TOKEN}"),
                scope.holder(),
                group_key(group)
            ));
            let Some(id) = id.await? else {
                match self.create_token(scope, group, Batch::new()).await {
                    // Another request has created it meanwhile.
                    Err(Error::Db(error)) if error.failed_constraint().is_some() => continue,
                    result => return result,
                }
            };
            let pause = token_pause();
            let paused = format!(
                "SELECT t.id FROM ci_runner_tokens t WHERE t.id = $1 AND {pause} IS NOT NULL"
            );
            if self
                .db
                .fetch_optional::<i64>(sql!(paused, id))
                .await?
                .is_some()
            {
                return self
                    .reset_registration_token(scope, group, Batch::new())
                    .await;
            }
            let record = self.record_token(scope, id);
            if !record.is_empty() {
                self.db.execute(record).await?;
            }
            let reset = || {
                Error::Conflict("the registration token was reset meanwhile; try again".to_owned())
            };
            return self.secrets.load(SECRET_KIND, id).await?.ok_or_else(reset);
        }
    }

    /// Replaces a registration token, and returns the new one. Registered runners keep working.
    #[boxed::future]
    pub async fn reset_registration_token(
        &self,
        scope: RunnerScope,
        group: Option<GroupId>,
        mut batch: Batch,
    ) -> Result<String> {
        batch.extend(delete_tokens(scope, group));
        self.create_token(scope, group, batch).await
    }

    /// Returns the statements which record that the caller has seen a token and is responsible for it.
    fn record_token(&self, scope: RunnerScope, id: i64) -> Vec<Statement> {
        let caller = Actor::current().account;
        let Some(record) = self.record(scope, (Kind::RunnerToken, id), TOKEN_NAME, caller) else {
            return Vec::new();
        };
        let insert = "INSERT INTO ci_runner_token_viewers (holder_id, token_hash, account_id) \
            SELECT holder_id, token_hash, $2 FROM ci_runner_tokens WHERE id = $1 ON CONFLICT DO NOTHING";
        let mut statements = vec![record];
        statements.extend(caller.map(|caller| sql!(insert, id, caller)));
        statements
    }

    async fn create_token(
        &self,
        scope: RunnerScope,
        group: Option<GroupId>,
        batch: Batch,
    ) -> Result<String> {
        let (id, token) = (self.db.new_id(), format!("dfr_{}", self.new_secret()));
        let insert = "INSERT INTO ci_runner_tokens (id, kind, holder_id, group_id, token_hash) VALUES ($1, $2, $3, $4, $5)";
        let mut checked = Checked::new(batch);
        checked.require_group(scope, group);
        checked.batch.push(sql!(
            insert,
            id,
            scope.kind(),
            scope.holder(),
            group_key(group),
            hash(&token)
        ));
        checked
            .batch
            .push(self.secrets.store(SECRET_KIND, id, &token).await?);
        checked.batch.extend(self.record_token(scope, id));
        checked.execute(&self.db).await?;
        Ok(token)
    }

    pub(crate) async fn find_token(
        &self,
        token: &str,
    ) -> Result<Option<RegistrationToken>, DbError> {
        let pause = token_pause();
        let query = format!(
            "SELECT t.id, t.kind, t.holder_id, {pause} AS pause, \
            (SELECT x.responsible_id FROM automations x WHERE x.id = t.id) AS responsible_id, \
            g.name AS group_name, coalesce(g.repositories, 'null') AS repositories \
            FROM ci_runner_tokens t LEFT JOIN ci_runner_groups g ON g.id = t.group_id WHERE t.token_hash = $1"
        );
        self.db
            .fetch_optional(sql!(query, hash(token.trim())))
            .await
    }
}
