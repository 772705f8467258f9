//! The last stage, which makes the repository visible.

use domain::Repositories;
use domain::audit::Actor;
use domain::secrets::Secrets;
use integrations_mirrors::{PullMirror, parse_interval};
use platform_db::{Batch, sql};
use platform_jobs::{Event, Job, RepositoryChange, RepositoryChanged};
use tracker_core::imported;

use super::{Result, Run};
use crate::authors::Reassign;
use crate::import::TOPIC;
use crate::schema::SECRET_KIND;

impl Run<'_> {
    pub(super) async fn publish(&mut self) -> Result {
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
        let pushed = Some(now).filter(|_| !view.refs().refs().is_empty());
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
        // An author may have been mapped while this ran.
        let owner = import.owner_id;
        Reassign { owner }.enqueue(db, &mut batch)?;
        // The pushes published nothing, so this has the licence detected and the workflows listed.
        if let Some(head) = view.refs().head_target() {
            let event = RepositoryChanged {
                repository: self.repository.storage,
                number: 0,
                time: now,
                change: RepositoryChange::HeadMoved(head.as_str().to_owned()),
            };
            event.publish(db, &mut batch)?;
        }
        batch.notify(TOPIC);
        self.execute(batch).await
    }
}
