//! A git client for imports and mirrors: fetch and push over HTTP(S) and SSH, with LFS.
//!
//! It speaks protocol version 0, which every host offers for both directions. Packs and LFS objects
//! are streamed, and every connection passes the outbound guard. A fetched pack enters the
//! repository as a push by the server, with the same object checks, limits and events.

mod advertisement;
mod error;
mod fetch;
mod keys;
mod lfs;
mod limits;
mod push;
mod push_parts;
mod refspec;
mod remote;
mod replaced;
mod report;
mod transport;

use std::sync::Arc;

use domain::Forge;
use git_store::GitStore;
use git_wire::Service;
use platform_outbound::{HttpClient, HttpError};

pub use crate::advertisement::RemoteRefs;
pub use crate::error::ClientError;
pub use crate::fetch::{FetchOptions, Fetched};
pub use crate::keys::{HostKeys, KeyError, SshKey};
pub use crate::lfs::LfsReport;
pub use crate::push::{PushPlan, Pushed};
pub use crate::refspec::Refspec;
use crate::remote::Location;
pub use crate::remote::{AddressError, Remote};
pub use crate::replaced::ReplacedTip;
use crate::transport::Connection;

/// Transfers refs and objects between this forge and remotes. Cheap to clone.
#[derive(Clone, Debug)]
pub struct GitClient {
    /// The content of this forge's repositories.
    pub store: Arc<GitStore>,
    /// LFS objects, quotas and default branches.
    pub forge: Forge,
    /// Opens all connections, also those for SSH.
    pub http: HttpClient,
    /// The size limit of a fetched LFS object.
    pub max_lfs_object_bytes: u64,
}

impl GitClient {
    /// Refuses a remote whose host is an IP address that the outbound guard does not allow. Names
    /// are checked when a connection is opened.
    pub fn check_remote(&self, remote: &Remote) -> Result<(), HttpError> {
        match &remote.location {
            Location::Http(url) => self.http.check_url(url),
            Location::Ssh(target) => match target.host.parse() {
                Ok(address) => Ok(self.http.check_address(address)?),
                Err(_) => Ok(()),
            },
        }
    }

    /// Lists the refs of a remote.
    #[boxed::future]
    pub async fn list_refs(&self, remote: &Remote) -> Result<RemoteRefs, ClientError> {
        Ok(self.list_all_refs(remote).await?.0)
    }

    /// Like [`Self::list_refs`], and also returns the names that this forge cannot store.
    #[boxed::future]
    pub async fn list_all_refs(
        &self,
        remote: &Remote,
    ) -> Result<(RemoteRefs, Vec<String>), ClientError> {
        let (connection, advertised) =
            Connection::open(&self.http, remote, Service::UploadPack).await?;
        connection.close().await;
        Ok((advertised.refs, advertised.invalid_names))
    }
}
