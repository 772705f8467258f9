//! Reading repositories from an upstream Hub. Only the commit of a branch or tag is revalidated.

use std::sync::Arc;

use registry_common::parse::{self, parse_time};
use registry_protocol::{
    Checksums, Context, Error, Fetch, Freshness, Location, OrInvalid, Release, ReleaseFile, Result,
    Upstream, encode_segment,
};
use runtime::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::error::{Failure, Outcome};
use crate::files::{self, check_path, is_hash};
use crate::refs::{MAIN, is_commit_id, is_ref_name};
use crate::repo::Repo;
use crate::revision::{Origin, Revision, locate};

/// A file or folder in the list `siblings` or in a tree.
#[derive(Deserialize)]
struct Entry {
    #[serde(alias = "rfilename")]
    path: String,
    #[serde(default, rename = "type")]
    kind: String,
    size: Option<u64>,
    #[serde(default, alias = "blobId")]
    oid: String,
    lfs: Option<Lfs>,
}

#[derive(Deserialize)]
struct Lfs {
    #[serde(alias = "oid")]
    sha256: String,
}

/// An upstream's description of a commit.
struct Info {
    fields: Arc<Map<String, Value>>,
    paths: Vec<String>,
    /// It has no files if the description lacks their hashes.
    commit: Arc<Release>,
    /// When the description first arrived. The commit's own date is its author's claim.
    existed: Timestamp,
}

/// Returns the files in order. Those with a path that a client could not store are left out.
fn to_files(entries: Vec<Entry>) -> Result<Vec<ReleaseFile>> {
    let mut files = Vec::new();
    for entry in entries {
        if entry.kind == "directory" || check_path(&entry.path).is_err() {
            continue;
        }
        let (oid, sha256) = match entry.lfs {
            Some(Lfs { sha256 }) if is_hash(&sha256, 64) => (String::new(), sha256),
            None if is_hash(&entry.oid, 40) => (entry.oid, String::new()),
            _ => {
                return Err(Error::invalid(format!(
                    "it lists no hash for {}; a gated repository needs a token in the remote's settings",
                    entry.path
                )));
            }
        };
        files.push(ReleaseFile {
            name: entry.path,
            size: entry.size.or_invalid("it lists a file without a size")?,
            checksums: Checksums {
                sha256,
                ..Checksums::default()
            },
            metadata: files::metadata(&oid),
            ..ReleaseFile::default()
        });
    }
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}

fn parse_info(bytes: &[u8], existed: Timestamp) -> Result<Info> {
    let mut fields: Map<String, Value> = parse::json("its description of a repository", bytes)?;
    let siblings = fields.remove("siblings").or_invalid("it lists no files")?;
    let siblings: Vec<Entry> =
        serde_json::from_value(siblings).or_invalid("its list of files is invalid")?;
    let text = |name: &str| fields.get(name).and_then(Value::as_str);
    let id = text("sha").filter(|it| is_commit_id(it));
    let paths = siblings.iter().map(|it| it.path.clone());
    let paths = Vec::from_iter(paths.filter(|path| check_path(path).is_ok()));
    let commit = Release {
        version: id.or_invalid("it names no commit")?.to_owned(),
        published: Some(text("lastModified").and_then(parse_time).unwrap_or(existed)),
        files: match siblings.iter().all(|it| it.size.is_some()) {
            true => to_files(siblings)?,
            false => Vec::new(),
        },
        ..Release::default()
    };
    Ok(Info {
        fields: Arc::new(fields),
        paths,
        commit: Arc::new(commit),
        existed,
    })
}

fn parse_tree(bytes: &[u8], _: Timestamp) -> Result<Arc<Release>> {
    Ok(Arc::new(Release {
        files: to_files(parse::json("its list of files", bytes)?)?,
        ..Release::default()
    }))
}

fn request(repo: &Repo, route: &str, freshness: Freshness) -> Fetch {
    Fetch {
        freshness,
        hides_missing: true,
        ..Fetch::index(format!("{}/{route}", repo.api_path()))
    }
}

fn info_request(upstream: &Upstream, repo: &Repo, name: &str) -> Fetch {
    let route = format!("revision/{}", encode_segment(name));
    let fetch = match is_commit_id(name) {
        true => request(repo, &format!("{route}?blobs=true"), Freshness::Immutable),
        false => request(repo, &route, Freshness::Revalidate),
    };
    Fetch {
        keeps_removed: upstream.keeps_removed(),
        ..fetch
    }
}

async fn read_info(upstream: &Upstream, repo: &Repo, name: &str) -> Result<Option<Arc<Info>>> {
    Box::pin(upstream.parsed(info_request(upstream, repo, name), parse_info)).await
}

/// Returns the commit with its files. Some mirrors of the Hub list hashes only in the tree.
async fn read_commit(upstream: &Upstream, repo: &Repo, info: &Info) -> Result<Arc<Release>> {
    if info.commit.files.len() == info.paths.len() {
        return Ok(Arc::clone(&info.commit));
    }
    let route = format!("tree/{}?recursive=true&expand=false", info.commit.version);
    let tree = upstream.parsed(request(repo, &route, Freshness::Immutable), parse_tree);
    let files = Box::pin(tree)
        .await?
        .map(|it| it.files.clone())
        .unwrap_or_default();
    if let Some(path) = info
        .paths
        .iter()
        .find(|path| files::find(&files, path).is_none())
    {
        return Err(upstream.failed(format!("it lists no size and hash for {path}")));
    }
    Ok(Arc::new(Release {
        files,
        ..Release::clone(&info.commit)
    }))
}

/// Fails if the upstream knows the repository by another id, which the rules or a local name exclude.
async fn check_renamed(context: &Context, repo: &Repo, info: &Info) -> Result<()> {
    let id = info.fields.get("id").and_then(Value::as_str);
    let Some(id) = id.filter(|id| !id.eq_ignore_ascii_case(repo.id())) else {
        return Ok(());
    };
    match locate(context, &Repo::of_id(repo.kind, id)?).await? {
        Location::Local(_) => Err(repo.missing()),
        Location::Upstreams(_) => Ok(()),
    }
}

/// Finds a revision in the first upstream that has the repository.
pub(crate) async fn find(
    context: &Context,
    upstreams: Vec<Upstream>,
    repo: &Repo,
    name: &str,
) -> Outcome<Revision> {
    for upstream in upstreams {
        let mut found = match is_ref_name(name) {
            true => read_info(&upstream, repo, name).await?,
            false => None,
        };
        if let Some(info) = found.as_ref().filter(|_| !is_commit_id(name)) {
            let branch = info_request(&upstream, repo, name);
            let cached = context
                .cached_revision(&upstream, &repo.name, &branch)
                .await?;
            let id = cached.unwrap_or_else(|| info.commit.version.clone());
            found = read_info(&upstream, repo, &id).await?;
        }
        let Some(info) = found else {
            if name != MAIN && read_info(&upstream, repo, MAIN).await?.is_some() {
                return Err(Failure::NoRevision(name.to_owned()));
            }
            continue;
        };
        check_renamed(context, repo, &info).await?;
        let id = info.commit.version.as_str();
        context.check_age(&repo.name, info.existed)?;
        for revision in [name, id] {
            context
                .check_upstream_version(&upstream, &repo.name, revision)
                .await?;
            let fetch = info_request(&upstream, repo, revision);
            context
                .note_upstream_file(&upstream, (&repo.name, id), &fetch)
                .await?;
        }
        context.bind_upstream(&upstream, &repo.name).await?;
        return Ok(Revision {
            commit: read_commit(&upstream, repo, &info).await?,
            origin: Origin::Remote(Box::new(upstream), Arc::clone(&info.fields)),
        });
    }
    Err(repo.missing().into())
}

/// Returns the branches and tags from the first upstream that has the repository.
pub(crate) async fn refs(upstreams: Vec<Upstream>, repo: &Repo) -> Result<Value> {
    let parse: fn(&[u8], Timestamp) -> Result<Value> =
        |bytes, _| parse::json("its list of refs", bytes);
    for upstream in upstreams {
        let found = upstream.parsed(request(repo, "refs", Freshness::Revalidate), parse);
        if let Some(refs) = Box::pin(found).await? {
            return Ok(Arc::unwrap_or_clone(refs));
        }
    }
    Err(repo.missing())
}

/// Returns the request for a file. All commits that have this content share its cache entry.
pub(crate) fn file_request(repo: &Repo, commit: &str, file: &ReleaseFile, etag: &str) -> Fetch {
    let path = Vec::from_iter(file.name.split('/').map(encode_segment)).join("/");
    let location = format!("{}/resolve/{commit}/{path}", repo.name);
    Fetch {
        key: format!("{} {etag}", repo.name.to_ascii_lowercase()),
        ..Fetch::file(location, file.checksums.clone())
    }
}
