//! One run: a cluster, clients, faults, and what it comes to.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use runtime::{Random, SeededRandom};

use crate::collector;
use crate::divider;
use crate::entropy;
use crate::history::Recorder;
use crate::invariants::{self, Evidence};
use crate::mutation::Mutation;
use crate::nemesis::Nemesis;
use crate::network::Network;
use crate::observer::Observer;
use crate::operator::Operator;
use crate::places::Spread;
use crate::trace::Trace;
use crate::workload::{Client, scopes};
use crate::world::{Shape, World};

/// How often replicas are held against each other.
const SAMPLE: Duration = Duration::from_millis(50);

/// What a seed decides about a run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// Of the cluster.
    pub shape: Shape,
    /// How many clients.
    pub clients: u64,
    /// Whether people change the cluster meanwhile.
    pub operated: bool,
    /// Whether facts are written.
    pub facts: bool,
}

/// What a run came to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// Which seed.
    pub seed: u64,
    /// How many events there were.
    pub events: u64,
    /// The hash of the trace.
    pub trace: String,
    /// How many operations of clients were acknowledged.
    pub acknowledged: usize,
    /// How many nodes have left the cluster for good.
    pub left: usize,
    /// How often a replica was seen to have fallen asleep.
    pub sleeps: usize,
    /// How much simulated time passed.
    pub simulated: Duration,
    /// What was found wrong.
    pub faults: Vec<String>,
}

impl Plan {
    /// The plan of a seed.
    pub fn of(seed: u64, broken: Option<Mutation>) -> Self {
        let random = SeededRandom::new(seed ^ 0x706c_616e);
        let facts = random.below(4) > 0;
        let nodes = if random.below(5) == 0 { 5 } else { 3 };
        let wide = SeededRandom::new(seed ^ 0x7769_6465);
        let operated = wide.below(3) == 0;
        let (spread, timing) = match wide.below(if operated { 4 } else { 1 }) {
            0 => (Spread::Zones, None),
            // Next to each other, or on other continents.
            1 | 2 => (
                Spread::Regions(Duration::from_millis(5 + wide.below(35))),
                None,
            ),
            _ => {
                let apart = Duration::from_millis(60 + wide.below(85));
                (Spread::Regions(apart), Some(raft::Profile::Distant))
            }
        };
        Self {
            shape: Shape {
                seed,
                nodes,
                spread,
                snapshot_entries: 20 << random.below(6),
                // So short that groups sleep between two operations of clients.
                hibernate_after: Duration::from_millis(20 + random.below(400)),
                broken,
                timing,
            },
            clients: 2 + random.below(3),
            operated,
            facts,
        }
    }
}

/// Runs one seed. To be called once in a process, on its main thread: see
/// [`entropy`].
pub fn run(seed: u64, broken: Option<Mutation>, shown: bool) -> anyhow::Result<Verdict> {
    entropy::follow(seed);
    let tokio = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()?;
    Ok(tokio.block_on(observed(Plan::of(seed, broken), shown)))
}

async fn observed(plan: Plan, shown: bool) -> Verdict {
    let began = tokio::time::Instant::now();
    let trace = Trace::begin(shown);
    let observer = Observer::new(trace.clone());
    let recorder = Recorder::default();
    let result = Box::pin(play(&plan, &observer, &recorder)).await;
    if let Err(error) = result {
        observer.fault("liveness", format!("{error:#}"));
    }
    let (events, hash) = trace.digest();
    let operations = recorder.operations();
    let acknowledged = operations
        .iter()
        .filter(|operation| operation.outcome == crate::history::Outcome::Ok);
    Verdict {
        seed: plan.shape.seed,
        events,
        trace: hash,
        acknowledged: acknowledged.count(),
        left: observer.left(),
        sleeps: observer.sleeps(),
        simulated: began.elapsed(),
        faults: observer.faults(),
    }
}

async fn play(plan: &Plan, observer: &Observer, recorder: &Recorder) -> anyhow::Result<()> {
    let mut world = World::new(&plan.shape, observer.clone()).await?;
    let (network, seed) = (world.network.clone(), plan.shape.seed);
    let trace = observer.trace().clone();
    let operator = Operator::new(
        network.clone(),
        world.lost.clone(),
        plan.shape.spread,
        trace,
    );
    if plan.operated {
        operator.begin(seed).await;
    }
    let mut clients = Vec::new();
    for number in 0..=plan.clients {
        clients.push(enter(number, plan, &world, recorder)?);
    }
    let repositories = clients[0].prepare().await?;
    let scopes = scopes::start(plan, &world).await?;
    network.break_rule(plan.shape.broken);
    let stop = Arc::new(AtomicBool::new(false));
    let reviving = clients
        .pop()
        .map(|client| client.revive(network.clone(), Arc::clone(&stop)));
    let reviving = reviving.map(tokio::spawn);
    let mut working = Vec::new();
    for mut client in clients {
        client.repositories.clone_from(&repositories);
        working.push(tokio::spawn(client.run(Arc::clone(&stop))));
    }
    let sampling = tokio::spawn(sample(network.clone(), observer.clone()));
    let mut beside = vec![
        tokio::spawn(collector::run(network.clone(), seed)),
        tokio::spawn(divider::run(network, seed, plan.shape.broken)),
    ];
    if plan.operated {
        beside.push(tokio::spawn(operator.clone().run(seed)));
    }
    let struck = Nemesis::new(plan).run(&mut world).await;
    stop.store(true, Ordering::Relaxed);
    for task in beside.into_iter().chain(scopes) {
        task.abort();
    }
    let mut clients = Vec::new();
    for work in working {
        clients.push(work.await?);
    }
    if let Some(reviving) = reviving {
        reviving.await?;
    }
    if !observer.faults().is_empty() {
        // What follows from the first fault says no more.
        return Ok(());
    }
    struck?;
    let mut evidence = Evidence {
        plan,
        world: &mut world,
        operator: &operator,
        observer,
        recorder,
        repositories: &repositories,
    };
    invariants::hold(&mut evidence, &mut clients).await?;
    sampling.abort();
    Ok(())
}

/// A client near the node of its number.
fn enter(number: u64, plan: &Plan, world: &World, recorder: &Recorder) -> anyhow::Result<Client> {
    let near = world.nodes().get(usize::try_from(number)?).copied();
    let access = world.client(number, near)?;
    let trace = world.observer.trace().clone();
    Ok(Client::new(
        number,
        access,
        recorder.clone(),
        trace,
        plan.facts,
    ))
}

/// Holds the replicas against each other, for as long as it is let.
async fn sample(network: Network, observer: Observer) {
    loop {
        observer.replicas(&network.running());
        tokio::time::sleep(SAMPLE).await;
    }
}

impl Verdict {
    /// One line about it.
    pub fn line(&self) -> String {
        format!(
            "seed {}: {}, {} operations acknowledged, {} nodes left and {} sleeps in {} s, {} events, trace {}",
            self.seed,
            if self.faults.is_empty() {
                "ok"
            } else {
                "FAILED"
            },
            self.acknowledged,
            self.left,
            self.sleeps,
            self.simulated.as_secs(),
            self.events,
            self.trace
        )
    }
}
