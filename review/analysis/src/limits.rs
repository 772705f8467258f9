//! Limits of reviews. `docs/review.md` lists those that users meet.

use std::time::Duration;

/// The largest `code-review.yml`.
pub(crate) const CONFIG_BYTES: u64 = 32 << 10;
/// The most YAML nodes in it.
pub(crate) const CONFIG_NODES: usize = 1000;
/// The most changed source files that are read, and the most other changed files.
pub(crate) const FILES: usize = 1000;
/// The most bytes of either group, before and after the change.
pub(crate) const BYTES: usize = 16 << 20;
/// The most paths of a commit that are listed.
pub(crate) const TREE_ENTRIES: usize = 200_000;
/// The most documents or guidelines that are read.
pub(crate) const DOCUMENTS: usize = 100;
/// The largest such file.
pub(crate) const DOCUMENT_BYTES: u64 = 256 << 10;
/// The time limit of reading and analysing a change.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(240);
/// The most breaking changes and notes in a result.
pub(crate) const LISTED_CHANGES: usize = 100;
/// The most characters of their texts, and of a text in a comment.
pub(crate) const TEXT_CHARS: usize = 1000;
/// The most open findings that are counted, from the most severe.
pub(crate) const OPEN_FINDINGS: u32 = 10_000;
/// The most pull requests with one head that are considered together.
pub(crate) const PULLS_PER_HEAD: u32 = 20;
/// The most analyses that a frontend runs at a time.
pub(crate) const CONCURRENT_ANALYSES: usize = 2;
/// The most reviews by the model of one pull request in a UTC day.
pub(crate) const MODEL_RUNS_PER_DAY: u32 = 10;
/// The same for all pull requests that one account has in repositories where it may not write.
pub(crate) const CONTRIBUTOR_RUNS_PER_DAY: u64 = 30;
/// The most open findings of the model in a pull request.
pub(crate) const MODEL_FINDINGS: usize = 15;
/// The most earlier review comments that are offered to the model.
pub(crate) const EARLIER_COMMENTS: u32 = 30;
/// The most dismissed findings that are offered to the model.
pub(crate) const DISMISSALS: u32 = 40;
/// The most references of a pull request that are resolved.
pub(crate) const ISSUE_REFERENCES: usize = 10;
/// The most issues that the model reads.
pub(crate) const LINKED_ISSUES: usize = 3;
/// The most files in the walkthrough.
pub(crate) const WALKTHROUGH_FILES: usize = 50;
/// The most comments of one review that are answered.
pub(crate) const COMMANDS_PER_REVIEW: u32 = 50;
/// The most earlier comments that accompany a question.
pub(crate) const HISTORY_COMMENTS: usize = 12;
/// The most commands and questions of an account in a UTC day, where it may write.
pub(crate) const WRITER_COMMANDS_PER_DAY: u64 = 100;
/// The most of them where it is only the author.
pub(crate) const AUTHOR_COMMANDS_PER_DAY: u64 = 10;
/// The most findings that are commented for one head.
pub(crate) const COMMENTS_PER_PUSH: usize = 15;
/// The most findings that are commented in a pull request.
pub(crate) const COMMENTS_PER_PULL: usize = 50;
/// The largest coverage report.
pub(crate) const REPORT_BYTES: usize = 32 << 20;
/// The most coverage reports of a commit.
pub(crate) const REPORTS_PER_COMMIT: u32 = 100;
/// The most bytes of those reports, as they are stored.
pub(crate) const COVERAGE_BYTES: u64 = 64 << 20;
/// How long a coverage report is kept.
pub(crate) const COVERAGE_RETENTION: Duration = Duration::from_secs(90 * 24 * 3600);
/// The most failed jobs of a run that the model explains.
pub(crate) const EXPLAINED_JOBS: usize = 3;
/// The lines that it reads of a failed step.
pub(crate) const EXPLAINED_LINES: u64 = 200;
/// The most explanations for a pull request in a UTC day.
pub(crate) const EXPLANATIONS_PER_DAY: u64 = 30;
