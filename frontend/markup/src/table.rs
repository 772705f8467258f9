//! CSV and TSV files as tables.

use csv::{ReaderBuilder, StringRecord};
use maud::{Markup, html};

use crate::limits::MAX_TABLE_CELLS;

/// The reason why a file is not shown as a table.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// The table exceeds [`MAX_TABLE_CELLS`].
    #[error("the table has more than {MAX_TABLE_CELLS} cells")]
    TooLarge,
    /// The text cannot be parsed.
    #[error("the table is malformed: {0}")]
    Malformed(#[from] csv::Error),
}

/// Returns whether a file's name is that of a CSV or TSV file.
pub fn is_table(path: &str) -> bool {
    let path = path.to_ascii_lowercase();
    path.ends_with(".csv") || path.ends_with(".tsv")
}

/// Renders a file as a table whose first row is the header. Short rows are padded.
pub fn render(path: &str, text: &str) -> Result<Markup, TableError> {
    let is_tsv = path.to_ascii_lowercase().ends_with(".tsv");
    // Spreadsheet programs name the delimiter in a first line such as `sep=;`.
    let (text, delimiter) = match text.split_once('\n') {
        Some((first, rest)) if first.trim_end().len() == 5 && first.starts_with("sep=") => {
            (rest, first.as_bytes()[4])
        }
        _ if is_tsv => (text, b'\t'),
        _ => (text, guess_delimiter(text)),
    };
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .quoting(!is_tsv)
        .from_reader(text.as_bytes());
    let (mut rows, mut columns) = (Vec::<StringRecord>::new(), 0);
    for row in reader.records() {
        let row = row?;
        columns = columns.max(row.len());
        rows.push(row);
        if rows.len() * columns > MAX_TABLE_CELLS {
            return Err(TableError::TooLarge);
        }
    }
    Ok(html! {
        div.data-table tabindex="0" role="group" aria-label="Table" {
            table {
                @for (index, row) in rows.iter().enumerate() {
                    tr {
                        td.line-number { (index + 1) }
                        @for column in 0..columns {
                            @let cell = row.get(column).unwrap_or_default();
                            @if index == 0 && !cell.is_empty() { th scope="col" { (cell) } }
                            @else { td { (cell) } }
                        }
                    }
                }
            }
        }
    })
}

/// Returns the most frequent delimiter outside quotes in the first line; a comma wins a tie.
fn guess_delimiter(text: &str) -> u8 {
    let first = text.lines().next().unwrap_or_default();
    let count = |delimiter: &u8| {
        let unquoted = first.split('"').step_by(2).flat_map(str::bytes);
        unquoted.filter(|byte| byte == delimiter).count()
    };
    let candidates = *b"|\t;,";
    candidates.into_iter().max_by_key(count).unwrap_or(b',')
}
