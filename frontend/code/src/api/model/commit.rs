use git_id::ObjectId;
use git_pack::{Commit as Read, Kind, Objects, ReadError, Signature};
use git_services::{FileChange, Services, Signed, signed};
use serde::Serialize;

use crate::content::{Changes, truncate_lossy};
use crate::limits::COMMIT_TEXT_BYTES;
use frontend_core::time::rfc3339_at;

/// A commit.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Commit {
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) created: String,
    pub(crate) html_url: String,
    pub(crate) commit: CommitContent,
    /// Accounts are not looked up by their mail addresses.
    pub(crate) author: Option<()>,
    pub(crate) committer: Option<()>,
    pub(crate) parents: Vec<CommitMeta>,
    pub(crate) files: Option<Vec<AffectedFile>>,
    pub(crate) stats: Option<CommitStats>,
}

/// What a commit says.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct CommitContent {
    pub(crate) url: String,
    pub(crate) author: CommitUser,
    pub(crate) committer: CommitUser,
    pub(crate) message: String,
    pub(crate) tree: CommitMeta,
    pub(crate) verification: Verification,
}

/// Who did something when.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct CommitUser {
    pub(crate) name: String,
    pub(crate) email: String,
    pub(crate) date: String,
}

/// Where another object is found.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct CommitMeta {
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) created: String,
}

/// A file that a commit changed.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct AffectedFile {
    pub(crate) filename: String,
    pub(crate) status: &'static str,
}

impl AffectedFile {
    fn of(change: &FileChange) -> Self {
        Self {
            filename: String::from_utf8_lossy(change.path()).into_owned(),
            status: match (&change.before, &change.after) {
                (None, _) => "added",
                (_, None) => "removed",
                _ if change.similarity.is_some() => "renamed",
                _ => "modified",
            },
        }
    }
}

/// The commits that one side of a comparison has and the other lacks.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Comparison {
    pub(crate) total_commits: usize,
    pub(crate) commits: Vec<Commit>,
}

/// How many lines a commit changed.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct CommitStats {
    pub(crate) total: u64,
    pub(crate) additions: u64,
    pub(crate) deletions: u64,
}

/// A signature as it is stored. Signatures are not verified yet.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Verification {
    verified: bool,
    reason: &'static str,
    signature: String,
    signer: Option<()>,
    payload: String,
}

impl Verification {
    pub(crate) fn of(signed: Option<Signed>) -> Self {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let reason = match &signed {
            Some(_) => "gpg.error.no_gpg_keys_found",
            None => "gpg.error.not_signed_commit",
        };
        let (signature, payload) = match signed {
            Some(signed) => (text(signed.signature), text(signed.payload)),
            None => (String::new(), String::new()),
        };
        Self {
            verified: false,
            reason,
            signature,
            signer: None,
            payload,
        }
    }
}

impl CommitUser {
    pub(crate) fn of(signature: &Signature) -> Self {
        Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
            date: date(signature),
        }
    }
}

/// The time of a signature.
pub(crate) fn date(signature: &Signature) -> String {
    rfc3339_at(signature.time, signature.offset_minutes)
}

/// Addresses of a repository's objects.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    /// Of the repository in this interface, without a slash at the end.
    pub(crate) api: String,
    /// Of its page.
    pub(crate) page: String,
}

impl Addresses {
    pub(crate) fn new(base: &str, full_name: &str) -> Self {
        Self {
            api: format!("{base}/api/v1/repos/{full_name}"),
            page: format!("{base}/{full_name}"),
        }
    }
}

impl Commit {
    /// Reads a commit; `None` if there is none of that id.
    pub(crate) fn read(
        objects: &Objects,
        id: &ObjectId,
        addresses: &Addresses,
    ) -> Result<Option<Self>, ReadError> {
        let Some(object) = objects.read(id)? else {
            return Ok(None);
        };
        if object.kind != Kind::Commit {
            return Ok(None);
        }
        let Some(read) = objects.commit(id)? else {
            return Ok(None);
        };
        let mut signed = signed(Kind::Commit, &object.data);
        // What is signed is told whole, or not at all.
        if object.data.len() > COMMIT_TEXT_BYTES {
            signed = signed.map(|_| Signed::default());
        }
        let verification = Verification::of(signed);
        Ok(Some(Self::new(id, &read, verification, addresses)))
    }

    /// The same, with what it changed.
    pub(crate) fn read_with_changes(
        services: &dyn Services,
        id: &ObjectId,
        addresses: &Addresses,
    ) -> Result<Option<Self>, ReadError> {
        let objects = services.objects();
        let Some(mut commit) = Self::read(objects, id, addresses)? else {
            return Ok(None);
        };
        let Some(read) = objects.commit(id)? else {
            return Ok(None);
        };
        let changes = Changes::of(services, &read)?;
        let (additions, deletions) = (changes.added(), changes.removed());
        commit.stats = Some(CommitStats {
            total: additions + deletions,
            additions,
            deletions,
        });
        let files = changes.files.iter();
        commit.files = Some(files.map(|(change, _)| AffectedFile::of(change)).collect());
        Ok(Some(commit))
    }

    fn new(id: &ObjectId, read: &Read, verification: Verification, addresses: &Addresses) -> Self {
        let created = date(&read.committer);
        let meta = |kind: &str, id: &ObjectId, created: &str| CommitMeta {
            url: format!("{}/git/{kind}/{id}", addresses.api),
            sha: id.to_string(),
            created: created.to_owned(),
        };
        let url = format!("{}/git/commits/{id}", addresses.api);
        Self {
            url: url.clone(),
            sha: id.to_string(),
            created: created.clone(),
            html_url: format!("{}/commit/{id}", addresses.page),
            commit: CommitContent {
                url,
                author: CommitUser::of(&read.author),
                committer: CommitUser::of(&read.committer),
                message: truncate_lossy(&read.message),
                tree: meta("trees", &read.tree, &created),
                verification,
            },
            author: None,
            committer: None,
            // When they were made is not read.
            parents: read
                .parents
                .iter()
                .map(|parent| meta("commits", parent, "0001-01-01T00:00:00Z"))
                .collect(),
            files: None,
            stats: None,
        }
    }
}
