//! Concurrency groups, in which one run or job at a time is active.
//!
//! Runs join and leave groups as they advance. One background job per group marks members as active or
//! displaced, and the runs act on those marks.

use ci_workflow::{Contexts, Node};
use domain::RepositoryKey;
use platform_db::{Batch, Db, DbError, Guard, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{GROUP_QUEUE, NAME_CHARS, one_line};
use crate::run::derive_id;
use crate::{Engine, Run, RunId};

/// The members that one batch displaces.
const DISPLACED_PER_BATCH: usize = 50;

/// An evaluated `concurrency`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Group {
    /// The name in lower case.
    pub(crate) name: String,
    cancels: bool,
    queues: bool,
}

/// A run or a job in a group.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Member {
    /// The id of the run or the job.
    pub(crate) id: i64,
    pub(crate) name: String,
    run_id: RunId,
    cancels: bool,
    queues: bool,
    pub(crate) is_active: bool,
    /// Whether a later member cancels it.
    pub(crate) is_displaced: bool,
}

const MEMBERS: &str =
    "SELECT id, name, run_id, cancels, queues, is_active, is_displaced FROM ci_group_members";

impl Group {
    pub(crate) fn evaluate(
        node: &Node,
        contexts: &Contexts,
    ) -> Result<Option<Self>, ci_workflow::Error> {
        let value = node.evaluate(contexts)?;
        let is_mapping = value.entries().next().is_some();
        let text = if is_mapping {
            value.get("group")
        } else {
            &value
        }
        .to_text()
        .to_lowercase();
        let mut name = one_line(&text);
        if text.chars().count() > NAME_CHARS {
            name += &format!(" {}", derive_id(&text));
        }
        Ok((!name.is_empty()).then(|| Self {
            name,
            cancels: value
                .get("cancel-in-progress")
                .to_text()
                .eq_ignore_ascii_case("true"),
            queues: value.get("queue").to_text() == "max",
        }))
    }

    /// Adds the statements by which a run, or its job with this id, joins the group.
    pub(crate) fn join(
        &self,
        db: &Db,
        run: &Run,
        id: i64,
        time: Timestamp,
        batch: &mut Batch,
    ) -> Result<Member, DbError> {
        batch.push(sql!(
            "INSERT INTO ci_group_members (id, repository_id, name, run_id, joined, number, cancels, queues) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
            id, run.repository_id, self.name, run.id, time, run.number, self.cancels, self.queues
        ));
        Arbitrate {
            repository: run.repository_id,
            name: self.name.clone(),
        }
        .enqueue(db, batch)?;
        Ok(Member {
            id,
            name: self.name.clone(),
            run_id: run.id,
            cancels: self.cancels,
            queues: self.queues,
            is_active: false,
            is_displaced: false,
        })
    }
}

impl Member {
    pub(crate) async fn of_run(db: &Db, run: RunId) -> Result<Vec<Self>, DbError> {
        db.fetch_all(sql!(format!("{MEMBERS} WHERE run_id = $1"), run))
            .await
    }

    pub(crate) fn leave(
        self,
        db: &Db,
        repository: RepositoryKey,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        batch.push(sql!("DELETE FROM ci_group_members WHERE id = $1", self.id));
        Arbitrate {
            repository,
            name: self.name,
        }
        .enqueue(db, batch)
    }
}

/// Decides which members of a group run, wait or are cancelled.
#[derive(Serialize, Deserialize)]
pub(crate) struct Arbitrate {
    repository: RepositoryKey,
    name: String,
}

impl Job for Arbitrate {
    const NAME: &'static str = "ci.arbitrate";
    const MAX_ATTEMPTS: u32 = u32::MAX;

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{} {}", self.repository, self.name))
    }
}

pub(crate) async fn arbitrate(engine: Engine, group: Arbitrate) -> Result<Progress, JobError> {
    let query = format!(
        "{MEMBERS} WHERE repository_id = $1 AND name = $2 ORDER BY joined, number, id LIMIT 1000"
    );
    let members: Vec<Member> = engine
        .db
        .fetch_all(sql!(query, group.repository, group.name))
        .await?;
    let mut is_taken = members.iter().any(|member| member.is_active);
    let (mut batch, mut waiting, mut displaced) = (Batch::new(), 0, 0);
    for (index, member) in members
        .iter()
        .enumerate()
        .filter(|(_, it)| !it.is_displaced)
    {
        let later = &members[index + 1..];
        let is_waiting = is_taken && !member.is_active;
        waiting += usize::from(is_waiting);
        if later.iter().any(|it| it.cancels)
            || (is_waiting
                && (waiting > GROUP_QUEUE || later.iter().any(|it| !it.queues && !it.is_active)))
        {
            batch.push(sql!(
                "UPDATE ci_group_members SET is_displaced = 1 WHERE id = $1",
                member.id
            ));
            displaced += 1;
        } else if !is_taken {
            let activate = "UPDATE ci_group_members SET is_active = 1 WHERE id = $1 AND NOT EXISTS \
                (SELECT 1 FROM ci_group_members m WHERE m.repository_id = $2 AND m.name = $3 AND m.is_active = 1)";
            batch.push(
                sql!(activate, member.id, group.repository, group.name).guarded(Guard::Rows(1)),
            );
            is_taken = true;
        } else {
            continue;
        }
        engine.wake(member.run_id, &mut batch)?;
        if displaced == DISPLACED_PER_BATCH {
            break;
        }
    }
    let is_committed = batch.is_empty() || engine.try_execute(batch).await?;
    Ok(Progress::more_if(
        !is_committed || displaced == DISPLACED_PER_BATCH,
    ))
}
