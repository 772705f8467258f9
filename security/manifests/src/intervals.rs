//! Advisories as intervals of versions, which is how package managers read them.

use std::ops::Bound::{self, Excluded, Included, Unbounded};

use crate::Advisory;
use crate::ecosystem::{self, Order};
use crate::matching::{Event, Range};

/// The lower and the upper bound of affected versions.
pub type Interval = (Bound<String>, Bound<String>);

impl Range {
    /// Returns the intervals in ascending order. Limits are ignored, which can only widen them.
    fn intervals(&self, order: Order) -> Vec<Interval> {
        let order = match self.kind.as_str() {
            "SEMVER" => ecosystem::semantic,
            _ => order,
        };
        let (mut start, mut sorted) = (None, Vec::<(&String, &Event)>::new());
        for event in &self.events {
            match event {
                Event::Introduced(at) if at == "0" => start = Some(Unbounded),
                // Invalid versions have no total order, on which `sort_by` may panic.
                Event::Introduced(at) | Event::Fixed(at) | Event::LastAffected(at) => {
                    let position = sorted.partition_point(|it| order(it.0, at).is_le());
                    sorted.insert(position, (at, event));
                }
                Event::Limit(_) => {}
            }
        }
        let mut intervals = Vec::new();
        for (at, event) in sorted {
            let at = at.clone();
            match event {
                Event::Introduced(_) => start = start.or(Some(Included(at))),
                Event::Fixed(_) => intervals.extend(start.take().zip(Some(Excluded(at)))),
                _ => intervals.extend(start.take().zip(Some(Included(at)))),
            }
        }
        intervals.extend(start.zip(Some(Unbounded)));
        intervals
    }
}

impl Advisory {
    /// Returns the record's id, followed by its aliases.
    pub fn ids(&self) -> &[String] {
        &self.ids
    }

    /// Returns one line about it, which may be empty.
    pub fn summary(&self) -> &str {
        &self.summary
    }

    /// Returns the affected versions of its package.
    pub fn intervals(&self, ecosystem: &str) -> Vec<Interval> {
        let order = ecosystem::order(ecosystem).unwrap_or(ecosystem::semantic);
        let exact = |it: &String| (Included(it.clone()), Included(it.clone()));
        let ranges = self.ranges.iter().flat_map(|it| it.intervals(order));
        ranges.chain(self.versions.iter().map(exact)).collect()
    }
}
