//! The types whose built files are uploaded as they are.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::TryStreamExt;
use reqwest::header::{CONTENT_LENGTH, CONTENT_TYPE};
use reqwest::{Body, Method, RequestBuilder};
use sha2::{Digest, Sha256};
use tokio::io::AsyncReadExt;
use tokio_util::io::ReaderStream;

use super::{Publication, RIGHTS, encode};
use crate::Error;
use crate::archives::{Failure, Service};
use crate::confined::{Dir, Kind};
use crate::programs::{file_error, workspace};

/// The most directory entries that a step examines for one path.
const MAX_ENTRIES: usize = 10_000;

/// The part of an error response that is shown.
const MAX_CAUSE_BYTES: usize = 1024;

/// The newest versions of a package in which the file of an interrupted upload is sought.
const SEARCHED_VERSIONS: usize = 20;

/// The extensions of the files in a Maven repository that the registry computes itself.
const COMPUTED: [&str; 4] = ["md5", "sha1", "sha256", "sha512"];

/// The request that publishes a file.
struct Upload {
    package: String,
    method: Method,
    /// The path below the registry's URL.
    route: String,
    /// The fields of a form whose `content` is the file; without any, the file is the body.
    form: Vec<(&'static str, String)>,
}

/// Returns the start of a file's name before a separator and a version such as `1.0`.
fn before_version(file: &str, separator: char) -> Option<&str> {
    let is_version = |text: &str| {
        let major = text
            .trim_start_matches('v')
            .split('.')
            .next()
            .unwrap_or_default();
        major.parse::<u64>().is_ok()
    };
    let mut places = file.match_indices(separator).map(|(index, _)| index);
    places
        .find(|index| is_version(&file[index + 1..]))
        .map(|index| &file[..index])
}

impl Publication<'_> {
    /// Returns the request for a file at a path in the chosen directory; `None` if it is no package.
    fn describe(&self, path: &str) -> Option<Upload> {
        let sdist = path.strip_suffix(".tar.gz").map(|stem| (stem, "tar.gz"));
        let (stem, extension) = sdist.or(path.rsplit_once('.'))?;
        let (dashed, dotted) = (before_version(stem, '-'), before_version(stem, '.'));
        let mut form = Vec::new();
        let name;
        let (package, method, route) = match (self.package_type, extension) {
            ("rubygems", "gem") => (dashed, Method::POST, "api/v1/gems".into()),
            ("helm", "tgz") => (dashed, Method::POST, "api/charts".into()),
            ("nuget", "nupkg") if !stem.ends_with(".symbols") => (dotted, Method::PUT, "".into()),
            ("nuget", "snupkg") => (dotted, Method::PUT, "symbolpackage".into()),
            ("debian", "deb") => {
                let suite = self.input_or("suite", "stable");
                let component = self.input_or("component", "main");
                let route = format!("pool/{suite}/{component}/upload");
                (stem.split('_').next(), Method::PUT, route)
            }
            ("rpm", "rpm") => {
                let route = format!("{}/upload", self.input_or("group", ""));
                (stem.rsplitn(3, '-').nth(2), Method::PUT, route)
            }
            ("pypi", "whl" | "tar.gz") => {
                let (project, rest) = match extension {
                    "whl" => stem.split_once('-')?,
                    _ => stem.rsplit_once('-')?,
                };
                let words = project.split(['-', '_', '.']).filter(|it| !it.is_empty());
                name = Vec::from_iter(words).join("-").to_lowercase();
                form.push((":action", "file_upload".to_owned()));
                form.push(("name", name.clone()));
                form.push(("version", rest.split('-').next()?.to_owned()));
                (Some(name.as_str()), Method::POST, String::new())
            }
            ("maven", _) if !COMPUTED.contains(&extension) => {
                let parts = Vec::from_iter(path.rsplitn(4, '/'));
                let [file, version, artifact, group] = parts.try_into().ok()?;
                let version = version.trim_end_matches("SNAPSHOT");
                file.strip_prefix(&format!("{artifact}-{version}"))?;
                name = format!("{}:{artifact}", group.replace('/', "."));
                (Some(name.as_str()), Method::PUT, path.to_owned())
            }
            _ => return None,
        };
        let segments = route.split('/').filter(|it| !it.is_empty()).map(encode);
        Some(Upload {
            package: package.unwrap_or(path).to_owned(),
            method,
            route: Vec::from_iter(segments).join("/"),
            form,
        })
    }

    /// Returns the packages that a line of `path` selects: a directory, or files by name or pattern.
    fn select(&self, workspace: &Dir, line: &str) -> io::Result<Vec<(PathBuf, Upload)>> {
        let path = Path::new(".").join(line);
        let is_directory = workspace
            .metadata(&path, true)
            .is_ok_and(|it| it.kind == Kind::Directory);
        let (root, pattern) = match path
            .parent()
            .zip(path.file_name())
            .filter(|_| !is_directory)
        {
            Some((parent, name)) => (parent, name.to_string_lossy()),
            None => (path.as_path(), "*".into()),
        };
        let pattern = globset::Glob::new(&pattern)
            .map_err(io::Error::other)?
            .compile_matcher();
        let (mut selected, mut entries) = (Vec::new(), 0);
        workspace.walk(root, true, |file, entry| {
            entries += 1;
            if entries > MAX_ENTRIES {
                return Err(io::Error::other(format!(
                    "a path has at most {MAX_ENTRIES} entries"
                )));
            }
            let name = file.strip_prefix(root).unwrap_or(file);
            if entry.kind == Kind::File && pattern.is_match(name) {
                selected.extend(
                    self.describe(&name.to_string_lossy())
                        .map(|upload| (file.to_owned(), upload)),
                );
            }
            Ok(file == root || self.package_type == "maven")
        })?;
        Ok(selected)
    }

    /// Uploads the files that `path` selects, and returns the names of their packages.
    pub(super) async fn upload_files(&self) -> Result<Vec<String>, Error> {
        for name in ["suite", "component", "group"] {
            if self
                .input_or(name, "")
                .split('/')
                .any(|part| matches!(part, "." | ".."))
            {
                return Err(Error(format!("the input '{name}' is not a valid name")));
            }
        }
        let workspace = workspace(self.call).map_err(file_error(&self.call.workspace))?;
        let default = if matches!(self.package_type, "pypi" | "maven") {
            "dist"
        } else {
            "."
        };
        let mut uploads = Vec::new();
        for line in self
            .input_or("path", default)
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
        {
            let selected = self.select(&workspace, line).map_err(file_error(line))?;
            if selected.is_empty() {
                let kind = self.package_type;
                return Err(Error(format!(
                    "there is no {kind} package at {line:?}; build it first, or set 'path'"
                )));
            }
            uploads.extend(selected);
        }
        let packages =
            BTreeSet::from_iter(uploads.iter().map(|(_, upload)| upload.package.clone()));
        for package in &packages {
            self.check_ahead(package).await?;
        }
        for (path, upload) in &uploads {
            let result = self.publish(&workspace, path, upload).await;
            result.map_err(|cause| Error(format!("cannot publish {}: {cause}", path.display())))?;
            self.call
                .step
                .log(&format!("Published {} to {}", path.display(), self.url));
        }
        Ok(packages.into_iter().collect())
    }

    /// Uploads a file. A registry refuses the repetition of a request that it stored but did not answer.
    async fn publish(&self, workspace: &Dir, path: &Path, upload: &Upload) -> Result<(), Error> {
        let attempts = AtomicUsize::new(0);
        let attempt = || {
            attempts.fetch_add(1, Ordering::Relaxed);
            self.send(workspace, path, upload)
        };
        let failure = match Service(self.call).retry(attempt).await {
            Ok(local) => return local.map_err(|error| Error(error.to_string())),
            Err(failure) => failure,
        };
        let is_refused = failure.status.is_some_and(|it| it.is_client_error());
        if is_refused && attempts.into_inner() > 1 {
            let digest = sha256(workspace, path).await.map_err(file_error(path))?;
            if self.has_file(&upload.package, &digest).await? {
                return Ok(());
            }
        }
        Err(failure.into())
    }

    /// Returns whether one of a package's newest versions has a file with this SHA-256.
    async fn has_file(&self, package: &str, digest: &str) -> Result<bool, Error> {
        let (owner, package) = (encode(self.owner), encode(package));
        let package = format!("packages/{owner}/{}/{package}", self.package_type);
        let versions = self
            .get(&format!("{package}?limit={SEARCHED_VERSIONS}"))
            .await?;
        for version in versions.as_array().into_iter().flatten() {
            let version = encode(version["version"].as_str().unwrap_or_default());
            let files = self.get(&format!("{package}/{version}/files")).await?;
            if files
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["sha256"] == digest)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the inner error for a local failure, which is not retried.
    async fn send(
        &self,
        workspace: &Dir,
        path: &Path,
        upload: &Upload,
    ) -> Result<io::Result<()>, Failure> {
        let mut response = match self.request(workspace, path, upload) {
            Ok(request) => request.send().await?,
            Err(error) => return Ok(Err(error)),
        };
        let status = response.status();
        if status.is_success() {
            return Ok(Ok(()));
        }
        let cause = response.chunk().await?.unwrap_or_default();
        let cause = String::from_utf8_lossy(&cause[..cause.len().min(MAX_CAUSE_BYTES)]);
        let advice = if matches!(status.as_u16(), 401 | 403 | 404) {
            RIGHTS
        } else {
            ""
        };
        let message = format!("{} ({status}). {advice}", cause.trim());
        Err(Failure {
            status: Some(status),
            message: message.trim_end().to_owned(),
        })
    }

    fn request(&self, workspace: &Dir, path: &Path, upload: &Upload) -> io::Result<RequestBuilder> {
        const BOUNDARY: &str = "devflow-6c1f0b7e52a94d38b1e7c9a04f3d25e8";
        let file = workspace.open(path)?;
        let size = file.metadata()?.len();
        let (mut head, mut tail, mut media_type) = (
            String::new(),
            String::new(),
            "application/octet-stream".to_owned(),
        );
        if !upload.form.is_empty() {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if name.contains(|it: char| it.is_control() || "\"\\".contains(it)) {
                return Err(io::Error::other("its name is not valid"));
            }
            let part = format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=");
            head.extend(
                upload
                    .form
                    .iter()
                    .map(|(field, value)| format!("{part}\"{field}\"\r\n\r\n{value}\r\n")),
            );
            head.push_str(&format!("{part}\"content\"; filename=\"{name}\"\r\n\r\n"));
            tail = format!("\r\n--{BOUNDARY}--\r\n");
            media_type = format!("multipart/form-data; boundary={BOUNDARY}");
        }
        let length = size + (head.len() + tail.len()) as u64;
        let content = io::Cursor::new(head)
            .chain(tokio::fs::File::from_std(file).take(size))
            .chain(io::Cursor::new(tail));
        let frames = ReaderStream::with_capacity(content, 256 << 10).map_ok(http_body::Frame::data);
        let request = self.call.http.request(
            upload.method.clone(),
            format!("{}/{}", self.url, upload.route),
        );
        let request = request
            .bearer_auth(&self.call.token)
            .header(CONTENT_TYPE, media_type)
            .header(CONTENT_LENGTH, length);
        Ok(request.body(Body::wrap(http_body_util::StreamBody::new(frames))))
    }
}

async fn sha256(workspace: &Dir, path: &Path) -> io::Result<String> {
    let mut chunks = ReaderStream::new(tokio::fs::File::from_std(workspace.open(path)?));
    let mut digest = Sha256::new();
    while let Some(chunk) = chunks.try_next().await? {
        digest.update(&chunk);
    }
    Ok(hex::encode(digest.finalize()))
}
