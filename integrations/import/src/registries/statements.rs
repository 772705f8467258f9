//! Copies the statements that the source makes about a version: its date, signature, attestations and state.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use frontend_core::permission::Write;
use integrations_sources::registries::{File, Index};
use platform_db::sql;
use registry_core::{FileSource, PackageIndex, Release, VersionState};
use registry_protocol::encode_segment;
use runtime::Timestamp;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::copy::{Copier, Done};
use super::items::{Pending, id_of, storable};
use super::layout::{self, Route};
use crate::limits::PARALLEL_REQUESTS;
use crate::run::{Result, Stop, download};

/// The fields of an upload to PyPI, with the suffixes of the files that they become.
const PYPI_FIELDS: [(&str, &str); 2] = [("provenance", ".provenance"), ("gpg_signature", ".asc")];
const SIGNATURE_BYTES: usize = 1 << 20;

/// Parsed indexes by their items' names, the newest first.
pub(super) type Recent = Mutex<VecDeque<(String, Arc<PackageIndex>)>>;

/// The statements that are published together with a file.
#[derive(Default)]
pub(super) struct Statements {
    pub(super) published: Option<Timestamp>,
    /// Signatures and attestations, by their fields in the upload.
    pub(super) fields: Vec<(&'static str, String)>,
    pub(super) crate_entry: Value,
}

impl Copier<'_> {
    pub(super) async fn statements(&self, file: &File, route: &Route) -> Result<Statements> {
        let mut statements = Statements::default();
        match route {
            Route::Crate { name, version } => {
                statements.crate_entry = self
                    .source
                    .crate_entry(&file.repository, name, version)
                    .await?
            }
            Route::Npm { name, version } => {
                if let Some(release) = self.listed_package(file).await?.release(version) {
                    statements.published = release.published;
                    statements.fields.extend(
                        self.npm_provenance(file, name, release)
                            .await?
                            .map(|it| ("provenance", it)),
                    );
                }
            }
            Route::Form { .. } if file.repository.kind == "pypi" => {
                let package = self.listed_package(file).await?;
                statements.published = package.file(file.name()).and_then(|it| it.1.published);
                for (field, suffix) in PYPI_FIELDS {
                    if let Some((_, listed)) = package.file(&format!("{}{suffix}", file.name()))
                        && let FileSource::Upstream(url) = &listed.source
                    {
                        statements
                            .fields
                            .extend(self.text(url).await?.map(|it| (field, it)));
                    }
                }
            }
            _ => {}
        }
        Ok(statements)
    }

    /// Returns the file to upload. For a Python signature that is its distribution, with the signature as a field.
    pub(super) async fn signed_file(
        &self,
        file: &File,
    ) -> Result<(File, Option<(&'static str, String)>)> {
        let found = PYPI_FIELDS
            .iter()
            .find_map(|(field, suffix)| Some((*field, file.path.strip_suffix(suffix)?)));
        let Some((field, path)) = found.filter(|_| file.repository.kind == "pypi") else {
            return Ok((file.clone(), None));
        };
        let outcome = download::Outcome::default();
        let content = axum::body::Body::from_stream(
            outcome.verify(self.source.download(file).await?, file.hashes.clone()),
        );
        let text =
            String::from_utf8_lossy(&outcome.collect(content, SIGNATURE_BYTES).await?).into_owned();
        // The registry refuses content that differs from the distribution, which was verified before.
        let signed = File {
            path: path.to_owned(),
            hashes: Default::default(),
            ..file.clone()
        };
        let name = layout::package_name(&signed).unwrap_or_default();
        let package = self
            .local_package(self.format(&Index::new(&file.repository, &name))?, &name)
            .await?;
        match package.is_some_and(|it| it.file(signed.name()).is_some()) {
            true => Ok((signed, Some((field, text)))),
            false => Err(Stop::Permanent("its distribution is not here".to_owned())),
        }
    }

    async fn text(&self, url: &str) -> Result<Option<String>> {
        Ok(self
            .source
            .document(url, "")
            .await?
            .map(|it| String::from_utf8_lossy(&it).into_owned()))
    }

    /// Returns a version's provenance bundle. The other attestation of npm is valid only with the source's own key.
    async fn npm_provenance(
        &self,
        file: &File,
        name: &str,
        release: &Release,
    ) -> Result<Option<String>> {
        let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap_or_default();
        if parse(&release.metadata)["dist"]["attestations"].is_null() {
            return Ok(None);
        }
        let (base, name) = (
            self.source.client_url(&file.repository),
            encode_segment(name),
        );
        let list = self
            .text(&format!(
                "{base}/-/npm/v1/attestations/{name}@{}",
                release.version
            ))
            .await?;
        let list = parse(&list.unwrap_or_default());
        let mut all = list["attestations"].as_array().into_iter().flatten();
        Ok(all
            .find(|it| {
                it["predicateType"]
                    .as_str()
                    .is_some_and(|it| it.contains("/provenance/"))
            })
            .map(|it| it["bundle"].to_string()))
    }

    /// Returns a file's package as the source's index shows it. The comparison reports an index that cannot be read.
    async fn listed_package(&self, file: &File) -> Result<Arc<PackageIndex>> {
        let Some(index) = self.index_of(file, "").await? else {
            return Ok(Arc::default());
        };
        let (key, recent) = (index.clone().into_item().name, || {
            self.recent.lock().unwrap_or_else(PoisonError::into_inner)
        });
        if let Some((_, package)) = recent().iter().find(|it| it.0 == key) {
            return Ok(Arc::clone(package));
        }
        let package: Arc<PackageIndex> = match self.read_index(&index).await {
            Err(Stop::Permanent(_)) => Arc::default(),
            found => found?
                .and_then(|mut it| it.pop())
                .unwrap_or_default()
                .into(),
        };
        recent().push_front((key, Arc::clone(&package)));
        recent().truncate(PARALLEL_REQUESTS);
        Ok(package)
    }

    /// Notes the nearest directory above an RPM file for which the source has listed an index.
    pub(super) async fn find_rpm_root(&self, file: &mut File) -> Result {
        let mut directory = if file.repository.kind == "rpm" {
            file.path.as_str()
        } else {
            ""
        };
        while !directory.is_empty() {
            directory = directory.rsplit_once('/').unwrap_or_default().0;
            let id = id_of(
                "rpm",
                &Index::new(&file.repository, directory).into_item().name,
            );
            let select =
                "SELECT run_id FROM registry_import_items WHERE import_id = $1 AND id = $2";
            if self
                .publisher
                .registry()
                .db
                .fetch_optional(sql!(select, self.run.0, id))
                .await?
                == Some(self.run.1)
            {
                if directory != layout::guess_rpm_root(file) {
                    file.properties
                        .insert(layout::RPM_ROOT.to_owned(), vec![directory.to_owned()]);
                }
                break;
            }
        }
        Ok(())
    }

    /// Sets a version's state if it has changed at the source, so that a change that was made here stays.
    pub(super) async fn set_state(
        &self,
        item: &Pending,
        (name, version): (&str, &str),
        state: &str,
        reason: &str,
    ) -> Result<Done> {
        let (state, fingerprint) = match state {
            "yanked" => (
                VersionState::Yanked,
                format!("yanked {}", hex::encode(Sha256::digest(reason))),
            ),
            "deprecated" => (
                VersionState::Deprecated,
                hex::encode(Sha256::digest(reason)),
            ),
            _ => (VersionState::Active, String::new()),
        };
        let is_new = fingerprint != item.fingerprint;
        if is_new {
            let (registry, key) = (
                self.publisher.registry(),
                self.publisher.key(&self.owner, &item.kind, name),
            );
            let target = registry.open::<Write>(&self.migration.viewer, key).await?;
            let reason = if state == VersionState::Active {
                ""
            } else {
                reason
            };
            self.migration
                .clone()
                .scope(registry.set_state(&target, version, state, &storable(reason)))
                .await?;
        }
        Ok(Done::present(is_new, &fingerprint))
    }
}
