//! Connections: accepted up to limits, spoken to in HTTP/1.1 or HTTP/2, with TLS
//! if there is a certificate, cut when they stall, ended gracefully.
//!
//! What it keeps true: each connection, each handshake, each head of a request
//! and each answer that waits for its client has an end; no address keeps others
//! out by opening connections; what a client does not take is held in a bounded
//! buffer, of each request on its own.
//!
//! Not here: what requests cost and whose turn it is (`admission`), and how fast
//! bodies have to come (`request`).

mod certificate;
mod connection;
mod h2_downgrade;
mod renew;
mod serve;
mod stall;
mod streams;

pub use certificate::{CertificateError, ServerCertificate};
pub(crate) use serve::serve;
