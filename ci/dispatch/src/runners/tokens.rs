//! Registration tokens. Each scope and each group has at most one main token, which registers any number
//! of runners. Personal tokens end with it.

use ci_engine::{Error, Json, Result};
use domain::audit::Actor;
use domain::automations::{Automations, Kind, Pause, pause_for, pause_of};
use domain::secrets::Secrets;
use domain::{AccountId, RepositoryKey};
use platform_db::{Batch, DbError, Guard, Statement, sql};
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

pub(super) fn reset_meanwhile() -> Error {
    Error::Conflict("the registration token was reset meanwhile; try again".to_owned())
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

pub(super) fn delete_tokens(scope: RunnerScope, group: Option<GroupId>) -> [Statement; 5] {
    let viewers = format!(
        "DELETE FROM ci_runner_token_viewers WHERE holder_id = $1 AND token_hash IN (SELECT token_hash {TOKEN})"
    );
    let [personal, ids, viewers, delete] = [
        "DELETE FROM ci_runner_personal_tokens WHERE holder_id = $1 AND group_id = $2".to_owned(),
        format!("SELECT id {TOKEN}"),
        viewers,
        format!("DELETE {TOKEN}"),
    ]
    .map(|text| sql!(text, scope.holder(), group_key(group)));
    [
        Automations::forget_selected(ids.clone()),
        Secrets::delete_selected(SECRET_KIND, ids),
        personal,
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

    /// Returns the caller's token that registers runners in a scope and a group: the main token if no
    /// other user has seen it, and otherwise a personal one.
    #[boxed::future]
    pub async fn registration_token(
        &self,
        scope: RunnerScope,
        group: Option<GroupId>,
    ) -> Result<String> {
        let id = self.main_token(scope, group).await?;
        let mut record = self.record_token(scope, id);
        if let Some(caller) = Actor::current().account.filter(|_| !record.is_empty()) {
            let others = "SELECT v.account_id FROM ci_runner_tokens t JOIN ci_runner_token_viewers v \
                ON v.holder_id = t.holder_id AND v.token_hash = t.token_hash WHERE t.id = $1 AND v.account_id <> $2";
            record.push(sql!(others, id, caller).guarded(Guard::Rows(0)));
            match self.db.execute(record).await {
                Ok(_) => {}
                Err(error) if error.failed_guard().is_some() => {
                    return self.personal_token(scope, id, caller, None).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
        self.secrets
            .load(SECRET_KIND, id)
            .await?
            .ok_or_else(reset_meanwhile)
    }

    /// Returns the id of the main token. The first call creates it. A paused one is replaced, because
    /// somebody knows it who should not.
    pub(super) async fn main_token(
        &self,
        scope: RunnerScope,
        group: Option<GroupId>,
    ) -> Result<i64> {
        let pause = token_pause();
        let query = format!(
            "SELECT t.id, {pause} AS pause FROM ci_runner_tokens t WHERE t.holder_id = $1 AND t.group_id = $2"
        );
        let query = sql!(query, scope.holder(), group_key(group));
        let find = || {
            self.db
                .fetch_optional::<(i64, Option<Pause>)>(query.clone())
        };
        let created = match find().await? {
            Some((id, None)) => return Ok(id),
            Some(_) => {
                self.reset_registration_token(scope, group, Batch::new())
                    .await
            }
            None => self.create_token(scope, group, Batch::new()).await,
        };
        match created {
            // Another request has created it meanwhile.
            Err(Error::Db(error)) if error.failed_constraint().is_some() => {}
            result => drop(result?),
        }
        Ok(find().await?.ok_or_else(reset_meanwhile)?.0)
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
        let select = "SELECT t.id, t.kind, t.holder_id, g.name AS group_name, \
            coalesce(g.repositories, 'null') AS repositories";
        let from = "FROM ci_runner_tokens t LEFT JOIN ci_runner_groups g ON g.id = t.group_id";
        let (pause, personal_pause) = (token_pause(), pause_for("t.id", "p.account_id"));
        // A takeover of the main token does not change who knows it.
        let query = format!(
            "{select}, {pause} AS pause, COALESCE((SELECT min(v.account_id) FROM ci_runner_token_viewers v \
             WHERE v.holder_id = t.holder_id AND v.token_hash = t.token_hash), \
             (SELECT x.responsible_id FROM automations x WHERE x.id = t.id)) AS responsible_id \
             {from} WHERE t.token_hash = $1 \
             UNION ALL {select}, COALESCE({pause}, {personal_pause}) AS pause, p.account_id AS responsible_id \
             {from} JOIN ci_runner_personal_tokens p ON p.parent_hash = t.token_hash \
             WHERE p.token_hash = $1 AND (p.expires IS NULL OR p.expires > $2)"
        );
        self.db
            .fetch_optional(sql!(query, hash(token.trim()), self.db.now()))
            .await
    }
}
