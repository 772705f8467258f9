//! Creating commits.

use std::collections::{BTreeMap, HashMap};

use axum::Json;
use axum::response::IntoResponse;
use bytes::Bytes;
use http::StatusCode;
use registry_common::parse::{MAX_MANIFEST_BYTES, to_metadata};
use registry_protocol::{
    Blob, BlobId, Context, Error, MAX_COMMIT_FILES, NewCommit, Package, Release, ReleaseFile,
    Result, Upload, VisibilitySetting,
};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::card::{CONFIG, Card, Labels, README};
use crate::error::{Failure, Outcome};
use crate::files::{self, git_blob_id};
use crate::operations::{self, Addition, Change, Operations};
use crate::refs::{self, MAIN};
use crate::repo::Repo;
use crate::revision::read_small;

/// The largest request, which has the content of all regular files.
const MAX_BODY_BYTES: u64 = 2 << 30;

/// How often a commit is applied again because its branch has moved.
const MAX_ATTEMPTS: usize = 32;

/// The number of regular files that are stored at once, and the size after which none is added.
const BATCH: (usize, u64) = (16, 4 << 20);

/// The file of a new repository. Clients expect it, and keep it when they delete by pattern.
const ATTRIBUTES: (&str, &str) = (
    ".gitattributes",
    "*.safetensors filter=lfs diff=lfs merge=lfs -text\n",
);

/// The metadata of a version.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CommitMetadata {
    /// It is empty for the first commit.
    pub(crate) parent: String,
    pub(crate) title: String,
    pub(crate) message: String,
    pub(crate) author: String,
    pub(crate) labels: Labels,
}

/// A file of the new commit.
#[derive(Clone, Copy)]
enum Source<'a> {
    Kept(&'a ReleaseFile),
    Added(&'a Addition),
}

type Files<'a> = BTreeMap<&'a str, Source<'a>>;

/// Returns an id that starts with the time, so that ids order commits.
fn new_id(context: &Context, time: Timestamp) -> String {
    let random = BlobId::of(&context.random_id().to_le_bytes()).to_string();
    format!("{:011x}{}", time.millis(), &random[..29])
}

/// Creates a repository with its first commit. Returns `false` if another request did so first.
pub(crate) async fn create_first(
    context: &Context,
    repo: &Repo,
    visibility: Option<VisibilitySetting>,
) -> Result<bool> {
    let (path, content) = (ATTRIBUTES.0, ATTRIBUTES.1.as_bytes());
    context
        .add_blobs(&repo.name, vec![Bytes::from_static(content)])
        .await?;
    let metadata = CommitMetadata {
        title: "Initial commit".to_owned(),
        author: context.user_name()?.to_owned(),
        ..CommitMetadata::default()
    };
    let published = context.now();
    let commit = NewCommit {
        version: new_id(context, published),
        branch: MAIN.to_owned(),
        metadata: to_metadata(&metadata)?,
        published,
        visibility,
        added: vec![(
            path.to_owned(),
            BlobId::of(content),
            files::metadata(&git_blob_id(content)),
        )],
        ..NewCommit::default()
    };
    context.publish_commit(&repo.name, &commit).await
}

/// Returns the files that result from changes.
fn apply<'a>(parent: &'a Release, changes: &'a [Change]) -> Outcome<Files<'a>> {
    let mut files = Files::from_iter(
        parent
            .files
            .iter()
            .map(|it| (it.name.as_str(), Source::Kept(it))),
    );
    for change in changes {
        let (path, removed) = match change {
            Change::Add(addition) => {
                files.insert(&addition.path, Source::Added(addition));
                continue;
            }
            Change::DeleteFile(path) => (
                path,
                Vec::from_iter(files.get_key_value(path.as_str()).map(|it| *it.0)),
            ),
            Change::DeleteFolder(path) => {
                let following = files.range(path.as_str()..).map(|(name, _)| *name);
                (
                    path,
                    following
                        .take_while(|name| name.starts_with(path))
                        .collect(),
                )
            }
        };
        if removed.is_empty() {
            return Err(Failure::no_entry(path, &parent.version));
        }
        for name in removed {
            files.remove(name);
        }
    }
    if !(1..=MAX_COMMIT_FILES).contains(&files.len()) {
        let count = files.len();
        let message =
            format!("a repository must have 1 to {MAX_COMMIT_FILES} files, but would have {count}");
        return Err(Error::invalid(message).into());
    }
    let mut folders = files
        .keys()
        .flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
    if let Some(folder) = folders.find(|folder| files.contains_key(folder)) {
        return Err(Error::invalid(format!("{folder} would be both a file and a folder")).into());
    }
    Ok(files)
}

fn additions<'a>(files: &Files<'a>) -> Vec<&'a Addition> {
    let added = files.values().filter_map(|source| match source {
        Source::Added(addition) => Some(*addition),
        Source::Kept(_) => None,
    });
    added.collect()
}

/// One request for a commit.
struct Request<'a> {
    context: &'a Context,
    repo: &'a Repo,
    body: Upload,
    operations: Operations,
}

impl Request<'_> {
    /// Returns the stored content among the additions. Fails if that of an LFS file is missing.
    async fn find_blobs(&self, added: &[&Addition]) -> Result<HashMap<String, Blob>> {
        let digests = Vec::from_iter(added.iter().map(|it| it.sha256.to_string()));
        let blobs = self.context.usable_blobs(&self.repo.name, &digests).await?;
        for (
            Addition {
                path, size, inline, ..
            },
            digest,
        ) in added.iter().zip(&digests)
        {
            let cause = match blobs.get(digest) {
                None if inline.is_none() => {
                    "has not been uploaded to this repository, or has expired"
                }
                Some(blob) if size.is_some_and(|size| size != blob.size) => {
                    "has another size than announced"
                }
                _ => continue,
            };
            return Err(Error::invalid(format!("the content of {path} {cause}")));
        }
        Ok(blobs)
    }

    async fn inline_contents(&self, offsets: Vec<u64>) -> Result<Vec<Bytes>> {
        let body = self.body.clone();
        let read = move || {
            offsets
                .into_iter()
                .map(|it| operations::content(&body, it))
                .collect()
        };
        self.context.blocking(read).await
    }

    /// Stores the content of the regular files that is not stored yet.
    async fn store(&self, added: &[&Addition], blobs: &HashMap<String, Blob>) -> Result<()> {
        let mut missing = BTreeMap::new();
        for addition in added {
            let digest = addition.sha256.to_string();
            if let (Some((_, offset)), false) = (&addition.inline, blobs.contains_key(&digest)) {
                missing.insert(digest, (*offset, addition.size.unwrap_or(0)));
            }
        }
        while !missing.is_empty() {
            let (mut offsets, mut bytes) = (Vec::new(), 0);
            while offsets.len() < BATCH.0
                && bytes < BATCH.1
                && let Some((_, (offset, size))) = missing.pop_first()
            {
                offsets.push(offset);
                bytes += size;
            }
            let contents = self.inline_contents(offsets).await?;
            self.context.add_blobs(&self.repo.name, contents).await?;
        }
        Ok(())
    }

    /// Reads a file of the new commit, unless it is missing or too large.
    async fn read(
        &self,
        package: &Package,
        source: Option<Source<'_>>,
        blobs: &HashMap<String, Blob>,
    ) -> Result<Option<Bytes>> {
        let addition = match source {
            Some(Source::Added(addition)) => addition,
            Some(Source::Kept(file)) => return read_small(self.context, package, Some(file)).await,
            None => return Ok(None),
        };
        match (&addition.inline, blobs.get(&addition.sha256.to_string())) {
            (Some((_, offset)), _) => Ok(self.inline_contents(vec![*offset]).await?.pop()),
            (None, Some(blob)) if blob.size <= MAX_MANIFEST_BYTES => {
                Ok(Some(self.context.read_blob(blob, blob.size).await?))
            }
            _ => Ok(None),
        }
    }

    /// Applies the request to the branch as it is now. Returns `None` if that moved meanwhile.
    async fn attempt(&self, branch: &str) -> Outcome<Option<String>> {
        let (context, header) = (self.context, &self.operations.header);
        let package = self.repo.open(context).await?;
        let (branch, head) = refs::branch(&package, branch)?;
        if let Some(expected) = &header.parent_commit
            && !head.version.starts_with(&expected.to_ascii_lowercase())
        {
            let message = format!(
                "{branch} has moved: it is at {}, not at {expected}",
                head.version
            );
            return Err(Error::new(StatusCode::PRECONDITION_FAILED, message).into());
        }
        let parent = context.whole_release(&package, head).await?;
        let files = apply(&parent, &self.operations.changes)?;
        let added = additions(&files);
        let blobs = self.find_blobs(&added).await?;
        let readme = self
            .read(&package, files.get(README).copied(), &blobs)
            .await?;
        let config = self
            .read(&package, files.get(CONFIG).copied(), &blobs)
            .await?;
        let describe = move || {
            let card = readme.map_or_else(|| Ok(Card::default()), |it| Card::parse(&it))?;
            Ok((
                card.labels(),
                card.dependencies(),
                card.into_details(config.as_deref()),
            ))
        };
        let (labels, dependencies, details) = context.blocking(describe).await?;
        Box::pin(self.store(&added, &blobs)).await?;
        let metadata = CommitMetadata {
            parent: parent.version.clone(),
            title: header.summary.clone(),
            message: header.description.clone(),
            author: context.user_name()?.to_owned(),
            labels,
        };
        let newest = package.releases.last().and_then(|it| it.published);
        let published = context
            .now()
            .max(Timestamp(newest.map_or(0, Timestamp::millis) + 1));
        let row = |it: &&Addition| {
            let oid = it.inline.as_ref().map_or("", |(oid, _)| oid);
            (it.path.clone(), it.sha256, files::metadata(oid))
        };
        let names = parent.files.iter().map(|file| &file.name);
        let commit = NewCommit {
            version: new_id(context, published),
            branch: branch.to_owned(),
            parent: Some(parent.version.clone()),
            metadata: to_metadata(&metadata)?,
            details,
            dependencies,
            published,
            visibility: None,
            added: added.iter().map(row).collect(),
            removed: names
                .filter(|it| !files.contains_key(it.as_str()))
                .cloned()
                .collect(),
        };
        let is_published = context.publish_commit(&self.repo.name, &commit).await?;
        Ok(is_published.then_some(commit.version))
    }
}

/// `POST /commit/{branch}`.
pub(crate) async fn create(context: &Context, repo: &Repo, branch: &str) -> Outcome {
    refs::branch(&repo.open(context).await?, branch)?;
    let body = context.envelope(MAX_BODY_BYTES).await?;
    let copy = body.clone();
    let request = Request {
        context,
        repo,
        body,
        operations: context.blocking(move || operations::parse(&copy)).await?,
    };
    for _ in 0..MAX_ATTEMPTS {
        if let Some(id) = Box::pin(request.attempt(branch)).await? {
            let url = format!("{}/commit/{id}", repo.url(context));
            return Ok(
                Json(json!({"success": true, "commitOid": id, "commitUrl": url})).into_response(),
            );
        }
    }
    Err(Error::conflict(format!("other commits keep moving {branch}; try again")).into())
}
