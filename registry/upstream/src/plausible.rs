//! Telling an index from a notice that an upstream sends with status 200.
//!
//! A reply is refused only if it fails a test that the stored copy passes, and a first reply is discarded only if no
//! package could be read from it. So a document that the type's marks do not describe still works.

use std::sync::Arc;

use platform_db::scope;
use serde::de::IgnoredAny;

use crate::fetch::Read;
use crate::limits::{BUFFERED_BYTES, SNIFFED_BYTES};
use crate::{Cached, Fetch, Freshness, Remote, UpstreamError, Upstreams};

/// The marks of manifests and lists of tags.
pub(crate) const CONTAINER_MARKS: &[&str] = &["\"schemaVersion\"", "\"tags\""];

/// Whether content is compressed or otherwise binary, or else has one of the [marks](crate::Remote::index_marks).
fn is_marked(content: &[u8], marks: &[&str]) -> bool {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    if content.iter().take(SNIFFED_BYTES).any(is_binary) {
        return true;
    }
    let text = String::from_utf8_lossy(content);
    let text = text.trim_start_matches('\u{feff}');
    marks.iter().any(|mark| {
        text.contains(*mark)
            || mark
                .strip_prefix('\n')
                .is_some_and(|it| text.starts_with(it))
    })
}

/// Whether a whole document has a mark, and does not end inside a JSON value.
fn is_plausible(content: &[u8], marks: &[&str]) -> bool {
    let mut values = serde_json::Deserializer::from_slice(content).into_iter::<IgnoredAny>();
    let error = values.find_map(Result::err);
    is_marked(content, marks) && error.is_none_or(|it| !it.is_eof())
}

impl Upstreams {
    /// Returns whether a document that has yielded no package is a notice. If so, the next read asks the upstream again.
    #[boxed::future]
    pub async fn discard_notice(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        entry: &Cached,
    ) -> Result<bool, UpstreamError> {
        let (read, marks) = (Read::new(self, remote, fetch)?, remote.index_marks);
        if !read.is_index() || marks.is_empty() || entry.blob.size > BUFFERED_BYTES {
            return Ok(false);
        }
        let blobs = &self.registry.state.forge.blobs;
        let content = blobs.read_to_bytes(&entry.blob, BUFFERED_BYTES).await?;
        if matches!(content.trim_ascii(), b"" | b"{}" | b"[]") || is_plausible(&content, marks) {
            return Ok(false);
        }
        if !remote.settings.offline && scope::offline_age().is_none() {
            scope::require_exact().await;
            let ids = remote.scope.entry_ids(&read.key);
            self.registry.db.execute(self.remove_entries(&ids)).await?;
            self.recent.remove(&read.id());
        }
        Ok(true)
    }
}

impl Read {
    /// Whether it reads an index. The only one among the files of versions is a Maven snapshot's.
    pub(crate) fn is_index(&self) -> bool {
        self.fetch.freshness == Freshness::Revalidate
            && (self.fetch.record.is_none() || self.url.path().ends_with("-metadata.xml"))
    }

    /// Whether a whole reply is a notice in place of the cached index, or else of an absent one.
    pub(crate) async fn is_notice(
        &self,
        reply: &[u8],
        cached: Option<&Cached>,
    ) -> Result<bool, UpstreamError> {
        let marks = self.remote.index_marks;
        if is_plausible(reply, marks) {
            return Ok(false);
        }
        // Some types have empty indexes.
        let Some(cached) = cached else {
            return Ok(!reply.trim_ascii().is_empty());
        };
        let blobs = &self.upstreams.registry.state.forge.blobs;
        let (mut reader, mut start) = (blobs.read(&cached.blob, 0..BUFFERED_BYTES), Vec::new());
        while let Some(block) = Box::pin(reader.next()).await? {
            start.extend_from_slice(&block);
        }
        Ok(match cached.blob.size > BUFFERED_BYTES {
            true => is_marked(&start, marks),
            false => is_plausible(&start, marks),
        })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn notices_and_cut_documents_are_not_plausible() {
        let is_plausible = |text: &str| super::is_plausible(text.as_bytes(), &["\"dl\"", "\nv1"]);
        for index in [
            "{\"dl\": 1}\n{}\n",
            "v1.0.0",
            "\u{feff}v1.0.0",
            "v0.9.0\nv1.0.0",
            "\x1f\x08",
        ] {
            assert!(is_plausible(index), "{index}");
        }
        for notice in [
            "",
            "{}",
            "{\"dl\": 1}\n{\"dl",
            "Closed, proxy v1",
            "<html>\r\n\t</html>",
        ] {
            assert!(!is_plausible(notice), "{notice}");
        }
    }
}
