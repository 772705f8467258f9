//! `Content-Encoding`: asking for gzip, and undoing it.
//!
//! Some servers compress unasked. Others put the header on a file that is itself in gzip format, such as
//! a `.tar.gz`, which must stay as it is. The name and the first bytes tell the two apart.

use std::io::{self, Read as _, Write};

use bytes::{Buf, Bytes};
use flate2::write::MultiGzDecoder;
use http::{HeaderValue, header};
use platform_outbound::HttpRequest;

use crate::fetch::Read;
use crate::limits::{BLOCK_BYTES, SNIFFED_BYTES};
use crate::transfer::Transfer;
use crate::{Cached, Freshness, UpstreamError};

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The extensions of files in gzip format.
const GZIP: [&str; 5] = ["gz", "tgz", "crate", "rds", "svgz"];

/// The extensions of other archives, which gain nothing by gzip.
const ARCHIVES: [&str; 9] = ["bz2", "xz", "zst", "br", "zip", "jar", "war", "db", "files"];

/// The extensions of further files that are never web pages.
const DATA: [&str; 13] = [
    "pom", "module", "aar", "mod", "info", "nupkg", "whl", "gem", "deb", "rpm", "apk", "exe", "msi",
];

impl Read {
    fn extension(&self) -> &str {
        self.url.path().rsplit_once('.').unwrap_or_default().1
    }

    /// Whether the content is known to be in gzip format.
    fn is_gzip_file(&self) -> bool {
        let is_index = self.extension() != "tar" && !self.url.path().ends_with("/public_key");
        GZIP.contains(&self.extension()) || self.remote.has_gzip_indexes && is_index
    }

    /// Whether a body that begins with `start` is a sign-in or maintenance page in place of the content.
    pub(crate) fn is_stray_page(
        &self,
        content_type: &str,
        start: &[u8],
        cached: Option<&Cached>,
    ) -> bool {
        if !content_type.starts_with("text/html") || self.fetch.accept.contains("html") {
            return false;
        }
        let start =
            String::from_utf8_lossy(&start[..start.len().min(SNIFFED_BYTES)]).to_lowercase();
        let start = start.trim_start_matches('\u{feff}').trim_start();
        let mut extensions = GZIP.iter().chain(&ARCHIVES).chain(&DATA);
        let was_data = cached
            .is_some_and(|it| !it.content_type.is_empty() && !it.content_type.contains("html"));
        (start.starts_with("<!doctype html") || start.starts_with("<html"))
            && (was_data || extensions.any(|it| *it == self.extension()))
    }

    /// Asks for gzip if the content is an uncompressed index. Files keep their length and their ranges.
    pub(crate) fn accept_gzip(&self, request: &mut HttpRequest) {
        if self.fetch.freshness == Freshness::Revalidate
            && !self.is_gzip_file()
            && !ARCHIVES.contains(&self.extension())
        {
            request
                .headers
                .insert(header::ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
        }
    }

    /// Whether a body that begins with `start` was compressed for the transfer.
    fn is_compressed_in_transit(&self, start: &[u8]) -> bool {
        let mut inner = Vec::new();
        // The input is cut short, so an error is normal.
        let _cut = flate2::read::GzDecoder::new(start)
            .take(512)
            .read_to_end(&mut inner);
        let is_tar = inner.get(257..262) == Some(&b"ustar"[..]);
        let is_tarball = is_tar && !matches!(self.extension(), "tar" | "gem");
        inner.starts_with(&GZIP_MAGIC) || !(self.is_gzip_file() || is_tarball)
    }
}

/// A body without its content coding.
pub(crate) struct Decoded<'a, 'b> {
    read: &'a Read,
    transfer: &'b mut Transfer<'a>,
    /// Bytes that have arrived and are not yet decoded or returned.
    pending: Bytes,
    decoder: Option<Box<MultiGzDecoder<Vec<u8>>>>,
    is_finished: bool,
    /// Whether the body is gzip and labelled so, and the choice to decode it or not was a guess.
    pub(crate) is_ambiguous: bool,
    /// The length of the content, if it is known.
    pub(crate) length: Option<u64>,
}

impl<'a, 'b> Decoded<'a, 'b> {
    /// Decides whether to decode. `inverts_guess` is for when a checksum has disproved the guess.
    pub(crate) async fn new(
        read: &'a Read,
        transfer: &'b mut Transfer<'a>,
        inverts_guess: bool,
    ) -> Result<Self, UpstreamError> {
        let coding = transfer.headers.get(header::CONTENT_ENCODING);
        let coding = coding
            .and_then(|it| it.to_str().ok())
            .unwrap_or_default()
            .to_ascii_lowercase();
        if matches!(coding.as_str(), "br" | "zstd" | "deflate")
            && !read.fetch.has_checksum()
            && !matches!(read.extension(), "br" | "zst")
        {
            return Err(read.remote.failed(format!(
                "it sent Content-Encoding: {coding}, which was not asked for"
            )));
        }
        let is_labelled = coding
            .split(',')
            .any(|it| matches!(it.trim(), "gzip" | "x-gzip"));
        let mut start = Vec::new();
        while is_labelled
            && start.len() < SNIFFED_BYTES
            && let Some(chunk) = transfer.next().await?
        {
            start.extend_from_slice(&chunk);
        }
        let is_ambiguous = start.starts_with(&GZIP_MAGIC);
        let decodes = is_ambiguous && read.is_compressed_in_transit(&start) != inverts_guess;
        Ok(Self {
            read,
            length: transfer.length().filter(|_| !decodes),
            transfer,
            pending: start.into(),
            decoder: decodes.then(|| Box::new(MultiGzDecoder::new(Vec::new()))),
            is_finished: false,
            is_ambiguous,
        })
    }

    /// Returns the next piece, which may be empty, or `None` at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, UpstreamError> {
        if self.is_finished {
            return Ok(None);
        }
        if self.pending.is_empty() {
            self.pending = self.transfer.next().await?.unwrap_or_default();
            self.is_finished = self.pending.is_empty();
        }
        let Some(decoder) = &mut self.decoder else {
            return Ok(Some(std::mem::take(&mut self.pending)).filter(|it| !it.is_empty()));
        };
        let decoded = match self.is_finished {
            true => decoder.try_finish(),
            false => decode_block(decoder, &mut self.pending),
        };
        decoded.map_err(|error| {
            self.read
                .remote
                .failed(format!("it sent invalid gzip: {error}"))
        })?;
        Ok(Some(std::mem::take(decoder.get_mut()).into()))
    }
}

/// Decodes until about one block is ready, however well the input is compressed.
fn decode_block(decoder: &mut MultiGzDecoder<Vec<u8>>, input: &mut Bytes) -> io::Result<()> {
    while !input.is_empty() && decoder.get_ref().len() < BLOCK_BYTES {
        match decoder.write(input)? {
            0 => return Err(io::ErrorKind::InvalidData.into()),
            used => input.advance(used),
        }
    }
    Ok(())
}
