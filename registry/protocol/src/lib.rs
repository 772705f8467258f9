//! Serves package types. A type implements [`Format`]; this crate does its I/O.
//!
//! Each type is served at three kinds of address:
//!
//! * `/api/packages/{owner}/{type}`: one owner's packages;
//! * `/api/registries/{owner}/{name}`: a remote or virtual registry;
//! * `/registry/{type}`: the instance's default registry.
//!
//! A type gets each request as a [`Context`], which has authenticated it and hides the kind of
//! address. It reads a [`Package`] or a [`Catalog`], renders [`Document`]s from them with pure
//! functions, and turns an [`Upload`] into a [`Publication`].

mod account;
mod aliases;
mod audit;
mod bearer;
mod catalog;
mod commits;
mod content_dates;
mod context;
mod credentials;
mod directory;
mod document;
mod download;
mod error;
mod error_response;
mod file_signature;
mod first_listed;
mod foreign;
mod format;
mod grant;
mod large_index;
mod limits;
mod merge;
mod metrics;
mod outage;
mod owner_keys;
mod package;
mod parse_permit;
mod pieces;
mod pointer;
mod publish;
mod receive;
mod refusal;
mod relay;
mod removed;
mod repair;
mod resolution;
mod revisions;
mod rollout;
mod routes;
mod rsa_keys;
mod security;
mod server;
mod signing;
mod snapshot;
mod system_package;
mod tagged;
mod unlisted;
mod unpublished;
mod upload;
mod upstream;
mod upstream_search;
mod upstream_version;
mod usage;
mod verdict;
mod visibility;

pub use account::{Password, TokenInfo, TokenRequest};
pub use audit::{Advisory, Audit, AuditQuery, MAX_AUDIT_BYTES};
pub use catalog::Catalog;
pub use chunking::{BlobId, DigestSet};
pub use context::{Context, Site, encode_segment};
pub use document::{Document, IndexFiles};
pub use error::{Error, OrInvalid, Result};
pub use first_listed::FirstListed;
pub use foreign::Documents;
pub use format::{Build, Format, Instruction, Setup, TargetOf};
pub use large_index::{LargeIndex, ParsedIndex};
pub use outage::UNCACHED_REASON;
pub use owner_keys::{KeyKind, PublicKey, RotationStep};
pub use package::{Package, SearchResults};
pub use pieces::{Decoder, Piece};
pub use platform_blobs::Blob;
pub use publish::{Publication, PublishedFile};
pub use receive::{Multipart, Part};
pub use registry_core::{
    Checksums, Dependency, Details, FileSource, MAX_COMMIT_FILES, NewCommit, PackageIndex,
    Property, Release, ReleaseFile, VersionState, VisibilitySetting,
};
pub use registry_upstream::{Fetch, Freshness};
pub use revisions::Location;
pub use rsa_keys::{RsaHash, RsaPublicKeys, RsaSigner};
pub use security::{Inspector, PackageSecurity, RequestedVersion};
pub use server::{PackageServer, ProtocolModule};
pub use signing::{Signer, split_keyring};
pub use snapshot::{Snapshot, TreeFile};
pub use system_package::{RequestedFile, SystemInspector, SystemPackage};
pub use tagged::Tags;
pub use upload::Upload;
pub use upstream::Upstream;
pub use upstream_version::UpstreamVersion;
pub use verdict::{ListedVersion, Verdict};
