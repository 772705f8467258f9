//! Modules in this forge's repositories. A version has the files that the go command would take
//! from git, so both get the same hash (<https://go.dev/ref/mod#vcs>).

use std::collections::{BTreeSet, HashSet};
use std::io::{self, BufWriter, Read, Write};

use axum::response::Response;
use http::StatusCode;
use registry_protocol::{Context, Document, Error, Result, Snapshot};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::archive::{MAX_MODULE_BYTES, MAX_ROOT_FILE_BYTES, check_entries, is_go_mod};
use super::manifest::{self, GoMod};
use super::names::{self, INCOMPATIBLE, is_pseudo, is_version_of, parse_version};
use super::routes::{Resource, info, list, missing};

/// A module path of the form `HOST/OWNER/REPOSITORY[/DIRECTORY][/vN]`.
#[derive(Clone)]
pub(super) struct Module {
    path: String,
    owner: String,
    repository: String,
    /// Empty, or with a trailing slash. It is also the prefix of the module's tags.
    directory: String,
    major: Option<u64>,
}

/// The directory of a module at one tag, and its `go.mod` if it has one.
type Root = (String, Option<Vec<u8>>);

impl Module {
    /// Returns the module, if its path is below one of the owners that the address serves.
    pub(super) async fn locate(context: &Context, path: &str) -> Result<Option<Self>> {
        let parse = || {
            let (prefix, major) = names::split_major(path)?;
            let rest = prefix.strip_prefix(&super::module_prefix(&context.site().base_url))?;
            let rest = format!("{}/", rest.strip_prefix('/')?);
            let (owner, rest) = rest.split_once('/')?;
            let (repository, directory) = rest.split_once('/')?;
            Some(Self {
                path: path.to_owned(),
                owner: owner.to_owned(),
                repository: repository
                    .strip_suffix(".git")
                    .unwrap_or(repository)
                    .to_owned(),
                directory: directory.to_owned(),
                major,
            })
        };
        Ok(match parse() {
            Some(module) if context.serves_owner(&module.owner).await? => Some(module),
            _ => None,
        })
    }

    pub(super) async fn check_may_replace(&self, context: &Context) -> Result<()> {
        context.check_may_tag((&self.owner, &self.repository)).await
    }

    pub(super) async fn serve(self, context: &Context, resource: Resource) -> Result<Response> {
        let (variant, path) = (format!("go {} {resource:?}", self.path), self.path.clone());
        let is_wanted = |tag: &str| {
            let version = self.version_of(tag);
            version.is_some_and(|version| resource.version().is_none_or(|it| it == version))
        };
        let tags = context.tags((&self.owner, &self.repository), &self.directory, is_wanted);
        // On a 404 the go command tries a shorter module path, or the next entry of GOPROXY.
        let as_missing = |error: Error| match error.status {
            StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN => {
                Error::not_found(format!("{path}: {error}"))
            }
            _ => error,
        };
        let tags = tags
            .await
            .map_err(as_missing)?
            .ok_or_else(|| missing(&path, &resource))?;
        let response = match resource {
            Resource::Zip(version) => {
                let is_stored_name = tags.repository_name() == (&self.owner, &self.repository);
                let build = move |tags: &[Snapshot<'_>], file: &mut _| {
                    let tag = tags
                        .first()
                        .ok_or_else(|| Error::invalid("the tag is not a commit"))?;
                    if !is_stored_name {
                        self.check_declared(tag)?;
                    }
                    self.write_zip(tag, &version, file)
                };
                context.tags_file(&tags, &variant, build).await
            }
            _ => {
                context
                    .tags_document(&tags, &variant, move |tags| self.render(tags, &resource))
                    .await
            }
        };
        response.map_err(as_missing)
    }

    /// Returns the version that a tag can stand for.
    fn version_of(&self, tag: &str) -> Option<String> {
        let plain = parse_version(tag).filter(|it| it.build.is_empty() && !is_pseudo(tag))?;
        let is_incompatible = plain.major >= 2 && self.major.is_none() && self.directory.is_empty();
        let version = format!("{tag}{}", if is_incompatible { INCOMPATIBLE } else { "" });
        is_version_of(&self.path, &version).then_some(version)
    }

    /// Finds the module in a commit: in its directory, or in the subdirectory `vN`.
    fn root(&self, tag: &Snapshot<'_>) -> Result<Root> {
        let read = |directory: &str| tag.read(&format!("{directory}go.mod"), MAX_ROOT_FILE_BYTES);
        let (outer, directory) = (read(&self.directory)?, self.directory.clone());
        let declared = outer.as_ref().map(|bytes| GoMod::read(&self.path, bytes));
        let nested = self.major.map(|major| format!("{directory}v{major}/"));
        if let Some(nested) = nested
            && let Some(bytes) = read(&nested)?
        {
            GoMod::read(&self.path, &bytes)?;
            return match declared {
                Some(Ok(_)) => Err(Error::invalid(format!(
                    "both {directory}go.mod and {nested}go.mod declare it"
                ))),
                _ => Ok((nested, Some(bytes))),
            };
        }
        let is_incompatible = self.version_of(tag.tag).is_some_and(|it| it != tag.tag);
        match declared.transpose()? {
            Some(_) if is_incompatible => Err(Error::invalid(format!(
                "{} has a go.mod, so the path must end in /vN",
                tag.tag
            ))),
            None if self.major.is_some() || !directory.is_empty() => Err(Error::invalid(format!(
                "{} has no {directory}go.mod",
                tag.tag
            ))),
            _ => Ok((directory, outer)),
        }
    }

    /// Returns the versions to offer, in order. A repository that has adopted modules offers no
    /// `+incompatible` ones, which would count as the latest.
    fn versions(&self, tags: &[Snapshot<'_>]) -> Result<Vec<String>> {
        let mut tags = Vec::from_iter(tags);
        tags.sort_by_cached_key(|it| parse_version(it.tag));
        let major = |tag: &Snapshot<'_>| parse_version(tag.tag).map(|it| it.major.max(1));
        let (mut versions, mut has_adopted) = (Vec::new(), false);
        for group in tags.chunk_by(|a, b| major(a) == major(b)) {
            let last = group[group.len() - 1];
            let has_go_mod = last.read("go.mod", MAX_ROOT_FILE_BYTES)?.is_some();
            if major(last) == Some(1) {
                has_adopted = has_go_mod;
            } else if self.major.is_none() && (has_adopted || has_go_mod) {
                continue;
            }
            for tag in group {
                match self.root(tag) {
                    Err(error) if error.status.is_server_error() => return Err(error),
                    root => versions.extend(root.ok().and(self.version_of(tag.tag))),
                }
            }
        }
        Ok(versions)
    }

    fn render(&self, tags: &[Snapshot<'_>], resource: &Resource) -> Result<Document> {
        let versions = match resource.version() {
            Some(version) => vec![version.to_owned()],
            None => self.versions(tags)?,
        };
        let version = names::latest(versions.iter().map(String::as_str)).unwrap_or_default();
        let tag = tags
            .iter()
            .find(|it| it.tag == version.trim_end_matches(INCOMPATIBLE));
        let tag = tag.ok_or_else(|| missing(&self.path, resource))?;
        let (_, go_mod) = self.root(tag)?;
        match resource {
            Resource::List => Ok(list(versions.iter().map(String::as_str))),
            Resource::Mod(_) => Ok(Document::text(
                go_mod.unwrap_or_else(|| manifest::synthesize(&self.path)),
            )),
            _ => info(version, Some(tag.time)),
        }
    }

    /// Fails unless `go.mod` declares this path. Otherwise anyone could fill the owner's quota with a
    /// zip for each spelling of the repository's name.
    fn check_declared(&self, tag: &Snapshot<'_>) -> Result<()> {
        match self.root(tag)?.1 {
            Some(bytes) if GoMod::read(&self.path, &bytes)?.module == self.path => Ok(()),
            _ => Err(Error::invalid(
                "the repository's name is spelled differently, and go.mod does not declare this path",
            )),
        }
    }

    fn write_zip(
        &self,
        tag: &Snapshot<'_>,
        version: &str,
        file: &mut (impl Write + io::Seek),
    ) -> Result<()> {
        let (directory, go_mod) = self.root(tag)?;
        let go_mod = go_mod
            .map(|bytes| GoMod::read(&self.path, &bytes))
            .transpose()?;
        let language = go_mod.unwrap_or_default().language();
        let files = tag.list(&directory)?;
        let license = match files.iter().any(|it| it.path == "LICENSE") {
            true => None,
            false => tag.read("LICENSE", MAX_ROOT_FILE_BYTES)?,
        };
        let manifests = files.iter().filter(|it| !it.is_link && is_go_mod(&it.path));
        let modules: HashSet<_> = manifests
            .filter_map(|it| Some(it.path.rsplit_once('/')?.0))
            .collect();
        let own = Vec::from_iter(files.iter().filter(|file| {
            let path = file.path.as_str();
            let is_nested = path
                .match_indices('/')
                .any(|(end, _)| modules.contains(&path[..end]));
            !file.is_link
                && !is_nested
                && !is_vendored(path, language)
                && path != ".hg_archival.txt"
        }));
        let entries = own.iter().map(|it| (it.path.as_str(), it.size));
        check_entries(
            entries
                .chain(license.as_ref().map(|it| ("LICENSE", it.len() as u64)))
                .collect(),
        )?;

        let (mut zip, mut left) = (ZipWriter::new(BufWriter::new(file)), MAX_MODULE_BYTES);
        let mut add = |path: &str, content: &mut dyn Read| -> Result<()> {
            let name = format!("{}@{version}/{path}", self.path);
            zip.start_file(name, SimpleFileOptions::DEFAULT)
                .map_err(Error::internal)?;
            // Converted line endings make a file larger.
            let size = io::copy(&mut content.take(left + 1), &mut zip).map_err(Error::internal)?;
            left = left
                .checked_sub(size)
                .ok_or_else(|| Error::too_large("the module", MAX_MODULE_BYTES))?;
            Ok(())
        };
        let paths = own.iter().map(|it| format!("{directory}{}", it.path));
        tag.export(&BTreeSet::from_iter(paths), |path, content| {
            add(&path[directory.len()..], content)
        })?;
        if let Some(license) = license {
            add("LICENSE", &mut &license[..])?;
        }
        zip.finish()
            .map_err(Error::internal)?
            .flush()
            .map_err(Error::internal)
    }
}

/// Whether a file is left out as vendored. Before Go 1.24, an inner `vendor` directory was searched
/// from a fixed offset of the path; modules of such versions keep that rule, and with it their hash.
fn is_vendored(path: &str, language: (u32, u32)) -> bool {
    let is_recent = language >= (1, 24);
    match (path.strip_prefix("vendor/"), path.split_once("/vendor/")) {
        (Some(rest), _) => rest.contains('/') || is_recent && rest == "modules.txt",
        (None, Some((_, rest))) if is_recent => rest.contains('/'),
        (None, Some(_)) => path.as_bytes()["/vendor/".len()..].contains(&b'/'),
        (None, None) => false,
    }
}
