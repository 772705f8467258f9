//! Related pull requests and issues: those with the same files, or with a similar title.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use domain::{Action, Repository, Viewer};
use platform_db::sql;
use review_pulls::{Pull, PullError};
use tracker_core::{Issue, IssueId};

use crate::Suggestions;

/// The most related items.
const RELATED: usize = 5;
/// The number of the latest issues and pull requests whose titles are compared.
const TITLES: u32 = 1000;
/// The least similarity that makes a relation.
const THRESHOLD: f64 = 0.3;
/// Words that say nothing about a title's subject.
const COMMON_WORDS: &[&str] = &[
    "add", "and", "are", "bug", "chore", "doe", "feat", "fix", "fixe", "for", "from", "into",
    "not", "the", "update", "use", "when", "with",
];

/// A pull request or an issue about the same files or subject.
#[derive(Clone, Debug)]
pub struct Related {
    /// The pull request or issue, in the same repository.
    pub issue: Issue,
    /// A short phrase that explains the relation.
    pub reason: String,
}

fn words(title: &str) -> HashSet<String> {
    let words = title
        .split(|it: char| !it.is_alphanumeric())
        .map(str::to_lowercase);
    let words = words.map(|word| word.strip_suffix('s').unwrap_or(&word).to_owned());
    words
        .filter(|word| word.len() > 2 && !COMMON_WORDS.contains(&word.as_str()))
        .collect()
}

/// Returns for each of `others` its weighted share of common elements with `own`, and their number. Elements
/// that many have, such as a changelog, weigh little.
fn similarities<T: Eq + Hash>(own: &HashSet<T>, others: &[HashSet<T>]) -> Vec<(f64, usize)> {
    let mut frequency = HashMap::<&T, f64>::new();
    for element in others.iter().flatten() {
        *frequency.entry(element).or_default() += 1.0;
    }
    let weight = |element: &T| 1.0 / frequency.get(element).copied().unwrap_or(1.0).sqrt();
    let similarity = |other: &HashSet<T>| {
        let (shared, all): (f64, f64) = (
            own.intersection(other).map(weight).sum(),
            own.union(other).map(weight).sum(),
        );
        (
            shared / all.max(f64::MIN_POSITIVE),
            own.intersection(other).count(),
        )
    };
    others.iter().map(similarity).collect()
}

impl Suggestions {
    /// Returns a few related pull requests and issues that the viewer may read, the closest first.
    #[boxed::future]
    pub async fn related(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Vec<Related>, PullError> {
        let (tracker, mut scored) = (&self.pulls.tracker, Vec::new());
        let (_, paths, others) = self.past_pulls(repository, pull).await?;
        let files = Vec::from_iter(
            others
                .iter()
                .map(|other| HashSet::from_iter(&other.paths.0)),
        );
        for (other, (share, count)) in others
            .iter()
            .zip(similarities(&HashSet::from_iter(&paths.0), &files))
        {
            let files = if count == 1 {
                "the same file".to_owned()
            } else {
                format!("{count} of the same files")
            };
            scored.push((share, other.id, format!("changes {files}")));
        }
        let query = "SELECT id, title FROM issues WHERE repository_id = $1 AND id <> $2 ORDER BY number DESC LIMIT $3";
        let titles: Vec<(IssueId, String)> = tracker
            .db
            .fetch_all(sql!(query, repository.key, pull.issue.id, TITLES))
            .await?;
        let sets = Vec::from_iter(titles.iter().map(|(_, title)| words(title)));
        for ((id, _), (share, count)) in titles
            .iter()
            .zip(similarities(&words(&pull.issue.title), &sets))
        {
            scored.extend((count > 1).then(|| (share, *id, "has a similar title".to_owned())));
        }
        let mut seen = HashSet::new();
        scored.sort_by(|one, other| other.0.total_cmp(&one.0));
        scored.retain(|(share, id, _)| *share >= THRESHOLD && seen.insert(*id));
        scored.truncate(4 * RELATED);
        let issues = tracker
            .issues_by_ids(&Vec::from_iter(scored.iter().map(|(_, id, _)| *id)))
            .await?;
        let readable = scored.into_iter().filter_map(|(_, id, reason)| {
            let issue = issues.iter().find(|issue| issue.id == id)?.clone();
            tracker_core::authorize(viewer, repository, issue.kind(), Action::Read).ok()?;
            Some(Related { issue, reason })
        });
        Ok(readable.take(RELATED).collect())
    }
}
