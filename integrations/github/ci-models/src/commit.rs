//! The short model of a commit in runs and check suites.

use std::collections::{HashMap, HashSet};

use domain::Repository;
use frontend_content::{read_decoded_commit, truncate_lossy};
use git_id::ObjectId;
use git_pack::Signature;
use git_store::View;
use github_core::{Context, Result, Time};
use serde::Serialize;

/// A commit without its parents and files.
#[derive(Clone, Debug, Serialize)]
pub struct SimpleCommit {
    id: String,
    tree_id: String,
    message: String,
    timestamp: Time,
    author: Person,
    committer: Person,
}

#[derive(Clone, Debug, Serialize)]
struct Person {
    name: String,
    email: String,
}

impl Person {
    fn new(signature: &Signature) -> Self {
        Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
        }
    }
}

impl SimpleCommit {
    /// Loads those of the commits that the repository still has. It checks no access.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        ids: &[ObjectId],
    ) -> Result<HashMap<ObjectId, Self>> {
        let (ids, mut commits): (HashSet<_>, _) = (ids.iter().copied().collect(), HashMap::new());
        if ids.is_empty() {
            return Ok(commits);
        }
        let view = View::open(&cx.state.git, repo).await?;
        let read = view.read(move |objects| {
            for id in ids.into_iter().filter(|id| objects.contains(id)) {
                let Some(commit) = read_decoded_commit(objects, &id)? else {
                    continue;
                };
                let model = Self {
                    id: id.to_string(),
                    tree_id: commit.tree.to_string(),
                    message: truncate_lossy(commit.message.trim_ascii_end()),
                    timestamp: Time(commit.committer.time),
                    author: Person::new(&commit.author),
                    committer: Person::new(&commit.committer),
                };
                commits.insert(id, model);
            }
            Ok(commits)
        });
        Ok(read.await?)
    }
}
