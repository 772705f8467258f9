//! What all executors share: splitting output into lines, and stopping a process in stages.

use std::pin::pin;
use std::time::Duration;

use rustix::process::Signal;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio_util::sync::CancellationToken;

use crate::{Error, Output};

/// The length at which a line is split. A part is up to three bytes shorter, to keep characters whole.
pub const MAX_LINE_BYTES: usize = 256 * 1024;

/// How long output is still collected after a process has ended, for filters such as `tee`.
const LINGER: Duration = Duration::from_millis(250);

/// The signals that stop a process, each with the time that it is given.
const STAGES: [(Signal, Duration); 3] = [
    (Signal::INT, Duration::from_millis(7500)),
    (Signal::TERM, Duration::from_millis(2500)),
    (Signal::KILL, Duration::from_secs(60)),
];

/// Splits bytes into lines at LF, CR and CRLF. Invalid UTF-8 and NUL become U+FFFD.
#[derive(Default)]
pub(crate) struct Lines {
    line: Vec<u8>,
    after_cr: bool,
}

impl Lines {
    pub(crate) async fn write(&mut self, bytes: &[u8], output: &Output) {
        for &byte in bytes {
            let after_cr = std::mem::replace(&mut self.after_cr, byte == b'\r');
            match byte {
                b'\n' if after_cr => {}
                b'\n' | b'\r' => self.send(output).await,
                _ => {
                    // Splits between characters, which have at most three continuation bytes.
                    let is_continuation = byte & 0xc0 == 0x80;
                    if self.line.len() >= MAX_LINE_BYTES - if is_continuation { 0 } else { 3 } {
                        self.send(output).await;
                    }
                    self.line.push(byte);
                }
            }
        }
    }

    /// Sends a last line that has no ending.
    pub(crate) async fn finish(&mut self, output: &Output) {
        if !self.line.is_empty() {
            self.send(output).await;
        }
    }

    async fn send(&mut self, output: &Output) {
        let line = String::from_utf8_lossy(&self.line).replace('\0', "\u{fffd}");
        self.line.clear();
        output.send(line).await.ok();
    }
}

/// Waits for `exit`. After `stop` it sends ever stronger signals, and at last kills what is left.
pub(crate) async fn supervise<F: Future<Output = ()>>(
    exit: impl Future<Output = Result<i32, Error>>,
    signal: impl Fn(Signal) -> F,
    stop: &CancellationToken,
) -> Result<i32, Error> {
    let mut exit = pin!(exit);
    if let Some(code) = stop.run_until_cancelled(&mut exit).await {
        return code;
    }
    for (stage, grace) in STAGES {
        signal(stage).await;
        if let Ok(code) = tokio::time::timeout(grace, &mut exit).await {
            signal(Signal::KILL).await;
            return code;
        }
    }
    Err(Error("the process did not end after SIGKILL".into()))
}

/// Sends the lines of `pipe` until `exit`. What background processes write later is discarded.
pub(crate) async fn forward<T>(
    mut pipe: pipe::Receiver,
    output: &Output,
    exit: impl Future<Output = T>,
) -> T {
    let ended = CancellationToken::new();
    let wait = async {
        let _guard = ended.clone().drop_guard();
        exit.await
    };
    let copy = async {
        let (mut lines, mut buffer) = (Lines::default(), vec![0; 16 * 1024]);
        let mut deadline = pin!(async {
            ended.cancelled().await;
            tokio::time::sleep(LINGER).await;
        });
        loop {
            tokio::select! {
                biased;
                () = &mut deadline => break,
                read = pipe.read(&mut buffer) => match read {
                    Ok(size @ 1..) => lines.write(&buffer[..size], output).await,
                    _ => break,
                },
            }
        }
        // A slow receiver can leave the end of the process's own output in the pipe.
        buffer.resize(rustix::io::ioctl_fionread(&pipe).unwrap_or(0) as usize, 0);
        let size = rustix::io::read(&pipe, &mut buffer[..]).unwrap_or(0);
        lines.write(&buffer[..size], output).await;
        lines.finish(output).await;
        tokio::spawn(async move { tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await });
    };
    tokio::join!(wait, copy).0
}
