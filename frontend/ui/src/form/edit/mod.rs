//! Makes an edit form save only what its user changed.
//!
//! The form carries a snapshot of the values that it showed. On submission, the extractor locks the
//! form, renders its page again to get the stored values, and gives the handler those with the
//! user's edits applied. If both sides changed a value, the handler does not run. Its writes commit only
//! if the rows that the page has read are unchanged; otherwise the request starts again. A submission
//! without a snapshot reaches the handler unchanged.

mod conflict;
mod controls;
mod merge;
mod reload;
mod snapshot;

use std::sync::{Mutex, MutexGuard, PoisonError};

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use frontend_core::auth::Session;
use http::request::Parts;
use http::{Method, StatusCode};
use maud::{Markup, html};
use platform_db::ReadSet;

use self::controls::Control;
use self::reload::{Origin, reload};
use self::snapshot::Snapshot;
use crate::components::{Button, Heading};
use crate::error::PageError;
use crate::form::submission;
use crate::layout::Page;
use crate::limits::SNAPSHOT_BYTES;
use crate::visitor::Visitor;

/// The name of the field that holds the snapshot.
pub const SNAPSHOT_FIELD: &str = "_rendered";

const REFUSAL_TITLE: &str = "Your changes were not saved";

/// The attempts at a submission whose rows keep changing.
const ATTEMPTS: usize = 6;

/// The settings of an edit form.
#[derive(Clone, Debug, Default)]
pub(super) struct Options {
    /// The page that shows the stored values, or `None` if the form edits nothing.
    pub(super) page: Option<String>,
    pub(super) subject: String,
    pub(super) linked: &'static [&'static str],
    pub(super) snapshot: Option<String>,
    pub(super) is_saved: bool,
}

/// Identifies a form, however its address is encoded.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FormId {
    path: String,
    subject: String,
}

impl FormId {
    fn new(action: &str, subject: &str) -> Self {
        Self {
            path: canonical_path(action),
            subject: subject.to_owned(),
        }
    }
}

fn canonical_path(address: &str) -> String {
    let path = address.split(['?', '#']).next().unwrap_or_default();
    let escaped = path
        .replace('+', "%2B")
        .replace('&', "%26")
        .replace('=', "%3D");
    let decoded = form_urlencoded::parse(escaped.as_bytes());
    decoded.map(|(text, _)| text.to_lowercase()).collect()
}

/// A form that was rendered with the stored values.
#[derive(Debug)]
struct StoredForm {
    html: String,
    /// The part of `html` that has the controls.
    content: String,
    controls: Vec<Control>,
    linked: &'static [&'static str],
    snapshot: String,
}

/// The edit form state of a request.
#[derive(Debug)]
pub(crate) struct Editing {
    origin: Option<Origin>,
    reads: ReadSet,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The form that a reload looks for, and its rendering.
    wanted: Option<FormId>,
    found: Option<StoredForm>,
    /// The form that the request submits, and the snapshot that the handler's input is based on.
    submitted: Option<FormId>,
    snapshot: Option<String>,
    unedited: Vec<String>,
    lock: Option<String>,
    /// The body with which the request starts again.
    restart: Option<Bytes>,
    refusal: Option<Markup>,
    /// The refusal for the case that the handler's rows change and the request cannot start again.
    refilled: Option<Markup>,
}

impl Editing {
    pub(crate) fn of(request: &Request) -> Self {
        let is_post = request.method() == Method::POST;
        let submitted = is_post.then(|| FormId::new(request.uri().path(), ""));
        Self {
            origin: is_post.then(|| Origin::of(request)),
            reads: ReadSet::default(),
            state: Mutex::new(State {
                submitted,
                ..State::default()
            }),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_locked(&self) -> bool {
        self.state().lock.is_some()
    }

    /// Renders a form, with a snapshot if it is an edit form. `frame` adds the element around its content.
    pub(super) fn render(
        &self,
        action: &str,
        options: &Options,
        content: Markup,
        frame: &dyn Fn(Markup) -> Markup,
    ) -> Markup {
        let Some(page) = &options.page else {
            return frame(content);
        };
        let (id, controls) = (
            Some(FormId::new(action, &options.subject)),
            controls::read(&content.0),
        );
        let own = Snapshot::encode(page, &options.subject, &controls);
        let mut state = self.state();
        // A refused or previewed form shows unsaved input, which must still count as edited.
        let snapshot = match state.submitted == id && !options.is_saved {
            true => state.snapshot.as_ref(),
            false => Some(options.snapshot.as_ref().unwrap_or(&own)),
        };
        let form = frame(html! {
            @if let Some(snapshot) = snapshot { input type="hidden" name=(SNAPSHOT_FIELD) value=(snapshot); }
            (content)
        });
        if state.wanted == id {
            state.found = Some(StoredForm {
                html: form.0.clone(),
                content: content.0,
                controls,
                linked: options.linked,
                snapshot: own,
            });
        }
        form
    }

    /// Records the snapshot among URL-encoded fields, and returns whether there is one.
    pub(super) fn receive(&self, fields: &[u8]) -> Result<bool, PageError> {
        let Some((_, text)) = form_urlencoded::parse(fields).find(|pair| pair.0 == SNAPSHOT_FIELD)
        else {
            return Ok(false);
        };
        let bounded = Some(&*text).filter(|text| text.len() <= SNAPSHOT_BYTES);
        let snapshot = bounded.and_then(Snapshot::decode).ok_or_else(malformed)?;
        let mut state = self.state();
        state.submitted.as_mut().ok_or_else(malformed)?.subject = snapshot.subject;
        state.snapshot = Some(text.into_owned());
        Ok(true)
    }

    fn received(&self) -> Result<Snapshot, PageError> {
        self.state()
            .snapshot
            .as_deref()
            .and_then(Snapshot::decode)
            .ok_or_else(malformed)
    }

    /// Returns whether a value differs from the one that the edit form showed. Secrets have no digests, and never do.
    pub(super) fn has_edited(&self, name: &str, value: &str) -> bool {
        self.received().is_ok_and(|it| it.is_edited(name, value))
    }

    /// Returns a rejection that makes [`run`] start the request again.
    pub(super) fn restart(&self, body: Bytes) -> PageError {
        self.state().restart = Some(body);
        not_saved()
    }
}

impl Visitor {
    /// Returns a submitted value, unless the user left its field in an edit form unedited.
    pub fn if_edited<T>(&self, field: &str, value: T) -> Option<T> {
        let state = self.context.editing.state();
        state
            .unedited
            .iter()
            .all(|name| name != field)
            .then_some(value)
    }

    /// Returns the snapshot of the submitted edit form, for [`Form::based_on`](super::Form::based_on).
    pub fn form_snapshot(&self) -> Option<String> {
        self.context.editing.state().snapshot.clone()
    }
}

fn malformed() -> PageError {
    let message =
        "The form's record of its original values is invalid. Reload the page and try again.";
    PageError::new(StatusCode::BAD_REQUEST, message)
}

fn not_saved() -> PageError {
    PageError::new(StatusCode::CONFLICT, "The form was not saved.")
}

/// Waits until no other request, on any frontend, saves the submitted form.
#[boxed::future]
pub(super) async fn lock(visitor: &Visitor) -> Result<(), PageError> {
    let editing = &visitor.context.editing;
    let Snapshot { page, subject, .. } = editing.received()?;
    if visitor.user().is_none() {
        return Err(malformed());
    }
    let name = format!(
        "edit {} {} {subject}",
        canonical_path(visitor.path()),
        canonical_path(&page)
    );
    let key = blake3::hash(name.as_bytes()).to_string();
    submission::lock(visitor, &key).await?;
    editing.state().lock = Some(key);
    Ok(())
}

/// Returns the stored values with the edits among these URL-encoded fields applied.
#[boxed::future]
pub(super) async fn apply(
    visitor: &Visitor,
    fields: &[u8],
    has_files: bool,
) -> Result<String, PageError> {
    let editing = &visitor.context.editing;
    let snapshot = editing.received()?;
    let mut pairs = Vec::from_iter(form_urlencoded::parse(fields).into_owned());
    editing.reads.set_recording(true);
    let form = reload(visitor, &snapshot).await;
    editing.reads.set_recording(false);
    let form = form.inspect_err(|error| {
        let edits = conflict::unsaved(&error.message, &snapshot, &pairs);
        editing.state().refusal =
            Some(html! { div.medium { (Heading::page(REFUSAL_TITLE)) (edits) } });
    })?;
    let merged = merge::merge(&snapshot, &pairs, &form.controls, form.linked);
    let mut state = editing.state();
    let leave = Button::link("Discard my changes", snapshot.page.clone());
    state.refilled = Some(html! {
        div.medium { (Heading::page(REFUSAL_TITLE).action(leave)) (conflict::render(&form, &merged, has_files)) }
    });
    if !merged.conflicts.is_empty() {
        state.refusal = state.refilled.take();
        return Err(not_saved());
    }
    pairs.retain(|(name, value)| {
        // A field that the form no longer has is left to the handler only if it was edited.
        let is_merged = merged.fields.iter().any(|it| it.0 == *name);
        name != SNAPSHOT_FIELD && !is_merged && !snapshot.contains(name, value)
    });
    for (name, values) in merged.fields {
        pairs.extend(values.into_iter().map(|value| (name.clone(), value)));
    }
    state.snapshot = Some(form.snapshot);
    state.unedited = merged.unedited;
    Ok(form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish())
}

async fn run_locked(visitor: &Visitor, mut parts: Parts, body: Bytes, next: Next) -> Response {
    visitor.context.editing.reads.set_recording(true);
    // The save that held the lock may have changed the account itself.
    let peer = frontend_core::request::Peer::of(&parts.extensions);
    let viewer = match Session::of(visitor.state(), &parts.headers, peer).await {
        Ok(session) => session.viewer,
        Err(error) => return PageError::from(error).into_response(),
    };
    parts.extensions.insert(viewer.clone());
    parts.extensions.insert(Visitor {
        viewer,
        ..visitor.clone()
    });
    next.run(Request::from_parts(parts, Body::from(body))).await
}

/// Runs a page's handler. For an edit form, it also releases the lock and shows a conflict.
#[boxed::future]
pub(crate) async fn run(visitor: &Visitor, request: Request, next: Next) -> Response {
    let editing = &visitor.context.editing;
    if editing.origin.is_none() {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let first = next.clone().run(Request::from_parts(parts.clone(), body));
    let mut response = editing.reads.enter(Box::pin(first)).await;
    let restart = editing.state().restart.take();
    if let Some(body) = restart {
        let received = visitor.form_snapshot();
        for _ in 0..ATTEMPTS {
            editing.state().snapshot.clone_from(&received);
            editing.state().refusal = None;
            let attempt = run_locked(visitor, parts.clone(), body.clone(), next.clone());
            response = editing.reads.enter(Box::pin(attempt)).await;
            if !editing.reads.is_outdated() {
                break;
            }
        }
    }
    if editing.reads.is_outdated() {
        let mut state = editing.state();
        state.refusal = state.refusal.take().or(state.refilled.take());
        response = not_saved().into_response();
    }
    let lock = editing.state().lock.take();
    if let Some(key) = lock {
        submission::unlock(visitor, &key).await;
    }
    let Some(content) = editing.state().refusal.take() else {
        return response;
    };
    let page = Page {
        title: REFUSAL_TITLE,
        content,
    };
    (response.status(), page.render_error(visitor)).into_response()
}
