//! The changes that runners make to their own rows.

use ci_engine::limits::{NAME_CHARS, one_line};
use ci_engine::{Error, Json, Result};
use domain::automations::Kind;
use platform_db::ShortId;
use platform_db::{Batch, DbError, sql};

use super::tokens::{RegistrationToken, hash};
use super::{Checked, Runner, RunnerId, RunnerScope, Runners, select};
use crate::limits::{RUNNER_LABELS, RUNNERS_PER_SCOPE};

/// Returns the names of labels such as `Ubuntu-Latest:host`, in lower case and without repetitions.
pub(crate) fn label_names<'a>(labels: impl IntoIterator<Item = &'a str>) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for label in labels {
        let name = label
            .split(':')
            .next()
            .unwrap_or_default()
            .trim()
            .to_lowercase();
        if name != one_line(&name) {
            return Err(Error::Invalid(format!(
                "a label is one line of at most {NAME_CHARS} characters"
            )));
        }
        if !name.is_empty() && !names.contains(&name) {
            names.push(name);
        }
        if names.len() > RUNNER_LABELS {
            return Err(Error::Invalid(format!(
                "a runner has at most {RUNNER_LABELS} labels"
            )));
        }
    }
    Ok(names)
}

impl Runners {
    /// Registers a runner, and returns it with its UUID and its secret.
    pub(crate) async fn register(
        &self,
        token: &RegistrationToken,
        request: &ci_protocol::runner::RegisterRequest,
    ) -> Result<(Runner, String, String)> {
        let labels = if request.labels.is_empty() {
            &request.agent_labels
        } else {
            &request.labels
        };
        let labels = Json(label_names(labels.iter().map(String::as_str))?);
        let (name, version) = (one_line(&request.name), one_line(&request.version));
        if name.is_empty() {
            return Err(Error::Invalid("a runner needs a name".to_owned()));
        }
        let (id, secret, digits) = (
            RunnerId(self.db.new_short_id(ShortId::Runner, "ci_runners").await?),
            self.new_secret(),
            self.new_secret(),
        );
        let uuid = format!(
            "{}-{}-4{}-8{}-{}",
            &digits[..8],
            &digits[8..12],
            &digits[12..15],
            &digits[15..18],
            &digits[18..30]
        );
        let insert = "INSERT INTO ci_runners (id, kind, holder_id, group_id, uuid, secret_hash, name, version, \
            labels, is_ephemeral, created, last_seen) \
            SELECT $2, kind, holder_id, nullif(group_id, 0), $3, $4, $5, $6, $7, $8, $9, $9 \
            FROM ci_runner_tokens WHERE id = $1";
        let insert = sql!(
            insert,
            token.id,
            id,
            uuid,
            hash(&secret),
            name,
            version,
            labels,
            request.ephemeral,
            self.db.now()
        );
        let has_room = "SELECT 1 WHERE (SELECT count(*) FROM ci_runners WHERE holder_id = $1) < $2";
        let full = format!("there are already {RUNNERS_PER_SCOPE} runners here; delete one first");
        let mut checked = Checked::new(Batch::new());
        checked.require(
            sql!(has_room, token.holder_id, RUNNERS_PER_SCOPE),
            Error::Invalid(full),
        );
        checked.require(insert, Error::NotFound("registration token"));
        let scope = RunnerScope::new(token.kind, token.holder_id);
        checked
            .batch
            .extend(self.record(scope, (Kind::Runner, id.0), &name, token.responsible_id));
        if request.ephemeral {
            self.note_pool(token, &labels).await?;
        }
        checked.execute(&self.db).await?;
        Ok((
            self.find(id).await?.ok_or(Error::NotFound("runner"))?,
            uuid,
            secret,
        ))
    }

    /// Returns the runner with these credentials, and notes the contact.
    pub(crate) async fn authenticate(
        &self,
        uuid: &str,
        secret: &str,
    ) -> Result<Option<Runner>, DbError> {
        let query = select(sql!(
            "WHERE r.uuid = $1 AND r.secret_hash = $2",
            uuid,
            hash(secret)
        ))
        .build();
        let runner = self.db.fetch_optional(query).await?;
        if let Some(runner) = &runner {
            self.note_contact(runner).await?;
        }
        Ok(runner)
    }

    /// Replaces a runner's version and labels.
    pub(crate) async fn declare(
        &self,
        runner: Runner,
        version: &str,
        labels: &[String],
    ) -> Result<Runner> {
        let (version, labels) = (
            one_line(version),
            Json(label_names(labels.iter().map(String::as_str))?),
        );
        if version != runner.version || labels != runner.labels {
            let update = "UPDATE ci_runners SET revision = revision + 1, version = $2, labels = $3 WHERE id = $1";
            self.db
                .execute(sql!(update, runner.id, version, labels))
                .await?;
        }
        Ok(Runner {
            version,
            labels,
            ..runner
        })
    }
}
