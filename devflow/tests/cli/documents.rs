//! The child process that renders documents.

use std::process::{Command, Stdio};

use frontend_documents::limits::MAX_CHILD_MEMORY_BYTES;
use frontend_documents::{ChildProcess, Failure, Renderer, Task};

use crate::support::wait_for;

#[tokio::test]
async fn the_program_renders_documents_under_its_limits() {
    let child = ChildProcess::new(env!("CARGO_BIN_EXE_devflow"), &["render-document"]);
    let render = |task, text: &str| child.render(task, text.into());
    let diagram = render(Task::Diagram, "graph TD\nA[Start]-->B")
        .await
        .unwrap();
    assert!(diagram.contains(">Start<"), "{diagram}");
    let html = render(Task::AsciiDoc, "*bold* {localdate}").await.unwrap();
    assert!(html.contains("<strong>bold</strong>"), "{html}");
    let refusal = Failure::Refused("it is damaged or not a PDF file".to_owned());
    assert_eq!(render(Task::PdfPage(1), "text").await, Err(refusal));
}

#[cfg(target_os = "linux")]
#[test]
fn the_renderer_starts_far_below_its_limit_on_memory() {
    let mut devflow = Command::new(env!("CARGO_BIN_EXE_devflow"));
    devflow.args(["render-document", "diagram"]).env_clear();
    devflow.stdin(Stdio::piped()).stdout(Stdio::null());
    let mut child = devflow.spawn().unwrap();
    let read = |file| std::fs::read_to_string(format!("/proc/{}/{file}", child.id())).unwrap();
    let limit = MAX_CHILD_MEMORY_BYTES.to_string();
    wait_for("the limit", || read("limits").find(&limit));
    let status = read("status");
    child.wait().unwrap();
    let mut words = status.split_whitespace().skip_while(|it| *it != "VmData:");
    let kib: u64 = words.nth(1).unwrap().parse().unwrap();
    assert!(kib << 10 < MAX_CHILD_MEMORY_BYTES / 2, "{kib} KiB");
}
