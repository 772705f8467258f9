use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use frontend_core::admission::Admission;
use frontend_documents::limits::DEADLINE;
use frontend_documents::{ChildProcess, Documents, Failure, Renderer, Task};
use platform_testkit::manual_clock;
use runtime::Runtime;
use tokio::sync::Notify;

async fn run(script: &str) -> Result<String, Failure> {
    let child = ChildProcess::new("/bin/sh", &["-c", script]);
    child.render(Task::PdfPage(7), b"input\n".to_vec()).await
}

#[tokio::test]
async fn the_child_gets_its_task_and_input_but_no_environment() {
    let output = run("read line; echo $0 $line ${CARGO_MANIFEST_DIR}${HOME}.").await;
    assert_eq!(output.unwrap(), "pdf-page-7 input .\n");
    assert_eq!("pdf-page-7".parse(), Ok(Task::PdfPage(7)));
}

#[tokio::test]
async fn every_end_of_the_child_has_a_reason() {
    for (script, reason) in [
        ("printf 'it is odd'; exit 3", "it is odd"),
        ("echo partial; exit 101", "the renderer failed on it"),
        ("ulimit -c 0; kill -ABRT $$", "the renderer failed on it"),
        ("ulimit -c 0; kill -XCPU $$", "rendering it takes too long"),
        ("exec cat /dev/zero", "the result is too large"),
    ] {
        assert_eq!(run(script).await, Err(Failure::Refused(reason.into())));
    }
    for script in ["kill -TERM $$", "exit 127"] {
        assert!(matches!(run(script).await, Err(Failure::Unavailable(_))));
    }
}

/// Refuses `bad`, is unavailable for `busy`, and never finishes `endless`.
#[derive(Clone, Debug, Default)]
struct Counting(Arc<(AtomicUsize, Notify)>);

#[async_trait]
impl Renderer for Counting {
    async fn render(&self, _: Task, input: Vec<u8>) -> Result<String, Failure> {
        self.0.0.fetch_add(1, Ordering::Relaxed);
        self.0.1.notify_one();
        match &input[..] {
            b"bad" => Err(Failure::Refused(String::new())),
            b"busy" => Err(Failure::Unavailable(String::new())),
            b"endless" => std::future::pending().await,
            _ => Ok(String::new()),
        }
    }
}

#[tokio::test]
async fn results_and_refusals_are_cached_but_outages_are_not() {
    let renderer = Counting::default();
    let documents = Documents::with_workers(
        &Runtime::real(),
        Admission::standalone(2, &Runtime::real()),
        renderer.clone(),
    );
    for (text, calls) in [("good", 1), ("bad", 1), ("busy", 2)] {
        for _ in 0..2 {
            let result = documents.convert(Task::Diagram, text).await;
            assert_eq!(result.is_ok(), text == "good");
        }
        assert_eq!(renderer.0.0.swap(0, Ordering::Relaxed), calls, "{text}");
    }
}

#[tokio::test]
async fn a_task_ends_at_its_deadline() {
    let ((runtime, clock), renderer) = (manual_clock(), Counting::default());
    let documents = Documents::with_workers(
        &runtime,
        Admission::standalone(2, &runtime),
        renderer.clone(),
    );
    let expire = async {
        renderer.0.1.notified().await;
        clock.advance(DEADLINE);
    };
    let (result, ()) = tokio::join!(documents.convert(Task::Diagram, "endless"), expire);
    assert!(matches!(result, Err(Failure::Unavailable(why)) if why.contains("too long")));
}
