//! Reading from the local replicas.

use std::cmp::Ordering;
use std::sync::Arc;

use raft::Group;
use runtime::run_blocking;
use storage_node_api::freshness::{Indexed, MAX_LAG};
use storage_node_api::map::{FIRST_DATA_GROUP, METADATA_GROUP};
use storage_node_api::metadata::{QueryError, Rows, Statement};
use storage_node_api::order::{Answer, Query, ReadError};
use storage_node_api::query_cache::{Cursor, Tables, Validity};
use storage_node_api::{GroupId, ReadPoint};
use storage_node_machine::{Fault, is_unchanged, query, stamp};
use storage_node_metadata::ReadFailure;
use tokio::task::coop::consume_budget;

use super::StorageNode;

impl StorageNode {
    /// Returns the local replica once it has reached a read point.
    pub(super) async fn reach(&self, group: GroupId, point: ReadPoint) -> Option<Group> {
        let replica = self.group(group)?;
        let must_confirm = match point {
            ReadPoint::Linearizable => true,
            ReadPoint::Stale => false,
            ReadPoint::Recent(age) => self.confirmed_within(group, &replica, age).is_none(),
            // The token is of the group that had the slot before.
            ReadPoint::AtLeast(token) if token.group != group => {
                token.group.min(group) >= FIRST_DATA_GROUP
            }
            ReadPoint::AtLeast(token) if token.index <= replica.applied_index() => false,
            ReadPoint::AtLeast(_) if self.lag(group) >= MAX_LAG => return None,
            ReadPoint::AtLeast(token) => {
                replica.wait_applied(token.index).await.ok()?;
                false
            }
        };
        if must_confirm {
            self.confirm_now(group, &replica).await?;
        }
        Some(replica)
    }

    pub(super) async fn read_state(
        &self,
        group: GroupId,
        point: ReadPoint,
        asked: Query,
    ) -> Result<Indexed<Answer>, ReadError> {
        let replica = self
            .reach(group, point)
            .await
            .ok_or(ReadError::Unavailable { group })?;
        let failed = |fault: Fault| {
            tracing::error!(group.id = group.0, error = %fault, "a replica cannot read its state");
            ReadError::ReplicaFailed { group }
        };
        let first = replica.applied_index();
        let view = self.view(group).map_err(failed)?;
        let last = replica.visible_index();
        let stored = asked.stamped_slot().map(|slot| stamp(&view, slot));
        let stored = stored.transpose().map_err(failed)?.unwrap_or_default();
        let stamp = match stored.recoveries.cmp(&self.recoveries()) {
            Ordering::Less => 0,
            Ordering::Equal => stored.index,
            Ordering::Greater => return Err(ReadError::Unavailable { group }),
        };
        // A few point reads cost less than a change of threads. The full query reports a fault.
        let value = if is_unchanged(&view, &asked).unwrap_or(false) {
            consume_budget().await;
            Answer::Unchanged
        } else {
            let read = run_blocking(&*self.parts.runtime.tasks, "query a group", move || {
                query(&view, &asked)
            });
            read.await
                .map_err(|_| ReadError::ReplicaFailed { group })?
                .map_err(failed)?
        };
        Ok(Indexed {
            value,
            first,
            last,
            stamp,
        })
    }

    pub(super) async fn read_metadata(
        &self,
        point: ReadPoint,
        statement: Statement,
        since: Option<Cursor>,
    ) -> Result<Indexed<(Rows, Option<Validity>)>, QueryError> {
        let results = self.parts.facts.results();
        let schema = results.schema();
        let replica = self
            .reach(METADATA_GROUP, point)
            .await
            .ok_or(QueryError::Unavailable)?;
        let first = replica.applied_index();
        let began = Cursor {
            run: self.run_id,
            generation: results.generation(),
        };
        let (rows, tables) = self.select(statement).await?;
        let validity = since.map(|since| {
            let known = if since.run == began.run {
                since.generation
            } else {
                began.generation
            };
            Validity {
                began,
                tables,
                changes: results.changes(known),
            }
        });
        // After a rebuild, `first` would be an index of the replaced state.
        let validity = validity.filter(|_| results.schema() == schema);
        Ok(Indexed {
            value: (rows, validity),
            first,
            last: replica.visible_index(),
            stamp: 0,
        })
    }

    async fn select(&self, statement: Statement) -> Result<(Rows, Tables), QueryError> {
        let mut tables = Tables::default();
        if let Some(rows) = self
            .parts
            .facts
            .results()
            .get_with_tables(&statement, &mut tables)
        {
            // A caller that only ever hits the cache must not starve other tasks.
            consume_budget().await;
            return Ok((rows, tables));
        }
        let database = self.parts.facts.clone();
        // A client retries a slow query. Its earlier attempts must not keep the few readers busy.
        let waiting = Arc::new(());
        let caller = Arc::downgrade(&waiting);
        let select = move || database.query_and_cache(statement, Some(caller));
        let rows = run_blocking(&*self.parts.runtime.tasks, "query the metadata", select).await;
        rows.map_err(|_| QueryError::Unavailable)?
            .map_err(|failure| match failure {
                ReadFailure::Query(error) => error,
                ReadFailure::Fault(fault) => {
                    self.report_metadata_fault(&fault);
                    QueryError::Unavailable
                }
            })
    }
}
