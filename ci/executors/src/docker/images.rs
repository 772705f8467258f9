//! Pulls and builds images.
//!
//! An image that its registry serves only with credentials gets a tag in [`PRIVATE`]. The engine keeps that record, so it
//! holds for all its runners and for every name of the image. The registry then decides on each job's use.
//!
//! The tag moves with the image's name, so that an earlier version dangles and can be pruned. While the engine has a
//! private image, those without any tag therefore count as private too.

use std::fs::File;
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::pin::pin;

use bollard::auth::DockerCredentials;
use bollard::errors::Error::DockerResponseServerError;
use bollard::query_parameters::{
    BuildImageOptions, CreateImageOptions, InspectImageOptions, ListImagesOptions, TagImageOptions,
};
use futures_util::StreamExt;
use rustix::fs::{Mode, OFlags};
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

use super::buildkit::Buildx;
use super::{Containers, until};
use crate::process::Lines;
use crate::{Container, Error, Output, cannot};

/// The limits of a build context, which is held in memory.
const MAX_CONTEXT_BYTES: u64 = 256 << 20;
const MAX_CONTEXT_DEPTH: usize = 64;

/// The microseconds in which a build's CPU quota is measured.
const CPU_PERIOD: i32 = 100_000;

/// The repository in which private images have the hash of their name as a tag.
const PRIVATE: &str = "localhost/devflow-private";

fn is_private(tags: &[String]) -> bool {
    tags.iter()
        .any(|it| it.rsplit_once(':').is_some_and(|it| it.0 == PRIVATE))
}

impl Containers {
    /// Pulls a container's image if it is absent or private, or if there are credentials to check.
    pub(super) async fn pull(
        &self,
        container: &Container,
        output: &Output,
        stop: &CancellationToken,
    ) -> Result<(), Error> {
        let image = &container.image;
        if container.credentials.is_none() && Box::pin(self.is_usable(image)).await? {
            return Ok(());
        }
        output.send(format!("Pulling {image}")).await.ok();
        let Some((user, password)) = container.credentials.clone() else {
            return until(stop, self.fetch_image(image, None)).await;
        };
        let credentials = DockerCredentials {
            username: Some(user),
            password: Some(password),
            ..DockerCredentials::default()
        };
        // Asking first keeps the time short in which a private image has no tag.
        let is_public = until(stop, self.is_public(image)).await?;
        let pulled = until(stop, self.fetch_image(image, Some(credentials))).await;
        if pulled.is_ok() {
            self.pulled.lock().await.insert(image.clone());
        }
        // An interrupted pull may have stored the image too.
        let is_due = !is_public && (pulled.is_ok() || stop.is_cancelled());
        let tagged = match is_due {
            true => Box::pin(self.tag_as_private(image)).await,
            false => Ok(()),
        };
        pulled.and(tagged)
    }

    /// Returns whether the engine has an image that the job may use without asking the registry.
    async fn is_usable(&self, image: &str) -> Result<bool, Error> {
        let docker = self.docker().await?;
        let details = docker.inspect_image(image, None::<InspectImageOptions>);
        let Ok(tags) = details.await.map(|it| it.repo_tags.unwrap_or_default()) else {
            return Ok(false);
        };
        if self.label_image.as_deref() == Some(image) || self.pulled.lock().await.contains(image) {
            return Ok(true);
        }
        if tags.is_empty() {
            // It may be an earlier version of a private image.
            return Ok(!self.has_private_images().await?);
        }
        Ok(!is_private(&tags))
    }

    /// Returns whether the registry serves an image without credentials. Any failure counts as a refusal.
    async fn is_public(&self, image: &str) -> Result<bool, Error> {
        let docker = self.docker().await?;
        match docker.inspect_registry_image(image, None).await {
            Ok(_) => return Ok(true),
            // Podman does not have this request.
            Err(DockerResponseServerError {
                status_code: 404, ..
            }) => {}
            Err(_) => return Ok(false),
        }
        Ok(self.fetch_image(image, None).await.is_ok())
    }

    async fn fetch_image(
        &self,
        image: &str,
        credentials: Option<DockerCredentials>,
    ) -> Result<(), Error> {
        let docker = self.docker().await?;
        // Without a tag, Docker pulls all tags.
        let has_tag = image.rsplit('/').next().is_some_and(|it| it.contains(':'));
        let options = CreateImageOptions {
            from_image: Some(image.to_owned()),
            tag: (!has_tag).then(|| "latest".into()),
            ..CreateImageOptions::default()
        };
        let mut progress = pin!(docker.create_image(Some(options), None, credentials));
        while let Some(message) = progress.next().await {
            message
                .map_err(explain)
                .map_err(cannot(format!("pull {image}")))?;
        }
        Ok(())
    }

    async fn tag_as_private(&self, image: &str) -> Result<(), Error> {
        let name = image.strip_suffix(":latest").unwrap_or(image);
        let options = TagImageOptions {
            repo: Some(PRIVATE.into()),
            tag: Some(format!("name-{}", hex::encode(Sha256::digest(name)))),
        };
        let tagged = self.docker().await?.tag_image(image, Some(options)).await;
        tagged.map_err(cannot(format!("record {image} as private")))
    }

    async fn has_private_images(&self) -> Result<bool, Error> {
        let docker = self.docker().await?;
        let images = docker.list_images(None::<ListImagesOptions>).await;
        let images = images.map_err(cannot("list the engine's images"))?;
        Ok(images.iter().any(|it| is_private(&it.repo_tags)))
    }

    /// Builds an image that lasts as long as the job, and returns its name.
    pub(super) async fn build(
        &self,
        dockerfile: PathBuf,
        output: &Output,
    ) -> Result<String, Error> {
        let action = format!("build {}", dockerfile.display());
        let name = format!(
            "localhost/{}:{}",
            self.name.to_lowercase(),
            self.next_number()
        );
        let memory = self
            .settings
            .memory
            .map(|it| i64::try_from(it).unwrap_or(i64::MAX));
        let mut options = BuildImageOptions {
            dockerfile: dockerfile
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into(),
            t: Some(name.clone()),
            labels: self.labels(),
            networkmode: Some(self.name.clone()),
            rm: true,
            forcerm: true,
            memory,
            memswap: memory,
            cpuperiod: self.settings.cpus.map(|_| CPU_PERIOD.into()),
            cpuquota: self
                .settings
                .cpus
                .map(|it| (it * f64::from(CPU_PERIOD)) as i64),
            ..BuildImageOptions::default()
        };
        let shared = Vec::from_iter(self.mounts.iter().map(|it| it.source.clone()));
        let context = tokio::task::spawn_blocking(move || pack(&dockerfile, &shared)).await;
        let context = context.map_err(cannot(&action))?.map_err(cannot(&action))?;
        // A build has no credentials, and only the builder knows which images a Dockerfile uses.
        options.pull = Box::pin(self.has_private_images())
            .await?
            .then(|| "true".into());
        if let Some(buildx) = Box::pin(Buildx::find(self, output)).await? {
            let built = Box::pin(buildx.build(&name, &options, context, output)).await;
            return match built.map_err(cannot(&action))? {
                status if status.success() => Ok(name),
                status => Err(cannot(&action)(status)),
            };
        }
        let body = bollard::body_full(context.into());
        let mut progress = pin!(self.docker().await?.build_image(options, None, Some(body)));
        let mut lines = Lines::default();
        while let Some(message) = progress.next().await {
            let text = message.map_err(explain).map_err(cannot(&action))?.stream;
            lines
                .write(text.unwrap_or_default().as_bytes(), output)
                .await;
        }
        lines.finish(output).await;
        Ok(name)
    }
}

fn explain(error: bollard::errors::Error) -> String {
    match error {
        bollard::errors::Error::DockerStreamError { error } => error,
        error => error.to_string(),
    }
}

/// Returns a path that stays with an open file, whatever a job's processes rename meanwhile.
fn pinned(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

fn open(path: &Path, flags: OFlags) -> io::Result<File> {
    let flags = flags | OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path, flags, Mode::empty())?.into())
}

/// Archives the directory of `dockerfile`, which must be in one that is `shared` with the job. The rest
/// of the job's directory has the upper layers of its overlays, where nothing covers secrets.
fn pack(dockerfile: &Path, shared: &[PathBuf]) -> io::Result<Vec<u8>> {
    let directory = open(dockerfile.parent().unwrap_or(dockerfile), OFlags::DIRECTORY)?;
    let real = pinned(&directory).read_link()?;
    let mut roots = shared.iter().filter_map(|it| it.canonicalize().ok());
    if !roots.any(|it| real.starts_with(it)) {
        return Err(io::Error::other("it is outside the job's directory"));
    }
    let mut archive = tar::Builder::new(Vec::new());
    append(&mut archive, &directory, Path::new(""))?;
    archive.into_inner()
}

/// Adds the entries of `directory` below `prefix`, without following symbolic links.
fn append(archive: &mut tar::Builder<Vec<u8>>, directory: &File, prefix: &Path) -> io::Result<()> {
    for entry in std::fs::read_dir(pinned(directory))? {
        let entry = entry?;
        let (path, metadata) = (prefix.join(entry.file_name()), entry.metadata()?);
        if archive.get_ref().len() as u64 + metadata.len() > MAX_CONTEXT_BYTES
            || path.components().count() > MAX_CONTEXT_DEPTH
        {
            return Err(io::Error::other(format!(
                "its directory exceeds {} MiB or {MAX_CONTEXT_DEPTH} levels",
                MAX_CONTEXT_BYTES >> 20
            )));
        }
        let mut header = tar::Header::new_gnu();
        header.set_metadata_in_mode(&metadata, tar::HeaderMode::Deterministic);
        if metadata.is_symlink() {
            archive.append_link(&mut header, &path, entry.path().read_link()?)?;
        } else if metadata.is_dir() {
            archive.append_data(&mut header, &path, io::empty())?;
            append(
                archive,
                &open(&entry.path(), OFlags::NOFOLLOW | OFlags::DIRECTORY)?,
                &path,
            )?;
        } else if metadata.is_file() {
            let content = open(&entry.path(), OFlags::NOFOLLOW)?.chain(io::repeat(0));
            archive.append_data(&mut header, &path, content.take(metadata.len()))?;
        }
    }
    Ok(())
}
