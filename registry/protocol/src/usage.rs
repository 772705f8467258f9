//! Recording the local versions that clients rely on, for retention.

use crate::{Context, FileSource, Release, ReleaseFile};

impl Context {
    /// Records the use of a version whose metadata is requested. Serving one of its files does so too.
    pub fn note_use(&self, release: &Release) {
        if let Some(file) = release.files.first() {
            self.note_file_use(file);
        }
    }

    pub(crate) fn note_file_use(&self, file: &ReleaseFile) {
        if let FileSource::Stored(_, package, version) = file.source {
            self.registry().note_use(package, version);
        }
    }
}
