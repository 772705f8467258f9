//! Copies one item of a registry. Content here is replaced only if an earlier run put it there.

use std::sync::Arc;

use axum::body::Body;
use http::StatusCode;
use integrations_sources::registries::{File, Image, Index, Item, RegistrySource, Task};
use registry_core::Migration;
use registry_protocol::encode_segment;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::items::{Outcome, Pending, storable};
use super::layout::{self, Route};
use super::statements::Statements;
use crate::limits::{CRATE_BYTES, IMAGE_MANIFEST_BYTES, NPM_TARBALL_BYTES, PARALLEL_BUFFER_BYTES};
use crate::publisher::Publisher;
use crate::run::images::{Destination, child_manifests};
use crate::run::{Result, Stop, download};
use crate::upload::Upload;

/// The result of an item.
pub(super) struct Done {
    pub(super) outcome: Outcome,
    pub(super) reason: String,
    /// `None` keeps that of an earlier run.
    pub(super) fingerprint: Option<String>,
    pub(super) found: Vec<Item>,
}

impl Done {
    pub(super) fn because(outcome: Outcome, reason: &str) -> Self {
        Self {
            outcome,
            reason: reason.to_owned(),
            fingerprint: None,
            found: Vec::new(),
        }
    }

    pub(super) fn present(is_new: bool, fingerprint: &str) -> Self {
        let outcome = if is_new {
            Outcome::Copied
        } else {
            Outcome::Unchanged
        };
        Self {
            fingerprint: Some(fingerprint.to_owned()),
            ..Self::because(outcome, "")
        }
    }
}

/// Returns whether a tag has to be set, given its targets at the source, here and in the last run.
fn must_move(wanted: &str, here: Option<&str>, earlier: &str) -> Result<bool> {
    match here {
        _ if wanted == earlier || here == Some(wanted) => Ok(false),
        Some(other) if other != earlier => Err(Stop::Permanent(format!(
            "the tag already names {other} here"
        ))),
        _ => Ok(true),
    }
}

pub(super) struct Copier<'a> {
    pub(super) source: Arc<RegistrySource>,
    /// The ids of the import and of its run.
    pub(super) run: (i64, u64),
    /// The indexes that were read last, which the next files probably share.
    pub(super) recent: super::statements::Recent,
    /// Held while a large file is in memory.
    pub(super) large_buffer: futures_util::lock::Mutex<()>,
    pub(super) publisher: &'a Publisher,
    pub(super) owner: String,
    pub(super) migration: Migration,
}

impl Copier<'_> {
    pub(super) async fn copy(&self, item: &Pending) -> Result<Done> {
        let earlier = item.fingerprint.as_str();
        match &item.task {
            Task::List(list) => Ok(Done {
                found: self.source.list(list).await?,
                ..Done::because(Outcome::Listed, "")
            }),
            Task::Skip(reason) => Ok(Done::because(Outcome::Skipped, reason)),
            Task::LeaveOut(reason) => Ok(Done::because(Outcome::LeftOut, reason)),
            Task::File(file) => Box::pin(self.file(file.clone(), earlier)).await,
            Task::Image(image) => Box::pin(self.image(image, earlier)).await,
            Task::Index(index) => Box::pin(self.compare(index, earlier)).await,
            Task::State {
                name,
                version,
                state,
                reason,
            } => self.set_state(item, (name, version), state, reason).await,
            Task::DistTag { name, tag, version } => {
                let here = self
                    .publisher
                    .alias(&self.publisher.key(&self.owner, "npm", name), tag)
                    .await?;
                let is_new = must_move(version, here.as_deref(), earlier)?;
                if is_new {
                    let path = format!(
                        "-/package/{}/dist-tags/{}",
                        encode_segment(name),
                        encode_segment(tag)
                    );
                    self.edit_npm(&path, json!(version)).await?;
                }
                Ok(Done::present(is_new, version))
            }
            Task::Deprecation {
                name,
                version,
                message,
            } => {
                let hash = hex::encode(Sha256::digest(message));
                if hash != earlier {
                    let message = storable(message);
                    self.edit_npm(
                        &encode_segment(name),
                        json!({"versions": {version: {"deprecated": message}}}),
                    )
                    .await?;
                }
                Ok(Done::present(hash != earlier, &hash))
            }
        }
    }

    fn target(&self, kind: &str, path: &str) -> String {
        format!("/api/packages/{}/{kind}/{path}", self.owner)
    }

    async fn edit_npm(&self, path: &str, body: Value) -> Result {
        let upload = Upload::json(self.target("npm", path), &body);
        Ok(self.publisher.send(&self.migration, upload).await?)
    }

    async fn image(&self, image: &Image, earlier: &str) -> Result<Done> {
        if !earlier.is_empty() && image.digest == earlier {
            return Ok(Done::because(Outcome::Unchanged, ""));
        }
        let mut reader = self.source.image(image);
        let response = reader.manifest(&image.reference).await?;
        let headers = response.headers().clone();
        let stated = headers.get("docker-content-digest").cloned();
        let content = download::read(response, IMAGE_MANIFEST_BYTES).await?;
        let manifest: Value = serde_json::from_slice(&content).unwrap_or_default();
        if manifest["schemaVersion"] == 1 {
            return Err(Stop::Permanent(
                "it has Docker's obsolete schema 1; convert it with skopeo".to_owned(),
            ));
        }
        let digest = format!("sha256:{}", hex::encode(Sha256::digest(&content)));
        let is_tag = !image.reference.contains(':');
        if stated.is_some_and(|it| it != digest) || !(is_tag || image.reference == digest) {
            return Err(Stop::Permanent(format!(
                "the manifest's digest is {digest}, but the source states another"
            )));
        }
        let key = self
            .publisher
            .key(&self.owner, "container", self.source.image_name(image));
        let here = self.publisher.digest(&key, &image.reference).await?;
        let mut done = Done::present(must_move(&digest, here.as_deref(), earlier)?, &digest);
        if done.outcome == Outcome::Copied {
            let migration = Migration {
                published: self.source.image_date(image, &headers, &manifest).await?,
                ..self.migration.clone()
            };
            let destination = Destination {
                publisher: self.publisher,
                key: &key,
                migration: &migration,
            };
            if migration.published.is_none() && is_tag {
                "the source states no date, so it has that of the import"
                    .clone_into(&mut done.reason);
            }
            let tags = Vec::from_iter(is_tag.then(|| image.reference.clone()));
            Box::pin(destination.copy(reader, &digest, &tags)).await?;
        }
        let manifests = child_manifests(&manifest).into_iter().chain([digest]);
        done.found
            .extend(manifests.map(|it| image.referrers(&it, String::new())));
        Ok(done)
    }

    /// Copies a file, and lists the index of its package. Its fingerprint is `STATE SHA256 LISTING`.
    async fn file(&self, mut file: File, earlier: &str) -> Result<Done> {
        self.find_rpm_root(&mut file).await?;
        let listing = hex::encode(
            &Sha256::digest(json!([file.hashes, file.modified, file.properties]).to_string())[..16],
        );
        let [state, sha256, earlier_listing] =
            [0, 1, 2].map(|at| earlier.split(' ').nth(at).unwrap_or_default());
        let (outcome, state, sha256) =
            match file.hashes.strongest().is_some() && listing == earlier_listing {
                true => (Outcome::Unchanged, state.to_owned(), sha256.to_owned()),
                false => Box::pin(self.changed_file(&mut file, state, sha256)).await?,
            };
        Ok(Done {
            fingerprint: Some(format!("{state} {sha256} {listing}")),
            found: Vec::from_iter(self.index_of(&file, &sha256).await?.map(Index::into_item)),
            ..Done::because(
                outcome,
                if outcome == Outcome::Unverified {
                    "the source states no checksum"
                } else {
                    ""
                },
            )
        })
    }

    /// Publishes a file unless its content and its places are as before. Returns their hash and its SHA-256 too.
    async fn changed_file(
        &self,
        file: &mut File,
        earlier: &str,
        earlier_sha256: &str,
    ) -> Result<(Outcome, String, String)> {
        self.source.describe(file).await?;
        let (signed, signature) = self.signed_file(file).await?;
        let (routes, stated) = (
            layout::routes(&signed).map_err(Stop::Permanent)?,
            file.hashes.strongest(),
        );
        // Release 1.0.0 included whether a crate is yanked.
        let states = [None, Some(false), Some(true)].map(|it| {
            hex::encode(Sha256::digest(
                json!([stated, file.properties, it]).to_string(),
            ))
        });
        if stated.is_some() && states.iter().any(|it| it == earlier) {
            return Ok((
                Outcome::Unchanged,
                earlier.to_owned(),
                earlier_sha256.to_owned(),
            ));
        }
        let (mut is_new, mut sha256) = (false, String::new());
        for route in &routes {
            let mut statements = Box::pin(self.statements(&signed, route)).await?;
            statements.fields = signature.clone().map_or(statements.fields, |it| vec![it]);
            let published =
                Box::pin(self.publish(&signed, route, &statements, earlier_sha256)).await?;
            (is_new, sha256) = (is_new || published.0, published.1);
            // No client may select it in the time until its index is compared.
            if let (Route::Crate { name, version }, true) =
                (route, statements.crate_entry["yanked"] == true)
            {
                let path = format!(
                    "api/v1/crates/{}/{}/yank",
                    encode_segment(name),
                    encode_segment(version)
                );
                self.publisher
                    .send(
                        &self.migration,
                        Upload::binary("DELETE", self.target("cargo", &path), Body::empty()),
                    )
                    .await?;
            }
        }
        let outcome = match stated {
            None => Outcome::Unverified,
            Some(_) if is_new => Outcome::Copied,
            Some(_) => Outcome::Unchanged,
        };
        Ok((outcome, states[0].clone(), sha256))
    }

    /// Publishes a file in one place. Returns whether it is new there, and its SHA-256 hash.
    async fn publish(
        &self,
        file: &File,
        route: &Route,
        statements: &Statements,
        earlier: &str,
    ) -> Result<(bool, String)> {
        let (kind, outcome) = (file.repository.kind.as_str(), download::Outcome::default());
        let migration = Migration {
            // The build that a snapshot's metadata names must become newer than all that were copied.
            published: (statements.published.or(file.created))
                .filter(|_| !file.is_snapshot_metadata()),
            ..self.migration.clone()
        };
        let response = self.source.download(file).await?;
        let length = response
            .headers()
            .get(http::header::CONTENT_LENGTH)
            .and_then(|it| it.to_str().ok()?.parse::<u64>().ok());
        let _buffer = match matches!(kind, "cargo" | "npm")
            && length.is_none_or(|it| it > PARALLEL_BUFFER_BYTES)
        {
            true => Some(self.large_buffer.lock().await),
            false => None,
        };
        let content = Body::from_stream(outcome.verify(response, file.hashes.clone()));
        let mut upload = self
            .upload((file, content), route, statements, &outcome)
            .await?;
        // These types name files by their paths, and can replace them.
        if matches!(kind, "generic" | "maven")
            && let Some(here) = self.publisher.sha256_at(&migration, &upload.target).await?
        {
            if here != earlier {
                return match outcome.finish(upload.body).await? == here {
                    true => Ok((false, here)),
                    false => Err(Stop::Permanent(
                        "the file exists here with other content".to_owned(),
                    )),
                };
            } else if kind == "generic" {
                upload.target += "?overwrite=true";
            }
        }
        let sent = self.publisher.send(&migration, upload).await;
        let sha256 = outcome
            .sha256()?
            .unwrap_or_else(|| file.hashes.sha256.to_lowercase());
        let Err(refusal) = sent else {
            return Ok((true, sha256));
        };
        let may_be_same = refusal.status == StatusCode::CONFLICT
            && !matches!(kind, "generic" | "maven" | "conan");
        match may_be_same
            && self
                .publisher
                .package_with(&self.owner, kind, &sha256)
                .await?
                .is_some()
        {
            true => Ok((false, sha256)),
            false => Err(refusal.into()),
        }
    }

    /// Returns the request that a file's client would send.
    async fn upload(
        &self,
        (file, content): (&File, Body),
        route: &Route,
        statements: &Statements,
        outcome: &download::Outcome,
    ) -> Result<Upload> {
        let target = |path: &str| self.target(&file.repository.kind, path);
        Ok(match route {
            Route::Body(method, path) => Upload::binary(method, target(path), content),
            Route::Form { path, field, texts } => Upload::form(
                self.publisher.runtime(),
                target(path),
                &[&texts[..], &statements.fields].concat(),
                (field, file.name()),
                content,
            ),
            Route::Npm { name, version } => {
                let tarball = outcome.collect(content, NPM_TARBALL_BYTES).await?;
                Upload::npm(
                    target(&encode_segment(name)),
                    (name, version),
                    &[],
                    (&tarball, statements.fields.first().map(|it| it.1.as_str())),
                )
            }
            Route::Crate { .. } => {
                let (entry, archive) = (
                    statements.crate_entry.to_string(),
                    outcome.collect(content, CRATE_BYTES).await?,
                );
                let framed = [entry.as_bytes(), &archive[..]]
                    .map(|it| [&(it.len() as u32).to_le_bytes()[..], it].concat());
                Upload::binary("PUT", target("api/v1/crates/new"), framed.concat().into())
            }
        })
    }
}
