use std::collections::BTreeMap;

/// The maximum number of buffered versions. Dropped versions are read from storage instead.
const CAPACITY: usize = 1024;

/// Buffers the results of pushes through this frontend by repository version, because their
/// responses can arrive in a different order than they were committed.
#[derive(Debug)]
pub(crate) struct ReorderBuffer<T>(BTreeMap<u64, T>);

impl<T> Default for ReorderBuffer<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> ReorderBuffer<T> {
    /// Records the change that produced `version`.
    pub(crate) fn insert(&mut self, version: u64, change: T) {
        if self.0.len() == CAPACITY {
            self.0.pop_first();
        }
        self.0.insert(version, change);
    }

    /// Removes and returns the change that directly follows `version`, if it is buffered. Discards
    /// all earlier changes.
    pub(crate) fn take_next(&mut self, version: u64) -> Option<T> {
        let next = version.checked_add(1)?;
        self.0 = self.0.split_off(&next);
        self.0.remove(&next)
    }
}

#[cfg(test)]
mod tests {
    use super::{CAPACITY, ReorderBuffer};

    #[test]
    fn yields_consecutive_versions_and_stays_bounded() {
        let mut buffer = ReorderBuffer::default();
        for version in [3, 5, 4, 8] {
            buffer.insert(version, version);
        }
        assert_eq!(buffer.take_next(1), None);
        let mut version = 2;
        while let Some(next) = buffer.take_next(version) {
            version = next;
        }
        assert_eq!(version, 5);
        assert_eq!(buffer.take_next(7), Some(8));
        (0..3000).for_each(|version| buffer.insert(version, version));
        assert_eq!(buffer.0.len(), CAPACITY);
    }
}
