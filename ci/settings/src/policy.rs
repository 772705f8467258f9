//! Reads and changes the policy of an owner or a repository.

use ci_engine::settings::replace_policy;
use ci_engine::{Error, ForkApproval, Policy, Result};
use frontend_core::api::SiteAdmin;
use platform_db::sql;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::context::{Context, Scope, in_range, on_guard};
use crate::limits::{MONTHLY_MINUTES, PRIORITY, RUNNING_JOBS};

/// The part of a policy that its owner or repository sets. A null or absent value is inherited.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ActionPolicyOptions)]
pub(crate) struct Options {
    /// Whether the token of a job without `permissions` may write.
    pub(crate) token_can_write: Option<bool>,
    /// The runs from forks that wait for approval: `outsiders`, `first_time` or `never`.
    #[schema(value_type = Option<String>)]
    pub(crate) fork_approval: Option<ForkApproval>,
    /// The days for which logs and artifacts are kept.
    pub(crate) retention_days: Option<i64>,
    /// Whether the owner's other non-public repositories may use the actions and workflows.
    pub(crate) is_shared: Option<bool>,
    /// Whether jobs are run again after their runner was lost or shut down.
    pub(crate) rerun_interrupted: Option<bool>,
    /// Whether a pull mirror's runs get secrets and need no approval.
    pub(crate) trust_mirror: Option<bool>,
}

/// The part of a policy that site administrators set. A null or absent value is inherited.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ActionPolicyLimits)]
pub(crate) struct Limits {
    /// Queued jobs with a higher number start first.
    pub(crate) priority: Option<i64>,
    /// An owner's minutes per month; 0 for no limit.
    pub(crate) monthly_minutes: Option<i64>,
    /// An owner's jobs that run at once; 0 for no limit.
    pub(crate) max_running_jobs: Option<i64>,
    /// An owner's bytes of artifacts and caches; 0 for no limit.
    pub(crate) max_storage_bytes: Option<i64>,
}

/// The policy of an owner or a repository.
#[derive(Serialize, ToSchema)]
pub(crate) struct ActionPolicy {
    pub(crate) options: Options,
    pub(crate) inherited_options: Options,
    pub(crate) limits: Limits,
    pub(crate) inherited_limits: Limits,
    /// An owner's minutes in this month; null for a repository.
    pub(crate) used_minutes: Option<u64>,
    /// An owner's bytes of artifacts and caches; null for a repository.
    pub(crate) used_storage_bytes: Option<u64>,
}

fn split(policy: &Policy) -> (Options, Limits) {
    let Policy {
        token_can_write,
        fork_approval,
        is_shared,
        priority,
        ..
    } = *policy;
    let (retention_days, monthly_minutes) = (
        policy.retention_days.map(i64::from),
        policy.monthly_minutes.map(u64::cast_signed),
    );
    (
        Options {
            token_can_write,
            fork_approval,
            retention_days,
            is_shared,
            rerun_interrupted: policy.rerun_interrupted,
            trust_mirror: policy.trust_mirror,
        },
        Limits {
            priority,
            monthly_minutes,
            max_running_jobs: policy.max_running_jobs.map(i64::from),
            max_storage_bytes: policy.max_storage_bytes.map(u64::cast_signed),
        },
    )
}

impl Context {
    pub(crate) async fn policy(&self) -> Result<ActionPolicy> {
        let (engine, config) = (&self.engine, &self.engine.config);
        let (outer, used_minutes) = match &self.scope {
            Scope::Owner(it) => (
                Policy::default(),
                Some(engine.used_minutes(it.owner.id).await?),
            ),
            _ => (
                engine
                    .own_policy(ci_engine::Scope::Owner(self.repository()?.owner.id))
                    .await?,
                None,
            ),
        };
        let (options, limits) = split(&engine.own_policy(self.holder()?).await?);
        let (inherited_options, inherited_limits) = split(&Policy {
            token_can_write: outer.token_can_write.or(Some(false)),
            fork_approval: Some(outer.fork_approval.unwrap_or_default()),
            retention_days: Some(
                outer
                    .retention_days
                    .unwrap_or(u32::MAX)
                    .min(config.retention_days),
            ),
            is_shared: outer.is_shared.or(Some(false)),
            priority: outer.priority.or(Some(0)),
            monthly_minutes: used_minutes.map(|_| config.monthly_minutes),
            max_running_jobs: used_minutes.map(|_| config.max_running_jobs),
            max_storage_bytes: used_minutes.map(|_| config.max_storage_bytes),
            rerun_interrupted: outer.rerun_interrupted.or(Some(false)),
            trust_mirror: outer.trust_mirror.or(Some(false)),
        });
        Ok(ActionPolicy {
            options,
            inherited_options,
            limits,
            inherited_limits,
            used_minutes,
            used_storage_bytes: match &self.scope {
                Scope::Owner(it) => Some(engine.used_storage(it.owner.id).await?),
                _ => None,
            },
        })
    }

    pub(crate) async fn set_options(&self, options: Options) -> Result<()> {
        let Options {
            token_can_write,
            fork_approval,
            retention_days,
            is_shared,
            rerun_interrupted,
            trust_mirror,
        } = options;
        let retention_days = in_range(
            "the days of retention",
            retention_days,
            1..=self.engine.config.retention_days.into(),
        )?;
        self.change_policy(|old| Policy {
            token_can_write,
            fork_approval,
            retention_days,
            is_shared,
            rerun_interrupted,
            trust_mirror,
            ..old
        })
        .await
    }

    pub(crate) async fn set_limits(&self, _: SiteAdmin, limits: Limits) -> Result<()> {
        let priority = in_range("the priority", limits.priority, -PRIORITY..=PRIORITY)?;
        let monthly_minutes = in_range(
            "the minutes per month",
            limits.monthly_minutes,
            0..=MONTHLY_MINUTES,
        )?;
        let max_running_jobs = in_range(
            "the running jobs",
            limits.max_running_jobs,
            0..=RUNNING_JOBS,
        )?;
        let max_storage_bytes = in_range("the storage", limits.max_storage_bytes, 0..=i64::MAX)?;
        let is_for_owner =
            max_storage_bytes.is_some() || monthly_minutes.is_some() || max_running_jobs.is_some();
        if is_for_owner && !matches!(self.scope, Scope::Owner(_)) {
            return Err(Error::Invalid(
                "only a user or an organisation has minutes per month and a limit on running jobs or storage"
                    .to_owned(),
            ));
        }
        self.change_policy(|old| Policy {
            priority,
            monthly_minutes,
            max_running_jobs,
            max_storage_bytes,
            ..old
        })
        .await
    }

    /// Guards the change by the stored text, so that an owner's change cannot undo an administrator's.
    async fn change_policy(&self, change: impl FnOnce(Policy) -> Policy) -> Result<()> {
        let (db, holder) = (&self.engine.db, self.holder()?.holder());
        let stored: Option<String> = db
            .fetch_optional(sql!(
                "SELECT policy FROM ci_policies WHERE holder_id = $1",
                holder
            ))
            .await?;
        let policy = change(self.engine.own_policy(self.holder()?).await?);
        let mut batch = self.audit(
            "ci.policy.edit",
            &[("policy", &serde_json::json!(policy).to_string())],
        );
        let expected = stored.unwrap_or_default();
        batch.push(replace_policy(self.holder()?, &expected, policy));
        on_guard(db.execute(batch).await, |_| {
            Error::Conflict("the policy was changed meanwhile; try again".to_owned())
        })
        .map(drop)
    }
}
