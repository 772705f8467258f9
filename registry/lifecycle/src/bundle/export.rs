//! Streaming an owner's packages or caches as a bundle.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chunking::BlobId;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::permission::Read;
use frontend_core::request::Peer;
use futures_util::stream;
use http::header;
use platform_blobs::{Blob, BlobReader};
use platform_db::scope;
use registry_core::{OwnerAccess, Package, RegistryError, VersionId};
use serde::Deserialize;

use super::caches::{CacheExport, CacheQuery};
use super::{PackageRecord, Writer, padding};
use crate::error::{Error, Result};
use crate::limits::MAX_WRITTEN_HASHES;
use crate::module::Lifecycle;
use crate::rules::Access;
use crate::selection::Selection;

/// The packages to export.
#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(crate) struct ExportQuery {
    /// The package type. By default, all types.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// Patterns of package names, separated by spaces or commas. `*` matches any text.
    pub(crate) name: String,
    /// Leaves out the images that the owner's policies refuse. By default, one of them fails the export.
    skip_refused: bool,
}

/// A part of the bundle that is still to be sent. Each step may expand into further ones.
pub(super) enum Step {
    /// The packages after this id, and the end of the bundle.
    Packages(i64),
    Package(Box<Package>),
    Version(VersionId),
    /// The rest of the caches, and the end of the bundle.
    Caches(Box<CacheExport>),
    Content(Box<BlobReader>),
    Bytes(Bytes),
}

pub(super) struct Export {
    pub(super) service: Arc<Lifecycle>,
    selection: Selection,
    skips_refused: bool,
    pub(super) writer: Writer,
    steps: VecDeque<Step>,
    /// The content of the current package or part that the bundle has.
    pub(super) written: HashSet<BlobId>,
}

impl Lifecycle {
    /// Responds with a bundle of the chosen packages that the viewer may read, or of the chosen caches.
    pub(crate) async fn export(
        self: Arc<Self>,
        access: &OwnerAccess<Read>,
        (query, caches): (&ExportQuery, &CacheQuery),
        peer: Peer,
    ) -> Result<Response, ApiError> {
        // The body is read after the scope has ended, so it can be newer than a stale permission.
        scope::require_exact().await;
        let (viewer, state) = (access.viewer(), Arc::clone(&self.registry.state));
        viewer.user().ok_or(RegistryError::SignIn)?;
        let mut selection = self.select(access.owner().id, &query.package_type, &query.name)?;
        selection.viewer = Some(viewer.clone());
        if caches.is_empty() && self.packages_after(&selection, 0).await?.is_empty() {
            return Err(ApiError::invalid("no package has this type and name"));
        }
        let permit = state
            .fetches
            .enter(Tenant::of(viewer, peer), Cost::ONE)
            .await?;
        let owner = &access.owner().name;
        let (mut writer, first, file) = if caches.is_empty() {
            if !query.skip_refused {
                self.check_none_refused(&selection).await?;
            }
            (Writer::default(), Step::Packages(0), "packages".to_owned())
        } else {
            // A cache has what a firewall or a virtual registry would withhold from its readers.
            let access: Access = self.registry.open_owner(viewer, owner).await?;
            let export = Box::pin(self.start_cache_export(&access, query, caches)).await?;
            let file = format!("caches-{}", export.number.0);
            (Writer::for_caches(), Step::Caches(Box::new(export)), file)
        };
        let export = Export {
            steps: VecDeque::from([Step::Bytes(writer.start()), first]),
            service: self,
            skips_refused: query.skip_refused,
            written: HashSet::new(),
            selection,
            writer,
        };
        let body = Body::from_stream(stream::try_unfold(export, Export::next));
        let file = format!("attachment; filename=\"{owner}-{file}.tar\"");
        let headers = [
            (header::CONTENT_TYPE, "application/x-tar".to_owned()),
            (header::CONTENT_DISPOSITION, file),
        ];
        Ok((headers, permit.hold_while_streaming(&state.runtime, body)).into_response())
    }

    /// Finds a refusal while it can still be an error response.
    async fn check_none_refused(&self, selection: &Selection) -> Result<()> {
        let mut packages = self.packages_after(selection, 0).await?;
        while let Some(last) = packages.last() {
            for package in &packages {
                if self.registry.is_gated(&package.key()).await? {
                    self.exported_versions(package, false).await?;
                }
            }
            packages = self.packages_after(selection, last.id.0).await?;
        }
        Ok(())
    }

    /// Returns the versions to export in order, and the names of those that are skipped.
    async fn exported_versions(
        &self,
        package: &Package,
        skips_refused: bool,
    ) -> Result<(Vec<VersionId>, Vec<String>)> {
        let outline = self.outline(package.id).await?;
        let items = outline.with_parts(&outline.live());
        let mut refused = self.refused(&package.key(), &items).await?;
        let (mut exported, mut skipped) = (Vec::new(), Vec::new());
        for item in items {
            match refused.remove(&item.id) {
                None => exported.push(item.id),
                Some(_) if skips_refused => skipped.push(item.version.clone()),
                Some(reason) => {
                    let image = format!("{} {}", package.name, item.version);
                    return Err(Error::NotExported { image, reason });
                }
            }
        }
        Ok((exported, skipped))
    }
}

impl Export {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>> {
        while let Some(step) = self.steps.pop_front() {
            let steps = match step {
                Step::Bytes(bytes) if bytes.is_empty() => continue,
                Step::Bytes(bytes) => return Ok(Some((bytes, self))),
                Step::Content(mut reader) => match Box::pin(reader.next()).await? {
                    Some(bytes) => vec![Step::Bytes(bytes), Step::Content(reader)],
                    None => continue,
                },
                Step::Version(id) => self.version(id).await?,
                Step::Package(package) => self.package(&package).await?,
                Step::Packages(after) => self.packages(after).await?,
                Step::Caches(export) => Box::pin(self.caches(export)).await?,
            };
            for step in steps.into_iter().rev() {
                self.steps.push_front(step);
            }
        }
        Ok(None)
    }

    async fn packages(&mut self, after: i64) -> Result<Vec<Step>> {
        let packages = self.service.packages_after(&self.selection, after).await?;
        let rest = match packages.last() {
            Some(last) => Step::Packages(last.id.0),
            None => Step::Bytes(self.writer.end()),
        };
        let steps = packages.into_iter().map(Box::new).map(Step::Package);
        Ok(steps.chain([rest]).collect())
    }

    async fn package(&mut self, package: &Package) -> Result<Vec<Step>> {
        // The aliases are read first, so that the outline has the versions that they name.
        let aliases = self.service.aliases(package.id).await?;
        let (versions, refused) = self
            .service
            .exported_versions(package, self.skips_refused)
            .await?;
        let record = PackageRecord {
            package_type: package.package_type.clone(),
            name: package.name.clone(),
            visibility: package.visibility,
            refused,
        };
        self.written.clear();
        let mut steps = vec![Step::Bytes(self.writer.package(&record))];
        steps.extend(versions.into_iter().map(Step::Version));
        if !aliases.is_empty() {
            steps.push(Step::Bytes(self.writer.aliases(&aliases)));
        }
        Ok(steps)
    }

    async fn version(&mut self, id: VersionId) -> Result<Vec<Step>> {
        let Some((record, blobs)) = self.service.record(id).await? else {
            return Ok(Vec::new());
        };
        let mut steps = Vec::from_iter(blobs.iter().flat_map(|blob| self.content(blob)));
        steps.push(Step::Bytes(self.writer.version(&record)));
        Ok(steps)
    }

    /// Returns the steps that write a blob, unless the current package or part has it.
    pub(super) fn content(&mut self, blob: &Blob) -> Vec<Step> {
        if self.written.len() >= MAX_WRITTEN_HASHES {
            self.written.clear();
        }
        if !self.written.insert(blob.digest) {
            return Vec::new();
        }
        vec![
            Step::Bytes(self.writer.blob(blob)),
            Step::Content(Box::new(self.service.blobs.read(blob, 0..blob.size))),
            Step::Bytes(padding(blob.size)),
        ]
    }
}
