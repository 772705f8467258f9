//! Publishes to this forge's registries with the requests that their own clients send, so that imported
//! packages pass the same checks. The requests never leave the task.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use domain::{DbError, Repository, Viewer};
use frontend_core::Module;
use http::{HeaderMap, Request, StatusCode, header};
use platform_db::sql;
use registry_core::{
    Migration, PackageKey, Registry, RegistryError, Visibility, VisibilitySetting,
};
use registry_oci::OciModule;
use registry_protocol::{PackageServer, ProtocolModule};
use runtime::Runtime;
use serde_json::Value;
use tower::ServiceExt;

use crate::upload::Upload;

/// The largest response that is read for its error message.
const MESSAGE_BYTES: usize = 64 << 10;
/// The packages that one round of a purge deletes.
const PURGED_PACKAGES: u64 = 20;

/// The response to an upload that failed.
pub(crate) struct Refusal {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Publisher {
    pub(crate) server: Arc<PackageServer>,
    routes: Router,
}

impl Publisher {
    pub(crate) fn new(server: &Arc<PackageServer>) -> Self {
        let state = &server.registry.state;
        let images = OciModule::new(state, &server.upstreams).protocol_routes();
        let routes = ProtocolModule::new(server).protocol_routes().merge(images);
        Self {
            server: Arc::clone(server),
            routes: routes.with_state(Arc::clone(state)),
        }
    }

    pub(crate) fn registry(&self) -> &Arc<Registry> {
        &self.server.registry
    }

    pub(crate) fn runtime(&self) -> &Runtime {
        &self.server.registry.state.runtime
    }

    /// Returns the address that a package of a source gets here.
    pub(crate) fn key(&self, owner: &str, kind: &str, name: &str) -> PackageKey {
        let name = match self.server.format(kind) {
            Some(format) => (format.canonical_name(name)).unwrap_or_else(|_| name.to_owned()),
            None => name.to_lowercase(),
        };
        PackageKey {
            owner: owner.to_lowercase(),
            package_type: kind.to_owned(),
            name,
        }
    }

    /// Returns whether a package exists and is not private.
    pub(crate) async fn is_shared(&self, key: &PackageKey) -> Result<bool, RegistryError> {
        let target = self.server.registry.open_for_job(key.clone()).await?;
        Ok((target.package()).is_ok_and(|it| it.visibility != Visibility::Private))
    }

    /// Returns whether a live version of a package has a file with this hash.
    pub(crate) async fn has_file(&self, key: &PackageKey, sha256: &str) -> Result<bool, DbError> {
        let select = sql!(
            "SELECT v.id FROM registry_blobs b JOIN registry_files f ON f.blob_id = b.id \
             JOIN registry_versions v ON v.id = f.version_id AND v.deletion IS NULL \
             WHERE b.owner_id = (SELECT id FROM users WHERE name_key = $1) AND b.type = $2 \
             AND b.sha256 = $3 AND b.name_key = $4 LIMIT 1",
            key.owner,
            key.package_type,
            registry_core::search_text(sha256),
            key.name.to_lowercase()
        );
        let found = self.server.registry.db.fetch_optional::<i64>(select);
        Ok(found.await?.is_some())
    }

    /// Returns the name of a package of a type that has a file with this hash.
    pub(crate) async fn package_with(
        &self,
        owner: &str,
        kind: &str,
        sha256: &str,
    ) -> Result<Option<String>, DbError> {
        let select = "SELECT (SELECT name FROM registry_packages WHERE id = v.package_id) AS name \
                      FROM registry_blobs b JOIN registry_files f ON f.blob_id = b.id \
                      JOIN registry_versions v ON v.id = f.version_id AND v.deletion IS NULL \
            WHERE b.owner_id = (SELECT id FROM users WHERE name_key = $1) AND b.type = $2 \
            AND b.sha256 = $3 LIMIT 1";
        let select = sql!(
            select,
            owner.to_lowercase(),
            kind,
            registry_core::search_text(sha256)
        );
        self.registry().db.fetch_optional(select).await
    }

    /// Returns the version that a dist-tag was set to.
    pub(crate) async fn alias(
        &self,
        key: &PackageKey,
        name: &str,
    ) -> Result<Option<String>, RegistryError> {
        let target = self.registry().open_for_job(key.clone()).await?;
        let Ok(package) = target.package() else {
            return Ok(None);
        };
        let select = "SELECT version FROM registry_aliases WHERE package_id = $1 AND name = $2 AND version <> ''";
        let select = sql!(select, package.id, registry_core::search_text(name));
        Ok(self.registry().db.fetch_optional(select).await?)
    }

    /// Returns the digest of the manifest that a tag or a digest names.
    pub(crate) async fn digest(
        &self,
        key: &PackageKey,
        reference: &str,
    ) -> Result<Option<String>, RegistryError> {
        let target = self.registry().open_for_job(key.clone()).await?;
        let mut found = self
            .registry()
            .find_versions(&target, &[reference.to_owned()])
            .await?;
        Ok(found.pop().map(|it| it.target))
    }

    /// Returns the hash of the generic or Maven file at an address, if there is one.
    pub(crate) async fn sha256_at(
        &self,
        migration: &Migration,
        target: &str,
    ) -> Result<Option<String>, Refusal> {
        let head = Upload::binary("HEAD", target.to_owned(), Body::empty());
        match self.request(migration, head).await {
            Ok(headers) => Ok(headers
                .get("x-checksum-sha256")
                .and_then(|it| Some(it.to_str().ok()?.to_owned()))),
            // The upload to an invalid address gets the reason, which a `HEAD` does not.
            Err(refusal) if matches!(refusal.status.as_u16(), 400 | 404 | 422) => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    pub(crate) async fn send(&self, migration: &Migration, upload: Upload) -> Result<(), Refusal> {
        self.request(migration, upload).await.map(drop)
    }

    async fn request(&self, migration: &Migration, upload: Upload) -> Result<HeaderMap, Refusal> {
        let request = Request::builder()
            .method(upload.method)
            .uri(upload.target)
            .header(header::CONTENT_TYPE, upload.content_type)
            .body(upload.body);
        let request = request.map_err(|error| Refusal {
            status: StatusCode::BAD_REQUEST,
            message: error.to_string(),
        })?;
        let handled = Box::pin(self.routes.clone().oneshot(request));
        let Ok(response) = migration.clone().scope(handled).await;
        let status = response.status();
        if status.is_success() {
            return Ok(response.into_parts().0.headers);
        }
        let body = to_bytes(response.into_body(), MESSAGE_BYTES).await;
        let text = String::from_utf8_lossy(&body.unwrap_or_default()).into_owned();
        let json: Value = serde_json::from_str(&text).unwrap_or_default();
        let pointers = [
            "/errors/0/message",
            "/errors/0/detail",
            "/error",
            "/message",
        ];
        let message = pointers.iter().find_map(|it| json.pointer(it)?.as_str());
        let message = match message.unwrap_or(text.trim()) {
            "" => status.to_string(),
            message => message.to_owned(),
        };
        Err(Refusal { status, message })
    }

    /// Deletes some packages that an abandoned import created. Returns whether there were any.
    pub(crate) async fn discard(&self, repository: &Repository) -> Result<bool, RegistryError> {
        let registry = &self.server.registry;
        let select = sql!(
            "SELECT p.type, p.name FROM imports m JOIN registry_packages p ON p.owner_id = m.owner_id \
             AND p.repository_id = m.repository_id WHERE m.repository_id = $1 AND m.state <> 'finished' \
             AND p.tombstone = 0 AND p.immutable_tags = '' LIMIT $2",
            repository.key,
            PURGED_PACKAGES
        );
        let packages: Vec<(String, String)> = registry.db.fetch_all(select).await?;
        for (kind, name) in &packages {
            let key = self.key(&repository.owner.name, kind, name);
            let target = registry.open_for_job(key).await?;
            let quiet = Migration {
                viewer: Viewer::Anonymous,
                repository: None,
                visibility: VisibilitySetting::Private,
                published: None,
            };
            (quiet.scope(Box::pin(registry.delete_package(&target)))).await?;
        }
        Ok(!packages.is_empty())
    }
}
