//! Selects the entries of Ubuntu's records that apply to images.

use std::collections::HashMap;

use serde_json::Value;

use crate::ecosystem::normalize;

/// The words that follow `linux-` in the source packages of kernels, unlike in `linux-firmware`.
const KERNEL_FLAVOURS: &str = "allwinner aws azure bluefield dell300x fips gcp gke gkeop hwe ibm intel iot kvm \
    laptop lowlatency lts meta nvidia oem oracle raspi raspi2 realtime riscv signed snapdragon starfive xilinx";

fn is_kernel(name: &str) -> bool {
    let mut words = name.split('-');
    words.next() == Some("linux")
        && words
            .next()
            .is_none_or(|word| KERNEL_FLAVOURS.split(' ').any(|it| it == word))
}

/// Returns the release and package of one of Ubuntu's entries, and its rank among those that share them.
fn classify(entry: &Value) -> Option<((String, &str), [bool; 2])> {
    let package = &entry["package"];
    let ecosystem = package["ecosystem"]
        .as_str()
        .filter(|it| it.starts_with("Ubuntu:"))?;
    let ranges = entry["ranges"].as_array().into_iter().flatten();
    let mut events = ranges.filter_map(|it| it["events"].as_array()).flatten();
    let has_fix = events.any(|it| it["fixed"].is_string());
    let key = (normalize(ecosystem), package["name"].as_str()?);
    Some((key, [has_fix, !ecosystem.starts_with("Ubuntu:Pro:")]))
}

/// Leaves out Ubuntu's kernels, since a container runs on its host's. Where a release has entries both with
/// and without Ubuntu Pro, it keeps the one with a fix, and of two such the one that needs no subscription.
pub(crate) fn relevant_entries(entries: &[Value]) -> Vec<&Value> {
    let mut best = HashMap::new();
    for (key, rank) in entries.iter().filter_map(classify) {
        let known = best.entry(key).or_insert(rank);
        *known = rank.max(*known);
    }
    let relevant = entries.iter().filter(|entry| {
        classify(entry)
            .is_none_or(|(key, [_, is_free])| !is_kernel(key.1) && best[&key][1] == is_free)
    });
    relevant.collect()
}
