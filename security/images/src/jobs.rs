//! The jobs that read new images and match stored inventories with new advisories.

use std::io;
use std::time::Duration;

use domain::AccountId;
use frontend_core::error::error_chain;
use frontend_core::permission::Write;
use platform_blobs::{Blob, BlobError};
use platform_db::{Batch, DbError, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Lane, Progress, Registry, Schedule};
use registry_core::query::select_packages;
use registry_core::{
    Authorized, Package, PackageChanged, PackageId, RegistryError, Version, VersionId,
};
use registry_oci::StoredImage;
use review_dependencies::AdvisoriesChanged;
use review_findings::Holder;
use runtime::run_blocking;
use scan_core::excerpt;
use serde::{Deserialize, Serialize};

use crate::inventory::{ImageVulnerability, Inventory, UNREAD_LAYERS};
use crate::layers::Files;
use crate::limits::{CONCURRENT_SCANS, METADATA_BYTES, READ_TIME, ROUND, TEXT_CHARS};
use crate::store::{
    INVENTORY, ImageScanStatus, VULNERABILITIES, select_images, set_status, within,
};
use crate::{CONTAINER, ImageScanner, checks};

/// The time after which a scan that failed in a sweep is tried again.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Brings the scans of one package up to date.
#[derive(Serialize, Deserialize)]
pub(crate) struct ScanPackage {
    pub(crate) package: PackageId,
}

impl Job for ScanPackage {
    const NAME: &'static str = "images.scan";
    const IS_SCAN: bool = true;
    const TIMEOUT: Duration = READ_TIME.saturating_mul(2);
    const LANE: Lane = Lane::Own(CONCURRENT_SCANS);

    fn dedup_key(&self) -> Option<String> {
        Some(self.package.to_string())
    }
}

/// Does the same for all packages, or for one owner's, one after the other.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub(crate) owner: Option<AccountId>,
    /// Whether images that have no inventory are left out.
    pub(crate) only_matches: bool,
    pub(crate) from: i64,
}

impl Job for Sweep {
    const NAME: &'static str = "images.sweep";
    const TIMEOUT: Duration = ScanPackage::TIMEOUT;
    const LANE: Lane = Lane::Own(CONCURRENT_SCANS);

    fn dedup_key(&self) -> Option<String> {
        serde_json::to_string(self).ok()
    }
}

/// Starts a sweep every day, for images from before scanning was on and for changed links.
#[derive(Default, Serialize, Deserialize)]
struct DailySweep {}

impl Job for DailySweep {
    const NAME: &'static str = "images.daily";
}

pub(crate) fn register(scanner: &ImageScanner, jobs: &mut Registry) {
    jobs.register(scanner.clone(), ImageScanner::scan_package);
    jobs.register(scanner.clone(), ImageScanner::sweep);
    let daily = Schedule::every(Duration::from_secs(24 * 3600));
    jobs.schedule(daily, scanner.clone(), |it, _: DailySweep| {
        it.enqueue(Sweep::default(), Duration::ZERO)
    });
    jobs.subscribe("images", scanner.clone(), |it, _: AdvisoriesChanged| {
        it.enqueue(
            Sweep {
                only_matches: true,
                ..Sweep::default()
            },
            Duration::ZERO,
        )
    });
    jobs.subscribe("images", scanner.clone(), ImageScanner::package_changed);
}

impl ImageScanner {
    /// Returns whether an owner's images are scanned.
    pub(crate) async fn is_enabled(&self, owner: AccountId) -> Result<bool, DbError> {
        let settings = self.findings.settings(Holder::Owner(owner)).await?;
        Ok(settings.scanning.unwrap_or(self.findings.config.scanning))
    }

    /// Queues an image, or the images of an index, to be read again.
    pub(crate) async fn request_scan(
        &self,
        access: &Authorized<Write>,
        version: &Version,
    ) -> Result<(), RegistryError> {
        let query = select_images("v.id")
            .push(within(version.target_id))
            .build();
        let ids: Vec<VersionId> = self.db.fetch_all(query).await?;
        let refusal = |rule| {
            Err(RegistryError::Invalid {
                field: "scan",
                rule,
            })
        };
        if ids.is_empty() {
            return refusal("this version is not a container image");
        } else if !self.is_enabled(access.owner().id).await? {
            return refusal("scanning is turned off for this owner");
        }
        for ids in ids.chunks(100) {
            let queue = ids
                .iter()
                .map(|id| set_status(*id, ImageScanStatus::Queued, None));
            let (mut batch, package) = (Batch::from(Vec::from_iter(queue)), version.package_id);
            ScanPackage { package }.enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    async fn enqueue(self, job: impl Job, delay: Duration) -> Result<Progress, JobError> {
        let mut batch = Batch::new();
        job.enqueue_after(&self.db, &mut batch, delay)?;
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }

    async fn package_changed(
        self,
        PackageChanged { package, .. }: PackageChanged,
    ) -> Result<Progress, JobError> {
        let query = "SELECT id FROM registry_packages WHERE id = $1 AND type = $2 \
                     UNION SELECT id FROM image_links WHERE id = $1";
        match self
            .db
            .fetch_optional(sql!(query, package, CONTAINER))
            .await?
        {
            Some(package) => self.enqueue(ScanPackage { package }, Duration::ZERO).await,
            None => Ok(Progress::Done),
        }
    }

    async fn scan_package(self, job: ScanPackage) -> Result<Progress, JobError> {
        Ok(Progress::more_if(
            Box::pin(self.advance(job.package, false)).await?,
        ))
    }

    async fn sweep(self, job: Sweep) -> Result<Progress, JobError> {
        platform_resources::Work::current().inspect(|it| it.set_bulk());
        let select = "SELECT id FROM registry_packages WHERE id >= $1 AND type = $2";
        let mut query = SqlBuilder::new(sql!(select, job.from, CONTAINER));
        if let Some(owner) = job.owner {
            query.push(sql!("AND owner_id = $1", owner));
        }
        let query = query.push(sql!("ORDER BY id LIMIT $1", ROUND + 1)).build();
        for (index, from) in (0..).zip(self.db.fetch_all::<i64>(query).await?) {
            let package = PackageId(from);
            let step = match index == ROUND {
                true => Ok(true),
                false => Box::pin(self.advance(package, job.only_matches)).await,
            };
            match step {
                Ok(false) => {}
                Ok(true) if from == job.from => return Ok(Progress::More),
                Ok(true) => return self.enqueue(Sweep { from, ..job }, Duration::ZERO).await,
                // One package must not stop the sweep. Its own job retries.
                Err(error) => {
                    tracing::warn!(%package, error = %error_chain(&*error), "an image scan failed");
                    let retry = ScanPackage { package };
                    self.clone().enqueue(retry, RETRY_DELAY).await?;
                }
            }
        }
        Ok(Progress::Done)
    }

    /// Does one round of a package's work, and returns whether there was any.
    async fn advance(&self, id: PackageId, only_matches: bool) -> Result<bool, JobError> {
        let live = sql!("WHERE p.id = $1 AND p.tombstone = 0", id);
        let query = SqlBuilder::new(select_packages()).push(live).build();
        let Some(package) = self.db.fetch_optional::<Package>(query).await? else {
            return self.update_repository(id, None).await;
        };
        let access = match self.registry.open_for_job(package.key()).await {
            Err(RegistryError::PackageNotFound) => return Ok(false),
            access => access?,
        };
        if !self.is_enabled(access.owner().id).await? {
            return Ok(false);
        }
        // Every manifest but an index is inspected, whatever its type. A skipped scan without a reason went
        // by the media type alone.
        let unread = "CASE WHEN coalesce(s.status, 'queued') = 'queued' \
                      OR (s.status = 'skipped' AND s.error IS NULL) THEN 1 ELSE 0 END";
        let query = format!(
            "SELECT v.id, v.version, {unread} AS unread FROM registry_versions v \
             LEFT JOIN image_scans s ON s.version_id = v.id \
             WHERE v.package_id = $1 AND v.deletion IS NULL AND v.id = v.target_id \
             AND NOT EXISTS (SELECT 1 FROM registry_edges e WHERE e.parent_id = v.id) \
             AND ({unread} > $2 OR s.revision <> $3) ORDER BY v.created DESC, v.id LIMIT $4"
        );
        let query = sql!(
            query,
            id,
            only_matches,
            self.advisories.revision().await?,
            ROUND
        );
        let due: Vec<(VersionId, String, bool)> = self.db.fetch_all(query).await?;
        for (version, digest, is_unread) in &due {
            if *is_unread && !only_matches {
                Box::pin(self.scan(&access, *version, digest)).await?;
                break;
            }
            let inventory = self.document(*version, INVENTORY).await?;
            self.assess(*version, &inventory, Batch::new()).await?;
        }
        Ok(self.update_repository(id, Some(&package)).await? || !due.is_empty())
    }

    /// Reads an image and stores its scan. A fault of the image fails the scan, and one of the server the job.
    async fn scan(
        &self,
        access: &Authorized<Write>,
        id: VersionId,
        digest: &str,
    ) -> Result<(), JobError> {
        let Some(image) = StoredImage::find(&self.registry, access, digest).await? else {
            self.db
                .execute(set_status(
                    id,
                    ImageScanStatus::Skipped,
                    Some("It is not a container image.".to_owned()),
                ))
                .await?;
            return Ok(());
        };
        let stored = async {
            let inventory = tokio::select! {
                inventory = self.read(&image) => inventory?,
                () = self.db.runtime().clock.sleep(READ_TIME) => Err(io::Error::other("it takes too long to read"))?,
            };
            self.db
                .execute(self.put_document(id, INVENTORY, &inventory).await?)
                .await?;
            let completed = set_status(id, ImageScanStatus::Completed, None);
            self.assess(id, &inventory, completed.into()).await
        };
        match stored.await {
            Err(error) if error.is::<io::Error>() => {
                let message = format!(
                    "The image cannot be scanned: {}.",
                    excerpt(&error.to_string(), TEXT_CHARS)
                );
                self.db
                    .execute(set_status(id, ImageScanStatus::Failed, Some(message)))
                    .await?;
                Ok(())
            }
            stored => stored,
        }
    }

    pub(crate) async fn read(&self, image: &StoredImage) -> Result<Inventory, JobError> {
        let mut files = Files::default();
        for layer in image.layers.iter().flatten() {
            files = self.apply(files, layer).await?;
        }
        let config = match self
            .registry
            .state
            .forge
            .blobs
            .read_to_bytes(&image.config, METADATA_BYTES)
            .await
        {
            Err(BlobError::TooLarge { .. }) => bytes::Bytes::new(),
            config => config?,
        };
        let is_whole = image.layers.iter().all(Option::is_some);
        let finish = move || {
            let mut inventory = Inventory::of(files);
            match serde_json::from_slice::<serde_json::Value>(&config) {
                Ok(config) => {
                    inventory.problems = checks::check(&config);
                    let label = &config["config"]["Labels"]["org.opencontainers.image.licenses"];
                    inventory.license = excerpt(label.as_str().unwrap_or_default(), TEXT_CHARS);
                }
                Err(_) => (inventory.warnings)
                    .push("The configuration is invalid or too large.".to_owned()),
            }
            let foreign = UNREAD_LAYERS.to_owned();
            inventory.warnings.extend((!is_whole).then_some(foreign));
            inventory
        };
        Ok(run_blocking(&*self.db.runtime().tasks, "check image", finish).await?)
    }

    async fn apply(&self, files: Files, layer: &Blob) -> Result<Files, JobError> {
        let (sender, receiver) = tokio::sync::mpsc::channel(4);
        let mut reader = self.registry.state.forge.blobs.read(layer, 0..layer.size);
        let fetch = async move {
            while let Some(block) = reader.next().await?
                && sender.send(block).await.is_ok()
            {}
            Ok::<_, BlobError>(())
        };
        let apply = run_blocking(&*self.db.runtime().tasks, "read layer", move || {
            files.apply(receiver)
        });
        let (fetched, applied) = tokio::join!(Box::pin(fetch), apply);
        fetched?;
        Ok(applied??)
    }

    /// Matches an inventory, and stores the result with the statements of `batch`.
    async fn assess(
        &self,
        id: VersionId,
        inventory: &Inventory,
        mut batch: Batch,
    ) -> Result<(), JobError> {
        let revision = self.advisories.revision().await?;
        let (result, found) = Box::pin(inventory.assess(&self.advisories)).await?;
        // Most new advisories change nothing for an image.
        if self
            .document::<Vec<ImageVulnerability>>(id, VULNERABILITIES)
            .await?
            != found
        {
            batch.push(self.put_document(id, VULNERABILITIES, &found).await?);
        }
        let update = "UPDATE image_scans SET revision = $1, scanned_at = $2, result = $3 WHERE version_id = $4";
        batch.push(sql!(
            update,
            revision,
            self.db.now(),
            serde_json::to_string(&result)?,
            id
        ));
        self.db.execute(batch).await?;
        Ok(())
    }
}
