//! Positions in a file's unified diff, by which GitHub's clients name lines.
//!
//! The row below the first hunk header has position 1, and later hunk headers count as rows.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use domain::Repository;
use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{FileChange, Hunk, LineKind, LineOptions, Services};
use review_pulls::Pull;

use crate::error::{Result, ReviewError};
use crate::span::changed_files;
use crate::{Position, Reviews, Side, Span, Target};

/// The old and the new line number of a row. A hunk header has neither.
type Row = [Option<u32>; 2];

fn rows_of(hunks: &[Hunk]) -> Vec<Row> {
    let mut rows = Vec::new();
    for hunk in hunks {
        rows.push([None, None]);
        let (mut old, mut new) = (hunk.before.start, hunk.after.start);
        for line in &hunk.lines {
            let (is_old, is_new) = (line.kind != LineKind::Added, line.kind != LineKind::Removed);
            old += u32::from(is_old);
            new += u32::from(is_new);
            rows.push([is_old.then_some(old), is_new.then_some(new)]);
            if !line.text.ends_with(b"\n") {
                // The row "No newline at end of file".
                rows.push([None, None]);
            }
        }
    }
    rows
}

/// Converts between lines and positions, and compares each pair of trees and files once.
pub(crate) struct DiffPositions<'a> {
    services: &'a dyn Services,
    files: HashMap<Span, Vec<FileChange>>,
    rows: HashMap<(Span, String), Vec<Row>>,
}

impl<'a> DiffPositions<'a> {
    pub(crate) fn new(services: &'a dyn Services) -> Self {
        Self {
            services,
            files: HashMap::new(),
            rows: HashMap::new(),
        }
    }

    fn rows(&mut self, span: Span, path: &str) -> Result<&[Row], ReadError> {
        let entry = match self.rows.entry((span, path.to_owned())) {
            Entry::Occupied(entry) => return Ok(entry.into_mut()),
            Entry::Vacant(entry) => entry,
        };
        let files = match self.files.entry(span) {
            Entry::Occupied(files) => files.into_mut(),
            Entry::Vacant(files) => files.insert(changed_files(self.services, span)?),
        };
        let rows = match files.iter().find(|it| decode_path(it.path()) == path) {
            Some(change) => rows_of(
                &self
                    .services
                    .diff_file(change, &LineOptions::default())?
                    .hunks,
            ),
            None => Vec::new(),
        };
        Ok(entry.insert(rows))
    }

    /// Returns the position of a line, unless the diff does not show it or its commits were pruned.
    pub(crate) fn of_line(
        &mut self,
        span: Span,
        path: &str,
        side: Side,
        line: u32,
    ) -> Result<Option<usize>, ReadError> {
        let column = usize::from(side == Side::New);
        match self.rows(span, path) {
            Err(ReadError::Missing { .. }) => Ok(None),
            rows => Ok(rows?.iter().position(|row| row[column] == Some(line))),
        }
    }
}

impl Reviews {
    /// Returns the line for each path and position in the diff up to `commit`, by default the head.
    #[boxed::future]
    pub async fn targets_at(
        &self,
        repository: &Repository,
        pull: &Pull,
        commit: Option<ObjectId>,
        positions: Vec<(String, u32)>,
    ) -> Result<Vec<Target>> {
        if positions.is_empty() {
            return Ok(Vec::new());
        }
        let span = self.span_at(repository, pull, commit).await?;
        let found = self.read_git(repository, move |services| {
            let (mut diffs, mut targets) = (DiffPositions::new(services), Vec::new());
            for (path, position) in positions {
                let (side, line) = match diffs.rows(span, &path)?.get(position as usize) {
                    Some([_, Some(line)]) => (Side::New, *line),
                    Some([Some(line), None]) => (Side::Old, *line),
                    _ => {
                        let rule =
                            format!("the diff of {path:?} has no line at position {position}");
                        return Ok(Err(ReviewError::invalid("position", rule)));
                    }
                };
                targets.push(Target::Lines(
                    side,
                    Position {
                        path,
                        start_line: line,
                        end_line: line,
                    },
                ));
            }
            Ok(Ok(targets))
        });
        found.await?
    }
}
