//! The certificates that a process accepts at the moment, and those that it has met.
//!
//! The list follows the cluster map. A copy is kept beside the identity, so it also holds before the first connection.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use rustls::client::WebPkiServerVerifier;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{CertificateError, Error, RootCertStore};
use storage_node_api::map::{ClusterMap, TrustList};
use storage_node_api::members::SeenCertificate;
use storage_node_api::{ClusterId, Timestamp};

use super::error::IdentityError;
use super::files::{self, Readers};
use super::names::{Peer, peer_of};
use super::party::certificate_in;

const LIST_FILE: &str = "trust.json";
/// Holds the id of the process's own authority once a list has lacked it.
const RETIRED_FILE: &str = "retired-authority";
const SEEN_FILE: &str = "certificates.json";

/// The most certificates that a process remembers. The one that connected longest ago is forgotten first.
const MAX_SEEN: usize = 4096;

/// The trust of one process, which all its connections share.
#[derive(Debug)]
pub struct Trust {
    cluster: ClusterId,
    own: SeenCertificate,
    directory: Option<PathBuf>,
    accepted: RwLock<Arc<Accepted>>,
    /// By name. Each open connection holds a clone of the counter.
    seen: Mutex<BTreeMap<String, (SeenCertificate, Arc<()>)>>,
}

#[derive(Debug)]
pub(super) struct Accepted {
    revision: u64,
    revoked: BTreeSet<String>,
    /// Never empty.
    pub(super) roots: Vec<Root>,
}

#[derive(Clone, Debug)]
pub(super) struct Root {
    id: String,
    pub(super) of_clients: Arc<dyn ClientCertVerifier>,
    pub(super) of_servers: Arc<WebPkiServerVerifier>,
}

/// An authenticated peer. It stays valid until its certificate is revoked or its authority retired.
#[derive(Clone, Debug)]
pub struct Admission {
    /// The other end of the connection.
    pub peer: Peer,
    authority: String,
    trust: Arc<Trust>,
    _connection: Arc<()>,
}

/// Returns the id of an authority, which depends only on its key.
pub fn authority_id(pem: &str) -> Result<String, IdentityError> {
    let certificate = certificate_in(pem)?;
    let anchor =
        webpki::anchor_from_trusted_cert(&certificate).map_err(|_| IdentityError::Certificate)?;
    Ok(chunking::ChunkId::of(&anchor.subject_public_key_info).to_string()[..32].to_owned())
}

impl Root {
    pub(super) fn new(pem: &str) -> Result<Self, IdentityError> {
        let mut store = RootCertStore::empty();
        store
            .add(certificate_in(pem)?)
            .map_err(IdentityError::Tls)?;
        let store = Arc::new(store);
        let of_clients =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&store), tls_provider::get())
                .build();
        let of_servers =
            WebPkiServerVerifier::builder_with_provider(store, tls_provider::get()).build();
        Ok(Self {
            id: authority_id(pem)?,
            of_clients: of_clients.map_err(|_| IdentityError::Certificate)?,
            of_servers: of_servers.map_err(|_| IdentityError::Certificate)?,
        })
    }
}

impl Accepted {
    fn new(list: &TrustList) -> Result<Self, IdentityError> {
        let roots = list.authorities.iter().map(|it| Root::new(&it.certificate));
        Ok(Self {
            revision: list.revision,
            revoked: list.revoked.clone(),
            roots: roots.collect::<Result<_, _>>()?,
        })
    }
}

impl Trust {
    pub(super) fn new(
        cluster: ClusterId,
        own: &Peer,
        authority: &str,
        directory: Option<&Path>,
    ) -> Result<Arc<Self>, IdentityError> {
        let list = directory
            .map(Self::stored_list)
            .transpose()?
            .unwrap_or_default();
        let (mut accepted, root) = (Accepted::new(&list)?, Root::new(authority)?);
        let own = own.seen(&root.id, String::new(), Timestamp(0));
        // The process may have been down while its new authority was added.
        let retired =
            directory.and_then(|it| files::read(&it.join(RETIRED_FILE), Readers::Everyone).ok());
        if accepted.roots.is_empty() || retired.as_ref() != Some(&root.id) {
            accepted.roots.insert(0, root);
        }
        let text =
            directory.and_then(|it| files::read(&it.join(SEEN_FILE), Readers::Everyone).ok());
        let seen: Vec<SeenCertificate> = text
            .and_then(|it| serde_json::from_str(&it).ok())
            .unwrap_or_default();
        Ok(Arc::new(Self {
            cluster,
            own,
            directory: directory.map(Path::to_owned),
            accepted: RwLock::new(Arc::new(accepted)),
            seen: Mutex::new(
                seen.into_iter()
                    .map(|it| (it.name.clone(), (it, Arc::default())))
                    .collect(),
            ),
        }))
    }

    /// Reads the list that the process of an identity's directory last learned.
    pub fn stored_list(directory: &Path) -> Result<TrustList, IdentityError> {
        let path = directory.join(LIST_FILE);
        if !path.exists() {
            return Ok(TrustList::default());
        }
        let list = serde_json::from_str(&files::read(&path, Readers::Everyone)?);
        list.map_err(|_| IdentityError::Content {
            path,
            what: "list of trusted certificates",
        })
    }

    /// Adopts a map's list, if it is newer.
    pub fn follow(&self, map: &ClusterMap) {
        if map.cluster == self.cluster {
            self.adopt(&map.members.trust);
        }
    }

    /// Adopts and stores a list, if it is newer.
    pub fn adopt(&self, list: &TrustList) {
        let mut current = self
            .accepted
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        if list.revision <= current.revision {
            return;
        }
        match Accepted::new(list) {
            Ok(mut accepted) => {
                if accepted.roots.is_empty() {
                    accepted.roots.clone_from(&current.roots);
                }
                if accepted.roots.iter().all(|it| it.id != self.own.authority) {
                    self.store(RETIRED_FILE, Ok(self.own.authority.clone()));
                }
                *current = Arc::new(accepted);
                self.store(LIST_FILE, serde_json::to_string(list));
            }
            Err(error) => {
                tracing::error!(%error, "the cluster map has an unreadable certificate authority")
            }
        }
    }

    /// Returns this process's certificate, followed by those that it has met.
    pub fn certificates(&self) -> Vec<SeenCertificate> {
        let seen = self.seen();
        let others = seen.values().map(|(it, connections)| SeenCertificate {
            is_connected: Arc::strong_count(connections) > 1,
            ..it.clone()
        });
        std::iter::once(self.own.clone()).chain(others).collect()
    }

    /// Stores the certificates that the process has met, so that a lost machine stays listed after a restart.
    pub fn store_certificates(&self) {
        self.store(SEEN_FILE, serde_json::to_string(&self.certificates()[1..]));
    }

    pub(super) fn accepted(&self) -> Arc<Accepted> {
        Arc::clone(&self.accepted.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Verifies a certificate, and returns its holder and the authority that issued it.
    pub(super) fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        now: UnixTime,
    ) -> Result<(Peer, Root), Error> {
        let (accepted, mut failure) = (self.accepted(), None);
        for root in &accepted.roots {
            if let Err(error) = root.of_clients.verify_client_cert(certificate, &[], now) {
                failure.get_or_insert(error);
                continue;
            }
            let peer = peer_of(certificate, self.cluster)
                .map_err(|_| CertificateError::ApplicationVerificationFailure)?;
            return match accepted.revoked.contains(&peer.name) {
                true => Err(CertificateError::Revoked.into()),
                false => Ok((peer, root.clone())),
            };
        }
        Err(failure.unwrap_or(CertificateError::UnknownIssuer.into()))
    }

    /// Records the peer of a finished handshake.
    pub(super) fn admit(
        self: &Arc<Self>,
        chain: Option<&[CertificateDer<'_>]>,
        address: String,
        now: Timestamp,
    ) -> io::Result<Admission> {
        let certificate = chain
            .and_then(<[_]>::first)
            .ok_or_else(|| io::Error::other("no certificate was presented"))?;
        let time = UnixTime::since_unix_epoch(Duration::from_millis(now.millis()));
        let (peer, root) = self.verify(certificate, time).map_err(io::Error::other)?;
        let mut seen = self.seen();
        let connections = seen.remove(&peer.name).map(|it| it.1).unwrap_or_default();
        if seen.len() >= MAX_SEEN {
            let oldest = seen
                .values()
                .min_by_key(|it| (Arc::strong_count(&it.1), it.0.connected));
            let name = oldest.map(|it| it.0.name.clone()).unwrap_or_default();
            seen.remove(&name);
        }
        seen.insert(
            peer.name.clone(),
            (peer.seen(&root.id, address, now), Arc::clone(&connections)),
        );
        Ok(Admission {
            peer,
            authority: root.id,
            trust: Arc::clone(self),
            _connection: connections,
        })
    }

    fn seen(&self) -> MutexGuard<'_, BTreeMap<String, (SeenCertificate, Arc<()>)>> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn store(&self, file: &str, json: serde_json::Result<String>) {
        if let Some((directory, json)) = self.directory.as_ref().zip(json.ok())
            && let Err(error) = files::write(&directory.join(file), &json, Readers::Everyone)
        {
            tracing::warn!(%error, "cannot store a list of certificates");
        }
    }
}

impl Admission {
    /// Fails once the peer has been shut out.
    pub(super) fn check(&self) -> io::Result<()> {
        let accepted = self.trust.accepted();
        if accepted.revoked.contains(&self.peer.name)
            || accepted.roots.iter().all(|it| it.id != self.authority)
        {
            return Err(io::Error::new(
                io::ErrorKind::PermissionDenied,
                format!("the certificate of {} is revoked", self.peer),
            ));
        }
        Ok(())
    }
}
