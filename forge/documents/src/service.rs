//! The queue and the cache in front of the renderer.

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use frontend_content::{SizedCache, Weight, sized_cache};
use frontend_core::AppState;
use frontend_core::admission::Admission;
use http::request::Parts;
use platform_resources::Work;
use runtime::{BoxFuture, Runtime};

use crate::limits::{CACHE_BYTES, DEADLINE, MAX_RUNNING_TASKS, QUEUE_TIMEOUT};
use crate::{Failure, Renderer, Task};

/// Reads a document. It is awaited only if the result is not cached, and only at the task's turn.
pub type Load<'a> = BoxFuture<'a, Result<Vec<u8>, Failure>>;

/// Renders documents. As an extractor it is taken from the request's extensions; where it is missing,
/// the formats that need a [`Renderer`] are unavailable.
#[derive(Clone)]
pub struct Documents {
    pub(crate) runtime: Runtime,
    queue: Option<Arc<Queue>>,
}

struct Queue {
    renderer: Box<dyn Renderer>,
    workers: Admission,
    results: SizedCache<(Task, String), Outcome>,
}

/// A result, or the reason for a refusal.
struct Outcome(Result<Arc<str>, String>);

impl Weight for Outcome {
    fn weight(&self) -> usize {
        self.0.as_ref().map_or_else(String::len, |text| text.len())
    }
}

impl fmt::Debug for Documents {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Documents").finish_non_exhaustive()
    }
}

impl Documents {
    /// Creates the service with an empty cache.
    pub fn new(state: &AppState, renderer: impl Renderer + 'static) -> Self {
        let workers = state.workers(
            "render",
            state.scheduler.cores().clamp(2, MAX_RUNNING_TASKS),
        );
        Self::with_workers(&state.runtime, workers, renderer)
    }

    /// Like [`new`](Self::new), without a frontend.
    pub fn with_workers(
        runtime: &Runtime,
        workers: Admission,
        renderer: impl Renderer + 'static,
    ) -> Self {
        let queue = Queue {
            renderer: Box::new(renderer),
            workers: workers.with_timeout(QUEUE_TIMEOUT),
            results: sized_cache(CACHE_BYTES),
        };
        Self {
            runtime: runtime.clone(),
            queue: Some(Arc::new(queue)),
        }
    }

    /// Carries out a task on a text. The result is cached by the text's hash.
    #[boxed::future]
    pub async fn convert(&self, task: Task, text: &str) -> Result<Arc<str>, Failure> {
        let key = blake3::hash(text.as_bytes()).to_string();
        let load: Load<'_> = Box::pin(async move { Ok(text.as_bytes().to_vec()) });
        self.run(task, key, load).await
    }

    /// Carries out a task. `key` must be a hash of the content, which the viewer may read.
    pub(crate) async fn run(
        &self,
        task: Task,
        key: String,
        load: Load<'_>,
    ) -> Result<Arc<str>, Failure> {
        let missing = || Failure::unavailable("this server has no renderer for it");
        let queue = self.queue.as_ref().ok_or_else(missing)?;
        let clock = &self.runtime.clock;
        let render = async {
            let permit = queue.workers.enter_step().await;
            let _permit =
                permit.map_err(|_| Failure::unavailable("the server is busy; try again later"))?;
            let (input, started) = (load.await?, clock.monotonic());
            let result = tokio::select! {
                biased;
                () = clock.sleep(DEADLINE) => {
                    Err(Failure::unavailable("rendering it took too long; try again later"))
                }
                result = queue.renderer.render(task, input) => result,
            };
            if let Some(work) = Work::current() {
                work.charge(clock.monotonic().saturating_sub(started));
            }
            match result {
                Ok(output) => Ok(Arc::new(Outcome(Ok(output.into())))),
                Err(Failure::Refused(reason)) => Ok(Arc::new(Outcome(Err(reason)))),
                Err(unavailable) => Err(unavailable),
            }
        };
        let key = (task, key);
        let outcome = queue.results.get_or_insert_async(&key, render).await?;
        outcome.0.clone().map_err(Failure::Refused)
    }
}

impl FromRequestParts<Arc<AppState>> for Documents {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Infallible> {
        let given = parts.extensions.get::<Self>().cloned();
        Ok(given.unwrap_or_else(|| Self {
            runtime: state.runtime.clone(),
            queue: None,
        }))
    }
}
