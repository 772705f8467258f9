//! The results of queries that a process keeps, so that most statements of a request need no call.
//!
//! Each response of a node names the parts of tables that have changed since an earlier one. All results that remain
//! are therefore of the state at the latest response, and serve any read that asks for no later index.

use std::cmp::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use storage_node_api::freshness::Indexed;
use storage_node_api::map::{ClusterMap, METADATA_GROUP};
use storage_node_api::metadata::{QueryError, Rows, Statement};
use storage_node_api::node::Node;
use storage_node_api::query_cache::{Cursor, ResultCache, Validity};
use storage_node_api::{NodeId, ReadPoint};

use super::ScopedReads;
use crate::tier::positions::Position;

/// The most nodes whose results are kept.
const NODES: usize = 3;
/// The time after a node's last response for which its results are used. It bounds reads that ask for no index.
const MAX_AGE: Duration = Duration::from_secs(1);

/// The results of one run of a node.
#[derive(Debug)]
struct Follower {
    node: NodeId,
    run: u64,
    recoveries: u32,
    cache: ResultCache,
    /// The bounds of the state, as in [`Indexed`].
    first: u64,
    last: u64,
    received: Duration,
}

/// The followers, with the one that responded last at the front.
#[derive(Debug, Default)]
pub(super) struct Results(Mutex<Vec<Follower>>);

impl ScopedReads {
    /// Runs a `SELECT` unless its result is kept. Returns its position and the node that it came from.
    pub(super) async fn query(
        &self,
        map: &ClusterMap,
        preferred: Option<NodeId>,
        point: ReadPoint,
        statement: &Statement,
    ) -> Result<(Indexed<Rows>, NodeId), QueryError> {
        if let ReadPoint::AtLeast(token) = point
            && token.group == METADATA_GROUP
            && let Some(found) = self.kept(map, token.index, statement)
        {
            // A caller that only ever hits the cache must not starve other tasks.
            tokio::task::coop::consume_budget().await;
            return Ok(found);
        }
        let since = self
            .followers()
            .iter()
            .find(|it| preferred.is_none_or(|node| node == it.node))
            .map_or_else(Cursor::default, |it| Cursor {
                run: it.run,
                generation: it.cache.generation(),
            });
        let ask = |node: Arc<dyn Node>, _| async move {
            node.query_cacheable(point, statement.clone(), since).await
        };
        let (response, node) = self
            .client
            .read_from(preferred, point, |_| METADATA_GROUP, ask)
            .await?;
        self.client
            .positions
            .raise(map, Position::Metadata, response.first);
        self.keep(map, node, statement, &response);
        Ok((response.map(|it| it.0), node))
    }

    fn kept(
        &self,
        map: &ClusterMap,
        index: u64,
        statement: &Statement,
    ) -> Option<(Indexed<Rows>, NodeId)> {
        let now = self.client.runtime.clock.monotonic();
        let is_usable = |it: &&Follower| {
            it.first >= index
                && it.recoveries == map.members.recoveries
                && now < it.received + MAX_AGE
        };
        self.followers().iter().filter(is_usable).find_map(|it| {
            let value = it.cache.get(statement)?;
            Some((
                Indexed {
                    value,
                    first: it.first,
                    last: it.last,
                    stamp: 0,
                },
                it.node,
            ))
        })
    }

    fn keep(
        &self,
        map: &ClusterMap,
        node: NodeId,
        statement: &Statement,
        response: &Indexed<(Rows, Option<Validity>)>,
    ) {
        let (
            rows,
            Some(Validity {
                began,
                tables,
                changes,
            }),
        ) = &response.value
        else {
            return;
        };
        let Indexed { first, last, .. } = *response;
        let (run, recoveries, received) = (
            began.run,
            map.members.recoveries,
            self.client.runtime.clock.monotonic(),
        );
        let mut followers = self.followers();
        let known = followers
            .iter()
            .position(|it| it.node == node)
            .map(|at| followers.remove(at));
        let mut follower = known
            .filter(|it| (it.run, it.recoveries) == (run, recoveries))
            .unwrap_or_else(|| Follower {
                node,
                run,
                recoveries,
                cache: ResultCache::default(),
                first,
                last,
                received,
            });
        // A rebuilt replica goes back, so the latest state need not have the highest index.
        (follower.first, follower.last) = match follower.cache.follow(changes) {
            Ordering::Greater => (first, last),
            Ordering::Equal => (follower.first.max(first), follower.last.max(last)),
            Ordering::Less => (follower.first, follower.last),
        };
        follower.received = received;
        follower
            .cache
            .insert(began.generation, statement, tables.clone(), rows);
        followers.insert(0, follower);
        followers.truncate(NODES);
    }

    fn followers(&self) -> MutexGuard<'_, Vec<Follower>> {
        self.results
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}
