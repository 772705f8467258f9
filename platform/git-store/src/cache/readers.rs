//! Limits the memory in readers, which keep the objects that they rebuilt last.

use std::sync::Arc;

use storage_node_api::RepositoryId;

use super::Entry;
use crate::limits::REPOSITORIES_WITH_READERS;

/// The repositories that may have readers, with the least recently used first.
#[derive(Debug, Default)]
pub(super) struct RecentRepositories(Vec<RepositoryId>);

impl RecentRepositories {
    /// Marks `id` as just used, and frees the readers of idle repositories beyond the limit. `open`
    /// returns the cache's own reference to an entry.
    pub(super) fn record_use<'a>(
        &mut self,
        id: RepositoryId,
        open: impl Fn(RepositoryId) -> Option<&'a Arc<Entry>>,
    ) {
        self.0.retain(|other| *other != id);
        self.0.push(id);
        let mut older = self.0.len().saturating_sub(REPOSITORIES_WITH_READERS);
        self.0.retain(|&other| {
            if older == 0 {
                return true;
            }
            older -= 1;
            match open(other) {
                // A running request would create readers again, so they are freed after it ends.
                Some(entry) if Arc::strong_count(entry) > 1 => true,
                Some(entry) => {
                    entry.release_readers();
                    false
                }
                None => false,
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use git_id::{HashKind, ObjectId};
    use git_pack::Objects;
    use storage_node_api::RepositoryId;

    use super::{Entry, REPOSITORIES_WITH_READERS, RecentRepositories};
    use crate::cache::CachedArtefacts;
    use crate::cache::entry::OpenPacks;

    /// Returns an open repository that has one idle reader.
    fn read_repository(number: u8) -> (Arc<Entry>, Objects) {
        let objects = Objects::empty(HashKind::Sha1);
        objects.header(&ObjectId::null(HashKind::Sha1)).unwrap();
        let entry = Entry::new(RepositoryId([number; 16]), HashKind::Sha1);
        entry.publish(Some(&OpenPacks {
            version: 1,
            objects: objects.clone(),
            downloads: Vec::new(),
            artefacts: CachedArtefacts::default(),
        }));
        (Arc::new(entry), objects)
    }

    #[test]
    fn only_recent_and_busy_repositories_keep_readers() {
        let all = Vec::from_iter((0..100).map(read_repository));
        let mut recent = RecentRepositories::default();
        let mut open = |number| {
            recent.record_use(RepositoryId([number; 16]), |id| {
                all.iter().map(|it| &it.0).find(|entry| entry.id == id)
            });
        };
        let with_readers = || Vec::from_iter((0..100).filter(|&at| all[at].1.idle_readers() > 0));
        let request = Arc::clone(&all[1].0);
        for number in 0..100 {
            open(number);
            open(0);
        }
        let newest = 101 - REPOSITORIES_WITH_READERS..100;
        let expected = Vec::from_iter([0, 1].into_iter().chain(newest.clone()));
        assert_eq!(with_readers(), expected);

        drop(request);
        open(0);
        assert_eq!(
            with_readers(),
            Vec::from_iter([0].into_iter().chain(newest))
        );
    }
}
