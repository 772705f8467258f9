use std::collections::BTreeMap;

/// Versions that wait for an earlier one; more are read from the storage.
const WAITING: usize = 1024;

/// What pushes through this frontend led to, by the version that each made: their answers may come in
/// another order than they took effect.
#[derive(Debug)]
pub(crate) struct InOrder<T>(BTreeMap<u64, T>);

impl<T> Default for InOrder<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> InOrder<T> {
    /// Takes down what led to that version.
    pub(crate) fn put(&mut self, version: u64, what: T) {
        if self.0.len() == WAITING {
            self.0.pop_first();
        }
        self.0.insert(version, what);
    }

    /// Takes what led on from that version, if it was a push through this frontend. What led to
    /// earlier ones is forgotten.
    pub(crate) fn after(&mut self, version: u64) -> Option<T> {
        let next = version.checked_add(1)?;
        self.0 = self.0.split_off(&next);
        self.0.remove(&next)
    }
}

#[cfg(test)]
mod tests {
    use super::{InOrder, WAITING};

    #[test]
    fn versions_come_one_after_the_other() {
        let mut steps = InOrder::default();
        for version in [3, 5, 4, 8] {
            steps.put(version, version);
        }
        assert_eq!(steps.after(1), None);
        let mut version = 2;
        while let Some(next) = steps.after(version) {
            version = next;
        }
        assert_eq!(version, 5);
        assert_eq!(steps.after(7), Some(8));
        (0..3000).for_each(|version| steps.put(version, version));
        assert_eq!(steps.0.len(), WAITING);
    }
}
