//! Git's protocols: smart HTTP, SSH and LFS.

mod client;
mod fetch_policy;
mod lfs;
pub mod limits;
mod ref_names;
mod smart_http;
mod ssh;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use axum::Router;
use domain::lfs::UploadKey;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::error::error_chain;
use frontend_core::purge_steps::CacheStep;
use frontend_core::request::ActiveUploads;
use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_core::{AppState, Module, SshService};
use git_store::PushCheck;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

pub use ssh::{OpenSshError, SshListener};

/// The git module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct GitModule {
    state: Arc<GitState>,
}

/// The application state plus this module's own.
#[derive(Debug)]
pub(crate) struct GitState {
    app: Arc<AppState>,
    /// Packs whose URIs were issued to clients.
    pack_pins: smart_http::PackUriPins,
    /// Resumable LFS uploads that this frontend is receiving.
    uploads: ActiveUploads<UploadKey>,
    /// The client that relays SSH commands, once one was needed.
    relay_client: OnceLock<Option<platform_outbound::HttpClient>>,
}

impl Deref for GitState {
    type Target = AppState;

    fn deref(&self) -> &AppState {
        &self.app
    }
}

impl GitModule {
    /// Creates the module.
    pub fn new(app: &Arc<AppState>) -> Self {
        let state = Arc::new(GitState {
            app: Arc::clone(app),
            pack_pins: smart_http::PackUriPins::default(),
            uploads: ActiveUploads::default(),
            relay_client: OnceLock::new(),
        });
        Self { state }
    }

    /// Prepares an SSH listener. Reads the host keys, which the first frontend generates.
    #[boxed::future]
    pub async fn open_ssh(
        &self,
        listener: TcpListener,
    ) -> Result<Box<dyn SshService>, OpenSshError> {
        let listener = SshListener::open(&self.state, listener).await?;
        Ok(Box::new(GitOverSsh {
            listener,
            state: Arc::clone(&self.state),
        }))
    }
}

#[derive(Debug)]
struct GitOverSsh {
    listener: SshListener,
    state: Arc<GitState>,
}

#[async_trait]
impl SshService for GitOverSsh {
    fn address(&self) -> Option<std::net::SocketAddr> {
        self.listener.local_addr().ok()
    }

    fn fingerprints(&self) -> &[String] {
        self.listener.fingerprints()
    }

    async fn serve(self: Box<Self>, closing: &CancellationToken) {
        self.listener.serve(&self.state, closing).await;
    }
}

#[async_trait]
impl Module for GitModule {
    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        smart_http::routes(&self.state)
            .merge(lfs::routes(&self.state))
            .merge(ssh::routes())
            .with_state(Arc::clone(&self.state))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        let lfs = lfs::LfsCheck(Arc::downgrade(&self.state.app));
        vec![Arc::new(ref_names::RefNameCheck), Arc::new(lfs)]
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        let pins = self.state.pack_pins.clone();
        vec![Arc::new(CacheStep(move || pins.clear()))]
    }

    /// Loads the signing key, since fetches offer pack URIs only once it is cached.
    async fn flush(&self) {
        if let Err(error) = SigningKey::of(&self.state, Purpose::Pack).await {
            tracing::warn!(error = %error_chain(&error), "cannot load the key for pack URIs");
        }
    }
}
