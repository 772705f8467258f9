use std::convert::Infallible;
use std::sync::{Arc, Once};
use std::task::{Context, Poll};

use bytes::Bytes;
use rpc::{Answering, Conversations};
use storage_node_api::metadata::{Batch, QueryError};
use storage_node_api::node::Node;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, StdError, http};
use tonic::server::NamedService;
use tonic::{Extensions, Status};
use tracing::Instrument;

use super::wire::{self, Call, Failure, Outcome, WireError};
use super::{MAX_OUTCOME_BYTES, METHOD, SERVICE};
use crate::identity::Peer;

/// The response to each query of a frontend that is too old, which is how the refusal reaches that frontend's log.
const OLDER_FRONTEND: &str = "a frontend of a release before 1.1.0 cannot use these storage nodes: stop all frontends, then start them with the nodes' release";

/// The gRPC service that passes calls on to a node.
///
/// It answers only requests that carry a [`Peer`] in their extensions, as those
/// over [`Incoming`](super::Incoming) do.
#[derive(Clone, Debug)]
pub struct NodeService {
    node: Arc<dyn Node>,
    conversations: Conversations,
    /// Logs the first refusal of an older frontend.
    refusal: Arc<Once>,
}

/// Serves a node: add it to a tonic server, which closes the conversations before it ends.
pub fn service(node: Arc<dyn Node>, conversations: Conversations) -> NodeService {
    NodeService {
        node,
        conversations,
        refusal: Arc::new(Once::new()),
    }
}

impl NodeService {
    #[expect(clippy::too_many_lines, reason = "one arm for each call")]
    async fn call(&self, call: Call) -> Outcome {
        let node = &self.node;
        match call {
            Call::Propose { group, request } => {
                let committed = node.propose(group, *request).await;
                Outcome::Propose(committed.map_err(Into::into))
            }
            Call::Read {
                group,
                point,
                query,
            } => {
                let answer = node.read(group, point, query).await;
                Outcome::Read(answer.map_err(Into::into))
            }
            Call::Query { .. } => {
                self.refusal
                    .call_once(|| tracing::error!("{OLDER_FRONTEND}"));
                let message = OLDER_FRONTEND.to_owned();
                Outcome::Query(Err(Failure::Failed(QueryError::BadStatement { message })))
            }
            Call::Execute(batch) => {
                let executed = node.execute(batch).await;
                Outcome::Execute(executed.map_err(Into::into))
            }
            Call::ExecuteUntil { batch, deadline } => {
                let executed = node.execute(batch.with_deadline(deadline)).await;
                Outcome::Execute(executed.map_err(Into::into))
            }
            Call::ExecutePlain {
                id,
                statements,
                migration,
            } => {
                let batch = Batch {
                    migration,
                    ..Batch::new(id, statements)
                };
                Outcome::Execute(node.execute(batch).await.map_err(Into::into))
            }
            Call::Watch {
                topic,
                after,
                timeout,
            } => {
                let cursor = node.watch(&topic, after, timeout).await;
                Outcome::Watch(cursor.map_err(Into::into))
            }
            Call::Confirm { group, bound } => {
                Outcome::Confirm(node.confirm(group, bound).await.map_err(Into::into))
            }
            Call::ReadIndexed {
                group,
                point,
                query,
            } => {
                let answer = node.read_indexed(group, point, query).await;
                Outcome::ReadIndexed(answer.map_err(Into::into))
            }
            Call::QueryIndexed { point, statement } => {
                let rows = node.query_indexed(point, statement).await;
                Outcome::QueryIndexed(rows.map_err(Into::into))
            }
            Call::QueryCacheable {
                point,
                statement,
                since,
            } => {
                let rows = node.query_cacheable(point, statement, since).await;
                Outcome::QueryCacheable(rows.map_err(Into::into))
            }
            Call::Certificates => Outcome::Certificates(node.certificates().await),
            Call::Lags => Outcome::Lags(node.lags().await),
            Call::Retired(never) => match never {},
            Call::StatusWithSqlHash => Outcome::Status(node.status_with_sql_hash().await),
            Call::Map => Outcome::Map(node.map().await),
            Call::Status => Outcome::Status(node.status().await),
            Call::Scrub(order) => Outcome::Scrub(node.scrub(order).await),
            Call::Collect(order) => Outcome::Collect(node.collect(order).await),
            Call::Erase(key) => Outcome::Erase(node.erase(key).await),
            Call::Dump(order) => {
                let part = node.dump(order).await;
                Outcome::Dump(part.map_err(Into::into))
            }
            Call::MachineVersion => Outcome::MachineVersion(node.machine_version().await),
            Call::Health => Outcome::Health(node.health().await),
            Call::Time => Outcome::Time(node.time().await),
            Call::Rebuild(order) => {
                let report = node.rebuild(order).await;
                Outcome::Rebuild(report.map_err(Into::into))
            }
            Call::Replica(order) => {
                let part = node.replica(order).await;
                Outcome::Replica(part.map_err(Into::into))
            }
            Call::Members => Outcome::Members(node.members().await),
            Call::Transfer { group, to } => {
                let handed = node.transfer(group, to).await;
                Outcome::Transfer(handed.map_err(Into::into))
            }
        }
    }
}

impl NamedService for NodeService {
    const NAME: &'static str = SERVICE;
}

impl Answering for NodeService {
    async fn answer(self, connection: Arc<Extensions>, call: Bytes) -> Result<Bytes, Status> {
        if connection.get::<Peer>().is_none() {
            return Err(Status::permission_denied("no certificate was presented"));
        }
        let (call, parent) = wire::decode_call(&call).map_err(|error| match error {
            WireError::Version(_) => Status::unimplemented(error.to_string()),
            WireError::Malformed => Status::invalid_argument(error.to_string()),
        })?;
        let span = trace_context::server_span(call.name(), parent);
        let outcome = self.call(call).instrument(span).await;
        let bytes = wire::encode(&outcome).map_err(|error| Status::internal(error.to_string()))?;
        if bytes.len() > MAX_OUTCOME_BYTES {
            return Err(Status::out_of_range("the response is too long"));
        }
        Ok(bytes)
    }
}

impl<B> Service<http::Request<B>> for NodeService
where
    B: tonic::codegen::Body + Send + 'static,
    B::Error: Into<StdError> + Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        let service = self.clone();
        Box::pin(async move {
            let conversations = service.conversations.clone();
            Ok(rpc::serve(service, &METHOD, &conversations, request).await)
        })
    }
}
