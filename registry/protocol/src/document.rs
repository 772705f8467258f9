//! Rendered indexes: caching them, and serving them whole, by range, compressed or as 304.

use std::collections::BTreeMap;
use std::io::Write;

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use frontend_core::request::{part, set_file_policies};
use http::{HeaderMap, HeaderName, HeaderValue, header};
use serde::Serialize;

use crate::limits::GZIP_FROM_BYTES;
use crate::metrics::ByType;
use crate::server::{Fingerprint, Weighed};
use crate::{Context, Error, Package, Result, Site};

/// The files of an index by path. They are rendered and replaced together.
pub type IndexFiles = BTreeMap<String, Document>;

/// A rendered index, or one file of it.
#[derive(Clone, Debug)]
pub struct Document {
    pub(crate) content_type: &'static str,
    pub(crate) body: Bytes,
    pub(crate) is_retained: bool,
    etag: String,
    headers: HeaderMap,
    gzipped: Option<Bytes>,
    /// The size of the content, if `body` is its Zstandard form.
    decompressed_size: Option<u64>,
}

impl Document {
    /// Creates a document.
    pub fn new(content_type: &'static str, body: impl Into<Bytes>) -> Self {
        let (body, etag, headers) = (body.into(), String::new(), HeaderMap::new());
        Self {
            content_type,
            body,
            is_retained: false,
            etag,
            headers,
            gzipped: None,
            decompressed_size: None,
        }
    }

    /// Creates a document of `size` bytes that is kept compressed, and unpacked for each response.
    pub fn from_zstd(content_type: &'static str, compressed: Bytes, size: u64) -> Self {
        Self {
            decompressed_size: Some(size),
            ..Self::new(content_type, compressed)
        }
    }

    /// Creates a document of plain text.
    pub fn text(body: impl Into<Bytes>) -> Self {
        Self::new("text/plain; charset=utf-8", body)
    }

    /// Creates a JSON document.
    pub fn json(value: &impl Serialize) -> Result<Self> {
        Ok(Self::new(
            "application/json",
            serde_json::to_vec(value).map_err(Error::internal)?,
        ))
    }

    /// Sets the media type.
    #[must_use]
    pub fn content_type(self, content_type: &'static str) -> Self {
        Self {
            content_type,
            ..self
        }
    }

    /// Sets the entity tag, without quotes. Such a document is never sent compressed.
    #[must_use]
    pub fn etag(self, etag: String) -> Self {
        Self { etag, ..self }
    }

    /// Adds a response header with a lower-case name, unless the value is invalid in a header.
    #[must_use]
    pub fn header(mut self, name: &'static str, value: &str) -> Self {
        if let Ok(value) = HeaderValue::from_str(value) {
            self.headers.insert(HeaderName::from_static(name), value);
        }
        self
    }

    /// Marks a catalog's file whose path contains its hash. Every frontend still serves it for a
    /// day after the catalog has changed, so a client never sees half of a change.
    #[must_use]
    pub fn retained(self) -> Self {
        Self {
            is_retained: true,
            ..self
        }
    }

    /// Returns the content.
    pub fn body(&self) -> &Bytes {
        &self.body
    }

    /// Computes the entity tag and the compressed form.
    pub(crate) fn prepare(&mut self) {
        if !self.etag.is_empty() {
            return;
        }
        self.etag = hex::encode(&blake3::hash(&self.body).as_bytes()[..16]);
        let is_text = ["text/", "json", "xml", "yaml"]
            .iter()
            .any(|it| self.content_type.contains(it));
        if is_text && self.decompressed_size.is_none() && self.body.len() >= GZIP_FROM_BYTES {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            self.gzipped = encoder
                .write_all(&self.body)
                .and_then(|()| encoder.finish())
                .ok()
                .map(Bytes::from);
        }
    }
}

impl Weighed for Document {
    fn bytes(&self) -> usize {
        self.body.len() + self.gzipped.as_ref().map_or(0, Bytes::len)
    }
}

fn accepts_gzip(value: &str) -> bool {
    value.split(',').any(|coding| {
        let (name, weight) = coding.split_once(";q=").unwrap_or((coding, "1"));
        name.trim().eq_ignore_ascii_case("gzip")
            && weight.trim().parse().is_ok_and(|it: f32| it > 0.0)
    })
}

impl Context {
    /// Responds with an index of a package. `render` runs on another thread, once per state of the
    /// package, address and `variant`, so `variant` must cover everything else that it uses.
    pub async fn document(
        &self,
        package: &Package,
        variant: &str,
        render: impl FnOnce(&Package, &Site) -> Result<Document> + Send + 'static,
    ) -> Result<Response> {
        let key = Fingerprint::of(("document", package.fingerprint, &*self.site, variant));
        let (package, site) = (package.clone(), self.site.clone());
        let compute = async {
            self.count_render();
            self.blocking(move || {
                let mut document = render(&package, &site)?;
                document.prepare();
                Ok(document)
            })
            .await
        };
        self.send(&*self.server.cached(key, compute).await?).await
    }

    /// Responds with a small document that is not worth caching.
    #[boxed::future]
    pub async fn respond(&self, mut document: Document) -> Result<Response> {
        document.prepare();
        self.send(&document).await
    }

    pub(crate) fn count_render(&self) {
        let package_type = self.format.name();
        self.server
            .metrics
            .renders
            .get_or_create(&ByType { package_type })
            .inc();
    }

    #[boxed::future]
    pub(crate) async fn send(&self, document: &Document) -> Result<Response> {
        if let Some(size) = document.decompressed_size {
            return self.send_decompressed(document, &document.etag, size).await;
        }
        let request = &self.parts.headers;
        let wants_gzip = self
            .header(header::ACCEPT_ENCODING)
            .is_some_and(accepts_gzip);
        let gzipped = (document.gzipped.as_ref())
            .filter(|_| wants_gzip && !request.contains_key(header::RANGE));
        let mut headers = document.headers.clone();
        let (body, etag) = match gzipped {
            Some(gzipped) => (gzipped, format!("{}-gzip", document.etag)),
            None => (&document.body, document.etag.clone()),
        };
        let (status, range) = part(request, &etag, body.len() as u64, &mut headers);
        set_file_policies(&mut headers);
        headers.insert(
            header::VARY,
            HeaderValue::from_static("Accept, Accept-Encoding"),
        );
        let Some(range) = range else {
            return Ok((status, headers).into_response());
        };
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static(document.content_type),
        );
        if gzipped.is_some() {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        let response = (
            status,
            headers,
            body.slice(range.start as usize..range.end as usize),
        )
            .into_response();
        // A write already holds a permit.
        Ok(match self.parts.method.is_safe() {
            true => self.admit().await?.hold_until_sent(response),
            false => response,
        })
    }
}
