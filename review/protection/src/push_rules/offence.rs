//! What breaks a push rule, and the message that says how to repair it.

use domain::accounts::NO_REPLY_SUFFIX;
use domain::quotas::format_size;
use frontend_content::short_id;
use git_id::ObjectId;

use super::{PushRule, Test};
use crate::limits::SHOWN_CHARS;

/// The part of a commit or ref that breaks a rule.
#[derive(Clone, Debug)]
pub(super) enum Problem {
    /// The commit as a whole.
    Commit,
    /// A message's first line, an address, or the name of a ref.
    Text(String),
    /// A file that is added or changed.
    File(String),
    /// A file that is deleted.
    Deletion(String),
    /// A file and its size. A blob that a ref names has no path.
    LargeFile(Option<String>, u64),
}

/// A problem, and the commit that has it. The name of a ref has none, and neither has a tree or blob that a ref names.
#[derive(Clone, Debug)]
pub(super) struct Offence {
    pub(super) commit: Option<ObjectId>,
    pub(super) problem: Problem,
}

/// Cuts the middle out of a long text, and replaces control characters.
pub(super) fn shorten(text: &str) -> String {
    let (count, half) = (text.chars().count(), SHOWN_CHARS / 2);
    let letters = text
        .chars()
        .map(|it| if it.is_control() { '?' } else { it });
    if count <= SHOWN_CHARS {
        return letters.collect();
    }
    let end = letters.clone().skip(count - half);
    letters.take(half).chain(['…']).chain(end).collect()
}

impl PushRule {
    /// Says what it demands, after "the ruleset".
    fn demand(&self) -> String {
        match &self.test {
            Test::FileSize(bytes) => format!("limits files to {} MiB", bytes >> 20),
            Test::FilePaths { .. } => "restricts paths".to_owned(),
            Test::Extensions(_) => "restricts file extensions".to_owned(),
            Test::PathLength(length) => format!("limits paths to {length} characters"),
            Test::Message(it) => format!("requires commit messages {}", it.describe()),
            Test::Author(it) => format!("requires authors' addresses {}", it.describe()),
            Test::Committer(it) => format!("requires committers' addresses {}", it.describe()),
            Test::RefName(target, it) => {
                format!("requires {} names {}", target.as_str(), it.describe())
            }
            Test::Signatures => "requires signed commits".to_owned(),
            Test::LinearHistory => "requires a linear history".to_owned(),
        }
    }

    /// Describes an offence and its repair, after "the ruleset".
    pub(super) fn describe(&self, offence: &Offence) -> String {
        let commit = offence.commit.map(|id| format!("commit {}", short_id(&id)));
        let subject = commit.as_deref().unwrap_or("the ref");
        let verb = commit.as_ref().map_or("has", |_| "adds or changes");
        let finding = match (&offence.problem, &self.test) {
            (Problem::Text(text), _) => format!("{subject} has \"{}\"", shorten(text)),
            (Problem::File(path), _) => format!("{subject} {verb} {}", shorten(path)),
            (Problem::Deletion(path), _) => format!("{subject} deletes {}", shorten(path)),
            (Problem::LargeFile(path, size), _) => {
                let file = path.as_deref().map_or_else(|| "a blob".to_owned(), shorten);
                format!("{subject} {verb} {file} ({})", format_size(*size))
            }
            (Problem::Commit, Test::LinearHistory) => format!("{subject} is a merge commit"),
            (Problem::Commit, _) => format!("{subject} has no verified signature"),
        };
        let (demand, name, repair) = (self.demand(), self.name, self.repair(&offence.problem));
        format!("{demand} ({name}), but {finding}; {repair}")
    }

    fn repair(&self, problem: &Problem) -> &'static str {
        match (&self.test, problem) {
            (_, Problem::Deletion(_)) => "keep the file, or ask for the rule to allow deletions",
            (Test::FileSize(_), _) => "leave the file out, or store it with Git LFS",
            (Test::FilePaths { .. } | Test::Extensions(_), _) => "leave that change out",
            (Test::PathLength(_), _) => "use a shorter path",
            (Test::Message(_), _) => "change the message",
            (Test::RefName(..), _) => "use another name",
            (Test::Signatures, _) => {
                "sign it with a key of the account that has the committer's address"
            }
            (Test::LinearHistory, _) => "rebase instead of merging",
            (_, Problem::Text(address)) if address.ends_with(NO_REPLY_SUFFIX) => {
                "use another address; for commits that the site makes, allow your own in your profile settings"
            }
            (Test::Author(_), _) => "set another user.email, and commit with --reset-author",
            (Test::Committer(_), _) => "set another user.email, and commit again",
        }
    }

    /// Says how to rewrite the commit of an offence in the history of `tip`; empty if its repair says it all.
    pub(super) fn rewriting_advice(&self, offence: &Offence, tip: ObjectId) -> &'static str {
        match offence.commit {
            _ if matches!(self.test, Test::LinearHistory) => "",
            Some(commit) if commit == tip => " (with git: commit --amend)",
            Some(_) => " (with git: rebase -i, because a later commit does not undo it)",
            None => "",
        }
    }
}
