//! Checks the guarantees of read scopes.
//!
//! A writer raises a number in SQL, which stands for a revocation, and then creates the branch of that
//! number, which stands for later content. Readers near each node read both, with pauses.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use git_id::{HashKind, ObjectId};
use runtime::{BoxFuture, Runtime};
use storage_node_api::metadata::{Batch, Migration, Statement};
use storage_node_api::order::{Answer, Command, Query, Reply, Request};
use storage_node_api::refs::{RefCommand, Target};
use storage_node_api::repository::{Actor, Commands, Push};
use storage_node_api::scope::{self, Options, Readers};
use storage_node_api::{Metadata, Order, ReadPoint, RepositoryId, RequestId, Slot};
use storage_node_client::tier::{Client, ScopedReads};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{DOMAIN, branch};
use crate::mutation::Mutation;
use crate::observer::Observer;
use crate::run::Plan;
use crate::world::World;

const SLOT: Slot = Slot(5);
const FIRST_CLIENT: u64 = 50;
const BOUND: Duration = Duration::from_secs(2);
const OFFLINE_BOUND: Duration = Duration::from_secs(8);
const SCHEMA: &str = "CREATE TABLE revocations (number BIGINT NOT NULL PRIMARY KEY)";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Register {
    Revocations,
    Branches,
}

/// The values that a request read, in order.
type Seen = Vec<(Register, i64)>;
/// The acknowledged writes, each with its time.
type Writes = Vec<(Register, i64, Instant)>;

#[derive(Clone)]
struct Process {
    runtime: Runtime,
    client: Arc<Client>,
    reads: ScopedReads,
    repository: RepositoryId,
    writes: Arc<Mutex<Writes>>,
    observer: Observer,
    is_writer: bool,
}

/// Starts the processes, unless the run has no SQL or searches for a mutation of another rule.
pub(crate) async fn start(plan: &Plan, world: &World) -> anyhow::Result<Vec<JoinHandle<()>>> {
    use Mutation::{
        ConfirmationsNeverExpire, FloorsAreIgnored, OfflineReadsNeverEnd, StampsAreIgnored,
    };
    let mut tasks = Vec::new();
    if !plan.facts
        || !matches!(
            plan.shape.broken,
            None | Some(
                ConfirmationsNeverExpire
                    | FloorsAreIgnored
                    | OfflineReadsNeverEnd
                    | StampsAreIgnored
            )
        )
    {
        return Ok(tasks);
    }
    let (writes, mut repository) = (Arc::default(), None);
    for (number, node) in (FIRST_CLIENT..).zip(world.nodes()) {
        let (runtime, client) = world.tier_client(number, Some(node))?;
        let process = Process {
            repository: *repository
                .get_or_insert_with(|| RepositoryId::in_slot(SLOT, &*runtime.random)),
            reads: ScopedReads::new(Arc::clone(&client), OFFLINE_BOUND),
            writes: Arc::clone(&writes),
            observer: world.observer.clone(),
            is_writer: number == FIRST_CLIENT,
            runtime,
            client,
        };
        if process.is_writer {
            process.prepare().await?;
        }
        tasks.push(tokio::spawn(process.reads.clone().monitor()));
        tasks.push(tokio::spawn(process.run()));
    }
    Ok(tasks)
}

impl Process {
    async fn prepare(&self) -> anyhow::Result<()> {
        let migration = Migration {
            number: 1,
            name: "revocations".to_owned(),
            sql: SCHEMA.to_owned(),
        };
        self.client.migrate_module("scopes", &[migration]).await?;
        let create = Command::CreateRepository {
            id: self.repository,
            hash: HashKind::Sha1,
            head: branch("main"),
            domain: DOMAIN,
        };
        anyhow::ensure!(self.propose(create).await == Some(Reply::Done));
        Ok(())
    }

    async fn run(self) {
        for number in 1..i64::MAX {
            self.pause(1000).await;
            if self.is_writer {
                self.write(number).await;
            }
            self.request().await;
        }
    }

    async fn pause(&self, millis: u64) {
        tokio::time::sleep(Duration::from_millis(self.runtime.random.below(millis))).await;
    }

    fn writes(&self) -> MutexGuard<'_, Writes> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn propose(&self, command: Command) -> Option<Reply> {
        let (id, time) = (
            RequestId::random(&*self.runtime.random),
            self.runtime.clock.now(),
        );
        Some(
            self.client
                .propose(SLOT, Request { id, time, command })
                .await
                .ok()?
                .reply,
        )
    }

    async fn write(&self, number: i64) -> Option<()> {
        let insert = Statement::new(
            "INSERT INTO revocations (number) VALUES ($1)",
            [number.into()],
        );
        self.client
            .execute(Batch::new(
                RequestId::random(&*self.runtime.random),
                vec![insert],
            ))
            .await
            .ok()?;
        self.writes()
            .push((Register::Revocations, number, Instant::now()));
        let new = Some(Target {
            id: ObjectId::from_bytes(&[1; 20])?,
            peeled: None,
        });
        let push = Push {
            repository: self.repository,
            pack: None,
            commands: Commands::Inline(vec![RefCommand {
                name: branch(&number.to_string()),
                old: None,
                new,
            }]),
            atomic: true,
            actor: Actor(FIRST_CLIENT),
            options: Vec::new(),
        };
        if let Reply::Pushed(_) = self.propose(Command::Push(push)).await? {
            self.writes()
                .push((Register::Branches, number, Instant::now()));
        }
        Some(())
    }

    async fn read(&self, register: Register) -> Option<i64> {
        let point = ReadPoint::Linearizable;
        if register == Register::Revocations {
            // The process keeps the result of a repeated query. One with a new parameter always reaches a node.
            let random = &self.runtime.random;
            let parameter = -(random.below(2) * random.below(1 << 30)).cast_signed();
            let select = Statement::new(
                "SELECT coalesce(max(number), 0) FROM revocations WHERE number > $1",
                [parameter.into()],
            );
            return self.client.query(point, select).await.ok()?.rows[0][0].as_integer();
        }
        let query = Query::Refs {
            repository: self.repository,
            known: None,
        };
        let Answer::Refs(list) = self.client.read(SLOT, point, query).await.ok()? else {
            return None;
        };
        let numbers = list?
            .refs
            .into_iter()
            .filter_map(|it| it.name.as_str().rsplit('/').next()?.parse().ok());
        Some(numbers.max().unwrap_or(0))
    }

    fn attempt(&self) -> BoxFuture<'_, Option<Seen>> {
        Box::pin(async {
            let mut seen = Vec::new();
            for step in 0..=1 + self.runtime.random.below(7) {
                let register = if step % 2 == 0 {
                    Register::Revocations
                } else {
                    Register::Branches
                };
                seen.push((register, self.read(register).await?));
                self.pause(if self.is_writer { 1 } else { 800 }).await;
            }
            Some(seen)
        })
    }

    async fn request(&self) {
        let max_age = if self.runtime.random.below(3) == 0 {
            Duration::ZERO
        } else {
            BOUND
        };
        let options = Options {
            max_age,
            expects_repositories: true,
        };
        let (began, earlier) = (Instant::now(), self.writes().clone());
        let Ok((Some(seen), Some(scope))) =
            scope::run(&self.reads, options, &|| self.attempt(), &|_| false).await
        else {
            return;
        };
        let fault = |rule| {
            self.observer.fault(
                rule,
                format_args!("a request with the bound {max_age:?} saw {seen:?}"),
            )
        };
        let (rule, age) = match scope.reader.offline_age() {
            Some(_) => ("offline reads", OFFLINE_BOUND),
            None if max_age.is_zero() => ("exact reads", max_age),
            None if self.is_writer => ("own writes", Duration::ZERO),
            None => ("bounded reads", max_age),
        };
        for (position, &(register, value)) in seen.iter().enumerate() {
            if earlier
                .iter()
                .any(|it| it.0 == register && it.1 > value && it.2 + age <= began)
            {
                fault(rule);
            }
            if seen[..position]
                .iter()
                .any(|it| it.0 == register && it.1 > value)
            {
                fault("monotonic reads");
            }
            // This is stricter than the guarantee: a stale request also obeys a revocation during it.
            if value > seen[0].1
                && rule == "bounded reads"
                && scope.reader.is_stale()
                && !self.reads.is_offline()
            {
                fault("content after permissions");
            }
            if earlier
                .iter()
                .any(|it| it.0 == Register::Revocations && seen[0].1 < it.1 && it.1 <= value)
            {
                fault("content after permissions");
            }
        }
    }
}
