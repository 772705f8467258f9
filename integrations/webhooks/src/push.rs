//! The events of pushed refs, within a quota for each push and hook, unless the hook has none.
//!
//! A large push arrives as several parts, in any order and on any frontend. Each part stores its
//! share of the quota, so a repeated part selects the same refs. No payload is built for the others:
//! an entry in the hook's log names them.

use std::collections::HashSet;

use domain::Repository;
use git_store::View;
use platform_db::{Batch, DbError, sql};
use platform_jobs::{RefUpdate, RefsPushed};

use crate::WebhooksModule;
use crate::delivery::{Pending, derive_ids};
use crate::error::HookError;
use crate::hook::Hook;
use crate::limits::{BRANCHES_PER_PUSH, DELETED_DELIVERIES, RETENTION, TAGS_PER_PUSH};
use crate::payload::Context;

/// A kind of ref with a quota of its own, so that tags never displace branches.
struct RefKind {
    prefix: &'static str,
    plural: &'static str,
    quota: u32,
}

const BRANCHES: RefKind = RefKind {
    prefix: "refs/heads/",
    plural: "branches",
    quota: BRANCHES_PER_PUSH,
};

const TAGS: RefKind = RefKind {
    prefix: "refs/tags/",
    plural: "tags",
    quota: TAGS_PER_PUSH,
};

/// One part of a push.
pub(crate) struct PushPart<'a> {
    pub(crate) webhooks: &'a WebhooksModule,
    pub(crate) repository: &'a Repository,
    pub(crate) push: &'a RefsPushed,
}

impl PushPart<'_> {
    /// Stores the deliveries for some hooks. Each payload is built once.
    pub(crate) async fn publish(&self, context: &Context, hooks: &[Hook]) -> Result<(), HookError> {
        let mut selections = Vec::new();
        for hook in hooks {
            for kind in [&BRANCHES, &TAGS] {
                let names: HashSet<&str> = self.select(hook, kind).await?.into_iter().collect();
                selections.push((hook, names));
            }
        }
        let mut pending = Pending::default();
        for update in &self.push.updates {
            let name = update.name.as_str();
            for &event in context.dialect.ref_events(update) {
                let recipients: Vec<&Hook> = selections
                    .iter()
                    .filter(|(hook, names)| hook.wants(event) && names.contains(name))
                    .map(|(hook, _)| *hook)
                    .collect();
                if recipients.is_empty() {
                    continue;
                }
                let payload = match context.ref_update(event, update).await {
                    Ok(payload) => payload,
                    Err(error) => {
                        // The earlier refs must not wait for this one.
                        pending.store(self.webhooks).await?;
                        return Err(error);
                    }
                };
                let occurrence = self.occurrence(name);
                for hook in recipients {
                    pending
                        .add(self.webhooks, hook, &payload, &occurrence)
                        .await?;
                }
            }
        }
        Ok(pending.store(self.webhooks).await?)
    }

    fn occurrence(&self, name: &str) -> String {
        format!("{} {} {name}", self.push.request, self.push.number)
    }

    /// Returns the refs of one kind whose events a hook gets, and logs those over the quota.
    async fn select(&self, hook: &Hook, kind: &RefKind) -> Result<Vec<&str>, HookError> {
        let is_wanted = |update: &&RefUpdate| {
            update.name.starts_with(kind.prefix)
                && hook
                    .dialect()
                    .ref_events(update)
                    .iter()
                    .any(|event| hook.wants(*event))
                && hook.wants_ref(&update.name)
        };
        let wanted = self.push.updates.iter().filter(is_wanted);
        let mut names: Vec<&str> = wanted.map(|update| update.name.as_str()).collect();
        let is_branch = kind.prefix == BRANCHES.prefix;
        // The usual push of one branch needs no bookkeeping.
        if names.is_empty() || !hook.has_push_quota || (is_branch && self.push.updates.len() == 1) {
            return Ok(names);
        }
        let share = self.take_share(hook, kind, names.len()).await?;
        let mut skipped = names.split_off(share.min(names.len()));
        if is_branch && !skipped.is_empty() {
            let view = View::open(&self.webhooks.state.git, self.repository).await?;
            let default = view.refs().head_target();
            let is_default = |name: &&str| default.is_some_and(|it| it.as_str() == *name);
            if let Some(index) = skipped.iter().position(is_default) {
                names.push(skipped.remove(index));
            }
        }
        if !skipped.is_empty() {
            let (count, quota, plural) = (skipped.len(), kind.quota, kind.plural);
            let reason = format!(
                "No events for {count} of the {plural} pushed to {}: the limit is {quota} per push",
                self.repository.full_name()
            );
            let (key, occurrence) = (self.repository.key, self.occurrence(kind.prefix));
            self.webhooks
                .log_skipped(hook, key, &occurrence, &reason, &skipped)
                .await?;
        }
        Ok(names)
    }

    /// Takes up to `wanted` refs from what the other parts have left, unless this part already has.
    async fn take_share(
        &self,
        hook: &Hook,
        kind: &RefKind,
        wanted: usize,
    ) -> Result<usize, DbError> {
        let (db, push) = (&self.webhooks.db, self.push);
        let quota = format!(
            "{} {} {} {}",
            hook.id, self.repository.key, push.request, kind.prefix
        );
        let id = derive_ids(&format!("{quota} {}", push.number)).0;
        let expire = "DELETE FROM webhook_push_shares WHERE id IN \
             (SELECT id FROM webhook_push_shares WHERE expires < $1 ORDER BY expires LIMIT $2)";
        let insert = "INSERT INTO webhook_push_shares (id, quota, expires, ref_count) \
             SELECT $1, $2, $3, CASE WHEN q.unused < $5 THEN q.unused ELSE $5 END \
             FROM (SELECT $4 - CAST(coalesce(sum(ref_count), 0) AS BIGINT) AS unused \
             FROM webhook_push_shares WHERE quota = $2) AS q WHERE q.unused > 0 ON CONFLICT DO NOTHING";
        let (expires, wanted) = (db.now().plus(RETENTION), wanted as u64);
        let mut batch = Batch::from(sql!(expire, db.now(), DELETED_DELIVERIES));
        batch.push(sql!(insert, id, quota, expires, kind.quota, wanted));
        let share = batch.push(sql!(
            "SELECT ref_count FROM webhook_push_shares WHERE id = $1",
            id
        ));
        Ok(db.execute(batch).await?.optional(share)?.unwrap_or(0))
    }
}
