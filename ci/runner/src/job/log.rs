//! The events of a job. All text passes through the masks here.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use ci_protocol::extension::{
    Annotation, MAX_ANNOTATION_BYTES, MAX_ANNOTATIONS, MAX_SUMMARY_BYTES, Severity,
};
use ci_protocol::runner::TaskResult;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::masks::Masks;
use super::{Event, lock};

/// The number of waiting events at which reading the output of processes pauses.
const QUEUE_EVENTS: usize = 64;

/// The number of waiting events at which lines are dropped. Only writers that cannot wait reach it.
const MAX_QUEUE_EVENTS: usize = 200_000;

/// The part of a line of output that is read. The rest is dropped.
const MAX_OUTPUT_LINE_BYTES: usize = 1 << 20;

/// The longest line of the log.
const MAX_LINE_BYTES: usize = 60 << 10;

/// The longest name of a step, and the longest title and path of an annotation.
const MAX_NAME_BYTES: usize = 255;

/// A writer of a job's events.
#[derive(Clone, Default)]
pub(super) struct Log {
    shared: Arc<Shared>,
    /// The start of each line of a step that runs beside others.
    prefix: String,
}

#[derive(Default)]
struct Shared {
    queue: watch::Sender<Vec<Event>>,
    masks: Mutex<Masks>,
    annotations: AtomicUsize,
    is_debug: AtomicBool,
    /// Cancelled when nobody reads the queue any more.
    closed: CancellationToken,
}

impl Log {
    /// Passes the events on until `job` has ended.
    pub(super) async fn forward<T>(
        &self,
        events: &mpsc::Sender<Event>,
        job: impl Future<Output = T>,
    ) -> T {
        let _close_on_drop = self.shared.closed.drop_guard_ref();
        let mut job = pin!(job);
        let mut changes = self.shared.queue.subscribe();
        loop {
            let outcome = tokio::select! {
                outcome = &mut job => Some(outcome),
                () = async { drop(changes.wait_for(|queue| !queue.is_empty()).await) } => None,
            };
            for event in self.shared.queue.send_replace(Vec::new()) {
                drop(events.send(event).await);
            }
            if let Some(outcome) = outcome {
                return outcome;
            }
        }
    }

    /// Waits until the reader of the events has caught up.
    pub(super) async fn ready(&self) {
        if self.shared.queue.borrow().len() >= QUEUE_EVENTS {
            let mut changes = self.shared.queue.subscribe();
            let drained = async { drop(changes.wait_for(|q| q.len() < QUEUE_EVENTS).await) };
            self.shared.closed.run_until_cancelled(drained).await;
        }
    }

    /// Calls an executor and gives each line of its output to `on_line`, no faster than the log is read.
    /// The parts of a long line are joined, so that no secret is split.
    pub(super) async fn read<F: Future>(
        &self,
        call: impl FnOnce(ci_executors::Output) -> F,
        mut on_line: impl FnMut(&str),
    ) -> F::Output {
        let (output, mut parts) = mpsc::channel::<String>(QUEUE_EVENTS);
        let ended = CancellationToken::new();
        let produce = async {
            let _end_on_drop = ended.drop_guard_ref();
            call(output).await
        };
        let consume = async {
            let mut line = String::new();
            loop {
                self.ready().await;
                let part = match ended.run_until_cancelled(parts.recv()).await {
                    Some(part) => part,
                    None => {
                        parts.close();
                        parts.try_recv().ok()
                    }
                };
                let Some(part) = part else { break };
                if line.len() < MAX_OUTPUT_LINE_BYTES {
                    line.push_str(&part);
                }
                // A part ends early rather than inside a character.
                if part.len() + 3 < ci_executors::MAX_LINE_BYTES {
                    on_line(&std::mem::take(&mut line));
                }
            }
            if !line.is_empty() {
                on_line(&line);
            }
        };
        tokio::join!(produce, consume).0
    }

    /// Returns a writer for a step that runs beside others.
    pub(super) fn beside(&self, name: &str) -> Self {
        let prefix = format!("{}[{}] ", self.prefix, self.name(name));
        Self {
            shared: self.shared.clone(),
            prefix,
        }
    }

    /// Hides a value from now on.
    pub(super) fn mask(&self, secret: &str) {
        lock(&self.shared.masks).add(secret);
    }

    /// Hides all text from now on, for a secret that cannot be added to the masks.
    pub(super) fn mask_everything(&self, cause: &str) {
        self.error(&format!("The rest of the log is hidden: {cause}"));
        lock(&self.shared.masks).hides_everything = true;
    }

    /// Returns whether a text contains a secret.
    pub(super) fn has_secret(&self, text: &str) -> bool {
        lock(&self.shared.masks).hide(text) != text
    }

    /// Makes [`Self::debug`] write.
    pub(super) fn enable_debug(&self) {
        self.shared.is_debug.store(true, Ordering::Relaxed);
    }

    /// Writes one or more plain lines.
    pub(super) fn line(&self, text: &str) {
        self.write("", text);
    }

    /// Writes a command that is about to run.
    pub(super) fn command(&self, text: &str) {
        self.write("##[command]", text);
    }

    /// Writes if debug logging is on.
    pub(super) fn debug(&self, text: &str) {
        if self.shared.is_debug.load(Ordering::Relaxed) {
            self.write("##[debug]", text);
        }
    }

    /// Starts a fold, unless it would take in the lines of other steps.
    pub(super) fn group(&self, title: &str) {
        let marker = if self.prefix.is_empty() {
            "##[group]"
        } else {
            ""
        };
        self.write(marker, title.lines().next().unwrap_or_default());
    }

    /// Ends a fold.
    pub(super) fn end_group(&self) {
        if self.prefix.is_empty() {
            self.write("##[endgroup]", "");
        }
    }

    /// Writes an error, which is also an annotation.
    pub(super) fn error(&self, message: &str) {
        self.report(Severity::Error, message);
    }

    /// Writes a warning, which is also an annotation.
    pub(super) fn warn(&self, message: &str) {
        self.report(Severity::Warning, message);
    }

    fn report(&self, level: Severity, message: &str) {
        let annotation = Annotation {
            level,
            message: message.into(),
            ..Annotation::default()
        };
        self.annotate(annotation, message);
    }

    /// Adds an annotation, and writes `text` with its severity.
    pub(super) fn annotate(&self, annotation: Annotation, text: &str) {
        let marker = match annotation.level {
            Severity::Notice => "##[notice]",
            Severity::Warning => "##[warning]",
            Severity::Error => "##[error]",
        };
        self.write(marker, text);
        if self.shared.annotations.fetch_add(1, Ordering::Relaxed) < MAX_ANNOTATIONS {
            self.send(Event::Annotation(Annotation {
                title: self.name(&annotation.title),
                path: self.name(&annotation.path),
                message: shorten(&self.hide(&annotation.message), MAX_ANNOTATION_BYTES),
                ..annotation
            }));
        }
    }

    /// Adds the summary of a step.
    pub(super) fn summary(&self, markdown: &str) {
        self.send(Event::Summary(shorten(
            &self.hide(markdown),
            MAX_SUMMARY_BYTES,
        )));
    }

    /// Reports the start of a step of the job.
    pub(super) fn step_started(&self, index: usize, name: &str) {
        self.send(Event::StepStarted(index, self.name(name)));
    }

    /// Reports the end of a step of the job.
    pub(super) fn step_finished(&self, index: usize, result: TaskResult) {
        self.send(Event::StepFinished(index, result));
    }

    fn write(&self, marker: &str, text: &str) {
        if self.shared.queue.borrow().len() >= MAX_QUEUE_EVENTS {
            return;
        }
        let text = self.hide(text);
        for line in text.trim_end_matches('\n').split('\n') {
            let line = shorten(line.trim_end_matches('\r'), MAX_LINE_BYTES);
            self.send(Event::Log(format!("{marker}{}{line}", self.prefix)));
        }
    }

    fn name(&self, text: &str) -> String {
        shorten(
            self.hide(text).trim().lines().next().unwrap_or_default(),
            MAX_NAME_BYTES,
        )
    }

    fn hide(&self, text: &str) -> String {
        lock(&self.shared.masks)
            .hide(text)
            .replace('\0', "\u{fffd}")
    }

    fn send(&self, event: Event) {
        if !self.shared.closed.is_cancelled() {
            self.shared.queue.send_modify(|queue| queue.push(event));
        }
    }
}

/// Cuts a text to at most `limit` bytes, and marks the cut.
fn shorten(text: &str, limit: usize) -> String {
    const MARK: &str = " [truncated]";
    if text.len() <= limit {
        return text.to_owned();
    }
    text[..text.floor_char_boundary(limit - MARK.len())].to_owned() + MARK
}
