//! The logs of an attempt as a zip archive in GitHub's layout: `N_JOB.txt` for each job, and
//! `JOB/N_STEP.txt` for each step. It is written while it is sent.

use std::collections::HashSet;
use std::io::{self, Write};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use ci_engine::JobId;
use ci_logs::Logs;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use crate::{Attempt, sections};

/// The UTF-16 units to which `gh` shortens a job's name before it looks for the files.
const NAME_UNITS: usize = 90;

/// The input of the archive's writer.
enum Piece {
    File(String),
    Text(Bytes),
    End,
}

/// The bytes that were written and not sent yet.
#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Buffer {
    fn lock(&self) -> MutexGuard<'_, Vec<u8>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Turns the name of a job or a step into one segment of a path.
fn segment(name: &str) -> String {
    let mut units = 0;
    let characters = name.chars().filter(|c| !matches!(c, '/' | ':' | '\\'));
    let name = String::from_iter(characters.take_while(|c| {
        units += c.len_utf16();
        units <= NAME_UNITS
    }));
    match name.trim() {
        "" | "." | ".." => "_".to_owned(),
        name => name.to_owned(),
    }
}

/// Returns the path, the job and the rows of each file.
fn files(attempt: &Attempt) -> Vec<(String, JobId, Range<u64>)> {
    let (mut files, mut taken) = (Vec::new(), HashSet::new());
    let jobs = attempt.jobs.iter().filter(|job| job.started.is_some());
    for (index, job) in jobs.enumerate() {
        let mut name = segment(&job.name);
        while !taken.insert(name.clone()) {
            name = format!("{name} ({index})");
        }
        files.push((format!("{index}_{name}.txt"), job.id, 0..u64::MAX));
        for (number, section) in (1..).zip(sections(job)) {
            if !section.rows.is_empty() {
                let path = format!("{name}/{number}_{}.txt", segment(section.name));
                files.push((path, job.id, section.rows));
            }
        }
    }
    files
}

pub(crate) fn write(logs: &Logs, attempt: &Attempt) -> BoxStream<'static, io::Result<Vec<u8>>> {
    let (logs, buffer) = (logs.clone(), Buffer::default());
    let pieces = stream::iter(files(attempt)).flat_map(move |(path, job, rows)| {
        let text = logs.download_rows(job, rows).map_ok(Piece::Text);
        stream::iter([Ok(Piece::File(path))]).chain(text)
    });
    // A piece has about a megabyte at most, and the fastest level keeps it from holding up the thread.
    let options = SimpleFileOptions::default()
        .compression_method(CompressionMethod::Deflated)
        .compression_level(Some(1));
    let mut writer = Some(ZipWriter::new_stream(buffer.clone()));
    let pieces = pieces.chain(stream::iter([Ok(Piece::End)]));
    let chunks = pieces.map(move |piece| -> io::Result<Vec<u8>> {
        match (piece.map_err(io::Error::other)?, &mut writer) {
            (Piece::File(path), Some(zip)) => zip.start_file(path, options)?,
            (Piece::Text(text), Some(zip)) => zip.write_all(&text)?,
            (_, writer) => drop(writer.take().map(ZipWriter::finish).transpose()?),
        }
        Ok(std::mem::take(&mut *buffer.lock()))
    });
    chunks.boxed()
}
