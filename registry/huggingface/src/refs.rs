//! Branches, tags and history. A branch is an alias of its name, and a tag one of its full ref.

use axum::Json;
use axum::response::IntoResponse;
use registry_common::parse::{format_time, from_metadata};
use registry_protocol::{Context, Error, Location, Package, Release};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::commit::CommitMetadata;
use crate::error::{Failure, Outcome, unsupported};
use crate::files::is_hash;
use crate::remote;
use crate::repo::Repo;
use crate::revision::locate;
use crate::routes::json_body;

/// The default branch.
pub(crate) const MAIN: &str = "main";

const HEADS: &str = "refs/heads/";
const TAGS: &str = "refs/tags/";
const MAX_NAME_BYTES: usize = 200;

#[derive(Clone, Copy)]
pub(crate) enum RefKind {
    Branch,
    Tag,
}

impl RefKind {
    fn alias(self, name: &str) -> String {
        match self {
            Self::Branch => name.to_owned(),
            Self::Tag => format!("{TAGS}{name}"),
        }
    }
}

pub(crate) fn is_commit_id(text: &str) -> bool {
    is_hash(text, 40)
}

/// Whether git would accept a name. Clients use it as a path in their caches.
pub(crate) fn is_ref_name(name: &str) -> bool {
    let is_part =
        |part: &str| !(part.is_empty() || part.starts_with('.') || part.ends_with(".lock"));
    name.len() <= MAX_NAME_BYTES
        && name.split('/').all(is_part)
        && !name.contains(|c: char| c.is_control() || " ~^:?*[\\".contains(c))
        && !(name.contains("..") || name.contains("@{") || name.ends_with('.'))
}

/// Finds a commit by its id, a branch or a tag.
pub(crate) fn resolve<'a>(package: &'a Package, name: &str) -> Outcome<&'a Release> {
    let aliased = (package
        .aliases
        .get(name.strip_prefix(HEADS).unwrap_or(name)))
    .or_else(|| package.aliases.get(&RefKind::Tag.alias(name)));
    let commit = package.release(aliased.map_or(name, String::as_str));
    commit.ok_or_else(|| Failure::NoRevision(name.to_owned()))
}

/// Returns the short name and the last commit of a branch.
pub(crate) fn branch<'a>(package: &'a Package, name: &'a str) -> Outcome<(&'a str, &'a Release)> {
    let (commit, short) = (
        resolve(package, name)?,
        name.strip_prefix(HEADS).unwrap_or(name),
    );
    match package.aliases.contains_key(short) && !short.starts_with(TAGS) {
        true => Ok((short, commit)),
        false => {
            Err(Error::invalid(format!("{name} is not a branch, so it takes no commits")).into())
        }
    }
}

/// `GET /refs`.
pub(crate) async fn list(context: &Context, repo: &Repo) -> Outcome {
    let package = match locate(context, repo).await? {
        Location::Local(package) => package,
        Location::Upstreams(all) => return Ok(Json(remote::refs(all, repo).await?).into_response()),
    };
    let (mut branches, mut tags) = (Vec::new(), Vec::new());
    for (alias, commit) in &package.aliases {
        let (list, name, full) = match alias.strip_prefix(TAGS) {
            Some(name) => (&mut tags, name, alias.clone()),
            None => (&mut branches, alias.as_str(), format!("{HEADS}{alias}")),
        };
        list.push(json!({"name": name, "ref": full, "targetCommit": commit}));
    }
    let refs = json!({"branches": branches, "tags": tags, "converts": [], "pullRequests": []});
    Ok(Json(refs).into_response())
}

/// Describes a commit as the history and trees do.
pub(crate) fn describe(commit: &Release) -> Value {
    let metadata: CommitMetadata = from_metadata(&commit.metadata);
    json!({
        "id": commit.version,
        "title": metadata.title,
        "message": metadata.message,
        "authors": [{"user": metadata.author}],
        "date": commit.published.and_then(format_time),
    })
}

/// `GET /commits/{revision}`. The history ends at a deleted commit.
pub(crate) async fn history(context: &Context, repo: &Repo, name: &str) -> Outcome {
    let Location::Local(package) = locate(context, repo).await? else {
        return Err(unsupported("the history of an upstream's repository").into());
    };
    let (mut wanted, mut commits) = (resolve(&package, name)?.version.clone(), Vec::new());
    // A parent is older than its children.
    for commit in package.releases.iter().rev() {
        if commit.version == wanted {
            commits.push(describe(commit));
            wanted = from_metadata::<CommitMetadata>(&commit.metadata).parent;
        }
    }
    Ok(Json(commits).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct NewBranch {
    starting_point: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewTag {
    tag: String,
    message: Option<String>,
}

/// `POST /branch/{name}`.
pub(crate) async fn create_branch(context: &Context, repo: &Repo, name: &str) -> Outcome {
    let new: NewBranch = json_body(context).await?;
    let start = new.starting_point.as_deref().unwrap_or(MAIN);
    create(context, repo, (RefKind::Branch, name), start).await
}

/// `POST /tag/{revision}`.
pub(crate) async fn create_tag(context: &Context, repo: &Repo, start: &str) -> Outcome {
    let new: NewTag = json_body(context).await?;
    if new.message.is_some_and(|it| !it.is_empty()) {
        return Err(unsupported("tags with a message").into());
    }
    create(context, repo, (RefKind::Tag, &new.tag), start).await
}

async fn create(
    context: &Context,
    repo: &Repo,
    (kind, name): (RefKind, &str),
    start: &str,
) -> Outcome {
    let package = repo.open(context).await?;
    if !is_ref_name(name) || is_commit_id(name) || name.starts_with("refs/") {
        return Err(Error::invalid(format!(
            "\"{name:.200}\" cannot name a branch or tag: follow git's rules, use at most {MAX_NAME_BYTES} \
             bytes, and avoid commit ids and the prefix refs/"
        ))
        .into());
    }
    let commit = &resolve(&package, start)?.version;
    let is_new = resolve(&package, name).is_err()
        && context
            .add_alias(&repo.name, &kind.alias(name), commit)
            .await?;
    match is_new {
        true => Ok(Json(json!({})).into_response()),
        false => Err(Error::conflict(format!("a branch or tag {name} already exists")).into()),
    }
}

/// `DELETE /branch/{name}` and `/tag/{name}`. The commits stay.
pub(crate) async fn delete(context: &Context, repo: &Repo, kind: RefKind, name: &str) -> Outcome {
    let (package, alias) = (repo.open(context).await?, kind.alias(name));
    if alias == MAIN {
        return Err(Error::forbidden("the branch main cannot be deleted").into());
    }
    if !package.aliases.contains_key(&alias) || name.starts_with(TAGS) {
        return Err(Failure::NoRevision(name.to_owned()));
    }
    if matches!(kind, RefKind::Tag) && context.is_immutable_tag(&repo.name, name).await? {
        return Err(Error::forbidden(format!("the tag {name} is immutable")).into());
    }
    context.set_alias(&repo.name, &alias, None).await?;
    Ok(Json(json!({})).into_response())
}
