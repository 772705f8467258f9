//! Disks that are put back to a snapshot.

use runtime::Survives;

use super::cluster::{Cluster, GROUP, eventually, members};
use crate::NodeId;
use crate::hibernate::Boot;
use crate::witness::Witness;

/// The worst case: an entry is on the leader and on one other, whose disk is put back. That one and
/// the third, which lacks the entry, are a majority, and start first after all have lost power.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolled_back_node_helps_nobody_to_lead_without_what_was_acknowledged() {
    let [whole, behind, old] = [1, 2, 3].map(NodeId);
    let mut cluster = Cluster::of(3).await;
    cluster.propose("first").await;
    cluster.converged().await;
    let snapshot = cluster.nodes[&old].snapshot();
    cluster.propose("second").await;
    cluster.converged().await;
    let raft = &cluster.nodes[&old].raft;
    let told = raft.witness().stamp(behind).unwrap().own.syncs;
    raft.greet(&members([behind.0])).await;
    eventually("a witness that has written it down", || {
        let disk = cluster.nodes[&behind].log.snapshot();
        let witness = Witness::load(&disk, Boot(0)).unwrap();
        (witness.stamp(old)?.heard?.syncs >= told).then_some(())
    })
    .await;
    let lagging = cluster.stop(behind).await;
    cluster.propose("acknowledged").await;
    let complete = cluster.stop(whole).await;
    let mut rolled_back = cluster.stop(old).await;
    (rolled_back.log, rolled_back.states) = snapshot;

    cluster.restart(rolled_back).await;
    cluster.restart(lagging).await;
    let proof = eventually("the proof", || cluster.nodes[&old].raft.rolled_back()).await;
    assert_eq!(proof.witness, behind);
    // It goes on running here, where a node would end: it is of no use to anybody all the same.
    cluster.crash(behind, Survives::Nothing).await;
    assert!(cluster.group(behind, GROUP).read_index().await.is_err());

    cluster.restart(complete).await;
    cluster.propose_among(&[whole, behind], "last").await;
    cluster.stop(old).await;
    let commands = cluster.converged().await;
    assert!(commands.iter().any(|command| command == "acknowledged"));
}
