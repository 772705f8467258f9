//! The crate's rows, and the input and output of a scan.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use domain::{AccountId, DbError, Repository, RepositoryKey};
use git_id::ObjectId;
use git_store::View;
use platform_db::{ToValue, Value, id_type, text_enum};
use platform_jobs::Event;
use runtime::Timestamp;
use scan_core::{Category, Finding, Severity, Skipped, TextFile};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};

id_type! {
    /// The id of a finding.
    pub struct FindingId;
}

/// The code that findings are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "u64", into = "u64")]
pub enum Scope {
    /// The default branch. Secrets in any branch's history belong here too.
    DefaultBranch,
    /// The changes of the pull request with this number.
    Pull(u64),
}

impl From<u64> for Scope {
    fn from(number: u64) -> Self {
        match number {
            0 => Self::DefaultBranch,
            number => Self::Pull(number),
        }
    }
}

impl From<Scope> for u64 {
    fn from(scope: Scope) -> Self {
        match scope {
            Scope::DefaultBranch => 0,
            Scope::Pull(number) => number,
        }
    }
}

impl ToValue for Scope {
    fn to_value(&self) -> Value {
        u64::from(*self).to_value()
    }
}

/// The subject of one scan.
#[derive(Clone, Debug)]
pub struct Target {
    /// The repository.
    pub repository: Repository,
    /// Its objects and refs.
    pub view: Arc<View>,
    /// The scope.
    pub scope: Scope,
    /// The commit to scan.
    pub commit: ObjectId,
    /// For a pull request, its merge base: only problems that the changes bring are to be reported. For the
    /// default branch, the commit that this version of the scanner last scanned whole, if any.
    pub base: Option<ObjectId>,
}

/// The earlier findings of a source that a report replaces.
#[derive(Clone, Debug, Default)]
pub enum Extent {
    /// All of them.
    #[default]
    All,
    /// Those in these files. With no files, the report only adds.
    Paths(HashSet<String>),
}

/// A function that lists the causes of a finding beyond its own line, such as the inputs of a query. It gets
/// the file's text if a line identifies the finding.
pub type Causes = fn(&Finding, Option<&TextFile>) -> BTreeSet<String>;

/// The result of one scan.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The problems.
    pub findings: Vec<Finding>,
    /// The causes of its findings. A dismissed finding that gains one becomes a new finding.
    pub causes: Option<Causes>,
    /// The commit whose lines a finding names, by [`Finding::fingerprint`], where that is not the scanned commit.
    pub commits: std::collections::HashMap<String, ObjectId>,
    /// The files that were left out, wholly or in part. Unless they were read, their earlier findings stay.
    /// Those in unsupported languages are all named, whatever the `extent`.
    pub skipped: Vec<Skipped>,
    /// The paths whose earlier findings it replaces even if they are in `skipped`, because the source followed them.
    pub followed: HashSet<String>,
    /// The paths in `skipped` that were just as unchecked before a pull request. They block no merge.
    pub old_gaps: HashSet<String>,
    /// Sentences for users about the scan itself.
    pub warnings: Vec<String>,
    /// Whether a limit or an error ended the scan early. `warnings` says why.
    pub is_partial: bool,
    /// The earlier findings that it replaces.
    pub extent: Extent,
    /// The account whose push brought the scanned commits, if the scan covers only that push.
    pub pusher: Option<AccountId>,
}

text_enum! {
    /// The state of a finding.
    pub enum State {
        /// A source reports it.
        Open = "open",
        /// A user dismissed it.
        Dismissed = "dismissed",
        /// No source reports it any more.
        Fixed = "fixed",
    }
}

text_enum! {
    /// The reason for a dismissal.
    pub enum DismissReason {
        /// The finding is wrong.
        FalsePositive = "false positive",
        /// The risk is accepted.
        WontFix = "won't fix",
        /// The code is not used in production.
        UsedInTests = "used in tests",
        /// The secret is no longer valid.
        Revoked = "revoked",
    }
}

text_enum! {
    /// The progress of a scan.
    pub enum ScanStatus {
        /// It waits for its turn.
        Queued = "queued",
        /// It is running.
        Scanning = "scanning",
        /// Its findings are stored.
        Completed = "completed",
        /// It failed, and its warnings say why.
        Failed = "failed",
    }
}

/// A stored [`Finding`]. Its texts are plain and untrusted.
#[derive(Clone, Debug, Deserialize)]
pub struct StoredFinding {
    /// Its id.
    pub id: FindingId,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// Its scope.
    #[serde(rename = "pull_number")]
    pub scope: Scope,
    /// Its identity across scopes and sources.
    pub fingerprint: String,
    /// The sources that report it, or the last one that did. The first supplies its texts.
    #[serde(deserialize_with = "from_json")]
    pub sources: Vec<String>,
    /// Its state.
    pub state: State,
    /// The rule.
    pub rule: String,
    /// Its subject.
    pub category: Category,
    /// Its severity.
    pub severity: Severity,
    /// Whether no source rates its advisory, so that `severity` is only what it counts as.
    pub is_unrated: bool,
    /// One line that says what is wrong.
    pub title: String,
    /// Details.
    pub description: String,
    /// How to fix it.
    pub remediation: String,
    /// The file.
    #[serde(rename = "file_path")]
    pub path: String,
    /// The first line in `commit_sha`; 0 for a whole file.
    #[serde(rename = "line_number")]
    pub line: u32,
    /// The last line.
    pub end_line: u32,
    /// The number in the CWE list.
    pub cwe: Option<u32>,
    /// The advisory.
    #[serde(rename = "cve_id")]
    pub advisory: Option<String>,
    /// An `http` or `https` address with more information.
    pub url: Option<String>,
    /// Text that replaces its lines.
    pub fix: Option<String>,
    /// A commit that has it at `line`. While it is open, so has the last scanned commit, unless it is a
    /// secret in history.
    pub commit_sha: String,
    /// The commit in which it was first reported.
    pub first_sha: String,
    /// The commit that fixed it.
    pub fixed_sha: Option<String>,
    /// When it was first reported.
    pub created_at: Timestamp,
    /// When it was fixed. A dismissed finding can be fixed too.
    pub resolved_at: Option<Timestamp>,
    /// The reason for its dismissal.
    pub dismissed_reason: Option<DismissReason>,
    /// The comment on its dismissal.
    pub dismissed_comment: Option<String>,
    /// The account that dismissed it. A marker in the default branch has none.
    pub dismissed_by: Option<AccountId>,
    /// When it was dismissed.
    pub dismissed_at: Option<Timestamp>,
    /// The severity that each source reports.
    #[serde(deserialize_with = "from_json")]
    pub(crate) severities: Vec<Severity>,
}

/// The latest scan of one source in one scope.
#[derive(Clone, Debug, Deserialize)]
pub struct Scan {
    #[serde(default)]
    pub(crate) pull_number: u64,
    /// The source, such as `sast`.
    #[serde(rename = "scan_type")]
    pub source: String,
    /// The commit.
    pub commit_sha: String,
    /// For a pull request, its merge base.
    pub base_sha: String,
    /// Its progress.
    pub status: ScanStatus,
    /// Whether the server runs it, so that a protected branch waits for it.
    pub is_required: bool,
    /// Whether it ended early.
    pub is_partial: bool,
    /// The first files that it left out.
    #[serde(deserialize_with = "crate::skipped::decode")]
    pub skipped: Vec<Skipped>,
    /// The paths in `skipped` that were just as unchecked before the pull request.
    #[serde(default, deserialize_with = "crate::skipped::decode_old_gaps")]
    pub old_gaps: HashSet<String>,
    /// The number of all such files.
    pub skipped_count: u64,
    /// The number of those that needed a check: see [`Self::unchecked`].
    pub unchecked_count: u64,
    /// The number of those in an unsupported language.
    pub(crate) unsupported_count: u64,
    pub(crate) unchecked_hash: Option<String>,
    pub(crate) accepted_hash: Option<String>,
    /// Sentences for users about the scan.
    #[serde(deserialize_with = "from_json")]
    pub warnings: Vec<String>,
    /// When it was queued.
    pub started_at: Timestamp,
    /// When it ended.
    pub completed_at: Option<Timestamp>,
    /// The commit of its last success.
    pub scanned_sha: String,
    /// The version of the scanner at its last success.
    pub version: String,
}

/// A scan ended, or a finding was dismissed or reopened. A scan of a default branch that changes no finding publishes
/// it only where dependency updates wait for that scan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindingsChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The scope.
    pub scope: Scope,
}

impl Event for FindingsChanged {
    const NAME: &'static str = "findings.changed";

    fn subject(&self) -> Option<String> {
        Some(format!("findings.{}", self.repository))
    }
}

impl FindingsChanged {
    /// Returns whether it concerns a pull request, and not the default branch.
    pub fn is_of_pull(&self) -> bool {
        matches!(self.scope, Scope::Pull(_))
    }
}

pub(crate) fn from_json<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    input: D,
) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(input)?).map_err(D::Error::custom)
}

pub(crate) fn to_json(value: &impl Serialize) -> Result<String, DbError> {
    serde_json::to_string(value).map_err(|error| DbError::Encode(error.to_string()))
}
