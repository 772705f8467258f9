//! The subscribers of events, and the filters that spare them a job.

use std::marker::PhantomData;

use runtime::BoxFuture;

use crate::registry::{Call, erase};
use crate::{Event, JobError};

/// A subscriber with its event type erased. Its handler is that of the job `{event}/{name}`.
pub(crate) struct Subscriber {
    pub(crate) name: &'static str,
    pub(crate) filter: Box<dyn Fn(&str) -> bool + Send + Sync>,
    pub(crate) check: Option<Call<bool>>,
    /// Whether the router calls the handler itself.
    pub(crate) is_inline: bool,
}

impl Subscriber {
    pub(crate) fn new(name: &'static str, is_inline: bool) -> Self {
        Self {
            name,
            filter: Box::new(|_| true),
            check: None,
            is_inline,
        }
    }

    /// Returns whether its check finds work, or it has no check.
    pub(crate) fn has_work(&self, payload: &str) -> BoxFuture<'static, Result<bool, JobError>> {
        match &self.check {
            Some(check) => check(payload),
            None => Box::pin(std::future::ready(Ok(true))),
        }
    }
}

/// Returns the name of the job that delivers an event to one subscriber.
pub(crate) fn job_name(event: &str, subscriber: &str) -> String {
    format!("{event}/{subscriber}")
}

/// The options of a new subscriber.
pub struct Subscription<'a, E, C> {
    subscriber: &'a mut Subscriber,
    context: C,
    event: PhantomData<E>,
}

impl<'a, E: Event, C: Clone + Send + Sync + 'static> Subscription<'a, E, C> {
    pub(crate) fn new(subscriber: &'a mut Subscriber, context: C) -> Self {
        Self {
            subscriber,
            context,
            event: PhantomData,
        }
    }

    /// Delivers only the events that pass a filter.
    pub fn when(self, filter: fn(&E) -> bool) -> Self {
        // The handler reports an invalid payload.
        self.subscriber.filter =
            Box::new(move |payload| serde_json::from_str(payload).map_or(true, |it| filter(&it)));
        self
    }

    /// Skips an event if a quick check finds no work, such as that its repository has no webhook. The check must not
    /// write. The router omits it under load, so the handler cannot rely on it.
    pub fn only_if<F>(self, check: fn(C, E) -> F) -> Self
    where
        F: Future<Output = Result<bool, JobError>> + Send + 'static,
    {
        self.subscriber.check = Some(erase(self.context.clone(), check, |it| it));
        self
    }

    /// Keeps a consumer that can be slow, such as one that reads git objects, out of the router. Its statements
    /// commit with the end of the delivery job.
    pub fn in_job(self) -> Self {
        self.subscriber.is_inline = false;
        self
    }
}

impl<E, C> std::fmt::Debug for Subscription<'_, E, C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.subscriber.name)
    }
}
