use frontend_core::api::user::User;
use frontend_core::time::rfc3339_at;
use git_id::ObjectId;
use git_pack::{ReadError, Signature};
use git_services::{DiffOptions, FileChange, LineOptions, Services};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::changes::parent_tree;
use crate::limits::MAX_LISTED_FILES;
use crate::model::verification::Verification;
use crate::text::{read_decoded_commit, truncate_lossy};
use crate::tree::decode_path;

/// A commit.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Commit {
    pub(crate) url: String,
    pub(crate) sha: String,
    pub(crate) created: String,
    pub(crate) html_url: String,
    pub(crate) commit: CommitContent,
    /// The account with the author's email address, if there is one.
    pub(crate) author: Option<User>,
    /// The account with the committer's email address, if there is one.
    pub(crate) committer: Option<User>,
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
    /// Null with `verification=false`.
    pub(crate) verification: Option<Verification>,
}

/// The author, committer or tagger of an object, with the time.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CommitUser {
    /// The name.
    pub name: String,
    /// The email address.
    pub email: String,
    /// The time, in RFC 3339 format.
    pub date: String,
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
            filename: decode_path(change.path()),
            status: match (&change.before, &change.after) {
                (None, _) => "added",
                (_, None) => "removed",
                _ if change.similarity.is_some() => "renamed",
                _ => "modified",
            },
        }
    }
}

/// The number of lines that a commit changed.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub(crate) struct CommitStats {
    pub(crate) total: u64,
    pub(crate) additions: u64,
    pub(crate) deletions: u64,
}

impl CommitStats {
    fn count(services: &dyn Services, changes: &[FileChange]) -> Result<Self, ReadError> {
        let counts_only = LineOptions {
            most_bytes: 0,
            ..LineOptions::default()
        };
        let (mut additions, mut deletions) = (0, 0);
        for change in changes {
            let diff = services.diff_file(change, &counts_only)?;
            additions += u64::from(diff.added);
            deletions += u64::from(diff.removed);
        }
        Ok(Self {
            total: additions + deletions,
            additions,
            deletions,
        })
    }
}

/// The optional parts of a commit. All are included by default.
#[derive(Clone, Copy, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub struct CommitDetails {
    /// Whether to count the changed lines.
    stat: bool,
    /// Whether to list the changed files, 3,000 at most.
    files: bool,
    /// Whether to check the signature.
    verification: bool,
}

impl CommitDetails {
    /// The commit object alone.
    pub const NONE: Self = Self {
        stat: false,
        files: false,
        verification: false,
    };
}

impl Default for CommitDetails {
    fn default() -> Self {
        Self {
            stat: true,
            files: true,
            verification: true,
        }
    }
}

impl CommitUser {
    /// Converts the signature line of a commit or tag.
    pub fn new(signature: &Signature) -> Self {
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
pub struct RepoUrls {
    /// The repository's API URL, without a trailing slash.
    pub api: String,
    /// The URL of the repository's web page.
    pub page: String,
}

impl RepoUrls {
    /// Builds the URLs from the server's.
    pub fn new(base: &str, full_name: &str) -> Self {
        Self {
            api: format!("{base}/api/v1/repos/{full_name}"),
            page: format!("{base}/{full_name}"),
        }
    }
}

impl Commit {
    /// Reads a commit. Returns `None` if it does not exist.
    pub fn read(
        services: &dyn Services,
        id: &ObjectId,
        urls: &RepoUrls,
        details: CommitDetails,
    ) -> Result<Option<Self>, ReadError> {
        let Some(parsed) = read_decoded_commit(services.objects(), id)? else {
            return Ok(None);
        };
        let mut commit = Self::new(id, &parsed, urls);
        if details.verification {
            commit.commit.verification = Some(Verification::read(services.objects(), id)?);
        }
        if details.files || details.stat {
            let before = parent_tree(services, &parsed)?;
            let options = DiffOptions::default();
            let (before, after) = (before.as_ref(), Some(&parsed.tree));
            let changes = match services.diff_trees(before, after, &options) {
                // Only the first files are listed anyway, and one commit must not fail a list of commits.
                Err(ReadError::TooLarge(_)) => {
                    services.first_changes(before, after, MAX_LISTED_FILES)?
                }
                changes => changes?,
            };
            let changes = &changes[..changes.len().min(MAX_LISTED_FILES)];
            if details.files {
                commit.files = Some(changes.iter().map(AffectedFile::new).collect());
            }
            if details.stat {
                commit.stats = Some(CommitStats::count(services, changes)?);
            }
        }
        Ok(Some(commit))
    }

    fn new(id: &ObjectId, parsed: &git_pack::Commit, urls: &RepoUrls) -> Self {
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
                verification: None,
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
