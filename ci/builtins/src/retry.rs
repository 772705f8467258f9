//! Repeats a job's calls to the server, so that the job outlasts a restart of the server.

use std::time::Duration;

use reqwest::StatusCode;
use tokio::time::Instant;

/// How long a call is repeated while the server is unavailable.
pub const OUTAGE: Duration = Duration::from_secs(5 * 60);

/// How long a call is repeated while another host is unavailable, which an offline site never reaches.
pub const OTHER_HOST_OUTAGE: Duration = Duration::from_secs(5);

const MAX_PAUSE: Duration = Duration::from_secs(8);

/// The words, in lower case, with which git, git-lfs, npm and cargo report a temporary failure.
const TEMPORARY_FAILURES: &str = "could not resolve host:|failed to connect|couldn't connect|could not connect|\
    connection refused|connection reset|timed out|empty reply|transfer closed|failure when receiving|\
    failed sending|rpc failed; curl|early eof|unexpected disconnect|: eof|unexpected eof|tls connect error|\
    non-properly terminated|ssl_error_syscall|returned error: 5|returned error: 429|http 5|server error|\
    got 5|status 5|econnrefused|econnreset|epipe|eai_again|etimedout|code e5";

/// The words of the server for lost content, and those of npm and cargo for a failure of the project's own code.
const PERMANENT_FAILURES: &str =
    "is lost from storage|npm error command failed|failed to verify package tarball";

fn is_permanent(text: &str) -> bool {
    PERMANENT_FAILURES.split('|').any(|it| text.contains(it))
}

/// Returns whether a request that got this status may succeed later.
pub fn is_temporary(status: StatusCode) -> bool {
    status.is_server_error() || matches!(status.as_u16(), 408 | 429)
}

/// Returns how long to repeat a program that failed with this output.
pub(crate) fn patience_for_output(lines: &[String], server_url: &str) -> Duration {
    if lines.iter().any(|it| is_permanent(it)) {
        return Duration::ZERO;
    }
    let server = server_url.to_lowercase();
    let patience = |line: &String| {
        let line = line.to_lowercase();
        let is_other_host =
            line.starts_with("ssh") || (line.contains("://") && !line.contains(&server));
        let is_temporary = TEMPORARY_FAILURES.split('|').any(|it| line.contains(it));
        is_temporary.then_some(if is_other_host {
            OTHER_HOST_OUTAGE
        } else {
            OUTAGE
        })
    };
    lines.iter().filter_map(patience).max().unwrap_or_default()
}

/// The pauses between the attempts of one call.
#[derive(Debug, Default)]
pub struct Backoff {
    first_failure: Option<Instant>,
}

impl Backoff {
    /// Logs the cause and waits before another attempt. Returns `false` at once if the cause is permanent, or
    /// `patience` has passed since the first failure.
    pub async fn wait(&mut self, patience: Duration, cause: &str, log: impl FnOnce(&str)) -> bool {
        let waited = self
            .first_failure
            .get_or_insert_with(Instant::now)
            .elapsed();
        if waited >= patience || is_permanent(cause) {
            return false;
        }
        let pause = MAX_PAUSE.min(Duration::from_secs(waited.as_secs() + 1));
        log(&format!("Trying again in {} s: {cause}", pause.as_secs()));
        tokio::time::sleep(pause).await;
        true
    }
}
