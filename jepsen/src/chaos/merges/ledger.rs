//! The record of merge requests, and the rules by which the final state is judged.

use std::collections::{BTreeMap, BTreeSet};

/// The clients' record of one pull request whose opening was acknowledged.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Requests {
    /// Merge requests that succeeded.
    pub(super) acknowledged: usize,
    /// Merge requests with an unknown outcome.
    pub(super) unknown: usize,
    /// Whether a read after an acknowledgement found it unmerged.
    pub(super) was_stale: bool,
}

/// A webhook delivery about the pull request with this number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Delivery {
    Opened(u64),
    Merged(u64),
}

/// The state after the run.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    /// Every pull request by number, with its merge commit if it is marked as merged.
    pub(super) pulls: BTreeMap<u64, Option<String>>,
    /// The first-parent commits of the base branch, each with the pull request that it merges.
    pub(super) commits: Vec<(u64, String)>,
    pub(super) deliveries: BTreeSet<Delivery>,
}

impl Observed {
    /// Returns the merges that were lost, doubled or made up, or whose row and ref disagree.
    pub(super) fn merge_violations(&self, ledger: &BTreeMap<u64, Requests>) -> Vec<String> {
        let landed = self.commits.iter().map(|(number, _)| number);
        let numbers: BTreeSet<_> = landed
            .chain(ledger.keys())
            .chain(self.pulls.keys())
            .collect();
        let violations = numbers.into_iter().filter_map(|number| {
            let requests = ledger.get(number).copied().unwrap_or_default();
            let commits = self.commits.iter().filter(|(other, _)| other == number);
            let commits: Vec<_> = commits.map(|(_, commit)| commit).collect();
            let problem = match self.pulls.get(number) {
                None => "is lost",
                _ if commits.len() > 1 => "is on the base branch twice",
                _ if requests.acknowledged > 1 => "was acknowledged as merged twice",
                _ if requests.was_stale => "was read as open after its merge",
                Some(row) if row.as_ref() != commits.first().copied() => {
                    "disagrees with the branch"
                }
                Some(None) if requests.acknowledged > 0 => "lost its merge",
                Some(Some(_)) if requests.acknowledged + requests.unknown == 0 => {
                    "was merged although every request was refused"
                }
                Some(_) => return None,
            };
            Some(format!("#{number} {problem}"))
        });
        violations.collect()
    }

    /// Returns the events that were not delivered, and the deliveries of what did not happen.
    pub(super) fn delivery_violations(&self) -> Vec<String> {
        let mut expected = BTreeSet::new();
        for (&number, commit) in &self.pulls {
            expected.insert(Delivery::Opened(number));
            expected.extend(commit.as_ref().map(|_| Delivery::Merged(number)));
        }
        let missing = expected.difference(&self.deliveries);
        let extra = self.deliveries.difference(&expected);
        let missing = missing.map(|event| format!("{event:?} was not delivered"));
        let extra = extra.map(|event| format!("{event:?} did not happen"));
        missing.chain(extra).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::Delivery::{Merged, Opened};
    use super::{Observed, Requests};

    #[test]
    fn wrong_merge_histories_are_found() {
        // Acknowledged and unknown requests, the row, the commits on the branch, and the finding.
        let cases = [
            (1, 0, Some(Some("a")), "a", ""),
            (0, 1, Some(Some("a")), "a", ""),
            (0, 1, Some(None), "", ""),
            (0, 0, None, "", "#1 is lost"),
            (1, 0, Some(None), "", "#1 lost its merge"),
            (
                1,
                1,
                Some(Some("a")),
                "ab",
                "#1 is on the base branch twice",
            ),
            (
                2,
                0,
                Some(Some("a")),
                "a",
                "#1 was acknowledged as merged twice",
            ),
            (0, 1, Some(None), "a", "#1 disagrees with the branch"),
            (1, 0, Some(Some("a")), "", "#1 disagrees with the branch"),
            (1, 0, Some(Some("a")), "b", "#1 disagrees with the branch"),
            (
                0,
                0,
                Some(Some("a")),
                "a",
                "#1 was merged although every request was refused",
            ),
        ];
        for (acknowledged, unknown, row, commits, expected) in cases {
            let requests = Requests {
                acknowledged,
                unknown,
                was_stale: false,
            };
            let observed = Observed {
                pulls: row
                    .map(|row| (1, row.map(str::to_owned)))
                    .into_iter()
                    .collect(),
                commits: commits.chars().map(|id| (1, id.to_string())).collect(),
                ..Observed::default()
            };
            let found = observed.merge_violations(&BTreeMap::from([(1, requests)]));
            assert_eq!(found.concat(), expected);
        }
    }

    #[test]
    fn missing_and_invented_deliveries_are_found() {
        let mut observed = Observed {
            pulls: [(1, Some("a".to_owned())), (2, None)].into(),
            deliveries: [Opened(1), Merged(1), Opened(2)].into(),
            ..Observed::default()
        };
        assert!(observed.delivery_violations().is_empty());
        observed.deliveries = [Opened(1), Opened(2), Merged(2)].into();
        let expected = ["Merged(1) was not delivered", "Merged(2) did not happen"];
        assert_eq!(observed.delivery_violations(), expected);
    }
}
