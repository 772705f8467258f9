//! Files of an upstream that hold the address of other content.

use crate::limits::MAX_POINTER_BYTES;
use crate::{Context, Error, Fetch, FileSource, Package, ReleaseFile, Result};

impl Context {
    /// Returns the response header `header` of an upstream's file, or else its short body. It is
    /// revalidated like an index, since an address can expire. A local file gives `None`.
    #[boxed::future]
    pub async fn read_pointer(
        &self,
        package: &Package,
        file: &ReleaseFile,
        header: &'static str,
    ) -> Result<Option<String>> {
        let FileSource::Upstream(location) = &file.source else {
            return Ok(None);
        };
        let admitted = self.admit_file(package, file).await?;
        let remote = admitted.remote;
        let fetch = Fetch {
            keeps_removed: admitted.is_kept(),
            header,
            record: admitted.record(registry_upstream::Freshness::Revalidate),
            ..Fetch::index(location)
        };
        let found = Box::pin(self.server.upstreams.fetch(remote, &fetch)).await?;
        let found = found.ok_or_else(|| Error::not_found("the upstream has no such download"))?;
        if found.blob.size > MAX_POINTER_BYTES {
            return Err(remote.failed("its download address is too long").into());
        }
        self.note_file(&admitted, &fetch, found.removed.is_some())
            .await;
        let blobs = &self.registry().state.forge.blobs;
        let bytes = blobs.read_to_bytes(&found.blob, MAX_POINTER_BYTES).await?;
        Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
    }
}
