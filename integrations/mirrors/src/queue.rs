//! Marking mirrors as due: on request, after a push, and on their schedule.

use domain::automations::pause_of;
use domain::repositories::wiki_counterpart;
use platform_db::read_only::writable_condition;
use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress, RefsPushed};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::SCHEDULED_MIRRORS;
use crate::mirror::MirrorId;
use crate::run::Dispatch;

/// Restricts mirrors `m` to those that may sync. An archived repository is pushed but not pulled.
const ACTIVE: &str = "JOIN repositories r ON r.id = m.repository_id \
    WHERE r.state || '' = 'active' AND (m.direction = 'push' OR r.archived IS NULL)";

/// Returns the rest of a query for mirrors `m` that should start a sync now, which `tail` completes.
pub(crate) fn startable(now: Timestamp, tail: Statement) -> Statement {
    let (pause, is_writable) = (pause_of("m.id"), writable_condition("r.owner_id"));
    let filter = format!(
        "{ACTIVE} AND {pause} IS NULL AND {is_writable} AND m.due <= $1 AND m.busy_until <= $1"
    );
    SqlBuilder::new(sql!(filter, now)).push(tail).build()
}

/// Queues a sync of each mirror. One that is running syncs once more afterwards.
pub(crate) async fn request(db: &Db, mirrors: &[MirrorId]) -> Result<(), DbError> {
    if !mirrors.is_empty() {
        db.execute(request_batch(db, mirrors)?).await?;
    }
    Ok(())
}

fn request_batch(db: &Db, mirrors: &[MirrorId]) -> Result<Batch, DbError> {
    if mirrors.is_empty() {
        return Ok(Batch::new());
    }
    let update = "UPDATE mirrors SET requests = requests + 1, \
                  due = CASE WHEN due < $1 THEN due ELSE $1 END";
    let mut update = SqlBuilder::new(sql!(update, db.now()));
    let mut batch = Batch::from(update.push_in("WHERE id", mirrors).build());
    Dispatch.enqueue(db, &mut batch)?;
    Ok(batch)
}

pub(crate) async fn on_push(db: Db, push: RefsPushed) -> Result<Batch, JobError> {
    let query = sql!(
        "SELECT m.id FROM repositories r JOIN mirrors m ON m.repository_id = r.id \
         WHERE r.storage IN ($1, $2) AND m.syncs_on_push = 1 AND (r.storage = $1 OR m.has_wiki = 1)",
        push.repository.to_string(),
        wiki_counterpart(push.repository).to_string(),
    );
    let mirrors: Vec<MirrorId> = db.fetch_all(query).await?;
    Ok(request_batch(&db, &mirrors)?)
}

/// Queues the mirrors whose interval has elapsed, and starts those whose retry is due or whose
/// frontend has died.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ScheduleMirrors;

impl Job for ScheduleMirrors {
    const NAME: &'static str = "mirror.schedule";
}

pub(crate) async fn schedule(db: Db, _: ScheduleMirrors) -> Result<Progress, JobError> {
    let seconds = "CASE m.direction WHEN 'pull' THEN r.mirror_interval ELSE m.push_interval END";
    let query = format!(
        "SELECT m.id FROM mirrors m {ACTIVE} AND m.due IS NULL AND {seconds} > 0 \
         AND m.attempted + 1000 * {seconds} <= $1 LIMIT $2"
    );
    let query = sql!(query, db.now(), SCHEDULED_MIRRORS);
    let elapsed: Vec<MirrorId> = db.fetch_all(query).await?;
    request(&db, &elapsed).await?;
    let mut waiting = SqlBuilder::new(sql!("SELECT m.id FROM mirrors m"));
    let waiting = waiting
        .push(startable(db.now(), sql!("ORDER BY m.due LIMIT 1")))
        .build();
    if elapsed.is_empty() && db.fetch_optional::<MirrorId>(waiting).await?.is_some() {
        let mut batch = Batch::new();
        Dispatch.enqueue(&db, &mut batch)?;
        db.execute(batch).await?;
    }
    Ok(Progress::more_if(elapsed.len() == SCHEDULED_MIRRORS))
}
