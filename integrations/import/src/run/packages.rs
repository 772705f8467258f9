//! The stage that copies packages.

use axum::body::{Body, Bytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::Viewer;
use futures_util::{StreamExt, stream};
use http::StatusCode;
use integrations_sources::{Package, PackageFile, Source, SourceError};
use platform_db::ReadPoint;
use platform_outbound::HttpResponse;
use registry_core::{Migration, PackageKey, VisibilitySetting};
use registry_protocol::encode_segment;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::download::{Outcome, read};
use super::{Result, Run, Stop, images};
use crate::checkpoint::Kind;
use crate::limits::NPM_TARBALL_BYTES;
use crate::publisher::{Publisher, Refusal, Upload};

pub(super) const BINARY: &str = "application/octet-stream";

/// A version on its way from the source to its place here.
pub(super) struct Transfer<'a> {
    pub(super) source: &'a Source,
    pub(super) publisher: &'a Publisher,
    pub(super) package: &'a Package,
    pub(super) key: PackageKey,
    pub(super) migration: Migration,
}

impl From<Refusal> for Stop {
    fn from(Refusal { status, message }: Refusal) -> Self {
        let is_slow = matches!(status.as_u16(), 408 | 429);
        match status.is_server_error() || is_slow {
            true => Self::Temporary(message),
            false => Self::Permanent(message),
        }
    }
}

impl Run<'_> {
    pub(super) async fn import_packages(&mut self, source: &Source) -> Result {
        let packages = source.packages().await?;
        let reason =
            "The source refused to list some packages. The token may lack the scope for them.";
        self.progress.omissions.remove(reason);
        if !packages.refusals.is_empty() {
            self.check_access(source).await?;
        }
        for refusal in &packages.refusals {
            self.progress.omit(reason, refusal);
        }
        let accounts = &self.module.state.forge.accounts;
        let creator = accounts.by_id(self.import.creator_id, ReadPoint::Linearizable);
        let gone = || Stop::Permanent("the account that started the import is gone".to_owned());
        let viewer = Viewer::with_password(creator.await?.ok_or_else(gone)?);
        for package in packages.versions.iter().skip(self.progress.stored_items) {
            Box::pin(self.add_package(source, &viewer, package)).await?;
            self.progress.stored_items += 1;
            self.save().await?;
        }
        self.progress.stored_items = 0;
        Ok(())
    }

    /// Fails if the token itself no longer works, so that this is not taken for one refused item.
    pub(super) async fn check_access(&self, source: &Source) -> Result {
        Box::pin(source.project()).await?;
        Ok(())
    }

    async fn add_package(&mut self, source: &Source, viewer: &Viewer, package: &Package) -> Result {
        let label = format!("{} {} {}", package.kind, package.name, package.version);
        if !package.is_linked && !self.import.plan.options.owner_packages {
            let reason = "Packages of the owner that belong to no repository were not selected.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        self.progress.tally(Kind::Packages).listed += 1;
        if !package.is_supported() {
            let reason = "Packages of these types cannot be imported from this source.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        let publisher = &self.module.publisher;
        let key = publisher.key(&self.repository.owner.name, &package.kind, &package.name);
        let follows = package.is_linked && !package.is_private;
        if !(follows && self.repository.is_public()) && publisher.is_shared(&key).await? {
            let reason = "Private versions were left out, because a package of that name is not private here.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        let migration = Migration {
            viewer: viewer.clone(),
            repository: package.is_linked.then_some(self.repository.key),
            visibility: match follows {
                true => VisibilitySetting::Inherit,
                false => VisibilitySetting::Private,
            },
            published: package.created,
        };
        let transfer = Transfer {
            source,
            publisher,
            package,
            key,
            migration,
        };
        let copied = match package.kind.as_str() {
            "container" => Box::pin(images::copy(&transfer)).await,
            _ => Box::pin(transfer.copy_files()).await,
        };
        match copied {
            Ok(has_guessed) => {
                self.progress.tally(Kind::Packages).imported += 1;
                let reason = "The source does not list the files of these versions, so only the usual ones were copied.";
                self.progress.omit_many(reason, has_guessed.into(), label);
            }
            Err(Stop::Permanent(cause)) => {
                self.check_access(source).await?;
                let reason = "These package versions could not be copied, or only in part.";
                self.progress
                    .omit(reason, format_args!("{label} ({cause})"));
            }
            Err(stop) => return Err(stop),
        }
        Ok(())
    }
}

impl Transfer<'_> {
    /// Copies the files of a version. Returns whether their names were guessed.
    async fn copy_files(&self) -> Result<bool> {
        let files = self.source.package_files(self.package).await?;
        if files.is_empty() {
            return Err(Stop::Permanent("it has no files".to_owned()));
        }
        for file in &files {
            let response = match self.source.download_package(self.package, file).await {
                Err(SourceError::NotFound(_)) if file.is_guess => continue,
                response => response?,
            };
            let outcome = Outcome::default();
            let (upload, sha256) = match self.package.kind.as_str() {
                "npm" => self.npm_upload(file, &read(response, NPM_TARBALL_BYTES).await?),
                _ => (self.upload(file, response, &outcome), None),
            };
            let sent = self.publisher.send(&self.migration, upload).await;
            let sha256 = sha256.or(outcome.sha256()?).unwrap_or_default();
            let Err(refusal) = sent else { continue };
            // An earlier run, or the import of another repository, may have published it.
            let is_conflict = refusal.status == StatusCode::CONFLICT;
            if !(is_conflict && self.publisher.has_file(&self.key, &sha256).await?) {
                return Err(refusal.into());
            }
        }
        Ok(files.iter().any(|file| file.is_guess))
    }

    fn target(&self, path: &str) -> String {
        let key = &self.key;
        format!("/api/packages/{}/{}/{path}", key.owner, key.package_type)
    }

    /// Returns the request of `npm publish`, and the tarball's hash.
    fn npm_upload(&self, file: &PackageFile, tarball: &[u8]) -> (Upload, Option<String>) {
        let Package { name, version, .. } = self.package;
        let tags = file.tags.iter().map(|tag| (tag.clone(), json!(version)));
        let packument = json!({
            "name": name,
            "dist-tags": serde_json::Map::from_iter(tags),
            "versions": { version: { "name": name, "version": version, "dist": {} } },
            "_attachments": { &file.name: { "data": STANDARD.encode(tarball) } },
        });
        let upload = Upload {
            method: "PUT",
            target: self.target(&encode_segment(name)),
            content_type: "application/json".to_owned(),
            body: packument.to_string().into(),
        };
        (upload, Some(hex::encode(Sha256::digest(tarball))))
    }

    /// Returns the request with which a type's client uploads a file.
    fn upload(&self, file: &PackageFile, response: HttpResponse, outcome: &Outcome) -> Upload {
        let (package, name) = (self.package, file.name.as_str());
        let content = outcome.watch(response);
        let (method, path) = match package.kind.as_str() {
            "maven" => {
                let (group, artifact) = package.name.split_once(':').unwrap_or_default();
                let parts = group.split('.').chain([artifact, &package.version, name]);
                ("PUT", Vec::from_iter(parts.map(encode_segment)).join("/"))
            }
            "nuget" if name.ends_with(".snupkg") => ("PUT", "symbolpackage".to_owned()),
            "nuget" => ("PUT", String::new()),
            "helm" if name.ends_with(".prov") => ("POST", "api/prov".to_owned()),
            "helm" => ("POST", "api/charts".to_owned()),
            "rubygems" => ("POST", "api/v1/gems".to_owned()),
            _ => {
                let random = &self.publisher.runtime().random;
                let boundary = format!("{:032x}", random.id128());
                let [start, end] = form_around(&boundary, package, name)
                    .map(|text| stream::iter([Ok(Bytes::from(text))]));
                return Upload {
                    method: "POST",
                    target: self.target(""),
                    content_type: format!("multipart/form-data; boundary={boundary}"),
                    body: Body::from_stream(start.chain(content).chain(end)),
                };
            }
        };
        Upload {
            method,
            target: self.target(&path),
            content_type: BINARY.to_owned(),
            body: Body::from_stream(content),
        }
    }
}

/// Returns the parts of twine's form before and after the file's content.
fn form_around(boundary: &str, package: &Package, file: &str) -> [String; 2] {
    let part = format!("--{boundary}\r\nContent-Disposition: form-data; name=");
    let file = file.replace(|it: char| it.is_control() || matches!(it, '"' | '\\'), "_");
    let Package { name, version, .. } = package;
    let start = format!(
        "{part}\"name\"\r\n\r\n{name}\r\n{part}\"version\"\r\n\r\n{version}\r\n\
         {part}\"content\"; filename=\"{file}\"\r\n\r\n"
    );
    [start, format!("\r\n--{boundary}--\r\n")]
}
