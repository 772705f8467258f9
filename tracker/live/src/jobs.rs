//! Recording changes of commit statuses, and forgetting old changes.

use domain::statuses::StatusSet;
use platform_db::{Batch, Db};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_core::{Topic, TopicChanges};

use crate::limits::RETENTION;

pub(crate) fn register(registry: &mut Registry, db: &Db) {
    registry.urgent(|registry| {
        registry.consume("live", db.clone(), on_status);
    });
    registry.schedule(Schedule::every(RETENTION), db.clone(), expire);
}

async fn on_status(db: Db, event: StatusSet) -> Result<Batch, JobError> {
    let mut batch = Batch::new();
    Topic::Statuses(event.repository, event.commit).touch(&db, &mut batch);
    Ok(batch)
}

#[derive(Default, Serialize, Deserialize)]
struct Expire {}

impl Job for Expire {
    const NAME: &'static str = "live.expire";
}

async fn expire(db: Db, _: Expire) -> Result<Progress, JobError> {
    let before = Timestamp(db.now().millis().saturating_sub(RETENTION.as_secs() * 1000));
    Ok(Progress::more_if(TopicChanges(&db).expire(before).await?))
}
