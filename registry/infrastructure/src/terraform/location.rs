//! Download addresses, and deciding which of an upstream's can be cached.

use std::collections::BTreeSet;

use http::StatusCode;
use registry_common::file_names::{is_name, is_plain};
use registry_common::parse::{self, Links};
use registry_protocol::{Context, Error, FileSource, Package, ReleaseFile, Result};
use serde_json::Value;
use url::Url;

/// The response header that holds a download address.
pub(super) const HEADER: &str = "x-terraform-get";

/// The start of a path within an archive whose files are all in one directory of any name.
const ANY_DIRECTORY: &str = "//*";

/// The largest archive that is searched for that directory, packed and unpacked.
const MAX_SEARCHED_BYTES: u64 = 32 << 20;

/// The place from which a client gets a version.
pub(super) struct Location {
    /// The archive, if this registry can serve one.
    pub(super) archive: Option<Archive>,
    /// An upstream's own address.
    pub(super) address: String,
}

pub(super) struct Archive {
    pub(super) file: ReleaseFile,
    /// The module's path within the archive. It is empty or starts with `//`.
    directory: String,
}

impl Location {
    /// Locates the only file of a version.
    pub(super) async fn of(
        context: &Context,
        package: &Package,
        file: &ReleaseFile,
    ) -> Result<Self> {
        match context.read_pointer(package, file, HEADER).await? {
            Some(pointer) => Self::parse(&pointer, file),
            None => Ok(Self {
                archive: Some(Archive {
                    file: file.clone(),
                    directory: String::new(),
                }),
                address: String::new(),
            }),
        }
    }

    /// Reads the response of `download`: the header's value, or JSON as OpenTofu's registry sends it.
    fn parse(pointer: &str, download: &ReleaseFile) -> Result<Self> {
        let body = serde_json::from_str::<Value>(pointer).unwrap_or_default();
        let mut address = body["location"].as_str().unwrap_or(pointer).to_owned();
        let is_printable = |byte: u8| byte.is_ascii_graphic() && !b"{<".contains(&byte);
        if address.is_empty() || !address.bytes().all(is_printable) {
            let message = "the upstream sent no valid download address";
            return Err(Error::new(StatusCode::BAD_GATEWAY, message));
        }
        if let FileSource::Upstream(base) = &download.source
            && address.starts_with(['/', '.'])
            && let Ok(url) = Url::parse(base).and_then(|base| base.join(&address))
        {
            address = url.into();
        }
        let archive = match address.strip_prefix("git::https://github.com/") {
            Some(repository) => github_archive(repository),
            None => http_archive(&address),
        };
        Ok(Self { archive, address })
    }
}

impl Archive {
    /// Returns the module's path without a wildcard, which clients do not expand. `None` means that
    /// the archive is unavailable, or cannot replace the upstream's own address. If the registry's rules
    /// refuse it, the client must not get that address either.
    pub(super) async fn directory(
        &self,
        context: &Context,
        package: &Package,
    ) -> Result<Option<String>> {
        let Some(rest) = self.directory.strip_prefix(ANY_DIRECTORY) else {
            return Ok(Some(self.directory.clone()));
        };
        let read = context.read_file(package, &self.file, MAX_SEARCHED_BYTES);
        let bytes = match read.await {
            Ok(bytes) => bytes,
            Err(error) if error.status == StatusCode::FORBIDDEN => return Err(error),
            Err(_) => return Ok(None),
        };
        let top = context.blocking(move || Ok(top_directory(&bytes))).await?;
        Ok(top.map(|top| format!("//{top}{rest}")))
    }
}

/// Returns the one directory of a tar archive. Unlike a clone, an archive loses its links and lacks
/// git submodules, so one with either gives `None`.
fn top_directory(archive: &[u8]) -> Option<String> {
    let (mut tops, mut has_submodules) = (BTreeSet::new(), false);
    let visit = |path: &str| {
        let (top, rest) = path.split_once('/').unwrap_or_default();
        tops.insert(top.to_owned());
        has_submodules |= rest == ".gitmodules";
        false
    };
    parse::read_tar(archive, MAX_SEARCHED_BYTES, Links::Refuse, visit).ok()?;
    let top = tops.pop_first()?;
    (tops.is_empty() && !has_submodules && is_name(&top)).then_some(top)
}

pub(super) fn upstream_file(name: &str, url: String) -> ReleaseFile {
    ReleaseFile {
        name: name.to_owned(),
        source: FileSource::Upstream(url),
        ..ReleaseFile::default()
    }
}

/// Splits an address at the `//` that starts the module's directory within the download.
fn split_directory(path: &str) -> (&str, &str) {
    path.split_at(path.find("//").unwrap_or(path.len()))
}

/// Replaces a clone of `OWNER/NAME?ref=REF` with GitHub's archive, which has one directory.
fn github_archive(address: &str) -> Option<Archive> {
    let (path, reference) = address.split_once("?ref=")?;
    let (repository, directory) = split_directory(path);
    let (owner, name) = repository.trim_end_matches(".git").split_once('/')?;
    let url = format!("https://github.com/{owner}/{name}/archive/{reference}.tar.gz");
    let is_simple = [owner, name, reference].into_iter().all(is_plain);
    is_simple.then(|| Archive {
        file: upstream_file("module.tar.gz", url),
        directory: format!("{ANY_DIRECTORY}{}", directory.get(1..).unwrap_or_default()),
    })
}

fn http_archive(address: &str) -> Option<Archive> {
    let (scheme, rest) = address.split_once("://")?;
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (path, directory) = split_directory(path);
    let (options, query): (Vec<_>, Vec<_>) =
        query.split('&').partition(|it| it.starts_with("archive="));
    let extension = (options.first()).map_or(path.to_owned(), |it| it.replace('=', "."));
    let name = match extension {
        _ if !matches!(scheme, "http" | "https") => return None,
        // The client verifies a checksum, in forms that include other addresses.
        _ if query.iter().any(|it| it.starts_with("checksum=")) => return None,
        it if it.ends_with(".tar.gz") || it.ends_with(".tgz") => "module.tar.gz",
        it if it.ends_with(".zip") => "module.zip",
        _ => return None,
    };
    let url = format!("{scheme}://{path}?{}", query.join("&"));
    Some(Archive {
        file: upstream_file(name, url.trim_end_matches('?').to_owned()),
        directory: directory.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clone_from_github_becomes_its_archive() {
        let archive = |address: &str| {
            let address = format!("git::https://github.com/{address}");
            Location::parse(&address, &ReleaseFile::default())
                .unwrap()
                .archive
        };
        for (address, file, directory) in [
            ("acme/vpc?ref=v1.0.0", "v1.0.0.tar.gz", "//*"),
            ("acme/vpc.git//a/b?ref=0a1b", "0a1b.tar.gz", "//*/a/b"),
        ] {
            let archive = archive(address).unwrap();
            let expected = format!("https://github.com/acme/vpc/archive/{file}");
            assert!(matches!(archive.file.source, FileSource::Upstream(url) if url == expected));
            assert_eq!(archive.directory, directory);
        }
        for address in ["acme/vpc", "acme/vpc?ref=v1&depth=1", "acme/vpc?ref=a/b"] {
            assert!(archive(address).is_none(), "{address}");
        }
    }
}
