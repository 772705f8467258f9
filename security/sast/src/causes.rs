//! The causes of a finding that are not on its own line: the reads of request data, or the unpinned actions.

use std::collections::{BTreeSet, HashMap};

use scan_core::{Finding, LineSet, TextFile};

use crate::rules::Hit;
use crate::{find_hits, unpinned};

fn text(file: &TextFile, line: u32) -> String {
    file.line(line).split_whitespace().collect()
}

/// Returns the causes of a finding in a version of its file. They stay the same when lines move.
pub fn causes(finding: &Finding, file: Option<&TextFile>) -> BTreeSet<String> {
    let Some(file) = file else {
        return unpinned::listed_actions(finding);
    };
    let file = TextFile::new(&finding.path, file.text());
    let (_, mut hits) = find_hits(&file).unwrap_or_default();
    hits.retain(|it| {
        Some(it.rule.cwe) == finding.cwe
            && (it.line == finding.line || it.calls.contains(&finding.line))
    });
    let sources = hits.iter().flat_map(|it| &it.sources);
    sources.map(|line| text(&file, *line)).collect()
}

/// The lines of sinks, by their CWE id and the texts of source and sink.
type Flows = HashMap<(u32, [String; 2]), BTreeSet<u32>>;

fn flows(file: &TextFile, hits: &[Hit], excluded: &LineSet) -> Flows {
    let mut flows = Flows::new();
    for hit in hits {
        if hit
            .calls
            .iter()
            .chain([&hit.line])
            .any(|it| excluded.contains(*it))
        {
            continue;
        }
        for source in &hit.sources {
            let key = (hit.rule.cwe, [*source, hit.line].map(|it| text(file, it)));
            flows.entry(key).or_default().insert(hit.line);
        }
    }
    flows
}

/// Returns the sinks outside the `changed` lines that request data reaches which did not in the old file.
pub(crate) fn newly_reached(
    old: &TextFile,
    new: &TextFile,
    hits: &[Hit],
    changed: &LineSet,
) -> Vec<u32> {
    let mut after = flows(new, hits, changed);
    if !after.is_empty() {
        let (_, hits) = find_hits(old).unwrap_or_default();
        let before = flows(old, &hits, &LineSet::default());
        after.retain(|key, sinks| sinks.len() > before.get(key).map_or(0, BTreeSet::len));
    }
    after.into_values().flatten().collect()
}
