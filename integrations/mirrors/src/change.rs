//! Creating, editing and deleting mirrors.

use async_trait::async_trait;
use domain::audit::{Actor, Event};
use domain::automations::{Automations, Kind, NewAutomation, Place};
use domain::repositories::{MirrorInterval, PurgeStep};
use domain::{Failure, Repositories, Repository};
use git_store::View;
use platform_db::{Batch, Db, DbError, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Progress};

use crate::credentials::{Credentials, delete_credentials};
use crate::limits::PUSH_MIRRORS;
use crate::mirror::{Direction, Mirror, MirrorId, PULL_NAME};
use crate::run::Dispatch;
use crate::settings::Settings;
use crate::{MirrorError, MirrorsModule, PullMirror, pushed_refs};

impl MirrorsModule {
    /// Makes an imported repository a read-only pull mirror, whatever it holds, and queues a sync.
    /// The repository may still be hidden. Calling it again replaces the settings.
    #[boxed::future]
    pub async fn make_pull_mirror(
        &self,
        repository: &Repository,
        mirror: PullMirror,
    ) -> Result<(), MirrorError> {
        let (settings, old) = (mirror.try_into()?, self.pull_mirror(repository).await?);
        Box::pin(self.write(repository, old.as_ref(), &settings)).await?;
        Ok(())
    }

    /// Creates a mirror or replaces the settings of `old`, and queues a sync. It refuses a pull
    /// mirror that would overwrite what users have written.
    pub(crate) async fn save(
        &self,
        repository: &Repository,
        old: Option<&Mirror>,
        settings: &Settings,
    ) -> Result<Mirror, MirrorError> {
        if settings.direction == Direction::Pull {
            if old.is_none() && self.has_refs(repository).await? {
                return Err(MirrorError::NotEmpty);
            }
            let adds_wiki = settings.has_wiki && !old.is_some_and(|old| old.has_wiki);
            if adds_wiki && self.has_refs(&repository.wiki()).await? {
                let problem = "the wiki has pages, which a sync would replace";
                return Err(MirrorError::invalid("wiki", problem));
            }
        }
        Box::pin(self.check_policy(repository, old, settings)).await?;
        let id = Box::pin(self.write(repository, old, settings)).await?;
        self.by_id(id).await?.ok_or(MirrorError::Changed)
    }

    /// Returns whether a repository, or a wiki that may not exist, has any refs.
    pub(crate) async fn has_refs(&self, repository: &Repository) -> Result<bool, MirrorError> {
        match View::open(&self.state.git, repository).await {
            Ok(view) => Ok(!view.refs().refs().is_empty()),
            Err(error) if error.failure() == Failure::NotFound => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    async fn write(
        &self,
        repository: &Repository,
        old: Option<&Mirror>,
        settings: &Settings,
    ) -> Result<MirrorId, MirrorError> {
        let lfs_server = settings.lfs_endpoint.as_ref().map(|(server, _)| server);
        for (field, remote) in [
            ("remote_address", Some(&settings.remote)),
            ("lfs_endpoint", lfs_server),
        ] {
            let checked = remote.map_or(Ok(()), |remote| self.client.check_remote(remote));
            checked.map_err(|error| MirrorError::invalid(field, error))?;
        }
        let credentials = self.merge_credentials(old, settings).await?;
        let id = old.map_or_else(|| MirrorId(self.db.new_id()), |old| old.id);
        let mut batch = Batch::new();
        let has_room = (old.is_none() && settings.direction == Direction::Push).then(|| {
            let last = "SELECT id FROM mirrors WHERE repository_id = $1 AND direction = 'push' \
                        ORDER BY id LIMIT 1 OFFSET $2";
            batch.push(sql!(last, repository.key, PUSH_MIRRORS - 1).guarded(Guard::Rows(0)))
        });
        if old.is_none() {
            batch.push(self.insert(id, repository, settings.direction));
        }
        let revision = old.map_or(0, |old| old.revision);
        batch.push(self.update(id, revision, settings, &credentials)?);
        batch.push(self.store_credentials(id, &credentials).await?);
        if settings.direction == Direction::Pull {
            batch.push(Repositories::set_mirror(
                repository.key,
                settings.remote.address(),
                settings.interval,
                settings.prunes,
            ));
        }
        let target = (
            settings.remote.address(),
            lfs_server.map_or("", |server| server.address()),
        );
        if old.is_none_or(|old| (old.address.as_str(), old.lfs_endpoint.as_str()) != target) {
            batch.push(self.record_user(id, repository, settings));
        }
        let action = old.map_or("mirror.create", |_| "mirror.edit");
        let event = event(
            action,
            repository,
            settings.direction,
            settings.remote.address(),
        );
        batch.push(event.statement(&self.db));
        Dispatch.enqueue(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Ok(_) => Ok(id),
            Err(error) if has_room.is_some() && error.failed_guard() == has_room => {
                Err(MirrorError::TooMany)
            }
            Err(error) if error.failure() == Failure::Conflict => Err(MirrorError::Changed),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the statement that makes the current user responsible for a mirror.
    fn record_user(&self, id: MirrorId, repository: &Repository, settings: &Settings) -> Statement {
        self.state.forge.automations.record(NewAutomation {
            id: id.0,
            kind: match settings.direction {
                Direction::Pull => Kind::PullMirror,
                Direction::Push => Kind::PushMirror,
            },
            place: Place::Repository(repository.key),
            name: settings.remote.address(),
            by: Actor::current().account,
        })
    }

    /// Returns the statement that adds a row without settings.
    fn insert(&self, id: MirrorId, repository: &Repository, direction: Direction) -> Statement {
        let (name, token) = match direction {
            Direction::Pull => (PULL_NAME.to_owned(), self.new_token()),
            Direction::Push => (format!("remote_mirror_{:x}", id.0), String::new()),
        };
        sql!(
            "INSERT INTO mirrors (id, repository_id, direction, name, webhook_token, created, \
             address, has_password, public_key, host_keys, has_lfs, lfs_endpoint, has_wiki, \
             push_interval, syncs_on_push) VALUES ($1, $2, $3, $4, $5, $6, '', 0, '', '', 0, '', 0, 0, 0)",
            id,
            repository.key,
            direction,
            name,
            token,
            self.db.now(),
        )
    }

    /// Returns the statement that stores the settings and makes the mirror due.
    fn update(
        &self,
        id: MirrorId,
        revision: i64,
        settings: &Settings,
        credentials: &Credentials,
    ) -> Result<Statement, MirrorError> {
        let update = sql!(
            "UPDATE mirrors SET address = $3, has_password = $4, public_key = $5, host_keys = $6, \
             has_lfs = $7, lfs_endpoint = $8, has_wiki = $9, push_interval = $10, \
             syncs_on_push = $11, due = $12, revision = revision + 1, requests = requests + 1, \
             failures = 0, is_lfs_complete = 0, held_updates = NULL \
             WHERE id = $1 AND revision = $2",
            id,
            revision,
            settings.remote.address(),
            credentials.has_password(),
            credentials.public_key()?,
            settings.host_keys.to_string(),
            settings.has_lfs,
            (settings.lfs_endpoint.as_ref()).map_or("", |(server, _)| server.address()),
            settings.has_wiki,
            match settings.direction {
                Direction::Pull => MirrorInterval::NEVER,
                Direction::Push => settings.interval,
            },
            settings.syncs_on_push,
            self.db.now(),
        );
        Ok(update.guarded(Guard::Rows(1)))
    }

    fn new_token(&self) -> String {
        format!("{:032x}", self.state.runtime.random.id128())
    }

    /// Gives a pull mirror's webhook a new URL.
    pub(crate) async fn replace_token(
        &self,
        repository: &Repository,
        mirror: &Mirror,
    ) -> Result<(), DbError> {
        let update = "UPDATE mirrors SET webhook_token = $2 WHERE id = $1";
        let event = event("mirror.edit", repository, mirror.direction, &mirror.address);
        let update = sql!(update, mirror.id, self.new_token());
        let batch = vec![update, event.statement(&self.db)];
        self.db.execute(batch).await.map(drop)
    }

    /// Deletes a mirror and its credentials. A pull mirror's repository keeps its content and becomes
    /// writable.
    pub(crate) async fn delete(
        &self,
        repository: &Repository,
        mirror: &Mirror,
    ) -> Result<(), MirrorError> {
        let event = event(
            "mirror.delete",
            repository,
            mirror.direction,
            &mirror.address,
        );
        let mut batch = vec![
            sql!("DELETE FROM mirrors WHERE id = $1", mirror.id).guarded(Guard::Rows(1)),
            delete_credentials(mirror.id),
            Automations::forget(mirror.id.0),
            event.statement(&self.db),
        ];
        if mirror.is_pull() {
            batch.push(Repositories::clear_mirror(repository.key));
        }
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(MirrorError::NotFound),
            Err(error) => Err(error.into()),
            Ok(_) => Ok(pushed_refs::delete_all(&self.db, mirror.id).await?),
        }
    }
}

pub(crate) fn event(
    action: &'static str,
    of: &Repository,
    direction: Direction,
    address: &str,
) -> Event {
    let event = Event::for_repository(action, of).detail("direction", direction.as_str());
    event.detail("address", address)
}

#[derive(Debug)]
pub(crate) struct PurgeMirrors(pub(crate) Db);

#[async_trait]
impl PurgeStep for PurgeMirrors {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let query = sql!(
            "SELECT id FROM mirrors WHERE repository_id = $1",
            repository.key
        );
        let mirrors: Vec<MirrorId> = self.0.fetch_all(query).await?;
        for id in mirrors {
            pushed_refs::delete_all(&self.0, id).await?;
            let delete = sql!("DELETE FROM mirrors WHERE id = $1", id);
            self.0.execute(vec![delete_credentials(id), delete]).await?;
        }
        Ok(Progress::Done)
    }
}
