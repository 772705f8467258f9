//! Reading and creating blobs, commits and tags.

use domain::{Repository, Unit};
use frontend_content::{Accounts, Expected, read_blob, truncate_lossy};
use frontend_core::Committer;
use frontend_core::limits::{FILES_JSON_BYTES, RAW_FILE_BYTES};
use frontend_core::permission::{Read, Repo, Write};
use frontend_git_data::{GitData, Overlay};
use frontend_repositories::changes::{decode_base64, own_signature};
use git_id::ObjectId;
use git_pack::{Commit, Kind, Tag};
use git_store::View;
use github_core::{Body, Context, Error, Media, NodeId, Result, Routes, created, ok};
use github_models::commit::{GitCommit, GitUser, ObjectLink, RawCommit, Verification};
use serde::{Deserialize, Serialize};

use super::{Target, open};
use crate::contents::{encode_base64, raw, too_large};
use crate::request::{Identity, Param, object_id};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/git/blobs/{file_sha}", show_blob)
        .post("/repos/{owner}/{repo}/git/blobs", create_blob)
        .get(
            "/repos/{owner}/{repo}/git/commits/{commit_sha}",
            show_commit,
        )
        .post("/repos/{owner}/{repo}/git/commits", create_commit)
        .get("/repos/{owner}/{repo}/git/tags/{tag_sha}", show_tag)
        .post("/repos/{owner}/{repo}/git/tags", create_tag)
}

#[derive(Serialize)]
struct Blob {
    #[serde(flatten)]
    link: ObjectLink,
    node_id: NodeId,
    size: usize,
    encoding: &'static str,
    content: String,
}

#[derive(Deserialize)]
struct NewBlob {
    content: String,
    #[serde(default)]
    encoding: String,
}

async fn show_blob(cx: Context, repo: Repo<Read>, Param(name): Param, media: Media) -> Result {
    let (view, id, overlay) = open(&cx, &repo, &name, Expected::Blob).await?;
    let read = view.read(move |_| {
        let blob = overlay
            .header(&id)?
            .filter(|header| header.kind == Kind::Blob);
        blob.map(|_| read_blob(overlay.objects(), &id, RAW_FILE_BYTES))
            .transpose()
    });
    let content = read
        .await?
        .ok_or_else(Error::not_found)?
        .ok_or_else(too_large)?;
    if media == Media::Raw {
        return Ok(raw(content));
    }
    Ok(ok(&Blob {
        link: ObjectLink::new(&cx, &repo, "git/blobs", &id),
        node_id: NodeId::Blob(repo.key, id.to_string()),
        size: content.len(),
        encoding: "base64",
        content: encode_base64(&content),
    }))
}

async fn create_blob(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<NewBlob, FILES_JSON_BYTES>,
) -> Result {
    let content = match body.encoding.to_ascii_lowercase().as_str() {
        "" | "utf-8" | "utf8" => body.content.into_bytes(),
        "base64" => decode_base64(&body.content)?,
        _ => return Err(Error::invalid("Blob", "encoding", "use utf-8 or base64")),
    };
    let view = View::open(&cx.state.git, &repo).await?;
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let (id, _) = GitData::new(&cx.state)
        .create_blob(&writer, &view, content)
        .await?;
    Ok(created(&ObjectLink::new(
        &cx,
        &writer.repository,
        "git/blobs",
        &id,
    )))
}

#[derive(Deserialize)]
struct NewCommit {
    message: String,
    tree: String,
    #[serde(default)]
    parents: Vec<String>,
    #[serde(default)]
    author: Identity,
    #[serde(default)]
    committer: Identity,
    signature: Option<String>,
}

async fn load_commit(
    cx: &Context,
    repo: &Repository,
    view: &View,
    id: ObjectId,
    overlay: Overlay,
) -> Result<GitCommit> {
    let read = view.read(move |_| {
        let commit = overlay
            .header(&id)?
            .filter(|header| header.kind == Kind::Commit);
        RawCommit::read(overlay.objects(), commit.map(|_| id).as_slice())
    });
    GitCommit::from_raw(cx, repo, read.await?)
        .await?
        .pop()
        .ok_or_else(Error::not_found)
}

async fn show_commit(cx: Context, repo: Repo<Read>, Param(name): Param) -> Result {
    let (view, id, overlay) = open(&cx, &repo, &name, Expected::Commit).await?;
    Ok(ok(&load_commit(&cx, &repo, &view, id, overlay).await?))
}

async fn create_commit(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<NewCommit>,
) -> Result {
    let author = body.author.or(&own_signature(&cx.state, &cx.viewer)?)?;
    let commit = Commit {
        tree: object_id("Commit", "tree", &body.tree)?,
        parents: body
            .parents
            .iter()
            .map(|id| object_id("Commit", "parents", id))
            .collect::<Result<_>>()?,
        committer: body.committer.or(&author)?,
        author,
        encoding: None,
        // A client's signature covers the message exactly as it was sent.
        message: body.message.into_bytes(),
    };
    let signature = body.signature.filter(|text| !text.trim().is_empty());
    let view = View::open(&cx.state.git, &repo).await?;
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let (id, overlay) = GitData::new(&cx.state)
        .create_commit(&writer, &view, commit, signature)
        .await?;
    Ok(created(
        &load_commit(&cx, &writer.repository, &view, id, overlay).await?,
    ))
}

#[derive(Serialize)]
struct GitTag {
    #[serde(flatten)]
    link: ObjectLink,
    node_id: NodeId,
    tag: String,
    message: String,
    tagger: GitUser,
    object: Target,
    verification: Verification,
}

#[derive(Deserialize)]
struct NewTag {
    tag: String,
    message: String,
    object: String,
    r#type: String,
    #[serde(default)]
    tagger: Identity,
}

async fn load_tag(
    cx: &Context,
    repo: &Repository,
    view: &View,
    id: ObjectId,
    overlay: Overlay,
) -> Result<GitTag> {
    let read = view.read(move |_| {
        if overlay
            .header(&id)?
            .is_none_or(|header| header.kind != Kind::Tag)
        {
            return Ok(None);
        }
        let signature = frontend_content::Verification::read(overlay.objects(), &id)?;
        Ok(overlay.objects().tag(&id)?.map(|tag| (tag, signature)))
    });
    let (tag, mut signature) = read.await?.ok_or_else(Error::not_found)?;
    let tagger = GitUser::new(&tag.tagger);
    let mut accounts = Accounts::load(&cx.state, &cx.viewer, vec![&tagger.email]).await?;
    accounts.verify(&mut signature, &tagger.email).await?;
    Ok(GitTag {
        link: ObjectLink::new(cx, repo, "git/tags", &id),
        node_id: NodeId::Tag(repo.key, id.to_string()),
        tag: truncate_lossy(&tag.name),
        message: truncate_lossy(&tag.message),
        tagger,
        object: Target::new(cx, repo, tag.target_kind, &tag.target),
        verification: Verification::new(&signature),
    })
}

async fn show_tag(cx: Context, repo: Repo<Read>, Param(name): Param) -> Result {
    let (view, id, overlay) = open(&cx, &repo, &name, Expected::Tag).await?;
    Ok(ok(&load_tag(&cx, &repo, &view, id, overlay).await?))
}

async fn create_tag(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<NewTag>,
) -> Result {
    let kind = Kind::from_name(body.r#type.as_bytes());
    let tag = Tag {
        target: object_id("Tag", "object", &body.object)?,
        target_kind: kind
            .ok_or_else(|| Error::invalid("Tag", "type", "use commit, tree or blob"))?,
        name: body.tag.into_bytes(),
        tagger: body.tagger.or(&own_signature(&cx.state, &cx.viewer)?)?,
        message: body.message.into_bytes(),
    };
    let view = View::open(&cx.state.git, &repo).await?;
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let (id, overlay) = GitData::new(&cx.state)
        .create_tag(&writer, &view, tag)
        .await?;
    Ok(created(
        &load_tag(&cx, &writer.repository, &view, id, overlay).await?,
    ))
}
