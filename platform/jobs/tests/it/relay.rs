use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use git_id::{HashKind, ObjectId, RefName};
use platform_db::{ACTIVE_FEED_TIME, IDLE_FEED_INTERVAL};
use platform_db::{Commits, Db, ReadPoint};
use platform_jobs::limits::{RELAY_INTERVAL, RELAY_LEASE, ROUTED_EVENTS, TRUNCATE_INTERVAL};
use platform_jobs::{
    Config, Progress, RefUpdate, RefsPushed, Registry, RepositoryChange, RepositoryChanged, Worker,
};
use storage_node_api::order::{Answer, Command, Query};
use storage_node_api::refs::{RefCommand, Target};
use storage_node_api::repository::{Actor, Commands, Push};
use storage_node_api::{DedupDomain, Order, OwnerId, RepositoryId, Slot};

use crate::world::{Observed, World, settle, start};

const COMMIT: &str = "1111111111111111111111111111111111111111";

type Seen<E> = Arc<Mutex<Vec<E>>>;

fn subscriber<E: platform_jobs::Event>(db: &Db, seen: &Seen<E>) -> Arc<Worker> {
    let mut registry = Registry::new();
    registry.subscribe("test", seen.clone(), |seen, event: E| async move {
        seen.lock().unwrap().push(event);
        Ok(Progress::Done)
    });
    Arc::new(Worker::new(db.clone(), registry, Config::default()))
}

async fn commit(world: &World, slot: Slot, command: Command) {
    let commits = Commits::new(world.storage.clone(), world.db.runtime().clone());
    commits.commit(slot, command).await.unwrap();
}

async fn create(world: &World, slot: u16) -> RepositoryId {
    let id = RepositoryId::in_slot(Slot(slot), &*world.db.runtime().random);
    let command = Command::CreateRepository {
        id,
        hash: HashKind::Sha1,
        head: RefName::new("refs/heads/main").unwrap(),
        domain: DedupDomain(0),
    };
    commit(world, id.slot(), command).await;
    id
}

async fn push(world: &World, repository: RepositoryId, branch: &str) {
    push_refs(world, repository, &[format!("refs/heads/{branch}")]).await;
}

async fn push_refs(world: &World, repository: RepositoryId, names: &[String]) {
    let id: ObjectId = COMMIT.parse().unwrap();
    let commands = names.iter().map(|name| RefCommand {
        name: RefName::new(name).unwrap(),
        old: None,
        new: Some(Target { id, peeled: None }),
    });
    let push = Push {
        repository,
        pack: None,
        commands: Commands::Inline(commands.collect()),
        atomic: true,
        actor: Actor(7),
        options: vec!["ci.skip".to_owned()],
    };
    commit(world, repository.slot(), Command::Push(push)).await;
}

/// Returns how many entries the slot's feed keeps.
async fn kept(world: &World, slot: Slot) -> usize {
    let (after, limit) = (0, 100);
    let query = Query::Events { slot, after, limit };
    match world.storage.read(slot, ReadPoint::Stale, query).await {
        Ok(Answer::Events(page)) => page.events.len(),
        other => panic!("{other:?}"),
    }
}

fn numbers(seen: &Seen<RefsPushed>) -> Vec<u64> {
    let mut numbers: Vec<_> = seen.lock().unwrap().iter().map(|e| e.number).collect();
    numbers.sort_unstable();
    numbers
}

#[tokio::test]
async fn a_push_reaches_a_running_subscriber() {
    let world = World::new().await;
    let seen = Seen::<RefsPushed>::default();
    start(&subscriber(&world.db, &seen));
    settle().await;
    let repository = create(&world, 1000).await;
    push(&world, repository, "main").await;
    world.pass(RELAY_INTERVAL).await;
    let seen = seen.lock().unwrap();
    let [event] = &seen[..] else {
        panic!("{seen:?}")
    };
    let update = RefUpdate {
        name: "refs/heads/main".to_owned(),
        old: None,
        new: Some(COMMIT.to_owned()),
    };
    assert_eq!((event.repository, event.actor), (repository, 7));
    assert_eq!(event.updates, [update]);
    assert_eq!(event.options, ["ci.skip"]);
}

#[tokio::test]
async fn an_idle_relay_sleeps_until_the_next_push() {
    let world = World::new().await;
    let seen = Seen::<RefsPushed>::default();
    start(&subscriber(&world.db, &seen));
    let repository = create(&world, 1000).await;
    world.pass(3 * ACTIVE_FEED_TIME).await;
    let reads = || world.storage.group_reads.load(Ordering::Relaxed);
    let (before, groups) = (reads(), world.storage.map().await.unwrap().groups.len());
    world.pass(2 * IDLE_FEED_INTERVAL).await;
    assert_eq!(reads() - before, 2 * groups);
    push(&world, repository, "main").await;
    // The clock stands still.
    settle().await;
    assert_eq!(numbers(&seen), [2]);
}

#[tokio::test]
async fn the_parts_of_a_push_count_each_other_wherever_a_page_ends() {
    // The first entry is the repository's creation.
    for earlier in ROUTED_EVENTS - 3..=ROUTED_EVENTS + 1 {
        let world = World::new().await;
        let repository = create(&world, 3).await;
        for number in 0..earlier {
            push(&world, repository, &number.to_string()).await;
        }
        let tags = Vec::from_iter((0..130).map(|number| format!("refs/tags/v{number:03}")));
        push_refs(&world, repository, &tags).await;
        push(&world, repository, "main").await;
        let seen = Seen::<RefsPushed>::default();
        subscriber(&world.db, &seen).run_until_idle().await.unwrap();
        let mut seen = seen.lock().unwrap();
        seen.sort_by_key(|event| event.number);
        let counts = seen.iter().map(|it| (it.updates.len(), it.adjacent.tags));
        let mut expected = vec![(1, 0); earlier];
        expected.extend([(128, 2), (2, 128), (1, 0)]);
        assert_eq!(Vec::from_iter(counts), expected);
        assert!(seen.iter().all(|event| event.adjacent.branches == 0));
    }
}

#[tokio::test]
async fn a_replica_that_is_catching_up_does_not_stop_the_relay() {
    let world = World::new().await;
    let storage = &world.storage;
    storage.has_empty_replica.store(true, Ordering::Relaxed);
    let seen = Seen::default();
    start(&subscriber(&world.db, &seen));
    settle().await;
    push(&world, create(&world, 3).await, "a").await;
    world.pass(RELAY_INTERVAL).await;
    assert_eq!(numbers(&seen), [2]);
}

#[tokio::test]
async fn a_backlog_larger_than_a_batch_is_delivered_whole() {
    let world = World::new().await;
    let mut created = Vec::new();
    for index in 0..3 * ROUTED_EVENTS as u16 {
        // Half in one slot, the others in a slot each.
        created.push(create(&world, index % 2 * index).await);
    }
    let seen = Seen::<RepositoryChanged>::default();
    subscriber(&world.db, &seen).run_until_idle().await.unwrap();
    let seen = seen.lock().unwrap();
    assert!(seen.iter().all(|e| e.change == RepositoryChange::Created));
    let mut delivered: Vec<_> = seen.iter().map(|event| event.repository).collect();
    delivered.sort();
    created.sort();
    assert_eq!(delivered, created);
}

#[tokio::test]
async fn a_restarted_relay_resumes_at_the_cursor_when_the_lease_ends() {
    let world = World::new().await;
    let seen = Seen::default();
    let repository = create(&world, 3).await;
    push(&world, repository, "a").await;
    let (_, killed) = start(&subscriber(&world.db, &seen));
    settle().await;
    killed.abort();
    push(&world, repository, "b").await;
    start(&subscriber(&world.db, &seen));
    world.pass(RELAY_LEASE - RELAY_INTERVAL).await;
    assert_eq!(numbers(&seen), [2]);
    world.pass(RELAY_INTERVAL).await;
    assert_eq!(numbers(&seen), [2, 3]);
}

#[tokio::test]
async fn overlapping_relays_publish_each_entry_once() {
    let world = World::new().await;
    let seen = Seen::default();
    let storage = Observed::new(world.storage.inner.clone(), world.db.runtime().clone());
    let slow = subscriber(&Db::new(storage.clone(), world.db.runtime().clone()), &seen);
    slow.install().await.unwrap();
    push(&world, create(&world, 3).await, "a").await;
    // The slow relay reads the cursor and the entries, then stalls while another one relays them.
    let stall = storage.stall.write().await;
    let slow = tokio::spawn(async move { slow.run_until_idle().await.unwrap() });
    settle().await;
    subscriber(&world.db, &seen).run_until_idle().await.unwrap();
    // Without the other's lease in the way, only the cursor can stop it.
    let expire = platform_db::sql!("DELETE FROM feed_lease");
    world.db.execute(expire).await.unwrap();
    drop(stall);
    assert_eq!(slow.await.unwrap(), 0);
    assert_eq!(storage.sql_writes.load(Ordering::Relaxed), 2);
    assert_eq!(numbers(&seen), [2]);
}

#[tokio::test]
async fn relayed_entries_are_truncated_except_during_a_backup() {
    let world = World::new().await;
    let slot = create(&world, 3).await.slot();
    let holder = OwnerId([1; 16]);
    let until = world.db.now().plus(2 * TRUNCATE_INTERVAL);
    commit(&world, slot, Command::Hold { holder, until }).await;
    start(&world.worker());
    world.pass(TRUNCATE_INTERVAL).await;
    assert_eq!(kept(&world, slot).await, 1);
    commit(&world, slot, Command::Release(holder)).await;
    world.pass(TRUNCATE_INTERVAL - RELAY_INTERVAL).await;

    // An entry that cannot be relayed stays.
    let _stall = world.storage.stall.write().await;
    create(&world, 3).await;
    assert_eq!(kept(&world, slot).await, 2);
    world.pass(RELAY_INTERVAL).await;
    assert_eq!(kept(&world, slot).await, 1);
}

#[tokio::test]
async fn idle_workers_write_nothing_and_wake_no_group() {
    let world = World::new().await;
    let seen = Seen::default();
    push(&world, create(&world, 3).await, "a").await;
    start(&subscriber(&world.db, &seen));
    start(&subscriber(&world.db, &seen));
    world.pass(TRUNCATE_INTERVAL).await;
    assert_eq!(numbers(&seen), [2]);
    let counters = [&world.storage.sql_writes, &world.storage.group_wakes];
    let before = counters.map(|counter| counter.load(Ordering::Relaxed));
    world.pass(2 * TRUNCATE_INTERVAL).await;
    assert_eq!(counters.map(|c| c.load(Ordering::Relaxed)), before);
}
