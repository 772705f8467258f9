//! What backups hold at the moment, in `cluster status`.

use futures_util::future::join_all;
use serde_json::{Value, json};
use storage_node_api::backup::Hold;
use storage_node_api::map::ClusterMap;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{GroupId, ReadPoint, Timestamp};
use storage_node_client::tier::Links;

/// The groups that a backup holds: deletions in them wait.
pub(super) struct Holds(Vec<(GroupId, Hold)>);

impl Holds {
    /// Asks all nodes in parallel. A group for which none responds is not shown.
    pub(super) async fn ask(links: &dyn Links, map: &ClusterMap, now: Timestamp) -> Self {
        let asked = map.data_groups().into_iter().map(async |group| {
            let nodes = Vec::from_iter(map.nodes.iter().map(|node| links.node(node)));
            let reads = nodes
                .iter()
                .map(|node| node.read(group, ReadPoint::Stale, Query::Hold));
            match join_all(reads).await.into_iter().flatten().next()? {
                Answer::Hold(Some(hold)) if hold.until > now => Some((group, hold)),
                _ => None,
            }
        });
        Self(join_all(asked).await.into_iter().flatten().collect())
    }

    /// One line, if there are any.
    pub(super) fn line(&self, now: Timestamp) -> Option<String> {
        let (_, last) = self.0.iter().max_by_key(|(_, hold)| hold.until)?;
        Some(format!(
            "a backup reads {} groups: deletions in them wait until it ends, or for {} s if it was killed",
            self.0.len(),
            last.until.since(now).as_secs()
        ))
    }

    /// The same for programs.
    pub(super) fn json(&self) -> Value {
        let holds = self.0.iter().map(|(group, hold)| {
            json!({
                "group": group.0,
                "holder": hold.holder.to_string(),
                "until": hold.until.seconds(),
            })
        });
        holds.collect()
    }
}
