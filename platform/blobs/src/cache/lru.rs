//! A least-recently-used map bounded by the total weight of its entries.

use std::hash::Hash;

use hashlink::LinkedHashMap;

#[derive(Debug)]
pub(crate) struct WeightedLru<K: Hash + Eq, V> {
    entries: LinkedHashMap<K, (V, u64)>,
    weight: u64,
    capacity: u64,
}

impl<K: Hash + Eq, V> WeightedLru<K, V> {
    pub(crate) fn new(capacity: u64) -> Self {
        Self {
            entries: LinkedHashMap::new(),
            weight: 0,
            capacity,
        }
    }

    pub(crate) fn weight(&self) -> u64 {
        self.weight
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.entries.keys()
    }

    /// Returns the entry and marks it as the most recently used.
    pub(crate) fn get(&mut self, key: &K) -> Option<&V> {
        self.entries.to_back(key).map(|(value, _)| &*value)
    }

    /// Adds or replaces an entry. Returns the evicted keys, which include `key` if the entry
    /// alone exceeds the capacity.
    pub(crate) fn insert(&mut self, key: K, value: V, weight: u64) -> Vec<K> {
        self.remove(&key);
        self.entries.insert(key, (value, weight));
        self.weight += weight;
        self.set_capacity(self.capacity)
    }

    /// Changes the capacity, and returns the evicted keys.
    pub(crate) fn set_capacity(&mut self, capacity: u64) -> Vec<K> {
        self.capacity = capacity;
        let mut evicted = Vec::new();
        while self.weight > self.capacity
            && let Some((key, (_, weight))) = self.entries.pop_front()
        {
            self.weight -= weight;
            evicted.push(key);
        }
        evicted
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let (value, weight) = self.entries.remove(key)?;
        self.weight -= weight;
        Some(value)
    }
}
