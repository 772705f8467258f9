//! Read scopes, stamps and lag on three nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use git_id::{HashKind, RefName};
use runtime::{BoxFuture, Survives};
use storage_node_api::freshness::{Bound, MAX_LAG};
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::metadata::{Batch, Migration, Statement};
use storage_node_api::node::Node;
use storage_node_api::order::{Command, Query, Request};
use storage_node_api::scope::{self, Options, ReadOnly, Readers};
use storage_node_api::{
    DedupDomain, Metadata, NodeId, Order, ReadPoint, RepositoryId, RequestId, Slot,
};
use storage_node_client::tier::{Client, Config, ScopedReads};

use crate::world::World;

const HOUR: Duration = Duration::from_secs(3600);
const SLOT: Slot = Slot(1);

struct Site {
    world: World,
    client: Arc<Client>,
    reads: ScopedReads,
    repository: RepositoryId,
    attempts: AtomicUsize,
}

impl Site {
    async fn start(offline_bound: Duration) -> Self {
        let world = World::of(3).await;
        let config = Config::default().validate().unwrap();
        let client = Arc::new(Client::new(
            world.links.clone(),
            world.runtime.clone(),
            config,
        ));
        let sql =
            "CREATE TABLE grants (id BIGINT NOT NULL PRIMARY KEY); INSERT INTO grants VALUES (1)"
                .to_owned();
        client
            .migrate(&[Migration {
                number: 1,
                name: "grants".to_owned(),
                sql,
            }])
            .await
            .unwrap();
        let id = RepositoryId::in_slot(SLOT, &*world.runtime.random);
        let reads = ScopedReads::new(client.clone(), offline_bound);
        let site = Self {
            world,
            client,
            reads,
            repository: id,
            attempts: AtomicUsize::new(0),
        };
        let (hash, head, domain) = (
            HashKind::Sha1,
            RefName::branch("main").unwrap(),
            DedupDomain(0),
        );
        let create = site.request(Command::CreateRepository {
            id,
            hash,
            head,
            domain,
        });
        site.client.propose(SLOT, create).await.unwrap();
        site
    }

    fn request(&self, command: Command) -> Request {
        let runtime = &self.world.runtime;
        Request {
            id: RequestId::random(&*runtime.random),
            time: runtime.clock.now(),
            command,
        }
    }

    fn move_head(&self) -> Request {
        self.request(Command::SetHead {
            repository: self.repository,
            head: RefName::branch("next").unwrap(),
        })
    }

    /// Returns the index of the revocation.
    async fn revoke(&self) -> u64 {
        let delete = vec![Statement::new("DELETE FROM grants", [])];
        let batch = Batch::new(RequestId::random(&*self.world.runtime.random), delete);
        self.client.execute(batch).await.unwrap().token.index
    }

    async fn is_granted(&self) -> bool {
        let select = Statement::new("SELECT id FROM grants", []);
        !self
            .client
            .query(ReadPoint::Linearizable, select)
            .await
            .unwrap()
            .rows
            .is_empty()
    }

    async fn read_content(&self) {
        self.client
            .read(
                SLOT,
                ReadPoint::Linearizable,
                Query::Repository(self.repository),
            )
            .await
            .unwrap();
    }

    /// Runs a request, for which `false` is a refusal. Returns its result and the number of its attempts.
    async fn run<'a>(
        &self,
        max_age: Duration,
        attempt: impl Fn() -> BoxFuture<'a, bool> + Sync,
    ) -> Result<(bool, usize), ReadOnly> {
        self.attempts.store(0, Ordering::Relaxed);
        let counted = || {
            self.attempts.fetch_add(1, Ordering::Relaxed);
            attempt()
        };
        let options = Options {
            max_age,
            ..Options::default()
        };
        let (result, _) = scope::run(&self.reads, options, &counted, &|it| !it).await?;
        Ok((result, self.attempts.load(Ordering::Relaxed)))
    }

    fn lose_quorum(&self) {
        for (one, other) in [(1, 2), (1, 3), (2, 3)] {
            self.world.part(NodeId(one), NodeId(other));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scope_needs_a_quorum_only_for_the_first_read_of_each_group() {
    let site = &Site::start(Duration::ZERO).await;
    let result = site.run(Duration::ZERO, || {
        Box::pin(async {
            for _ in 0..3 {
                tokio::join!(site.is_granted(), site.read_content());
                site.lose_quorum();
            }
            site.is_granted().await
        })
    });
    assert_eq!(result.await, Ok((true, 1)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_runs_only_outside_a_scope_and_effects_count_once() {
    let (site, effects) = (
        &Site::start(Duration::ZERO).await,
        &Arc::new(AtomicUsize::new(0)),
    );
    let result = site.run(HOUR, || {
        Box::pin(async {
            let effects = Arc::clone(effects);
            scope::defer(Box::new(move || {
                _ = effects.fetch_add(1, Ordering::Relaxed)
            }));
            let was_granted = site.is_granted().await;
            site.revoke().await;
            was_granted && scope::current().is_none()
        })
    });
    assert_eq!(result.await, Ok((true, 2)));
    assert_eq!(effects.load(Ordering::Relaxed), 1);
    // A bounded read sees the process's own write, and repeats the refusal exactly.
    assert_eq!(
        site.run(HOUR, || Box::pin(site.is_granted())).await,
        Ok((false, 2))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stale_permission_does_not_reveal_content_from_after_its_revocation() {
    let site = &Site::start(Duration::ZERO).await;
    let result = site.run(HOUR, || {
        Box::pin(async {
            if !site.is_granted().await {
                return false;
            }
            let others = async {
                site.revoke().await;
                site.client.propose(SLOT, site.move_head()).await.unwrap();
            };
            scope::enter(None, Box::pin(others)).await;
            site.read_content().await;
            true
        })
    });
    assert_eq!(result.await, Ok((false, 2)));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_stamps_the_write_of_an_earlier_release() {
    let site = Site::start(Duration::ZERO).await;
    let (revoked, group) = (site.revoke().await, site.world.map().group_of(SLOT));
    for node in site.world.links.running().iter().cycle() {
        if node.propose(group, site.move_head()).await.is_ok() {
            let read = node.read_indexed(
                group,
                ReadPoint::Linearizable,
                Query::Repository(site.repository),
            );
            return assert!(read.await.unwrap().stamp >= revoked);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_quorum_replicas_lag_and_serve_offline_reads_until_it_returns() {
    let site = &Site::start(HOUR).await;
    let node = site.world.links.running().remove(0);
    for node in site.world.links.running() {
        node.confirm(METADATA_GROUP, Bound::Exact).await.unwrap();
    }
    site.lose_quorum();
    let read = site.run(Duration::ZERO, || {
        Box::pin(async { site.is_granted().await && scope::offline_age().is_some() })
    });
    assert_eq!(read.await, Ok((true, 1)));
    assert_eq!(
        site.run(HOUR, || Box::pin(async { !site.is_granted().await }))
            .await,
        Err(ReadOnly)
    );
    assert_eq!(
        site.run(HOUR, || Box::pin(async { site.revoke().await > 0 }))
            .await,
        Err(ReadOnly)
    );
    while node.lags().await.unwrap().iter().any(|it| it.1 < MAX_LAG) {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert!(!node.is_ready());
    assert!(
        node.confirm(METADATA_GROUP, Bound::Offline(MAX_LAG))
            .await
            .is_err()
    );

    site.world.heal();
    while site.reads.is_offline() {
        site.reads.check_quorum().await;
    }
    site.revoke().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmation_from_before_a_restart_serves_only_offline_reads() {
    let mut world = World::of(3).await;
    let id = NodeId(1);
    let is_saved =
        |world: &World| runtime::Files::open(&world.disks[&id].files, "confirmed").is_ok();
    world.wait_until("confirmations are saved", is_saved).await;
    for node in 1..=3 {
        world.crash(NodeId(node), Survives::Everything).await;
    }
    world.launch(id).await;
    let node = world.links.running().remove(0);
    let mut offline = 0;
    for (group, _) in node.lags().await.unwrap() {
        offline += usize::from(node.confirm(group, Bound::Offline(HOUR)).await.is_ok());
        let bounded = tokio::time::timeout(
            Duration::from_millis(100),
            node.confirm(group, Bound::Within(HOUR)),
        );
        assert!(!matches!(bounded.await, Ok(Ok(_))));
    }
    assert!(offline > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kept_result_never_hides_the_write_of_another_process() {
    let site = &Site::start(Duration::ZERO).await;
    let runtime = &site.world.runtime;
    let other = Client::new(
        site.world.links.clone(),
        runtime.clone(),
        Config::default().validate().unwrap(),
    );
    for round in 0..20 {
        let is_granted = round % 2 == 1;
        let sql = if is_granted {
            "INSERT INTO grants VALUES (1)"
        } else {
            "DELETE FROM grants"
        };
        other
            .execute(Batch::new(
                RequestId::random(&*runtime.random),
                vec![Statement::new(sql, [])],
            ))
            .await
            .unwrap();
        let result = site.run(Duration::ZERO, || {
            Box::pin(async move {
                // This brings the kept results up to date without reading the table.
                if round % 3 > 0 {
                    site.client
                        .query(ReadPoint::Linearizable, Statement::new("SELECT 1", []))
                        .await
                        .unwrap();
                }
                site.is_granted().await == is_granted && site.is_granted().await == is_granted
            })
        });
        assert_eq!(result.await, Ok((true, 1)), "{round}");
    }
}
