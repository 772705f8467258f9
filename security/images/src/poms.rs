//! The POMs that dependency scans read from this forge's Maven registries.
//!
//! Requests go through the registries' own routes, in process, so every access rule applies to them.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::body::{Body, to_bytes};
use domain::{Repository, User, Viewer};
use frontend_core::Module;
use frontend_core::permission::Read;
use http::Request;
use registry_core::{Migration, VisibilitySetting};
use registry_protocol::{PackageServer, ProtocolModule};
use registry_upstream::Settings;
use review_dependencies::{PomSource, RegistryUnavailable};
use tower::ServiceExt;

const MAVEN: &str = "maven";
/// The largest POM.
const POM_BYTES: usize = 4 << 20;

/// The [`PomSource`] of a forge.
#[derive(Debug)]
pub struct RegistryPoms {
    server: Arc<PackageServer>,
    routes: Router,
}

impl RegistryPoms {
    /// Creates the source.
    pub fn new(server: &Arc<PackageServer>) -> Self {
        let routes = ProtocolModule::new(server).protocol_routes();
        Self {
            server: Arc::clone(server),
            routes: routes.with_state(Arc::clone(&server.registry.state)),
        }
    }
}

/// Returns the repository's owner as a viewer, without the rights of a site administrator.
fn owner_of(repository: &Repository) -> Viewer {
    let owner = &repository.owner;
    Viewer::with_password(User {
        is_restricted: owner.is_restricted,
        ..User::new(owner.id, owner.name.clone(), owner.created)
    })
}

fn unavailable(error: impl std::fmt::Display) -> RegistryUnavailable {
    tracing::warn!(%error, "cannot read a POM for a dependency scan");
    RegistryUnavailable
}

#[async_trait]
impl PomSource for RegistryPoms {
    async fn registries(
        &self,
        repository: &Repository,
    ) -> Result<Vec<String>, RegistryUnavailable> {
        let (upstreams, owner, viewer) = (
            &self.server.upstreams,
            &repository.owner.name,
            owner_of(repository),
        );
        let access = self
            .server
            .registry
            .open_owner::<Read>(&viewer, owner)
            .await
            .map_err(unavailable)?;
        let all = upstreams.list(&access).await.map_err(unavailable)?;
        let (mut named, remotes): (Vec<_>, Vec<_>) = all
            .into_iter()
            .filter(|it| it.package_type == MAVEN)
            .partition(|it| matches!(it.settings, Settings::Virtual(_)));
        // A virtual registry decides which names its upstreams may learn, so nothing bypasses it.
        if named.is_empty() {
            let default = upstreams.find_default(MAVEN).await.map_err(unavailable)?;
            named.extend(
                remotes
                    .into_iter()
                    .filter(|it| !it.is_default)
                    .chain(default),
            );
        }
        let named = named
            .iter()
            .map(|it| format!("/api/registries/{}/{}", it.owner, it.name));
        Ok([format!("/api/packages/{owner}/{MAVEN}")]
            .into_iter()
            .chain(named)
            .collect())
    }

    async fn fetch(
        &self,
        repository: &Repository,
        address: &str,
        is_anonymous: bool,
    ) -> Result<Option<Vec<u8>>, RegistryUnavailable> {
        let request = Request::get(address)
            .body(Body::empty())
            .map_err(unavailable)?;
        // Only the viewer matters for a read.
        let identity = Migration {
            viewer: if is_anonymous {
                Viewer::Anonymous
            } else {
                owner_of(repository)
            },
            repository: None,
            visibility: VisibilitySetting::Public,
            published: None,
        };
        let Ok(response) = identity
            .scope(Box::pin(self.routes.clone().oneshot(request)))
            .await;
        match response.status().as_u16() {
            200 => Ok(Some(
                to_bytes(response.into_body(), POM_BYTES)
                    .await
                    .map_err(unavailable)?
                    .into(),
            )),
            400..=404 | 410 => Ok(None),
            _ => Err(RegistryUnavailable),
        }
    }
}
