//! The author and the message of a squash.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

use domain::Viewer;
use frontend_content::read_decoded_commit;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{DiffOptions, Services};
use git_store::View;
use platform_db::ReadPoint;
use review_pulls::{Pull, merged_tree};

use crate::Merger;
use crate::commit::{own_commits, tree};
use crate::error::Result;
use crate::limits::{BUILD_TIMEOUT, LISTED_COMMITS, MESSAGE_CHARS};
use crate::trailers::{self, CO_AUTHOR, co_author};

/// One of the commits that a squash replaces.
#[derive(Debug)]
pub(crate) struct Squashed {
    pub(crate) id: ObjectId,
    pub(crate) name: String,
    pub(crate) email: String,
    message: String,
}

/// The commits whose changes a squash adds to its base.
#[derive(Debug)]
pub(crate) struct Squash {
    /// The oldest first.
    commits: Vec<Squashed>,
    /// Those of their authors' addresses, in lower case, that belong to the author of the pull request.
    own_addresses: HashSet<String>,
}

impl Merger {
    /// Reads what a squash of a pull request onto `base` consists of.
    pub(crate) async fn squash(&self, view: &View, pull: &Pull, base: ObjectId) -> Result<Squash> {
        let head = pull.head();
        let read = view.run_with_timeout(BUILD_TIMEOUT, move |services| {
            read_commits(services, base, head)
        });
        let (commits, accounts) = (read.await?, &self.state().forge.accounts);
        let mut own_addresses = HashSet::new();
        let author = pull.issue.author_id;
        if let Some(user) = accounts.by_id(author, ReadPoint::Linearizable).await? {
            let emails = Vec::from_iter(commits.iter().map(|it| it.email.as_str()));
            let found = accounts
                .by_emails(&Viewer::with_password(user), emails)
                .await?;
            own_addresses.extend(
                found
                    .into_iter()
                    .filter(|it| it.1.id == author)
                    .map(|it| it.0),
            );
        }
        Ok(Squash {
            commits,
            own_addresses,
        })
    }
}

impl Squash {
    /// Returns the commit whose author the squash gets: the first by the author of the pull request,
    /// or the first of all if that user only proposed the work of others.
    pub(crate) fn author(&self) -> Option<&Squashed> {
        let is_own = |it: &&Squashed| self.own_addresses.contains(&it.email.to_lowercase());
        self.commits.iter().find(is_own).or(self.commits.first())
    }

    /// Returns the subject of the commit, if there is only one.
    pub(crate) fn only_subject(&self) -> Option<&str> {
        match self.commits.as_slice() {
            [only] => only.message.lines().next(),
            _ => None,
        }
    }

    /// Returns the custom text or else the messages of the commits, followed by a trailer for each
    /// other author and co-author.
    pub(crate) fn body(&self, title: &str, custom: Option<&str>) -> String {
        let mut has_subject = false;
        let (text, mut added) = match (custom, self.commits.as_slice()) {
            (Some(custom), _) => (custom.to_owned(), Vec::new()),
            (None, [only]) => {
                let (text, credits) = split_credits(&only.message);
                let (subject, rest) = text.split_once('\n').unwrap_or((text.as_str(), ""));
                has_subject = !title.starts_with(subject);
                let kept = if has_subject { text.as_str() } else { rest };
                (kept.trim().to_owned(), credits)
            }
            (None, all) => {
                let (texts, credits): (Vec<_>, Vec<_>) =
                    all.iter().map(|it| split_credits(&it.message)).unzip();
                let items = Vec::from_iter(texts.iter().map(|text| format!("* {text}")));
                (items.join("\n\n"), credits.concat())
            }
        };
        let text: String = text.chars().take(MESSAGE_CHARS).collect();
        let mut seen = HashSet::new();
        added.retain(|line| seen.insert(line.to_lowercase()));
        added.truncate(LISTED_COMMITS);
        added.extend(self.co_authors(&text));
        // A subject such as `fix: typo` only looks like a trailer.
        let body = if has_subject {
            without_subject(&text)
        } else {
            text.as_str()
        };
        let gap = match () {
            () if text.is_empty() || added.is_empty() => "",
            () if trailers::block_lines(body.trim_end()) > 0 => "\n",
            () => "\n\n",
        };
        format!("{}{gap}{}", text.trim_end(), added.join("\n"))
    }

    /// Returns the trailers for the people whom neither the author nor `text` names.
    fn co_authors(&self, text: &str) -> Vec<String> {
        let mut known = self.own_addresses.clone();
        known.extend(self.author().map(|it| it.email.to_lowercase()));
        known.extend(text.lines().filter_map(co_author).map(address));
        let people = self.commits.iter().flat_map(|commit| {
            let named = commit
                .message
                .lines()
                .filter_map(co_author)
                .map(str::to_owned);
            std::iter::once(format!("{} <{}>", commit.name, commit.email)).chain(named)
        });
        let new = people.filter(|person| known.insert(address(person)));
        let new = new.take(LISTED_COMMITS);
        new.map(|person| format!("{CO_AUTHOR}: {person}")).collect()
    }
}

/// Returns the address in `Name <address>`, in lower case.
fn address(person: &str) -> String {
    let address = person.rsplit('<').next().unwrap_or(person);
    address.trim_end_matches('>').to_lowercase()
}

fn without_subject(message: &str) -> &str {
    message.split_once("\n\n").map_or("", |(_, body)| body)
}

/// Divides a message into its text and the trailers that credit people, such as `Signed-off-by`. Both
/// lack the co-authors.
fn split_credits(message: &str) -> (String, Vec<String>) {
    let lines = Vec::from_iter(message.lines());
    let block = lines.len() - trailers::block_lines(without_subject(message));
    let (mut text, mut credits) = (Vec::new(), Vec::new());
    for (index, line) in lines.iter().enumerate() {
        let is_folded = lines
            .get(index + 1)
            .is_some_and(|next| next.starts_with([' ', '\t']));
        let is_credit =
            trailers::parse(line).is_some_and(|(key, _)| key.to_lowercase().ends_with("-by"));
        match () {
            () if co_author(line).is_some() => {}
            () if index >= block && is_credit && !is_folded => credits.push((*line).to_owned()),
            () => text.push(*line),
        }
    }
    (text.join("\n").trim().to_owned(), credits)
}

fn read_commits(
    services: &dyn Services,
    base: ObjectId,
    head: ObjectId,
) -> Result<Vec<Squashed>, ReadError> {
    let mut ids = own_commits(services, base, head, LISTED_COMMITS)?;
    if let Some(landed) = last_landed(services, base, &ids)? {
        let later: HashSet<_> = services
            .compare(&landed, &head)?
            .ahead
            .into_iter()
            .collect();
        ids = own_commits(services, base, head, usize::MAX)?;
        ids.retain(|id| later.contains(id));
        ids.truncate(LISTED_COMMITS);
    }
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('\0', "");
    let mut commits = Vec::new();
    for id in ids {
        commits.extend(read_decoded_commit(services.objects(), &id)?.map(|commit| {
            Squashed {
                id,
                name: text(&commit.author.name),
                email: text(&commit.author.email),
                message: text(&commit.message)
                    .replace("\r\n", "\n")
                    .trim()
                    .to_owned(),
            }
        }));
    }
    Ok(commits)
}

/// Finds the newest of some commits, other than the last, whose changes the base has already. A stacked
/// branch begins with such commits once the branch below it was squashed or rebased.
fn last_landed(
    services: &dyn Services,
    base: ObjectId,
    commits: &[ObjectId],
) -> Result<Option<ObjectId>, ReadError> {
    let (objects, mut changed_in_base) = (services.objects(), HashMap::new());
    let options = DiffOptions {
        renames: false,
        ..DiffOptions::default()
    };
    let changed = |from: ObjectId, to: ObjectId| {
        let (from, to) = (tree(objects, from)?, tree(objects, to)?);
        let changes = match services.diff_trees(Some(&from), Some(&to), &options) {
            // Without paths a commit does not count as landed, so it stays in the message.
            Err(ReadError::TooLarge(_)) => Vec::new(),
            changes => changes?,
        };
        Ok::<HashSet<_>, ReadError>(changes.iter().map(|it| it.path().to_vec()).collect())
    };
    for &commit in commits.iter().rev().skip(1) {
        let Some(&start) = services.merge_bases(&base, &commit)?.first() else {
            continue;
        };
        let in_base = match changed_in_base.entry(start) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(changed(start, base)?),
        };
        // The paths rule out most commits without a merge.
        let paths = changed(start, commit)?;
        if !paths.is_empty()
            && paths.is_subset(in_base)
            && merged_tree(services, base, commit)? == Some(tree(objects, base)?)
        {
            return Ok(Some(commit));
        }
    }
    Ok(None)
}
