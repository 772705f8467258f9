//! Gives a job the files of its image that its mounts would hide.
//!
//! They are extracted once for each image id, from a container that never starts, and kept while the
//! engine has the image. Only a label's image gets these mounts, so the operator chose their content.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, BufReader, Read, Seek};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::pin::pin;

use bollard::errors::Error::DockerResponseServerError;
use bollard::query_parameters::{DownloadFromContainerOptions, InspectImageOptions};
use futures_util::StreamExt;
use tar::EntryType;
use tokio::io::{AsyncWrite, AsyncWriteExt};

use super::Containers;
use super::options::Request;
use crate::{Error, Mount, Output, cannot};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const TOOLS: &str = "/opt/hostedtoolcache";

/// The directories whose content is kept, with the names of their copies.
const DIRECTORIES: [(&str, &str); 3] =
    [("/home/runner", "home"), ("/tmp", "tmp"), (TOOLS, "tools")];

const OS_RELEASE: &str = "os-release";

/// The largest archives of a directory and of `os-release`.
const MAX_DIRECTORY_BYTES: u64 = 64 << 30;
const MAX_OS_RELEASE_BYTES: u64 = 64 << 10;

impl Containers {
    /// Adds an image's files to the job's mounts, and returns the text of its `os-release`.
    pub(super) async fn add_image_files(
        &mut self,
        image: &str,
        output: &Output,
    ) -> Result<String, Error> {
        let Some(cache) = &self.settings.image_cache else {
            return Ok(String::new());
        };
        let copy = Box::pin(self.extract(image, cache, output)).await;
        let copy = copy.map_err(cannot(format!("read the files of {image}")))?;
        for mount in &mut self.mounts {
            let Some((path, name)) = kept_directory(mount) else {
                continue;
            };
            let layer = copy.join(name);
            if fs::read_dir(&layer).is_ok_and(|mut it| it.next().is_none()) {
                continue;
            }
            mount.layers.insert(0, layer);
            // The runner reads and writes the others on the host, where an overlay is not mounted.
            if path != TOOLS {
                mount.copy_layers().await?;
                mount.layers.clear();
            }
        }
        Ok(fs::read_to_string(copy.join(OS_RELEASE)).unwrap_or_default())
    }

    /// Extracts what the job needs and the cache lacks, and returns the image's directory there.
    async fn extract(
        &self,
        image: &str,
        cache: &Path,
        output: &Output,
    ) -> Result<PathBuf, Failure> {
        let details = self
            .docker()
            .await?
            .inspect_image(image, None::<InspectImageOptions>)
            .await?;
        let id = details.id.ok_or("it has no id")?;
        let copy = cache.join(id.trim_start_matches("sha256:"));
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&copy)?;
        let copy = copy.canonicalize()?;
        let lock = File::open(&copy)?;
        let _lock = tokio::task::spawn_blocking(move || lock.lock().map(|()| lock)).await??;
        let mut missing = Vec::from_iter(self.mounts.iter().filter_map(kept_directory));
        missing.retain(|(_, name)| !copy.join(name).exists());
        if missing.is_empty() && copy.join(OS_RELEASE).exists() {
            return Ok(copy);
        }
        if let Err(error) = Box::pin(self.prune_copies(cache)).await {
            tracing::warn!(%error, "cannot remove the files of old images");
        }
        let mut request = Request::default();
        request.body.image = Some(id);
        request.body.cmd = Some(vec!["true".into()]);
        request.host.network_mode = Some("none".into());
        request
            .notes
            .push(format!("Preparing {image} for its first job"));
        let container = Box::pin(self.create(request, output)).await?;
        for (path, name) in missing {
            let mut archive = tokio::fs::File::from_std(tempfile::tempfile_in(&copy)?);
            let content = format!("{path}/.");
            self.download(&container, &content, &mut archive, MAX_DIRECTORY_BYTES)
                .await?;
            let (archive, target) = (archive.into_std().await, copy.join(name));
            let partial = tempfile::tempdir_in(&copy)?;
            let store = move || {
                unpack(archive, partial.path(), path == TOOLS)?;
                fs::rename(partial.path(), &target).or_else(|error| {
                    // The thread of a cancelled job may have finished first.
                    target.exists().then_some(()).ok_or(error)
                })
            };
            tokio::task::spawn_blocking(store).await??;
        }
        match self.read_os_release(&container).await {
            Ok(text) => fs::write(copy.join(OS_RELEASE), text)?,
            Err(error) => tracing::warn!(image, %error, "cannot read an image's os-release"),
        }
        Ok(copy)
    }

    /// Writes a tar archive of a container's path, or nothing if the path does not exist.
    async fn download(
        &self,
        container: &str,
        path: &str,
        archive: &mut (dyn AsyncWrite + Send + Unpin),
        limit: u64,
    ) -> Result<(), Failure> {
        let options = DownloadFromContainerOptions { path: path.into() };
        let docker = self.docker().await?;
        let mut chunks = pin!(docker.download_from_container(container, Some(options)));
        let mut size = 0;
        while let Some(chunk) = chunks.next().await {
            let chunk = match chunk {
                Err(DockerResponseServerError {
                    status_code: 404, ..
                }) => {
                    // The status is the same if the container has been pruned.
                    self.inspect(container).await?;
                    break;
                }
                chunk => chunk?,
            };
            size += chunk.len() as u64;
            if size > limit {
                return Err(format!("{path} has more than {limit} bytes").into());
            }
            archive.write_all(&chunk).await?;
        }
        Ok(archive.flush().await?)
    }

    async fn read_os_release(&self, container: &str) -> Result<Vec<u8>, Failure> {
        let mut text = Vec::new();
        // The first is usually a link to the second, and so has no content.
        for path in ["/etc/os-release", "/usr/lib/os-release"] {
            let mut archive = Vec::<u8>::new();
            self.download(container, path, &mut archive, MAX_OS_RELEASE_BYTES)
                .await?;
            if let Some(entry) = tar::Archive::new(archive.as_slice()).entries()?.next()
                && entry?.take(MAX_OS_RELEASE_BYTES).read_to_end(&mut text)? > 0
            {
                break;
            }
        }
        Ok(text)
    }

    /// Removes the copies of images that the engine no longer has, and that no job can be using.
    async fn prune_copies(&self, cache: &Path) -> Result<(), Failure> {
        let docker = self.docker().await?;
        for entry in fs::read_dir(cache)? {
            let entry = entry?;
            let id = format!("sha256:{}", entry.file_name().display());
            if let Err(DockerResponseServerError {
                status_code: 404, ..
            }) = docker.inspect_image(&id, None::<InspectImageOptions>).await
            {
                // After a crash, no job must find a part of a directory.
                let removed = tempfile::tempdir_in(entry.path())?;
                for (_, name) in DIRECTORIES {
                    fs::rename(entry.path().join(name), removed.path().join(name)).ok();
                }
                tokio::fs::remove_dir_all(entry.path()).await?;
            }
        }
        Ok(())
    }
}

fn kept_directory(mount: &Mount) -> Option<(&'static str, &'static str)> {
    DIRECTORIES
        .into_iter()
        .find(|it| mount.target == Path::new(it.0))
}

/// Unpacks an archive as the runner's files. With `is_open` any user may change them, like stored tools.
fn unpack(mut archive: File, target: &Path, is_open: bool) -> io::Result<()> {
    archive.rewind()?;
    for entry in tar::Archive::new(BufReader::new(archive)).entries()? {
        let mut entry = entry?;
        let name = entry.path()?.into_owned();
        let path = target.join(name.strip_prefix("/").unwrap_or(&name));
        let mode = entry.header().mode()? & 0o777;
        let access = match entry.header().entry_type() {
            // Debian's fails without a terminal, and with it a step in a login shell.
            _ if path == target.join(".bash_logout") => continue,
            EntryType::Regular if mode & 0o100 == 0 => Some(0o666),
            EntryType::Regular | EntryType::Directory => Some(0o777),
            EntryType::Symlink | EntryType::Link => None,
            _ => continue,
        };
        if entry.unpack_in(target)?
            && let Some(access) = access
            && !path.is_symlink()
        {
            let added = if is_open { access } else { access & 0o700 };
            fs::set_permissions(path, Permissions::from_mode(mode | added))?;
        }
    }
    Ok(())
}
