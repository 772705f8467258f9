//! The last stage, which makes the repository visible, or ends its update.

use domain::Repositories;
use domain::audit::Actor;
use domain::published::AudienceWidened;
use domain::secrets::Secrets;
use git_store::View;
use integrations_mirrors::{PullMirror, parse_interval};
use platform_db::{Batch, sql};
use platform_jobs::{Event, Job, RepositoryChange, RepositoryChanged};
use tracker_core::imported;

use super::lists::rows_of;
use super::rows::batches;
use super::{Result, Run};
use crate::authors::Reassign;
use crate::import::{TOPIC, end_update, to_json};
use crate::limits::DELETED_ITEMS;
use crate::schema::SECRET_KIND;

impl Run<'_> {
    pub(super) async fn publish(&mut self) -> Result {
        if self.is_update() {
            return Box::pin(self.finish_update()).await;
        }
        let (module, import, key) = (self.module, &self.import, self.repository.key);
        let (db, options) = (&module.db, &import.plan.options);
        if let Some(interval) = &options.mirror {
            let mirror = PullMirror {
                remote: self.remote()?,
                interval: parse_interval(interval)?,
                lfs: options.lfs,
                lfs_endpoint: self.lfs_endpoint(),
                wiki: options.wiki,
            };
            // The user who started the import is responsible for the mirror.
            let actor = Actor {
                account: Some(import.creator_id),
                name: format!("import {}", import.id),
                ..Actor::default()
            };
            actor
                .scope(module.mirrors.make_pull_mirror(&self.repository, mirror))
                .await?;
        }
        let (view, now) = (self.view().await?, db.now());
        let pushed = (!view.refs().refs().is_empty()).then_some(now);
        let mut batch = Batch::from(vec![
            module.state.forge.repositories.publish_import(key),
            Repositories::record_import(key, self.remote()?.address(), pushed),
            frontend_releases::recount(key),
            sql!(
                "UPDATE imports SET state = 'finished', revision = revision + 1, due = NULL, finished = $2 \
                 WHERE id = $1",
                import.id,
                now
            ),
            Secrets::delete(SECRET_KIND, import.id.0),
        ]);
        let highest_number = self.progress.highest_number;
        batch.extend(imported::finish(&self.repository, highest_number));
        if import.plan.is_archived() {
            batch.push(module.state.forge.repositories.archive_import(key));
        }
        self.announce(batch, &view).await
    }

    async fn finish_update(&mut self) -> Result {
        let (remote, repository) = (self.remote()?, self.repository.clone());
        Box::pin(self.delete_refs(&remote, &repository)).await?;
        let reason = "The source no longer lists some imported items. They stay here.";
        for (kind, tally) in self.progress.tallies.clone() {
            if rows_of(kind).is_some() && !self.progress.has_gaps() {
                self.progress.omit_many(
                    reason,
                    tally.imported.saturating_sub(tally.source()),
                    kind.as_str(),
                );
            }
        }
        self.flush().await?;
        let (db, import, key) = (&self.module.db, &self.import, repository.key);
        for statements in batches(import.insert_omissions(&self.progress.unsaved)) {
            self.execute(statements.into()).await?;
        }
        let cleanup = vec![import.is_unchanged(), import.delete_earlier_omissions()];
        while db.execute(cleanup.clone()).await?.changed(1) == DELETED_ITEMS {}
        let update = "UPDATE imports SET plan = $2, checkpoint = $3, finished = $4, revision = revision + 1, \
             reassigned_to = CASE WHEN EXISTS (SELECT 1 FROM import_authors a WHERE a.owner_id = $5 \
             AND a.account_id IS NOT NULL) THEN 0 ELSE reassigned_to END WHERE id = $1";
        let (plan, checkpoint, now) = (to_json(&import.plan)?, to_json(&self.progress)?, db.now());
        let mut batch = Batch::from(sql!(
            update,
            import.id,
            plan,
            checkpoint,
            now,
            import.owner_id
        ));
        batch.extend(end_update(import.id));
        batch.push(frontend_releases::recount(key));
        if self.has_changed_refs() {
            batch.push(Repositories::record_import(
                key,
                remote.address(),
                Some(now),
            ));
        }
        self.announce(batch, &self.view().await?).await
    }

    /// Commits the last batch of a run, with the jobs that follow it.
    async fn announce(&self, mut batch: Batch, view: &View) -> Result {
        let (db, owner) = (&self.module.db, self.import.owner_id);
        // An author may have been mapped while this ran.
        Reassign { owner }.enqueue(db, &mut batch)?;
        AudienceWidened::Repository(self.repository.key).publish(db, &mut batch)?;
        // The pushes published nothing, so this has the licence detected and the workflows listed.
        if let Some(head) = view.refs().head_target() {
            let event = RepositoryChanged {
                repository: self.repository.storage,
                number: 0,
                time: db.now(),
                change: RepositoryChange::HeadMoved(head.as_str().to_owned()),
            };
            event.publish(db, &mut batch)?;
        }
        batch.notify(TOPIC);
        self.execute(batch).await
    }
}
