//! Fixed limits.

use std::time::Duration;

/// How long a connection may carry no data.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

/// The time limit of one request, such as the transfer of a pack or an LFS object.
pub(crate) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(12 * 3600);

/// The longest address of a remote.
pub(crate) const ADDRESS_BYTES: usize = 2048;

/// The most host keys of one remote.
pub(crate) const HOST_KEYS: usize = 20;

/// The largest list of a remote's refs: about two million refs.
pub(crate) const ADVERTISEMENT_BYTES: usize = 128 << 20;

/// The most ref updates that one pack is fetched for. More take several rounds. Each may add a
/// second update, which keeps its former value.
pub(crate) const REFS_PER_ROUND: usize = 25_000;

/// The most rounds of one fetch.
pub(crate) const ROUNDS: usize = 80;

/// The most commits that a fetch names as present.
pub(crate) const HAVES: usize = 4096;

/// The number of moved refs whose ancestors are named too, in case the remote was force-pushed.
pub(crate) const WALKED_REFS: usize = 64;

/// The depth to which those ancestors are searched.
pub(crate) const WALKED_COMMITS: usize = 1024;

/// The size of the pieces in which a pack is passed on.
pub(crate) const PIECE_BYTES: usize = 64 << 10;

/// The number of pieces that may wait for a slow receiver.
pub(crate) const QUEUED_PIECES: usize = 8;

/// The most bytes kept of a remote's own messages.
pub(crate) const MESSAGE_BYTES: usize = 500;

/// The most refs named in an error or a report.
pub(crate) const SHOWN_REFS: usize = 5;

/// The number of objects in an LFS batch request, which is GitHub's limit.
pub(crate) const LFS_BATCH: usize = 100;

/// The number of LFS objects that are transferred at once.
pub(crate) const CONCURRENT_LFS_OBJECTS: usize = 4;

/// The largest JSON response of an LFS server.
pub(crate) const LFS_RESPONSE_BYTES: usize = 4 << 20;

/// The failed LFS batches in a row after which the others are not requested.
pub(crate) const FAILED_LFS_BATCHES: usize = 3;

/// The largest pack of one push. GitHub refuses 2 GiB, and Bitbucket 3.5 GB.
pub(crate) const PUSH_BYTES: u64 = 1 << 30;

/// The most pushes into which one is split.
pub(crate) const PUSH_PARTS: usize = 2000;

/// The most replaced tips that one audit event names.
pub(crate) const TIPS_PER_EVENT: usize = 20;
