//! Divides the budget between the stores.

/// Returns the limit of each store, given its size and whether it is an index.
///
/// Indexes may take three quarters. The caches share the rest: each may grow into unused space or up to an equal
/// part, and the largest shrink first.
pub(super) fn divide(total: u64, stores: &[(u64, bool)]) -> Vec<u64> {
    let indexes: u64 = stores.iter().filter(|it| it.1).map(|it| it.0).sum();
    let mut caches = Vec::from_iter(stores.iter().filter(|it| !it.1).map(|it| it.0));
    caches.sort_unstable();
    let (mut left, mut level) = (total.saturating_sub(indexes), 0);
    for (position, size) in caches.iter().enumerate() {
        level = left / (caches.len() - position) as u64;
        left -= level.min(*size);
    }
    let limit = |&(size, is_index): &(u64, bool)| match is_index {
        true => (total / 4 * 3).saturating_sub(indexes - size),
        false => level,
    };
    stores.iter().map(limit).collect()
}

#[cfg(test)]
mod tests {
    use super::divide;

    #[test]
    fn indexes_come_first_and_the_largest_caches_shrink() {
        let stores = [(20, true), (10, false), (50, false), (70, false)];
        assert_eq!(divide(100, &stores), [75, 35, 35, 35]);
        assert_eq!(divide(200, &stores), [150, 120, 120, 120]);
        assert_eq!(divide(16, &stores), [12, 0, 0, 0]);
    }
}
