//! Trees, blobs and annotated tags, and finding git objects. Only readers of the code get these.

use std::cell::RefCell;
use std::collections::hash_map::{Entry, HashMap};

use async_trait::async_trait;
use domain::{Action, Unit};
use frontend_content::{
    Expected, Revision, RevisionError, TreeNode, blob_size, decode_path, read_decoded,
    truncate_lossy,
};
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::Mode;
use git_services::limits::DIFF_BYTES;
use github_core::NodeId;

use super::actor::GitActor;
use super::batch::{Repo, RepositoryObject, Weighed, read_each, view};
use super::commit;
use crate::context::Context;
use crate::engine::{Error, Field, Record, Result, Value};
use crate::limits::{BLOB_TEXT_BYTES, GIT_NODE_BYTES, TEXT_BYTES};

/// A tree, a blob or a tag.
#[derive(Clone)]
struct ObjectNode {
    kind: Kind,
    id: ObjectId,
    /// Where a tree was found.
    root: ObjectId,
    path: String,
}

#[derive(Clone)]
struct EntryNode {
    root: ObjectId,
    id: ObjectId,
    mode: Mode,
    path: String,
}

pub(super) fn of_kind(repo: &Repo, kind: Kind, id: ObjectId, path: &str) -> Value {
    match kind {
        Kind::Commit => commit(repo, id),
        _ => ObjectNode {
            kind,
            id,
            root: id,
            path: path.to_owned(),
        }
        .into_value(repo),
    }
}

/// Returns an object of any kind, or null.
pub(super) fn read(objects: &Objects, repo: &Repo, id: ObjectId) -> Result<Value, ReadError> {
    Ok(objects
        .header(&id)?
        .map(|it| of_kind(repo, it.kind, id, ""))
        .into())
}

/// Resolves a field of the interface `GitObject`.
pub(super) fn common_field(
    repo: &Repo,
    kind: Kind,
    id: ObjectId,
    field: &Field<'_>,
) -> Option<Value> {
    Some(match (field.name, kind) {
        ("id", Kind::Commit) => NodeId::Commit(repo.key, id.to_string()).into(),
        ("id", Kind::Tree) => NodeId::Tree(repo.key, id.to_string()).into(),
        ("id", Kind::Blob) => NodeId::Blob(repo.key, id.to_string()).into(),
        ("id", Kind::Tag) => NodeId::Tag(repo.key, id.to_string()).into(),
        ("oid", _) => id.into(),
        ("abbreviatedOid", _) => id.to_string()[..7].into(),
        ("commitUrl", _) => field.cx.urls.commit_html(repo, id).into(),
        _ => return None,
    })
}

pub(super) async fn node(cx: &Context, repo: &Repo, hex: &str, kind: Kind) -> Result<Value> {
    let id = hex
        .parse::<ObjectId>()
        .ok()
        .filter(|it| it.kind() == repo.hash);
    let found = read_each(cx, repo, Vec::from_iter(id), move |services, repo, id| {
        let exists = services
            .objects()
            .header(id)?
            .is_some_and(|it| it.kind == kind);
        Ok((exists.then(|| of_kind(repo, kind, *id, "")).into(), 0))
    });
    Ok(found.await?.pop().into())
}

/// Finds an object by its id, by a revision, or by `REVISION:PATH`.
pub(super) async fn by_expression(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let (cx, args) = (field.cx, field.args);
    cx.require(repo, Action::Read, Unit::Code)?;
    let expression = match (args.str("oid"), args.str("expression")) {
        (Some(oid), None) if oid.parse::<ObjectId>().is_ok() => oid,
        (None, Some(expression)) => expression,
        _ => {
            return Err(Error::unprocessable(
                "Give either a full `oid` or an `expression`.",
            ));
        }
    };
    let (revision, path) = match expression.split_once(':') {
        Some((revision, path)) => (revision, Some(path.trim_matches('/').to_owned())),
        None => (expression, None),
    };
    if revision.is_empty() {
        return Ok(Value::Null);
    }
    let suffix = if path.is_some() { "^{tree}" } else { "" };
    let view = view(cx, repo).await?;
    let id = match Revision::resolve(&view, &format!("{revision}{suffix}"), Expected::Any).await {
        Err(RevisionError::NotFound(_)) => return Ok(Value::Null),
        found => found?.id,
    };
    let found = read_each(cx, repo, vec![id], move |services, repo, id| {
        let value = match path.as_deref() {
            None | Some("") => read(services.objects(), repo, *id)?,
            Some(path) => {
                let found = TreeNode::find_in_tree(services.objects(), id, path)?;
                found.map(|it| EntryNode::new(*id, &it).object(repo)).into()
            }
        };
        Ok((value, 0))
    });
    Ok(found.await?.pop().into())
}

/// Resolves `Commit.file`.
pub(super) async fn files(
    commits: Vec<ObjectId>,
    repo: &Repo,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let path = field.args.text("path").trim_matches('/').to_owned();
    let found = read_each(field.cx, repo, commits, move |services, repo, id| {
        let root = TreeNode::root(services.objects(), id)?.map_or(*id, |it| it.id);
        Ok(match TreeNode::find(services.objects(), id, &path)? {
            Some(found) => (EntryNode::new(root, &found).into_value(repo), path.len()),
            None => (
                Error::not_found(format!("a file with the path '{path:.200}'")).into(),
                0,
            ),
        })
    });
    found.await
}

#[async_trait]
impl RepositoryObject for ObjectNode {
    fn type_name(&self) -> &'static str {
        match self.kind {
            Kind::Tree => "Tree",
            Kind::Blob => "Blob",
            _ => "Tag",
        }
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        common_field(repo, self.kind, self.id, field)
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let (name, nodes) = (field.name, Vec::from_iter(items.iter().copied().cloned()));
        let values = read_each(
            field.cx,
            repo,
            nodes,
            move |services, repo, node| match node.kind {
                Kind::Tree => node.entries(services.objects(), repo),
                Kind::Blob => node.blob_field(services.objects(), name),
                _ => node.tag_field(services.objects(), repo, name),
            },
        );
        values.await
    }
}

impl ObjectNode {
    fn entries(&self, objects: &Objects, repo: &Repo) -> Weighed {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        let separator = if self.path.is_empty() { "" } else { "/" };
        for entry in objects.tree(&self.id)?.unwrap_or_default() {
            let path = format!("{}{separator}{}", self.path, decode_path(&entry.name));
            bytes += GIT_NODE_BYTES + path.len();
            if bytes > TEXT_BYTES {
                // The request fails on its budget.
                break;
            }
            entries.push(
                EntryNode {
                    root: self.root,
                    id: entry.id,
                    mode: Mode::of(entry.mode),
                    path,
                }
                .into_value(repo),
            );
        }
        Ok((Value::List(entries), bytes))
    }

    fn blob_field(&self, objects: &Objects, name: &str) -> Weighed {
        let size = blob_size(objects, &self.id)?;
        if name == "byteSize" {
            return Ok((size.into(), 0));
        }
        let (text, is_unread) = (read_decoded(objects, &self.id)?, size > DIFF_BYTES);
        let length = text.as_ref().map_or(0, String::len);
        Ok(match name {
            "isBinary" => ((!is_unread).then_some(text.is_none()).into(), 0),
            "isTruncated" => ((is_unread || length > BLOB_TEXT_BYTES).into(), 0),
            _ => {
                let start = text
                    .as_deref()
                    .map(|it| &it[..it.floor_char_boundary(BLOB_TEXT_BYTES)]);
                (start.into(), length.min(BLOB_TEXT_BYTES))
            }
        })
    }

    fn tag_field(&self, objects: &Objects, repo: &Repo, name: &str) -> Weighed {
        let Some(tag) = objects.tag(&self.id)? else {
            return Ok((Value::Null, 0));
        };
        Ok(match name {
            "name" => (truncate_lossy(&tag.name).into(), tag.name.len()),
            "message" => (truncate_lossy(&tag.message).into(), tag.message.len()),
            "tagger" => {
                let tagger = GitActor::new(&tag.tagger);
                let bytes = tagger.weight();
                (
                    (tag.tagger != git_pack::Signature::default())
                        .then_some(tagger)
                        .into(),
                    bytes,
                )
            }
            _ => (read(objects, repo, tag.target)?, 0),
        })
    }
}

impl EntryNode {
    fn new(root: ObjectId, node: &TreeNode) -> Self {
        Self {
            root,
            id: node.id,
            mode: node.mode,
            path: decode_path(&node.path),
        }
    }

    fn object(&self, repo: &Repo) -> Value {
        match self.mode {
            Mode::Submodule => Value::Null,
            Mode::Directory => ObjectNode {
                kind: Kind::Tree,
                id: self.id,
                root: self.root,
                path: self.path.clone(),
            }
            .into_value(repo),
            _ => of_kind(repo, Kind::Blob, self.id, ""),
        }
    }
}

#[async_trait]
impl RepositoryObject for EntryNode {
    fn type_name(&self) -> &'static str {
        "TreeEntry"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        Some(match (field.name, self.mode) {
            ("name", _) => name.into(),
            ("path", _) => self.path.as_str().into(),
            ("extension", _) => name
                .rfind('.')
                .filter(|at| *at > 0)
                .map_or("", |at| &name[at..])
                .into(),
            ("mode", mode) => mode.bits().into(),
            ("type", Mode::Directory) => "tree".into(),
            ("type", Mode::Submodule) => "commit".into(),
            ("type", _) => "blob".into(),
            ("size", Mode::Directory | Mode::Submodule) => 0.into(),
            ("lineCount" | "language", mode) if !mode.is_file() => Value::Null,
            ("submodule", mode) if mode != Mode::Submodule => Value::Null,
            ("oid", _) => self.id.into(),
            ("object", _) => self.object(repo),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let (name, nodes) = (field.name, Vec::from_iter(items.iter().copied().cloned()));
        let languages = RefCell::new(HashMap::new());
        let values = read_each(field.cx, repo, nodes, move |services, _, it| {
            let (objects, path, mut bytes) = (services.objects(), it.path.as_bytes(), 0);
            let value = match name {
                "lineCount" => read_decoded(objects, &it.id)?
                    .map(|it| it.lines().count())
                    .into(),
                "isGenerated" => git_services::is_generated(objects, &it.root, path)?.into(),
                "submodule" => super::submodules::of_tree(objects, &it.root, Some(&it.path))?
                    .pop()
                    .into(),
                "language" => {
                    let mut known = languages.borrow_mut();
                    if let Entry::Vacant(place) = known.entry(it.root) {
                        let (files, _) = git_services::changed_files(
                            objects,
                            None,
                            &it.root,
                            services.cancel(),
                        )?;
                        bytes = files.iter().map(|it| it.path.len()).sum();
                        let named = files
                            .into_iter()
                            .filter_map(|it| Some((it.path, it.new?.1.language?)));
                        place.insert(named.collect::<HashMap<_, _>>());
                    }
                    known[&it.root]
                        .get(path)
                        .map(|it| Record::new().with("name", it))
                        .into()
                }
                _ => blob_size(objects, &it.id)?.into(),
            };
            Ok((value, bytes))
        });
        values.await
    }
}
