//! Versions that wait until their owner's policy allows them, as after a scan.

use platform_db::{Statement, sql};
use registry_core::{PackageId, PackageKey, RegistryError, VersionState};

use super::push::{Push, Sent};
use crate::bundle::PackageRecord;
use crate::error::Result;
use crate::limits::{MAX_RECHECK, MIN_RETRY, VERSIONS_PER_REQUEST};
use crate::outline::Item;
use crate::refusal::Refused;
use crate::rules::{one_line, write_status};

impl Push<'_> {
    /// Marks the packages with withheld versions as changed, if that is due.
    pub(super) async fn recheck_withheld(&mut self) -> Result<()> {
        let db = &self.service.db;
        if self.status.recheck.is_some_and(|time| time <= db.now()) {
            let update = "UPDATE registry_sent_packages SET revision = -1 WHERE rule_id = $1 AND package_id IN \
                 (SELECT package_id FROM registry_sent_versions WHERE rule_id = $1 AND fingerprint LIKE 'withheld%')";
            db.execute(sql!(update, self.rule.id)).await?;
            self.status.recheck = None;
        }
        Ok(())
    }

    /// Removes the refused items and lists them as problems. Returns the refusals, because some of those items stay.
    pub(super) async fn withhold(
        &mut self,
        (id, package): (PackageId, &PackageRecord),
        items: &mut Vec<&Item>,
        sent: &Sent,
    ) -> Result<Refused> {
        let (service, now) = (self.service, self.service.db.now());
        let owner = service.registry.owner_name(self.rule.owner_id).await?;
        let key = PackageKey {
            owner: owner.ok_or(RegistryError::PackageNotFound)?,
            package_type: package.package_type.clone(),
            name: package.name.clone(),
        };
        let (refused, mut marks) = (service.refused(&key, items).await?, Vec::new());
        items.retain(|item| {
            let earlier = sent.get(&item.version);
            // A target that has the version must still learn that it was yanked or deprecated.
            let is_warning = item.state != VersionState::Active && earlier.is_some_and(|it| it.1);
            let Some(reason) = refused.get(&item.id).filter(|_| !is_warning) else {
                return true;
            };
            let due = now.plus(now.since(item.created).clamp(MIN_RETRY, MAX_RECHECK));
            self.status.recheck = Some(self.status.recheck.map_or(due, |it| it.min(due)));
            let problem = one_line(&format!("withheld, because {reason}"));
            if earlier.is_none_or(|it| it.0 != problem) {
                marks.push(self.mark_withheld(id, item, &problem));
            }
            false
        });
        for marks in marks.chunks(VERSIONS_PER_REQUEST) {
            // The time is stored with the marks, so that a crash cannot leave them without one.
            let status = write_status(self.rule.id, self.status);
            service.db.execute([marks, &[status]].concat()).await?;
        }
        Ok(refused)
    }

    /// The problem is also the fingerprint, so that the version stays pending.
    fn mark_withheld(&self, package: PackageId, item: &Item, problem: &str) -> Statement {
        let upsert = "INSERT INTO registry_sent_versions (rule_id, package_id, version, fingerprint, problem) \
             VALUES ($1, $2, $3, $4, $4) ON CONFLICT (rule_id, package_id, version) \
             DO UPDATE SET fingerprint = excluded.fingerprint, problem = excluded.problem";
        sql!(upsert, self.rule.id, package, item.version, problem)
    }
}
