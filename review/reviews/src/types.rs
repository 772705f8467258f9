//! The rows of this crate, and the inputs of its use cases.

use domain::{AccountId, Repository, RepositoryKey};
use git_id::ObjectId;
use platform_db::{id_type, text_enum};
use platform_jobs::Event;
use review_pulls::Pull;
use runtime::Timestamp;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest, Sha256};
use tracker_core::{IssueId, Verdict};

id_type! {
    /// The id of a review.
    pub struct ReviewId;
}
id_type! {
    /// The id of an inline comment. A thread has the id of the comment that started it.
    pub struct CommentId;
}

text_enum! {
    /// A side of a diff.
    pub enum Side {
        /// The file at the merge base.
        Old = "old",
        /// The file at the head.
        New = "new",
    }
}

/// The two commits between which a pull request's diff runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Span {
    /// The merge base.
    pub base: ObjectId,
    /// The head.
    pub head: ObjectId,
}

impl Span {
    /// Returns the current span of a pull request.
    pub fn of(pull: &Pull) -> Self {
        let (base, head) = (pull.analysis.merge_base, pull.analysis.head);
        Self { base, head }
    }

    pub(crate) fn commit(self, side: Side) -> ObjectId {
        if side == Side::Old {
            self.base
        } else {
            self.head
        }
    }
}

/// A review.
#[derive(Clone, Debug, Deserialize)]
pub struct Review {
    /// Its id.
    pub id: ReviewId,
    /// Its pull request.
    pub issue_id: IssueId,
    /// Its author.
    pub author_id: AccountId,
    /// Its verdict, or `None` while it is pending.
    pub verdict: Option<Verdict>,
    /// Its text in Markdown.
    pub body: String,
    /// The head that its author saw.
    #[serde(rename = "commit_id", deserialize_with = "object_id")]
    pub commit: ObjectId,
    /// Whether it is its author's last approval or request for changes.
    pub is_latest: bool,
    /// Whether its author had write access.
    pub is_official: bool,
    /// Whether it was dismissed.
    pub is_dismissed: bool,
    /// The number of its inline comments.
    pub comment_count: u64,
    /// When it was submitted, or started if it is pending.
    pub submitted: Timestamp,
    /// When it last changed.
    pub updated: Timestamp,
    #[serde(deserialize_with = "object_id")]
    carried_head: ObjectId,
    #[serde(deserialize_with = "object_id")]
    carried_base: ObjectId,
}

impl Review {
    /// Returns the path of its pull request's page, with its anchor.
    pub fn path(&self, repository: &Repository, pull: &Pull) -> String {
        format!("{}#pullrequestreview-{}", pull.path(repository), self.id)
    }

    /// Returns a span with the changes that were reviewed.
    pub fn span(&self) -> Span {
        let (base, head) = (self.carried_base, self.carried_head);
        Span { base, head }
    }
}

/// Lines of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// The file's path.
    pub path: String,
    /// The first line, counted from 1.
    pub start_line: u32,
    /// The last line.
    pub end_line: u32,
}

/// A conversation about a file or some of its lines.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Thread {
    /// Its id.
    pub id: CommentId,
    /// Whether it is about the whole file. Its line is then 1, and it quotes nothing.
    #[serde(default)]
    pub is_on_file: bool,
    /// The side that has its lines.
    pub side: Side,
    /// The path of the file in the diff on which it was started.
    pub path: String,
    /// Its first line in that diff.
    pub start_line: u32,
    /// Its last line in that diff.
    pub end_line: u32,
    /// The head of that diff.
    #[serde(
        rename = "commit_id",
        deserialize_with = "object_id",
        serialize_with = "as_hex"
    )]
    pub commit: ObjectId,
    /// The part of that diff that ends with its lines, with a hunk header.
    pub hunk: String,
    /// The text of its lines, each with a line feed. A long text is cut.
    pub quoted: String,
    /// The account that resolved it.
    pub resolver_id: Option<AccountId>,
    /// Where its lines are now, on its side. `None` if they changed, which makes it outdated.
    #[serde(skip)]
    pub position: Option<Position>,
    /// The place of the lines that replaced its own, if it has no position.
    #[serde(skip)]
    pub replacement: Option<Position>,
    /// The comments that the viewer may see, oldest first. There is at least one.
    #[serde(skip)]
    pub comments: Vec<ReviewComment>,
    #[serde(deserialize_with = "object_id", serialize_with = "as_hex")]
    pub(crate) anchor_commit: ObjectId,
    pub(crate) anchor_path: String,
    pub(crate) anchor_line: u32,
}

impl Thread {
    /// Returns the path of its file in the diff.
    pub fn current_path(&self) -> &str {
        let moved = self.position.as_ref().filter(|_| self.side == Side::New);
        moved.map_or(&self.path, |position| &position.path)
    }

    /// Returns its first and last line: the current ones, unless it is outdated.
    pub fn lines(&self) -> (u32, u32) {
        let original = (self.start_line, self.end_line);
        self.position
            .as_ref()
            .map_or(original, |it| (it.start_line, it.end_line))
    }

    /// Returns its authors and its resolver.
    pub fn accounts(&self) -> impl Iterator<Item = AccountId> {
        self.comments
            .iter()
            .map(|comment| comment.author_id)
            .chain(self.resolver_id)
    }
}

/// A comment in a thread.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReviewComment {
    /// Its id.
    pub id: CommentId,
    /// Its thread.
    pub thread_id: CommentId,
    /// Its review.
    pub review_id: ReviewId,
    /// Its pull request.
    pub issue_id: IssueId,
    /// Its author.
    pub author_id: AccountId,
    /// Whether its review is pending.
    pub is_pending: bool,
    /// Its text in Markdown.
    pub body: String,
    /// When it was written.
    pub created: Timestamp,
    /// When it was last edited.
    pub edited: Option<Timestamp>,
    /// The commit that applied its suggestion.
    pub applied_commit: Option<String>,
}

impl ReviewComment {
    /// Returns a hash of its text, by which a request names the text that its sender saw.
    pub fn version(&self) -> String {
        hex::encode(Sha256::digest(&self.body))
    }

    /// Returns the id of its element on a page.
    pub fn anchor(&self) -> String {
        format!("issuecomment-{}", self.id)
    }
}

/// The place of a new comment.
#[derive(Clone, Debug)]
pub enum Target {
    /// A new thread. The path is the file's new one, or the old one of a deleted file.
    Lines(Side, Position),
    /// A new thread on the whole file with such a path.
    File(String),
    /// The thread that has this comment.
    Reply(CommentId),
}

/// A new inline comment.
#[derive(Clone, Debug)]
pub struct NewComment {
    /// Its place.
    pub target: Target,
    /// Its text in Markdown.
    pub body: String,
}

/// Additions to the viewer's pending review, which is started if there is none.
#[derive(Clone, Debug, Default)]
pub struct ReviewInput {
    /// Submits the review. `None` leaves it pending.
    pub verdict: Option<Verdict>,
    /// The review's text. `None` keeps it.
    pub body: Option<String>,
    /// The head that the viewer saw; by default the current one.
    pub commit: Option<ObjectId>,
    /// Refuses the input unless this is the merge base of that head.
    pub base: Option<ObjectId>,
    /// Comments to add.
    pub comments: Vec<NewComment>,
}

/// The state of a pull request's reviews.
#[derive(Clone, Debug, Default)]
pub struct ReviewSummary {
    /// Each reviewer's last approval or request for changes, unless it was dismissed.
    pub verdicts: Vec<StandingVerdict>,
    /// The other accounts that submitted a review, apart from the pull request's author.
    pub commenters: Vec<AccountId>,
    /// The number of threads that are not resolved, outdated ones too, but not those of an advisory review.
    pub unresolved_threads: u64,
}

/// A reviewer's last verdict.
#[derive(Clone, Debug)]
pub struct StandingVerdict {
    /// The review.
    pub review: ReviewId,
    /// Its author.
    pub reviewer: AccountId,
    /// An approval or a request for changes.
    pub verdict: Verdict,
    /// The head that the reviewer saw.
    pub commit: ObjectId,
    /// Whether the pull request's changes differ from the reviewed ones.
    pub is_stale: bool,
}

/// The [`ReviewSummary`] of a pull request may have changed without a timeline entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewsChanged {
    /// The repository.
    pub repository: RepositoryKey,
    /// The pull request.
    pub issue: IssueId,
}

impl Event for ReviewsChanged {
    const NAME: &'static str = "reviews.changed";

    fn subject(&self) -> Option<String> {
        Some(tracker_core::Topic::Issue(self.issue).to_string())
    }

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }
}

fn object_id<'de, D: Deserializer<'de>>(input: D) -> Result<ObjectId, D::Error> {
    String::deserialize(input)?
        .parse()
        .map_err(serde::de::Error::custom)
}

fn as_hex<S: Serializer>(id: &ObjectId, output: S) -> Result<S::Ok, S::Error> {
    output.collect_str(id)
}
