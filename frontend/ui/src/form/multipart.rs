//! Forms with files, which are streamed.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Poll, ready};

use axum::extract::{FromRequest, Request};
use bytes::{Bytes, BytesMut};
use frontend_core::AppState;
use frontend_core::request::{BodyStream, Fault};
use futures_util::{Stream, StreamExt, stream};
use http::{StatusCode, header};
use serde::de::DeserializeOwned;

use crate::error::PageError;
use crate::form::extract::decode;
use crate::form::{TOKEN_FIELD, edit, submission};
use crate::format::{byte_size, encode_query};
use crate::limits::{MULTIPART_BUFFER_BYTES, MULTIPART_PARTS, MULTIPART_TEXT_BYTES};
use crate::visitor::Visitor;

/// Extracts a `multipart/form-data` form whose first field is the right CSRF token.
///
/// Call [`next_file`](Self::next_file) until it returns `None`. Text fields are collected on the
/// way, so those before the first file are known as soon as that file is.
#[derive(Debug)]
pub struct MultipartForm {
    parser: multer::Multipart<'static>,
    /// The part being read, with the limit of its size and the bytes read so far.
    current: Option<(multer::Field<'static>, u64, u64)>,
    parts: usize,
    /// The text fields so far, URL-encoded.
    text: String,
    text_bytes: usize,
    /// The bytes received since the parser last returned something.
    buffered: Arc<AtomicUsize>,
    fault: Fault,
    /// The sender of a page's form and the size of its body, until the submission is recorded.
    sender: Option<(Box<Visitor>, String)>,
    /// The sender of an edit form and whether it has files, until its fields are merged.
    editor: Option<(Box<Visitor>, bool)>,
}

/// A file that is being uploaded.
#[derive(Debug)]
pub struct Upload<'a> {
    /// The name of the form's field.
    pub field: String,
    /// The file's name as the client gave it.
    pub file_name: String,
    form: &'a mut MultipartForm,
}

impl FromRequest<Arc<AppState>> for MultipartForm {
    type Rejection = PageError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, PageError> {
        let visitor = Visitor::of(request.extensions())?.clone();
        let size = request.headers().get(header::CONTENT_LENGTH);
        let size = size.and_then(|size| size.to_str().ok());
        let size = size.unwrap_or_default().to_owned();
        let mut form = Self::without_csrf_check(request, state)?;
        let mut token = String::new();
        if let Some(part) = form.next_part().await?
            && part.name() == Some(TOKEN_FIELD)
        {
            token = form.read_text(part).await?;
        }
        visitor.check_csrf_token(&token)?;
        form.sender = Some((Box::new(visitor), size));
        Ok(form)
    }
}

impl MultipartForm {
    /// Starts reading a form of the REST API, whose requests carry no session cookie.
    pub fn without_csrf_check(request: Request, state: &AppState) -> Result<Self, PageError> {
        let (parts, body) = request.into_parts();
        let content_type = parts.headers.get(header::CONTENT_TYPE);
        let content_type = content_type.and_then(|value| value.to_str().ok());
        let boundary = multer::parse_boundary(content_type.unwrap_or_default());
        let boundary = boundary.map_err(|error| malformed(&error))?;
        let body = BodyStream::new(body, state.runtime.clone());
        let (fault, buffered) = (body.fault(), Arc::<AtomicUsize>::default());
        Ok(Self {
            parser: multer::Multipart::new(bounded(body, Arc::clone(&buffered)), boundary),
            current: None,
            parts: 0,
            text: String::new(),
            text_bytes: 0,
            buffered,
            fault,
            sender: None,
            editor: None,
        })
    }

    /// Returns the next file, whose content may have `limit` bytes. Empty file choosers are skipped.
    #[boxed::future]
    pub async fn next_file(&mut self, limit: u64) -> Result<Option<Upload<'_>>, PageError> {
        while let Some(part) = self.next_part().await? {
            let field = part.name().unwrap_or_default().to_owned();
            let Some(file_name) = part.file_name().map(str::to_owned) else {
                let value = self.read_text(part).await?;
                let pair = format!("&{}={}", encode_query(&field), encode_query(&value));
                self.text.push_str(&pair);
                continue;
            };
            self.current = Some((part, limit, 0));
            if !file_name.is_empty() {
                self.claim(&file_name).await?;
                return Ok(Some(Upload {
                    field,
                    file_name,
                    form: self,
                }));
            }
        }
        self.claim("").await?;
        if let Some((visitor, has_files)) = self.editor.take() {
            edit::lock(&visitor).await?;
            self.text = edit::apply(&visitor, self.text.as_bytes(), has_files).await?;
        }
        Ok(None)
    }

    /// Records the submission, known by its size and all that precedes its first file's content.
    async fn claim(&mut self, file_name: &str) -> Result<(), PageError> {
        let Some((visitor, size)) = self.sender.take() else {
            return Ok(());
        };
        let fields = format!("{}&{size}={}", self.text, encode_query(file_name));
        submission::claim(&visitor, fields.as_bytes()).await?;
        if visitor.context.editing.receive(self.text.as_bytes())? {
            self.editor = Some((visitor, !file_name.is_empty()));
        }
        Ok(())
    }

    /// Decodes the text fields that were read so far, like [`CsrfForm`](super::CsrfForm).
    pub fn fields<T: DeserializeOwned>(&self) -> Result<T, PageError> {
        decode(self.text.as_bytes())
    }

    async fn next_part(&mut self) -> Result<Option<multer::Field<'static>>, PageError> {
        while self.next_chunk().await?.is_some() {}
        self.parts += 1;
        if self.parts > MULTIPART_PARTS {
            let message = format!("A form has at most {MULTIPART_PARTS} fields and files.");
            return Err(PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        let part = self.parser.next_field().await;
        self.checked(part)
    }

    async fn next_chunk(&mut self) -> Result<Option<Bytes>, PageError> {
        let Some((mut part, limit, read)) = self.current.take() else {
            return Ok(None);
        };
        let chunk = part.chunk().await;
        let Some(chunk) = self.checked(chunk)? else {
            return Ok(None);
        };
        let read = read + chunk.len() as u64;
        if read > limit {
            let name = part.file_name().or(part.name()).unwrap_or_default();
            let message = format!("“{name}” is over the limit of {}.", byte_size(limit));
            return Err(PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        self.current = Some((part, limit, read));
        Ok(Some(chunk))
    }

    async fn read_rest(&mut self) -> Result<Bytes, PageError> {
        let mut whole = BytesMut::new();
        while let Some(chunk) = self.next_chunk().await? {
            whole.extend_from_slice(&chunk);
        }
        Ok(whole.freeze())
    }

    async fn read_text(&mut self, part: multer::Field<'static>) -> Result<String, PageError> {
        self.text_bytes += part.name().map_or(0, str::len);
        let (limit, used) = (MULTIPART_TEXT_BYTES as u64, self.text_bytes as u64);
        self.current = Some((part, limit, used));
        let bytes = self.read_rest().await?;
        self.text_bytes += bytes.len();
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Records that the parser made progress, and converts its error.
    fn checked<T>(&self, result: multer::Result<T>) -> Result<T, PageError> {
        self.buffered.store(0, Ordering::Relaxed);
        result.map_err(|error| {
            self.fault
                .get()
                .map_or_else(|| malformed(&error), Into::into)
        })
    }
}

impl Upload<'_> {
    /// Returns the next piece of the content, or `None` at its end.
    // Not boxed: called for every chunk.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, PageError> {
        self.form.next_chunk().await
    }

    /// Reads the whole content into memory.
    #[boxed::future]
    pub async fn bytes(self) -> Result<Bytes, PageError> {
        self.form.read_rest().await
    }
}

/// Bounds the parser's memory. It would otherwise buffer all data that is ready, and any amount
/// while it looks for a boundary or the end of a header.
fn bounded(
    mut body: BodyStream,
    buffered: Arc<AtomicUsize>,
) -> impl Stream<Item = io::Result<Bytes>> + Send {
    let mut must_yield = false;
    stream::poll_fn(move |context| {
        if std::mem::take(&mut must_yield) {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let piece = ready!(body.poll_next_unpin(context));
        if let Some(Ok(bytes)) = &piece {
            must_yield = true;
            if buffered.fetch_add(bytes.len(), Ordering::Relaxed) > MULTIPART_BUFFER_BYTES {
                return Poll::Ready(Some(Err(io::Error::other("a part has no valid header"))));
            }
        }
        Poll::Ready(piece)
    })
}

fn malformed(error: &multer::Error) -> PageError {
    let message = format!("The upload is malformed: {error}.");
    PageError::new(StatusCode::BAD_REQUEST, message)
}
