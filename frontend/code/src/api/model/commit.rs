use frontend_core::time::rfc3339_at;
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError, Signature};
use git_services::{FileChange, Services, Signed, signed};
use serde::Serialize;
use utoipa::ToSchema;

use crate::content::{Changes, truncate_lossy};
use crate::limits::MAX_COMMIT_TEXT_BYTES;

/// A commit.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Commit {
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) created: String,
    pub(crate) html_url: String,
    pub(crate) commit: CommitContent,
    /// Always null: accounts are not looked up by email address.
    #[schema(value_type = Option<Object>)]
    pub(crate) author: Option<()>,
    #[schema(value_type = Option<Object>)]
    pub(crate) committer: Option<()>,
    pub(crate) parents: Vec<CommitMeta>,
    pub(crate) files: Option<Vec<AffectedFile>>,
    pub(crate) stats: Option<CommitStats>,
}

/// The data of a git commit object.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct CommitContent {
    pub(crate) url: String,
    pub(crate) author: CommitUser,
    pub(crate) committer: CommitUser,
    pub(crate) message: String,
    pub(crate) tree: CommitMeta,
    pub(crate) verification: Verification,
}

/// The author, committer or tagger of an object, with the time.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct CommitUser {
    pub(crate) name: String,
    pub(crate) email: String,
    pub(crate) date: String,
}

/// A reference to a commit or tree.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct CommitMeta {
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) created: String,
}

/// A file that a commit changed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AffectedFile {
    pub(crate) filename: String,
    pub(crate) status: &'static str,
}

impl AffectedFile {
    fn new(change: &FileChange) -> Self {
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
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Comparison {
    pub(crate) total_commits: usize,
    pub(crate) commits: Vec<Commit>,
}

/// The number of lines that a commit changed.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub(crate) struct CommitStats {
    pub(crate) total: u64,
    pub(crate) additions: u64,
    pub(crate) deletions: u64,
}

/// A signature as it is stored. Signatures are not verified yet.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Verification {
    verified: bool,
    reason: &'static str,
    signature: String,
    #[schema(value_type = Option<Object>)]
    signer: Option<()>,
    payload: String,
}

impl Verification {
    pub(crate) fn new(signed: Option<Signed>) -> Self {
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
    pub(crate) fn new(signature: &Signature) -> Self {
        Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
            date: format_date(signature),
        }
    }
}

/// Formats the time of a signature as RFC 3339.
pub(crate) fn format_date(signature: &Signature) -> String {
    rfc3339_at(signature.time, signature.offset_minutes)
}

/// The base URLs of a repository.
#[derive(Clone, Debug)]
pub(crate) struct RepoUrls {
    /// The repository's API URL, without a trailing slash.
    pub(crate) api: String,
    /// The URL of the repository's web page.
    pub(crate) page: String,
}

impl RepoUrls {
    pub(crate) fn new(base: &str, full_name: &str) -> Self {
        Self {
            api: format!("{base}/api/v1/repos/{full_name}"),
            page: format!("{base}/{full_name}"),
        }
    }
}

impl Commit {
    /// Reads a commit. Returns `None` if the id is not a commit's.
    pub(crate) fn read(
        objects: &Objects,
        id: &ObjectId,
        urls: &RepoUrls,
    ) -> Result<Option<Self>, ReadError> {
        let Some(object) = objects.read(id)? else {
            return Ok(None);
        };
        if object.kind != Kind::Commit {
            return Ok(None);
        }
        let Some(parsed) = objects.commit(id)? else {
            return Ok(None);
        };
        let mut signed = signed(Kind::Commit, &object.data);
        // A truncated payload could not be verified, so an oversized one is omitted entirely.
        if object.data.len() > MAX_COMMIT_TEXT_BYTES {
            signed = signed.map(|_| Signed::default());
        }
        let verification = Verification::new(signed);
        Ok(Some(Self::new(id, &parsed, verification, urls)))
    }

    /// Reads a commit with its changed files and line counts.
    pub(crate) fn read_with_changes(
        services: &dyn Services,
        id: &ObjectId,
        urls: &RepoUrls,
    ) -> Result<Option<Self>, ReadError> {
        let objects = services.objects();
        let Some(mut commit) = Self::read(objects, id, urls)? else {
            return Ok(None);
        };
        let Some(parsed) = objects.commit(id)? else {
            return Ok(None);
        };
        let changes = Changes::of_commit(services, &parsed)?;
        let (additions, deletions) = (changes.added(), changes.removed());
        commit.stats = Some(CommitStats {
            total: additions + deletions,
            additions,
            deletions,
        });
        let files = changes.files.iter();
        commit.files = Some(files.map(|(change, _)| AffectedFile::new(change)).collect());
        Ok(Some(commit))
    }

    fn new(
        id: &ObjectId,
        parsed: &git_pack::Commit,
        verification: Verification,
        urls: &RepoUrls,
    ) -> Self {
        let created = format_date(&parsed.committer);
        let meta = |kind: &str, id: &ObjectId, created: &str| CommitMeta {
            url: format!("{}/git/{kind}/{id}", urls.api),
            sha: id.to_string(),
            created: created.to_owned(),
        };
        let url = format!("{}/git/commits/{id}", urls.api);
        Self {
            url: url.clone(),
            sha: id.to_string(),
            created: created.clone(),
            html_url: format!("{}/commit/{id}", urls.page),
            commit: CommitContent {
                url,
                author: CommitUser::new(&parsed.author),
                committer: CommitUser::new(&parsed.committer),
                message: truncate_lossy(&parsed.message),
                tree: meta("trees", &parsed.tree, &created),
                verification,
            },
            author: None,
            committer: None,
            // The parents are not read, so their dates are the zero time.
            parents: parsed
                .parents
                .iter()
                .map(|parent| meta("commits", parent, "0001-01-01T00:00:00Z"))
                .collect(),
            files: None,
            stats: None,
        }
    }
}
