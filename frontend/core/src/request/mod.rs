//! Parts that all requests share: an id, a tracing span, the peer and base URL, and bodies with a
//! minimum pace.

mod base_url;
mod body;
mod encode;
mod file;
mod forwarded;
mod ingress;
mod observe;
mod part;
mod peer;
mod pieces;
mod pipe;
mod resumable;
mod scheme;

pub use base_url::BaseUrl;
pub(crate) use base_url::parse_sub_path;
pub use body::{BodyError, BodyStream, Fault, drain_body, read_body};
pub use encode::encode_path;
pub use file::{file_response, set_file_policies};
pub use ingress::Ingress;
pub use observe::{Area, RequestId, observe, security_headers};
pub use part::part;
pub use peer::Peer;
pub use pieces::streaming_body;
pub use pipe::{NEVER, Pipe};
pub use resumable::{ActiveUpload, ActiveUploads, run_detached};
pub use scheme::Scheme;

/// The header of a request or response that a frontend relays between regions.
pub const RELAYED_HEADER: &str = "x-devflow-relayed";
