//! Storing and scheduling rules of both kinds.

use std::sync::Arc;

use domain::AccountId;
use domain::audit::{Actor, Event};
use domain::automations::{Automations, Kind, NewAutomation, Pause, Place, pause_of};
use domain::secrets::Secrets;
use frontend_core::permission::Administer;
use platform_db::{Batch, Db, DbError, Guard, Statement, id_type, sql};
use platform_jobs::{Job, JobError, Progress};
use registry_core::OwnerAccess;
use runtime::Timestamp;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::json;

use crate::error::{Error, Result, invalid};
use crate::limits::{DAY, MAX_MESSAGE_CHARS, MAX_RULES};
use crate::module::Lifecycle;
use crate::replication::Replication;
use crate::retention::{Retention, ShownPlan};

/// The kind of a replication's token in `module_secrets`.
pub(crate) const SECRET_KIND: &str = "registry_replication";

fn select(rest: &str) -> String {
    let pause = pause_of("r.id");
    format!(
        "SELECT id, owner_id, settings, status, due, {pause} AS pause FROM registry_rules r {rest}"
    )
}

/// The right to manage an owner's rules.
pub(crate) type Access = OwnerAccess<Administer>;

id_type! {
    /// The id of a rule.
    pub(crate) struct RuleId;
}

/// The settings of one kind of rule.
pub(crate) trait Settings:
    Default + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// The stored name of the kind, which is also a segment of its addresses.
    const KIND: &'static str;

    /// Whether a rule starts when it is saved, and not a day later.
    const STARTS_AT_ONCE: bool;

    /// Checks new settings and brings them into their stored form.
    fn check(&mut self, service: &Lifecycle, owner: AccountId, old: Option<&Self>) -> Result<()>;

    /// Adds the statement that starts a rule's job.
    fn enqueue(id: RuleId, db: &Db, batch: &mut Batch) -> Result<(), DbError>;

    fn is_paused(&self) -> bool;

    /// Returns where the rule sends packages, if it does.
    fn destination(&self) -> Option<String> {
        None
    }

    /// Returns the secret to store with the rule, if one was given.
    fn secret(&self) -> Option<&str> {
        None
    }
}

/// A stored rule.
#[derive(Deserialize)]
#[serde(bound = "S: DeserializeOwned")]
pub(crate) struct Rule<S> {
    pub(crate) id: RuleId,
    pub(crate) owner_id: AccountId,
    #[serde(deserialize_with = "parse_json")]
    pub(crate) settings: S,
    #[serde(deserialize_with = "parse_json")]
    pub(crate) status: Status,
    /// The time of its next scheduled run.
    pub(crate) due: Timestamp,
    /// Why a replication does not run, whatever its settings say.
    pub(crate) pause: Option<Pause>,
}

fn parse_json<'de, D: Deserializer<'de>, T: DeserializeOwned>(column: D) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(D::Error::custom)
}

/// The results of a rule's job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    pub(crate) last_success: Option<Timestamp>,
    pub(crate) last_error: Option<(Timestamp, String)>,
    /// The attempts that have failed since the last success.
    pub(crate) failures: u32,
    /// The id of the package after which an unfinished retention run continues.
    pub(crate) cursor: Option<i64>,
    /// The plan to which an unfinished retention run is limited.
    pub(crate) shown: Option<ShownPlan>,
    /// The id of the latest retention run, which the versions that it deleted carry.
    pub(crate) run: Option<i64>,
    /// The versions, images or builds that it removed.
    pub(crate) removed: u64,
    pub(crate) removed_tags: u64,
    /// The bytes that this frees.
    pub(crate) removed_bytes: u64,
    /// The time at which a replication judges the versions that it has withheld again.
    pub(crate) recheck: Option<Timestamp>,
}

impl Status {
    pub(crate) fn set_error(&mut self, now: Timestamp, message: &str) {
        self.last_error = Some((now, one_line(message)));
    }
}

/// Cuts a message, which may come from another server, and drops its control characters.
pub(crate) fn one_line(message: &str) -> String {
    let printable = message.chars().filter(|c| !c.is_control());
    printable.take(MAX_MESSAGE_CHARS).collect()
}

pub(crate) fn event<S: Settings>(action: &'static str, access: &Access, id: RuleId) -> Event {
    let event = Event::new(action, &access.owner().name).owner(access.owner().id);
    event.detail("kind", S::KIND).detail("rule", id)
}

impl Lifecycle {
    /// Lists an owner's rules of one kind, oldest first.
    pub(crate) async fn rules<S: Settings>(&self, access: &Access) -> Result<Vec<Rule<S>>> {
        let query = select("WHERE owner_id = $1 AND kind = $2 ORDER BY created, id");
        Ok(self
            .db
            .fetch_all(sql!(query, access.owner().id, S::KIND))
            .await?)
    }

    pub(crate) async fn rule<S: Settings>(&self, access: &Access, id: RuleId) -> Result<Rule<S>> {
        let found = self.find_rule::<S>(id).await?;
        let own = found.filter(|rule| rule.owner_id == access.owner().id);
        own.ok_or(Error::RuleNotFound)
    }

    pub(crate) async fn find_rule<S: Settings>(&self, id: RuleId) -> Result<Option<Rule<S>>> {
        let query = sql!(select("WHERE id = $1 AND kind = $2"), id, S::KIND);
        Ok(self.db.fetch_optional(query).await?)
    }

    /// Creates a rule, or replaces the settings of one.
    pub(crate) async fn save_rule<S: Settings>(
        &self,
        access: &Access,
        id: Option<RuleId>,
        mut settings: S,
    ) -> Result<Rule<S>> {
        let (db, owner) = (&self.db, access.owner().id);
        let old = match id {
            Some(id) => Some(self.rule::<S>(access, id).await?.settings),
            None => None,
        };
        settings.check(self, owner, old.as_ref())?;
        let (id, text) = (
            id.unwrap_or(RuleId(db.new_id())),
            json!(settings).to_string(),
        );
        let due = db.now().plus(DAY);
        let (action, write) = match old {
            Some(_) => {
                let update = "UPDATE registry_rules SET settings = $1, due = $2 WHERE id = $3";
                ("package_rule.update", sql!(update, text, due, id))
            }
            None => {
                let insert = "INSERT INTO registry_rules (id, owner_id, kind, settings, due, created) \
                     SELECT $1, $2, $3, $4, $5, $6 \
                     WHERE (SELECT count(*) FROM registry_rules WHERE owner_id = $2 AND kind = $3) < $7";
                let insert = sql!(insert, id, owner, S::KIND, text, due, db.now(), MAX_RULES);
                ("package_rule.create", insert)
            }
        };
        let mut batch = Batch::from(write.guarded(Guard::Rows(1)));
        if let Some(name) = settings.destination().filter(|_| old.is_none()) {
            batch.push(self.registry.state.forge.automations.record(NewAutomation {
                id: id.0,
                kind: Kind::PackageReplication,
                place: Place::Owner(owner),
                name: &name,
                by: Actor::current().account,
            }));
        }
        if let Some(secret) = settings.secret() {
            let secrets = &self.registry.state.forge.secrets;
            batch.push(secrets.store(SECRET_KIND, id.0, secret).await?);
        }
        batch.push(
            event::<S>(action, access, id)
                .detail("settings", text)
                .statement(db),
        );
        if S::STARTS_AT_ONCE {
            S::enqueue(id, db, &mut batch)?;
        }
        match db.execute(batch).await {
            Ok(_) => self.rule(access, id).await,
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            Err(_) if old.is_some() => Err(Error::RuleNotFound),
            Err(_) => Err(invalid(
                "rule",
                format!("an owner has at most {MAX_RULES} of a kind"),
            )),
        }
    }

    pub(crate) async fn delete_rule<S: Settings>(&self, access: &Access, id: RuleId) -> Result<()> {
        self.rule::<S>(access, id).await?;
        let batch = vec![
            sql!("DELETE FROM registry_sent_versions WHERE rule_id = $1", id),
            sql!("DELETE FROM registry_sent_packages WHERE rule_id = $1", id),
            Secrets::delete(SECRET_KIND, id.0),
            Automations::forget(id.0),
            sql!("DELETE FROM registry_rules WHERE id = $1", id),
            event::<S>("package_rule.delete", access, id).statement(&self.db),
        ];
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Returns a rule unless it is paused.
    pub(crate) async fn runnable_rule<S: Settings>(
        &self,
        access: &Access,
        id: RuleId,
    ) -> Result<Rule<S>> {
        let rule = self.rule::<S>(access, id).await?;
        if let Some(pause) = rule.pause {
            return Err(Error::Unauthorized(pause));
        }
        if rule.settings.is_paused() {
            return Err(Error::Paused);
        }
        Ok(rule)
    }

    /// Starts a rule now. A replication compares every version with the target again.
    pub(crate) async fn run_rule<S: Settings>(&self, access: &Access, id: RuleId) -> Result<()> {
        self.runnable_rule::<S>(access, id).await?;
        let mut batch = Batch::from(vec![
            sql!(
                "UPDATE registry_sent_versions SET fingerprint = '' WHERE rule_id = $1",
                id
            ),
            sql!(
                "UPDATE registry_sent_packages SET revision = -1 WHERE rule_id = $1",
                id
            ),
            event::<S>("package_rule.run", access, id).statement(&self.db),
        ]);
        S::enqueue(id, &self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }
}

/// Returns the statement that stores a rule's status.
pub(crate) fn write_status(id: RuleId, status: &Status) -> Statement {
    let status = json!(status).to_string();
    sql!(
        "UPDATE registry_rules SET status = $1 WHERE id = $2",
        status,
        id
    )
}

/// The job that starts each rule once a day.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StartDueRules;

impl Job for StartDueRules {
    const NAME: &'static str = "registry.start_rules";
}

impl StartDueRules {
    pub(crate) async fn run(service: Arc<Lifecycle>, _: Self) -> Result<Progress, JobError> {
        let (db, now) = (&service.db, service.db.now());
        let select =
            "SELECT id, kind, due FROM registry_rules WHERE due <= $1 ORDER BY due, id LIMIT $2";
        let due: Vec<(RuleId, String, Timestamp)> =
            db.fetch_all(sql!(select, now, MAX_RULES)).await?;
        if due.is_empty() {
            return Ok(Progress::Done);
        }
        let mut batch = Batch::new();
        for (id, kind, due) in due {
            // The time of day stays the same, however late this job runs.
            let days = now.since(due).as_secs() / DAY.as_secs() + 1;
            let next = due.plus(DAY.saturating_mul(u32::try_from(days).unwrap_or(u32::MAX)));
            batch.push(sql!(
                "UPDATE registry_rules SET due = $1 WHERE id = $2",
                next,
                id
            ));
            match kind == Retention::KIND {
                true => Retention::enqueue(id, db, &mut batch)?,
                false => Replication::enqueue(id, db, &mut batch)?,
            }
        }
        db.execute(batch).await?;
        Ok(Progress::More)
    }
}
