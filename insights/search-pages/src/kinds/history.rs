//! Reads the history of one repository, and keeps the commits that match a query.

use std::sync::Arc;

use domain::Repository;
use frontend_code_ui::CommitSummary;
use frontend_content::{Revision, RevisionError, read_decoded_commit};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use git_pack::{Commit, ReadError};
use git_services::{LogOptions, Services, walk_log};
use git_store::{GitStore, View};

use crate::limits::{COMMIT_MATCHES, FULL_HISTORY, ID_DIGITS};

/// A condition on a commit. Texts are in lower case.
#[derive(Debug)]
pub(super) enum Test {
    /// The message or the author contains the text, or the id begins with it.
    Word(String),
    /// The id begins with the text.
    Id(String),
    /// The author, or else the committer, has one of the addresses, or the text in name or address.
    Person {
        is_author: bool,
        text: Option<String>,
        addresses: Vec<String>,
    },
    /// Whether it has several parents.
    Merge(bool),
    Not(Box<Test>),
}

/// The matching commits of a repository, newest first.
#[derive(Default)]
pub(super) struct Matches {
    pub(super) commits: Vec<CommitSummary>,
    /// Whether older commits were not read.
    pub(super) is_cut: bool,
}

fn contains(text: &[u8], word: &str) -> bool {
    String::from_utf8_lossy(text).to_lowercase().contains(word)
}

fn is_id_prefix(text: &str) -> bool {
    text.len() >= ID_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl Test {
    fn passes(&self, id: &ObjectId, commit: &Commit) -> bool {
        match self {
            Self::Word(word) => {
                contains(&commit.message, word)
                    || contains(&commit.author.name, word)
                    || (word.contains('@') && contains(&commit.author.email, word))
                    || (is_id_prefix(word) && id.to_string().starts_with(word))
            }
            Self::Id(prefix) => id.to_string().starts_with(prefix),
            Self::Person {
                is_author,
                text,
                addresses,
            } => {
                let person = match is_author {
                    true => &commit.author,
                    false => &commit.committer,
                };
                let is_used = |it: &String| person.email.eq_ignore_ascii_case(it.as_bytes());
                let is_named =
                    |it: &String| contains(&person.name, it) || contains(&person.email, it);
                text.as_ref().is_some_and(is_named) || addresses.iter().any(is_used)
            }
            Self::Merge(is_merge) => (commit.parents.len() > 1) == *is_merge,
            Self::Not(test) => !test.passes(id, commit),
        }
    }
}

/// Searches at most `depth` commits of the default branch. A query that is only an id also finds
/// an older commit, and one of another branch.
pub(super) async fn search(
    store: &GitStore,
    repository: &Repository,
    tests: Arc<[Test]>,
    depth: usize,
) -> Result<Matches, PageError> {
    let view = View::open(store, repository).await?;
    let Some(tip) = view.refs().head_id() else {
        return Ok(Matches::default());
    };
    let named = match &*tests {
        [Test::Word(text) | Test::Id(text)] if is_id_prefix(text) => resolve(&view, text).await?,
        _ => None,
    };
    let work = view.run_with_timeout(FULL_HISTORY.time, move |services| {
        let mut matches = walk(services, &tip, &tests, depth)?;
        if let Some(id) = named.filter(|id| matches.commits.iter().all(|it| it.id != *id)) {
            let commit = CommitSummary::read(services.objects, &id)?;
            matches.commits.push(commit);
        }
        Ok(matches)
    });
    Ok(work.await?)
}

/// Returns the only commit whose id begins with a text.
async fn resolve(view: &View, prefix: &str) -> Result<Option<ObjectId>, PageError> {
    match Revision::split_id(view, prefix).await {
        Ok((revision, _)) => Ok(Some(revision.tip)),
        Err(RevisionError::View(error)) => Err(error.into()),
        Err(_) => Ok(None),
    }
}

fn walk(
    services: &dyn Services,
    tip: &ObjectId,
    tests: &[Test],
    depth: usize,
) -> Result<Matches, ReadError> {
    let (objects, mut matches, mut read) = (services.objects(), Matches::default(), 0);
    let mut visit = |id: ObjectId| -> Result<bool, ReadError> {
        matches.is_cut = read == depth || matches.commits.len() == COMMIT_MATCHES;
        read += 1;
        if !matches.is_cut
            && let Some(commit) = read_decoded_commit(objects, &id)?
            && tests.iter().all(|test| test.passes(&id, &commit))
        {
            matches.commits.push(CommitSummary::read(objects, &id)?);
        }
        Ok(!matches.is_cut)
    };
    let (options, mut result) = (LogOptions::default(), Ok(true));
    walk_log(objects, tip, &options, services.cancel(), &mut |id| {
        result = visit(id);
        matches!(result, Ok(true))
    })?;
    result.map(|_| matches)
}
