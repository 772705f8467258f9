//! The life of a child process: one task, under limits.

use std::io::{self, Read, Write};
use std::process::ExitCode;

use frontend_documents::limits::MAX_CHILD_MEMORY_BYTES;
use frontend_documents::{REFUSED_STATUS, Task};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Limits this process for good, and converts its standard input to its standard output.
pub fn run_as_child(task: Task) -> ExitCode {
    run(task).unwrap_or(ExitCode::FAILURE)
}

fn run(task: Task) -> io::Result<ExitCode> {
    // The first limit on CPU time sends the signal by which the parent knows the cause.
    limit(Resource::Cpu, task.cpu_seconds(), task.cpu_seconds() + 1)?;
    limit(
        Resource::Data,
        MAX_CHILD_MEMORY_BYTES,
        MAX_CHILD_MEMORY_BYTES,
    )?;
    limit(Resource::Core, 0, 0)?;
    // Pages go first. If the system refuses, the document is rendered all the same.
    let _ = rustix::process::nice(5);
    // Without new descriptors, no file or socket can be opened.
    limit(Resource::Nofile, 0, 0)?;
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input)?;
    let (output, status) = match crate::render(task, input) {
        Ok(output) => (output, ExitCode::SUCCESS),
        Err(reason) => (reason, ExitCode::from(REFUSED_STATUS)),
    };
    let mut stdout = io::stdout().lock();
    stdout.write_all(output.as_bytes())?;
    stdout.flush()?;
    Ok(status)
}

/// Lowers a limit, unless it is lower already.
fn limit(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
    let allowed = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    let lowered = Rlimit {
        current: Some(soft.min(allowed)),
        maximum: Some(hard.min(allowed)),
    };
    Ok(setrlimit(resource, lowered)?)
}
