//! Folds the unpinned actions of a scan into one finding.

use std::collections::{BTreeSet, HashSet};

use scan_core::Finding;

/// The most actions that the finding names.
const LISTED_ACTIONS: usize = 20;

/// The anchor of a folded finding.
const ANCHOR: &str = "unpinned actions";

/// Returns the actions of a folded finding without their versions. Numbers stand for those that it only counts.
pub(crate) fn listed_actions(finding: &Finding) -> BTreeSet<String> {
    if finding.anchor != ANCHOR {
        return BTreeSet::new();
    }
    let words = finding.description.split(' ');
    let named = words.filter_map(|it| Some(it.split_once('@')?.0.to_lowercase()));
    let rest = finding.description.strip_suffix(" more.");
    let count: Option<u16> = rest.and_then(|it| it.rsplit(' ').next()?.parse().ok());
    named
        .chain((0..count.unwrap_or(0)).map(|it| it.to_string()))
        .collect()
}

/// Replaces the findings of unpinned actions by the first of them, which then lists the actions. Marked ones stay apart.
pub fn fold_unpinned(findings: &mut Vec<Finding>) {
    let mut all = Vec::from_iter(findings.extract_if(.., |it| {
        it.rule == "workflow/unpinned-action" && !it.is_marked
    }));
    all.sort_by(|a, b| (&a.path, a.line).cmp(&(&b.path, b.line)));
    let (count, mut seen) = (all.len(), HashSet::new());
    let mut places = Vec::from_iter(all.iter().filter_map(|it| {
        // The description starts with the action.
        let action = it.description.split(' ').next()?;
        seen.insert(action)
            .then(|| format!("{action} ({}:{})", it.path, it.line))
    }));
    if places.len() > LISTED_ACTIONS {
        let rest = places.split_off(LISTED_ACTIONS).len();
        places.push(format!("and {rest} more"));
    }
    let Some(mut first) = all.into_iter().next() else {
        return;
    };
    if count > 1 {
        first.title = format!("{count} uses of third-party actions are not pinned to a commit");
        first.description = format!(
            "Their owners can move them to other code: {}.",
            places.join(", ")
        );
        first.anchor = ANCHOR.to_owned();
    }
    findings.push(first);
}
