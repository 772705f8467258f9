//! Commits, with the accounts of their authors and the state of their signatures.

use domain::Repository;
use frontend_content::{Accounts, read_decoded_commit, truncate_lossy};
use git_id::ObjectId;
use git_pack::{Objects, ReadError, Signature};
use git_store::View;
use github_core::models::SimpleUser;
use github_core::{Context, NodeId, Result, Time};
use serde::Serialize;

/// The author, committer or tagger that an object names.
#[derive(Clone, Debug, Serialize)]
pub struct GitUser {
    name: String,
    /// The email address.
    pub email: String,
    date: Time,
}

impl GitUser {
    /// Converts a signature line.
    pub fn new(signature: &Signature) -> Self {
        Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
            date: Time(signature.time),
        }
    }
}

/// The signature of a commit or tag.
#[derive(Clone, Debug, Serialize)]
pub struct Verification {
    verified: bool,
    reason: &'static str,
    signature: Option<String>,
    payload: Option<String>,
    /// Always null: a signature is checked at each request.
    verified_at: Option<Time>,
}

impl Verification {
    /// Converts a signature that was checked against the signer's account.
    pub fn new(checked: &frontend_content::Verification) -> Self {
        let (signature, payload) = checked.signed_text().unzip();
        Self {
            verified: checked.verified_by().is_some(),
            reason: checked.state(),
            signature: signature.map(str::to_owned),
            payload: payload.map(str::to_owned),
            verified_at: None,
        }
    }
}

/// The id and the API address of an object.
#[derive(Clone, Debug, Serialize)]
pub struct ObjectLink {
    sha: String,
    url: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    html_url: Option<String>,
}

impl ObjectLink {
    /// Links to an object in a collection such as `commits` or `git/trees`.
    pub fn new(cx: &Context, repo: &Repository, collection: &str, id: &ObjectId) -> Self {
        Self {
            sha: id.to_string(),
            url: cx.urls.repo_api(repo, format!("/{collection}/{id}")),
            html_url: None,
        }
    }
}

/// A commit as it was read from git, before accounts are looked up.
#[derive(Debug)]
pub struct RawCommit {
    id: ObjectId,
    tree: ObjectId,
    /// The parents.
    pub parents: Vec<ObjectId>,
    author: GitUser,
    committer: GitUser,
    message: String,
    verification: frontend_content::Verification,
}

impl RawCommit {
    /// Reads commits in order, and skips missing ones. This blocks.
    pub fn read(objects: &Objects, ids: &[ObjectId]) -> Result<Vec<Self>, ReadError> {
        let mut commits = Vec::with_capacity(ids.len());
        for id in ids {
            if let Some(commit) = read_decoded_commit(objects, id)? {
                commits.push(Self {
                    id: *id,
                    tree: commit.tree,
                    author: GitUser::new(&commit.author),
                    committer: GitUser::new(&commit.committer),
                    message: truncate_lossy(commit.message.trim_ascii_end()),
                    parents: commit.parents,
                    verification: frontend_content::Verification::read(objects, id)?,
                });
            }
        }
        Ok(commits)
    }

    fn parent_links(&self, cx: &Context, repo: &Repository, collection: &str) -> Vec<ObjectLink> {
        let link = |id: &ObjectId| ObjectLink {
            html_url: Some(cx.urls.commit_html(repo, id)),
            ..ObjectLink::new(cx, repo, collection, id)
        };
        self.parents.iter().map(link).collect()
    }

    fn into_content(self, cx: &Context, repo: &Repository) -> Content {
        Content {
            url: cx.urls.repo_api(repo, format!("/git/commits/{}", self.id)),
            tree: ObjectLink::new(cx, repo, "git/trees", &self.tree),
            verification: Verification::new(&self.verification),
            author: self.author,
            committer: self.committer,
            message: self.message,
            comment_count: None,
        }
    }
}

/// Loads the accounts that commits name, and checks the signatures against their keys.
async fn verify<'a>(cx: &'a Context, commits: &mut [RawCommit]) -> Result<Accounts<'a>> {
    let mut emails = Vec::new();
    for commit in commits.iter() {
        emails.extend([
            commit.author.email.as_str(),
            commit.committer.email.as_str(),
        ]);
    }
    let mut accounts = Accounts::load(&cx.state, &cx.viewer, emails).await?;
    for commit in commits {
        accounts
            .verify(&mut commit.verification, &commit.committer.email)
            .await?;
    }
    Ok(accounts)
}

#[derive(Clone, Debug, Serialize)]
struct Content {
    url: String,
    author: GitUser,
    committer: GitUser,
    message: String,
    tree: ObjectLink,
    verification: Verification,
    #[serde(skip_serializing_if = "Option::is_none")]
    comment_count: Option<u64>,
}

/// A commit in a list, without its files.
#[derive(Clone, Debug, Serialize)]
pub struct Commit {
    sha: String,
    node_id: NodeId,
    url: String,
    html_url: String,
    comments_url: String,
    author: Option<SimpleUser>,
    committer: Option<SimpleUser>,
    parents: Vec<ObjectLink>,
    commit: Content,
}

impl Commit {
    /// Loads commits in order.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        view: &View,
        ids: Vec<ObjectId>,
    ) -> Result<Vec<Self>> {
        let commits = view
            .read(move |objects| RawCommit::read(objects, &ids))
            .await?;
        Self::from_raw(cx, repo, commits).await
    }

    /// Completes commits that were read already.
    #[boxed::future]
    pub async fn from_raw(
        cx: &Context,
        repo: &Repository,
        mut commits: Vec<RawCommit>,
    ) -> Result<Vec<Self>> {
        let (accounts, urls) = (verify(cx, &mut commits).await?, &cx.urls);
        let account = |person: &GitUser| {
            accounts
                .get(&person.email)
                .map(|user| SimpleUser::of(user, urls))
        };
        let model = |raw: RawCommit| Self {
            sha: raw.id.to_string(),
            node_id: NodeId::Commit(repo.key, raw.id.to_string()),
            url: urls.repo_api(repo, format!("/commits/{}", raw.id)),
            html_url: urls.commit_html(repo, raw.id),
            comments_url: urls.repo_api(repo, format!("/commits/{}/comments", raw.id)),
            author: account(&raw.author),
            committer: account(&raw.committer),
            parents: raw.parent_links(cx, repo, "commits"),
            // Commits cannot be commented on.
            commit: Content {
                comment_count: Some(0),
                ..raw.into_content(cx, repo)
            },
        };
        Ok(commits.into_iter().map(model).collect())
    }
}

/// A commit object, as the routes of git data return it.
#[derive(Clone, Debug, Serialize)]
pub struct GitCommit {
    sha: String,
    node_id: NodeId,
    html_url: String,
    parents: Vec<ObjectLink>,
    #[serde(flatten)]
    content: Content,
}

impl GitCommit {
    /// Loads commits in order.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        view: &View,
        ids: Vec<ObjectId>,
    ) -> Result<Vec<Self>> {
        let commits = view
            .read(move |objects| RawCommit::read(objects, &ids))
            .await?;
        Self::from_raw(cx, repo, commits).await
    }

    /// Completes commits that were read already.
    #[boxed::future]
    pub async fn from_raw(
        cx: &Context,
        repo: &Repository,
        mut commits: Vec<RawCommit>,
    ) -> Result<Vec<Self>> {
        verify(cx, &mut commits).await?;
        let model = |raw: RawCommit| Self {
            sha: raw.id.to_string(),
            node_id: NodeId::Commit(repo.key, raw.id.to_string()),
            html_url: cx.urls.commit_html(repo, raw.id),
            parents: raw.parent_links(cx, repo, "git/commits"),
            content: raw.into_content(cx, repo),
        };
        Ok(commits.into_iter().map(model).collect())
    }
}
