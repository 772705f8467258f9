//! A disk that becomes slow, fills up or fails: who leads hands over, stays away for as long as it lasts, and
//! pushes go on all the while.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use kv::{Batch, Direction, Durability, Family, KeyValue, KvError, Memory, Range, View, Visit};
use storage_node_api::NodeId;
use storage_node_api::health::Slow;
use storage_node_api::node::Node;

use crate::crashes::Pusher;
use crate::world::World;

/// A log on a disk whose syncs take longer than they should, by so many milliseconds.
#[derive(Clone, Debug)]
pub(crate) struct SlowLog {
    pub(crate) log: Memory,
    pub(crate) millis: Arc<AtomicU64>,
}

impl SlowLog {
    fn wait(&self) {
        let millis = self.millis.load(Ordering::SeqCst);
        thread::sleep(Duration::from_millis(millis));
    }
}

impl View for SlowLog {
    fn get(&self, family: Family, key: &[u8]) -> Result<Option<bytes::Bytes>, KvError> {
        self.log.get(family, key)
    }

    fn scan(
        &self,
        family: Family,
        range: Range<'_>,
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), KvError> {
        self.log.scan(family, range, direction, visit)
    }
}

impl KeyValue for SlowLog {
    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        if durability == Durability::Synced {
            self.wait();
        }
        self.log.write(batch, durability)
    }

    fn sync(&self) -> Result<(), KvError> {
        self.wait();
        self.log.sync()
    }

    fn is_damaged(&self) -> bool {
        self.log.is_damaged()
    }

    fn is_poisoned(&self) -> bool {
        self.log.is_poisoned()
    }

    fn view(&self) -> Box<dyn View> {
        self.log.view()
    }
}

/// How many groups a node leads, as the nodes know.
fn led_by(world: &World, leader: NodeId) -> usize {
    let nodes = world.links.running();
    let led = nodes.iter().map(|node| {
        let raft = node.raft();
        let groups = raft.groups_open().into_iter();
        let leaders = groups.filter_map(|group| raft.group(group)?.leader());
        leaders.filter(|id| id.0 == leader.0).count()
    });
    led.max().unwrap_or(0)
}

/// The founder led every group at first; where elections went otherwise, whoever leads most.
fn chief_leader(world: &World) -> NodeId {
    let nodes = world.disks.keys().copied();
    let chief = nodes.max_by_key(|id| led_by(world, *id)).unwrap();
    assert!(led_by(world, chief) > 0);
    chief
}

/// Pushes until it holds.
async fn push_until(world: &World, pusher: &mut Pusher, holds: impl Fn(&World) -> bool) {
    let began = world.runtime.clock.monotonic();
    while !holds(world) {
        pusher.push().await;
        let waited = world.runtime.clock.monotonic() - began;
        assert!(waited < 3 * crate::world::PATIENCE, "not within {waited:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_a_slow_disk_hands_over_and_leads_nothing_while_it_is_slow() {
    let world = World::of(3).await;
    let mut pusher = Pusher::begin(world.storage(), world.runtime.clone()).await;
    let slow = chief_leader(&world);
    world.slow_log(slow, Duration::from_millis(400));
    push_until(&world, &mut pusher, |world| led_by(world, slow) == 0).await;
    // It says so itself, and nobody else does.
    for node in world.links.running() {
        let told = node.health().await.unwrap().slow;
        assert_eq!(
            told,
            (node.id() == slow).then_some(Slow::Log),
            "{}",
            node.id()
        );
    }
    // Looks go by, and pushes go on; nobody calls it back for good. An election that it won in the
    // meantime is undone.
    for _ in 0..20 {
        pusher.push().await;
        world.runtime.clock.sleep(Duration::from_millis(100)).await;
    }
    push_until(&world, &mut pusher, |world| led_by(world, slow) == 0).await;
    world.slow_log(slow, Duration::ZERO);
    pusher.push().await;
    assert_eq!(pusher.faults().await, [] as [String; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_moves_where_all_disks_are_as_slow() {
    let world = World::of(3).await;
    let mut pusher = Pusher::begin(world.storage(), world.runtime.clone()).await;
    for id in [NodeId(1), NodeId(2), NodeId(3)] {
        world.slow_log(id, Duration::from_millis(150));
    }
    // A node reports the median of its last ten seconds. Let the fast syncs expire, or the node that had the fewest
    // looks slow before the others do.
    world.runtime.clock.sleep(Duration::from_secs(10)).await;
    let began = world.runtime.clock.monotonic();
    loop {
        pusher.push().await;
        let mut all_slow = true;
        for node in world.links.running() {
            let report = node.health().await.unwrap();
            assert_eq!(report.slow, None, "{}", node.id());
            all_slow &= report.log >= Some(Duration::from_millis(150));
        }
        // Looks at the others have gone by since all of them were known to be slow.
        let waited = world.runtime.clock.monotonic() - began;
        if all_slow && waited >= Duration::from_secs(8) {
            break;
        }
        assert!(waited < 3 * crate::world::PATIENCE, "not all are slow");
    }
    assert_eq!(pusher.faults().await, [] as [String; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_a_full_disk_hands_over() {
    let world = World::configured(3, |config| config.reserve_bytes = 1 << 20).await;
    let mut pusher = Pusher::begin(world.storage(), world.runtime.clone()).await;
    let full = chief_leader(&world);
    world.disks[&full].files.set_capacity(1 << 19);
    let leads_nothing = |world: &World| led_by(world, full) == 0;
    world.wait_until("it has handed over", leads_nothing).await;
    pusher.push().await;
    assert_eq!(pusher.faults().await, [] as [String; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_log_fails_ends_and_says_what_to_do() {
    let world = World::of(3).await;
    let mut pusher = Pusher::begin(world.storage(), world.runtime.clone()).await;
    let failing = &world.links.running()[0];
    world.disks[&failing.id()].log.faults().fail_all_after(0);
    pusher.push().await;
    let ended = tokio::time::timeout(crate::world::PATIENCE, failing.ended());
    let reason = ended.await.unwrap();
    assert!(reason.contains("start the node again"), "{reason}");
    assert_eq!(pusher.faults().await, [] as [String; 0]);
}
