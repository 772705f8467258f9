//! Notifies the account that started a CI run when the run fails.

use ci_engine::{Conclusion, Engine, Run, RunChanged, RunDeleted, RunId};
use domain::permissions::{Access, authorize_unit};
use domain::{Action, DbError, Repository, Unit, User, Viewer};
use platform_db::{Batch, Db, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_outbound::Mail;
use serde::{Deserialize, Serialize};
use tracker_core::Topic;
use tracker_core::query::exists;

use crate::cleanup::delete_some;
use crate::mail::{self, MailLevel};
use crate::notice::Reason;
use crate::pages::SETTINGS;

pub(crate) fn register_jobs(engine: &Engine, registry: &mut Registry) {
    registry.subscribe("notifications", engine.clone(), on_change);
    registry.subscribe("notifications", engine.db.clone(), on_delete);
    if mail::is_enabled(&engine.state) {
        registry.register(engine.clone(), send_mail);
    }
}

/// The job that sends the mail about one failed attempt.
#[derive(Debug, Serialize, Deserialize)]
struct SendRunMail {
    run: RunId,
    attempt: u32,
}

impl Job for SendRunMail {
    const NAME: &'static str = "notifications.run_mail";
    const IS_OUTBOUND: bool = true;

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.run, self.attempt))
    }
}

/// Returns the value of `issue_id` in the notifications about a run.
fn thread_key(run: RunId) -> i64 {
    -run.0
}

/// A failed run, and the user who started its latest attempt.
struct FailedRun {
    run: Run,
    repository: Repository,
    user: User,
}

impl FailedRun {
    /// Returns `None` if the run was deleted or started again, or has no user who may read it.
    async fn load(engine: &Engine, id: RunId, attempt: u32) -> Result<Option<Self>, DbError> {
        let forge = &engine.state.forge;
        let Some(run) = engine
            .find_run(id)
            .await?
            .filter(|it| it.attempt == attempt)
        else {
            return Ok(None);
        };
        let user = match run.triggering_actor_id.or(run.actor_id) {
            Some(id) => forge.accounts.by_id(id, ReadPoint::Linearizable).await?,
            None => None,
        };
        let Some(user) = user else {
            return Ok(None);
        };
        let viewer = Viewer::with_password(user.clone());
        let repository = forge
            .repositories
            .by_key_as(&viewer, run.repository_id)
            .await?;
        let readable = repository.filter(|it| {
            authorize_unit(&viewer, Action::Read, Some(Unit::Actions), Some(it)) == Access::Granted
        });
        Ok(readable.map(|repository| Self {
            run,
            repository,
            user,
        }))
    }

    fn title(&self) -> String {
        let run = &self.run;
        format!(
            "{} #{} failed on {}: {}",
            run.name, run.number, run.head_branch, run.title
        )
    }

    /// Returns the open pull request whose row reports the run.
    async fn pull(&self, db: &Db) -> Result<Option<i64>, DbError> {
        if !self.repository.allows(
            &Viewer::with_password(self.user.clone()),
            Action::Read,
            Unit::Pulls,
        ) {
            return Ok(None);
        }
        let select = "SELECT p.issue_id FROM pulls p CROSS JOIN issues i WHERE p.repository_id = $1 AND p.head_commit = $2 \
            AND i.id = p.issue_id AND i.is_closed = 0 ORDER BY p.number LIMIT 1";
        Ok(db
            .fetch_all(sql!(select, self.run.repository_id, self.run.head_sha))
            .await?
            .pop())
    }

    async fn notify(&self, engine: &Engine) -> Result<(), JobError> {
        let (db, run, account) = (&engine.db, &self.run, self.user.id);
        let (pull, attempt) = (self.pull(db).await?, run.attempt);
        let key = pull.unwrap_or(thread_key(run.id));
        // The row of a pull request has the ids of timeline entries here, which are positive.
        let entry = pull.map_or(attempt.into(), |_| -(run.id.0 * 100 + i64::from(attempt)));
        let delivered = "SELECT id FROM notifications WHERE issue_id = $1 AND entry_id = $2";
        if exists(db, sql!(delivered, key, entry)).await? {
            return Ok(());
        }
        let upsert = "INSERT INTO notifications (id, account_id, issue_id, repository_id, status, reason, \
             entry_id, updated, run_id, title, subject) VALUES ($1, $2, $3, $4, 'unread', $5, $6, $7, $8, $9, $10) \
             ON CONFLICT (issue_id, account_id) DO UPDATE SET \
             status = CASE notifications.status WHEN 'pinned' THEN 'pinned' ELSE 'unread' END, \
             reason = CASE notifications.status WHEN 'unread' THEN notifications.reason ELSE excluded.reason END, \
            action = NULL, title = excluded.title, subject = excluded.subject, entry_id = excluded.entry_id, updated = excluded.updated";
        let earlier = "DELETE FROM notifications WHERE repository_id = $1 AND account_id = $2 AND subject = $3 AND run_id <> $4 AND status <> 'pinned'";
        let mut batch = Batch::from(sql!(
            earlier,
            run.repository_id,
            account,
            subject(run),
            run.id
        ));
        batch.push(sql!(
            upsert,
            db.new_id(),
            account,
            key,
            run.repository_id,
            Reason::RunFailed,
            entry,
            db.now(),
            pull.is_none().then_some(run.id),
            pull.map_or_else(|| self.title(), |_| format!("{} failed", run.name)),
            subject(run)
        ));
        if mail::is_enabled(&engine.state) {
            SendRunMail {
                run: run.id,
                attempt,
            }
            .enqueue(db, &mut batch)?;
        }
        Topic::Inbox(account).touch(db, &mut batch);
        db.execute(batch).await?;
        Ok(())
    }

    async fn compose(&self, engine: &Engine, url: &str) -> Result<Mail, DbError> {
        let (run, name, title) = (&self.run, self.repository.full_name(), self.title());
        let mut lines = vec![format!("Commit: {}", run.head_sha)];
        lines.extend(
            run.pull_number
                .map(|it| format!("Pull request: {url}/{name}/pulls/{it}")),
        );
        for job in engine.jobs(run.id, run.attempt).await? {
            if job.conclusion == Some(Conclusion::Failure) {
                lines.push(format!("Failed job: {}", job.name));
            }
        }
        lines.extend(run.message.lines().map(str::to_owned));
        let (details, path, (.., because)) =
            (lines.join("\n"), run.page_path(), Reason::RunFailed.texts());
        Ok(Mail {
            to: self.user.email.clone(),
            subject: format!("[{name}] {title}"),
            body: format!(
                "{title}\n\n{details}\n\n-- \nView it: {url}/{name}/{path}\n\
                 You get this mail because {because}. Replies are not read.\n\
                 Choose which mail you get: {url}{SETTINGS}\n"
            ),
            id: Some(format!("run.{}.{}", run.id, run.attempt)),
            in_reply_to: None,
            unsubscribe_url: None,
        })
    }
}

async fn on_change(engine: Engine, event: RunChanged) -> Result<Progress, JobError> {
    match event.conclusion {
        Some(Conclusion::Failure) => {
            if let Some(failed) = FailedRun::load(&engine, event.run, event.attempt).await? {
                failed.notify(&engine).await?;
            }
        }
        Some(Conclusion::Success) => {
            if let Some(run) = engine
                .find_run(event.run)
                .await?
                .filter(|it| it.attempt == event.attempt)
            {
                let fixed = "repository_id = $1 AND reason = $2 AND (subject = $3 OR run_id = $4) AND updated <= $5 \
                    AND (run_id IS NOT NULL OR NOT EXISTS (SELECT 1 FROM commit_statuses s WHERE s.repository_id = $1 AND s.commit_id = $6 \
                    AND s.is_latest = 1 AND s.state IN ('failure', 'error')))";
                let fixed = sql!(
                    fixed,
                    run.repository_id,
                    Reason::RunFailed,
                    subject(&run),
                    run.id,
                    run.completed,
                    run.head_sha
                );
                let batch = crate::clearing::clear(&engine.db, fixed).await?;
                if !batch.is_empty() {
                    engine.db.execute(batch).await?;
                }
            }
        }
        _ => {}
    }
    Ok(Progress::Done)
}

/// Returns what the runs have in common that replace each other.
fn subject(run: &Run) -> String {
    let pull = run.pull_number.unwrap_or(0);
    format!("{}/{pull}/{}", run.workflow_id, run.head_branch)
}

async fn on_delete(db: Db, event: RunDeleted) -> Result<Progress, JobError> {
    delete_some(&db, "issue_id = $1", thread_key(event.run)).await
}

async fn send_mail(engine: Engine, job: SendRunMail) -> Result<Progress, JobError> {
    if let Some(url) = &engine.state.site().link_url
        && let Some(failed) = FailedRun::load(&engine, job.run, job.attempt).await?
        && failed.user.is_email_verified
        && MailLevel::of(&engine.db, failed.user.id).await? != MailLevel::None
    {
        mail::submit(&engine.state, &failed.compose(&engine, url).await?).await?;
    }
    Ok(Progress::Done)
}
