//! Calls and outcomes as they travel: a version byte, then postcard. Variants are
//! only ever added at the end; a message of a later version is refused. A call in a
//! sampled trace is followed by its [`TraceParent`].

use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage_node_api::collect::{CollectOrder, CollectReport};
use storage_node_api::dump::{DumpOrder, DumpPart};
use storage_node_api::erase::ErasureStep;
use storage_node_api::freshness::{Bound, Confirmation, Indexed};
use storage_node_api::health::HealthReport;
use storage_node_api::map::ClusterMap;
use storage_node_api::members::SeenCertificate;
use storage_node_api::members::{MembersReport, TransferError};
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Migration, QueryError, Rows, Statement, WatchCursor,
};
use storage_node_api::node::{NodeError, NodeFailure, NodeStatus};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::query_cache::{Cursor, Validity};
use storage_node_api::rebuild::{
    RebuildError, RebuildOrder, RebuildReport, ReplicaError, ReplicaOrder, ReplicaPart,
};
use storage_node_api::scrub::{ScrubOrder, ScrubReport};
use storage_node_api::{GroupId, NodeId, ReadPoint, RequestId, Timestamp};
use trace_context::TraceParent;

const VERSION: u8 = 1;

/// Bytes that most messages fit into.
const USUAL_BYTES: usize = 256;

/// What is asked of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Call {
    Propose {
        group: GroupId,
        request: Box<Request>,
    },
    Read {
        group: GroupId,
        point: ReadPoint,
        query: Query,
    },
    /// Sent only by frontends of releases before 1.1.0, and refused.
    Query {
        point: ReadPoint,
        statement: Statement,
    },
    /// A batch without module and topics, as 1.1.0 sends it.
    ExecutePlain {
        id: RequestId,
        statements: Vec<Statement>,
        migration: Option<Migration>,
    },
    Map,
    StatusWithSqlHash,
    Scrub(ScrubOrder),
    MachineVersion,
    Collect(CollectOrder),
    Members,
    Transfer {
        group: GroupId,
        to: NodeId,
    },
    Dump(DumpOrder),
    Health,
    Rebuild(RebuildOrder),
    Replica(ReplicaOrder),
    /// Keeps the numbers of the later variants.
    Retired(Never),
    Execute(Batch),
    Status,
    Watch {
        topic: String,
        after: WatchCursor,
        timeout: Duration,
    },
    Time,
    Confirm {
        group: GroupId,
        bound: Bound,
    },
    ReadIndexed {
        group: GroupId,
        point: ReadPoint,
        query: Query,
    },
    QueryIndexed {
        point: ReadPoint,
        statement: Statement,
    },
    Lags,
    Certificates,
    QueryCacheable {
        point: ReadPoint,
        statement: Statement,
        since: Cursor,
    },
    /// A batch with its deadline, which the encoding of a batch leaves out.
    ExecuteUntil {
        batch: Batch,
        deadline: Timestamp,
    },
    Erase(Timestamp),
}

/// The content of a call that is never sent and never decodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Never {}

impl Call {
    /// Returns the call that commits a batch.
    pub(crate) fn execute(batch: Batch) -> Self {
        match batch.deadline {
            Some(deadline) => Self::ExecuteUntil { batch, deadline },
            None => Self::Execute(batch),
        }
    }

    /// Returns the operation's name in traces.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Propose { .. } => "propose",
            Self::Confirm { .. } => "confirm",
            Self::Read { .. } | Self::ReadIndexed { .. } => "read",
            Self::Query { .. } | Self::QueryIndexed { .. } | Self::QueryCacheable { .. } => "query",
            Self::ExecutePlain { .. } | Self::Execute(_) | Self::ExecuteUntil { .. } => "execute",
            Self::Watch { .. } => "watch",
            Self::Map => "map",
            _ => "administer",
        }
    }

    /// Whether it is a query of the metadata, or the confirmation that precedes a cached one.
    pub(crate) fn is_query(&self) -> bool {
        matches!(
            self,
            Self::QueryIndexed { .. } | Self::QueryCacheable { .. } | Self::Confirm { .. }
        )
    }

    /// Whether it writes, so that its answer is short.
    pub(crate) fn is_write(&self) -> bool {
        matches!(
            self,
            Self::Propose { .. }
                | Self::ExecutePlain { .. }
                | Self::Execute(_)
                | Self::ExecuteUntil { .. }
        )
    }
}

/// What the node answers, by the kind of call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Outcome {
    Propose(Result<Committed, Failure<ProposeError>>),
    Read(Result<Answer, Failure<ReadError>>),
    Query(Result<Rows, Failure<QueryError>>),
    Execute(Result<Executed, Failure<ExecuteError>>),
    Map(Result<ClusterMap, NodeError>),
    Status(Result<NodeStatus, NodeError>),
    Scrub(Result<ScrubReport, NodeError>),
    MachineVersion(Result<u32, NodeError>),
    Collect(Result<CollectReport, NodeError>),
    Members(Result<MembersReport, NodeError>),
    Transfer(Result<(), Failure<TransferError>>),
    Dump(Result<DumpPart, Failure<QueryError>>),
    Health(Result<HealthReport, NodeError>),
    Rebuild(Result<RebuildReport, Failure<RebuildError>>),
    Replica(Result<ReplicaPart, Failure<ReplicaError>>),
    Watch(Result<WatchCursor, Failure<QueryError>>),
    Time(Result<Option<Timestamp>, NodeError>),
    Confirm(Result<Confirmation, Failure<ReadError>>),
    ReadIndexed(Result<Indexed<Answer>, Failure<ReadError>>),
    QueryIndexed(Result<Indexed<Rows>, Failure<QueryError>>),
    Lags(Result<Vec<(GroupId, Duration)>, NodeError>),
    Certificates(Result<Vec<SeenCertificate>, NodeError>),
    QueryCacheable(Result<Indexed<(Rows, Option<Validity>)>, Failure<QueryError>>),
    Erase(Result<ErasureStep, NodeError>),
}

/// A [`NodeFailure`] as it travels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Failure<E> {
    NotLeader { leader: Option<NodeId> },
    Node(NodeError),
    Failed(E),
}

/// Bytes that are not a message of this version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WireError {
    /// Of a later release.
    #[error("the message has version {0}, this release knows {VERSION}")]
    Version(u8),
    /// Cut off, too long, or something else.
    #[error("the message cannot be read")]
    Malformed,
}

impl<E: std::error::Error + 'static> From<NodeFailure<E>> for Failure<E> {
    fn from(failure: NodeFailure<E>) -> Self {
        match failure {
            NodeFailure::NotLeader { leader } => Self::NotLeader { leader },
            NodeFailure::Node(error) => Self::Node(error),
            NodeFailure::Failed(error) => Self::Failed(error),
        }
    }
}

impl<E: std::error::Error + 'static> From<Failure<E>> for NodeFailure<E> {
    fn from(failure: Failure<E>) -> Self {
        match failure {
            Failure::NotLeader { leader } => Self::NotLeader { leader },
            Failure::Node(error) => Self::Node(error),
            Failure::Failed(error) => Self::Failed(error),
        }
    }
}

/// The message's bytes.
pub(crate) fn encode<T: Serialize>(message: &T) -> Result<Bytes, WireError> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(VERSION);
    let bytes = postcard::serialize_with_flavor(message, bytes);
    bytes.map(Bytes::from).map_err(|_| WireError::Malformed)
}

/// The message in these bytes, all of them.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    let (version, message) = bytes.split_first().ok_or(WireError::Malformed)?;
    if *version != VERSION {
        return Err(WireError::Version(*version));
    }
    match postcard::take_from_bytes(message) {
        Ok((message, [])) => Ok(message),
        _ => Err(WireError::Malformed),
    }
}

/// Encodes a call, followed by its trace parent if it has one.
pub(crate) fn encode_call(call: &Call, parent: Option<TraceParent>) -> Result<Bytes, WireError> {
    match parent {
        Some(parent) => encode(&(call, parent)),
        None => encode(call),
    }
}

/// Decodes a call and the trace parent that may follow it.
pub(crate) fn decode_call(bytes: &[u8]) -> Result<(Call, Option<TraceParent>), WireError> {
    decode(bytes)
        .map(|call| (call, None))
        .or_else(|_| decode(bytes).map(|(call, parent)| (call, Some(parent))))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{any, prop, prop_assert_eq, proptest};
    use storage_node_api::collect::CollectOrder;
    use storage_node_api::dump::DumpOrder;
    use storage_node_api::metadata::{Batch, ExecuteError, Migration, Statement, WatchCursor};
    use storage_node_api::order::{ProposeError, Query};
    use storage_node_api::rebuild::{RebuildOrder, ReplicaOrder};
    use storage_node_api::scrub::ScrubOrder;
    use storage_node_api::{GroupId, NodeId, ReadPoint, RequestId};

    use super::{
        Call, Failure, Outcome, TraceParent, WireError, decode, decode_call, encode, encode_call,
    };

    #[test]
    fn a_trace_parent_follows_the_call() {
        let parent = TraceParent::parse(&format!("00-{}-{}-01", "11".repeat(16), "22".repeat(8)));
        let plain = encode_call(&call(), None).unwrap();
        assert_eq!(plain, encode(&call()).unwrap());
        assert_eq!(decode_call(&plain), Ok((call(), None)));
        let traced = encode_call(&call(), parent).unwrap();
        assert_eq!(traced, [&plain[..], &[0x11; 16], &[0x22; 8], &[1]].concat());
        assert_eq!(decode_call(&traced), Ok((call(), parent)));
    }

    fn call() -> Call {
        Call::Read {
            group: GroupId(300),
            point: ReadPoint::Stale,
            query: Query::StateHash,
        }
    }

    /// Releases that run side by side speak this: a change needs a new version.
    #[test]
    fn messages_are_written_as_they_always_were() {
        let bytes = encode(&call()).unwrap();
        assert_eq!(bytes[..], [1, 1, 0xac, 2, 2, 6]);
        let leader = Some(NodeId(7));
        let outcome = Outcome::Propose(Err(Failure::NotLeader { leader }));
        let bytes = encode(&outcome).unwrap();
        assert_eq!(bytes[..], [1, 0, 1, 0, 1, 7]);
        assert_eq!(decode(&bytes), Ok(outcome));
        let group = GroupId(2);
        let failed = Outcome::Propose(Err(Failure::Failed(ProposeError::NoLeader { group })));
        assert_eq!(encode(&failed).unwrap()[..], [1, 0, 1, 2, 0, 2]);
        assert_eq!(encode(&Call::Map).unwrap()[..], [1, 4]);
        assert_eq!(encode(&Call::StatusWithSqlHash).unwrap()[..], [1, 5]);
        assert_eq!(encode(&Call::MachineVersion).unwrap()[..], [1, 7]);
        assert_eq!(encode(&Call::Members).unwrap()[..], [1, 9]);
        let transfer = Call::Transfer {
            group: GroupId(16),
            to: NodeId(3),
        };
        assert_eq!(encode(&transfer).unwrap()[..], [1, 10, 16, 3]);
        let next = Call::Dump(DumpOrder::Next(5));
        assert_eq!(encode(&next).unwrap()[..], [1, 11, 1, 5]);
        assert_eq!(encode(&Call::Health).unwrap()[..], [1, 12]);
        let rebuild = Call::Rebuild(RebuildOrder::Start(GroupId(16)));
        assert_eq!(encode(&rebuild).unwrap()[..], [1, 13, 1, 16]);
        let replica = Call::Replica(ReplicaOrder::Open(GroupId(16)));
        assert_eq!(encode(&replica).unwrap()[..], [1, 14, 0, 16]);
        assert!(decode::<Call>(&[1, 15, 3]).is_err(), "a retired kind");
        let start = Call::Scrub(ScrubOrder::Start { fast: true });
        assert_eq!(encode(&start).unwrap()[..], [1, 6, 1, 1]);
        let hurry = Call::Collect(CollectOrder::Hurry);
        assert_eq!(encode(&hurry).unwrap()[..], [1, 8, 1]);
        let erase = Call::Erase(super::Timestamp(7));
        assert_eq!(encode(&erase).unwrap()[..], [1, 27, 7]);
        let erased = Outcome::Erase(Ok(super::ErasureStep::Done));
        assert_eq!(encode(&erased).unwrap()[..], [1, 23, 0, 5]);
    }

    #[test]
    fn batches_keep_their_released_bytes() {
        let bytes = |batch| encode(&Call::execute(batch)).unwrap();
        let expected = |kind: u8, rest: &[u8]| [&[1, kind][..], &[9; 16], rest].concat();
        let plain = Batch::new(RequestId([9; 16]), vec![Statement::new("S", [])]);
        let short = Call::ExecutePlain {
            id: plain.id,
            statements: plain.statements.clone(),
            migration: None,
        };
        assert_eq!(decode(&expected(3, b"\x01\x01S\0\0\0")), Ok(short));
        assert_eq!(
            bytes(plain.clone().with_deadline(super::Timestamp(7))),
            expected(26, b"\x01\x01S\0\0\0\0\0\x07")
        );
        assert_eq!(
            bytes(plain.with_topics(["q"])),
            expected(16, b"\x01\x01S\0\0\0\0\x01\x01q")
        );
        let mut step = Batch::new(RequestId([9; 16]), Vec::new());
        step.migration = Some(Migration {
            number: 2,
            name: "n".to_owned(),
            sql: "M".to_owned(),
        });
        step.module = Some("m".to_owned());
        assert_eq!(
            bytes(step),
            expected(16, b"\0\x01\x02\x01n\x01M\x01\x01m\0")
        );
    }

    #[test]
    fn the_messages_of_machine_version_16_do_not_change() {
        use storage_node_api::freshness::{Bound, Indexed};
        let bound = Bound::Offline(std::time::Duration::from_secs(5));
        assert_eq!(
            encode(&Call::Confirm {
                group: GroupId(2),
                bound
            })
            .unwrap()[..],
            [1, 20, 2, 2, 5, 0]
        );
        assert_eq!(encode(&Call::Lags).unwrap()[..], [1, 23]);
        let read = Indexed {
            value: super::Answer::Unchanged,
            first: 7,
            last: 8,
            stamp: 9,
        };
        assert_eq!(
            encode(&Outcome::ReadIndexed(Ok(read))).unwrap()[..],
            [1, 18, 0, 3, 7, 8, 9]
        );
    }

    #[test]
    fn the_messages_of_machine_version_14_do_not_change() {
        assert_eq!(encode(&Call::Status).unwrap()[..], [1, 17]);
        let watch = Call::Watch {
            topic: "q".to_owned(),
            after: WatchCursor(7),
            timeout: std::time::Duration::from_secs(5),
        };
        assert_eq!(encode(&watch).unwrap()[..], [1, 18, 1, b'q', 7, 5, 0]);
        assert_eq!(
            encode(&Outcome::Watch(Ok(WatchCursor(8)))).unwrap()[..],
            [1, 15, 0, 8]
        );
        assert_eq!(
            encode(&Call::Dump(DumpOrder::OpenWithModules)).unwrap()[..],
            [1, 11, 3]
        );
        let outcome = Outcome::Execute(Err(Failure::Failed(ExecuteError::Full)));
        assert_eq!(encode(&outcome).unwrap()[..], [1, 3, 1, 2, 6]);
    }

    #[test]
    fn other_versions_and_lengths_are_refused() {
        let mut bytes = encode(&call()).unwrap().to_vec();
        bytes.push(0);
        assert_eq!(decode::<Call>(&bytes), Err(WireError::Malformed));
        assert_eq!(decode::<Call>(&bytes[..4]), Err(WireError::Malformed));
        assert_eq!(decode::<Call>(&[]), Err(WireError::Malformed));
        bytes[0] = 2;
        assert_eq!(decode::<Call>(&bytes), Err(WireError::Version(2)));
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
            let mut bytes = bytes;
            bytes.insert(0, 1);
            if let Ok(call) = decode::<Call>(&bytes) {
                // What can be read can be written.
                let written = encode(&call).unwrap();
                prop_assert_eq!(decode::<Call>(&written), Ok(call));
            }
            let _ = decode::<Outcome>(&bytes);
        }
    }
}
