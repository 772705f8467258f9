//! Fetches only the records that have changed, by the `modified_id.csv` that OSV keeps beside each archive.
//!
//! The archive is still read once a week, because a record can appear in the list with an earlier time.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use http::StatusCode;
use platform_db::{SqlBuilder, sql};
use platform_jobs::JobError;
use platform_outbound::Url;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::Advisories;
use crate::store::KEYS_PER_QUERY;
use crate::sync::{Source, get};

/// The number of changes from which the archive is cheaper.
const MAX_CHANGES: usize = 2000;
/// The part of the list that is read, which holds more than that many lines.
const LIST_BYTES: usize = 512 << 10;
const PARALLEL_REQUESTS: usize = 8;
const ARCHIVE_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3600);
/// The lengths of `YYYY-MM-DD` and of `YYYY-MM-DDTHH:MM:SS`.
const DATE_BYTES: usize = 10;
const TIME_BYTES: usize = 19;

/// The position of a source in its list of changes. This is a stored format.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Mark {
    /// The latest time of change among the records that were read.
    pub(crate) modified: String,
    /// The time at which the archive was last found current.
    pub(crate) archive_read: Timestamp,
}

/// Returns the time and id of each line from the day of `mark` on, or `None` if the list is unusable or too long.
fn recent_lines<'a>(list: &'a str, mark: &str) -> Option<Vec<(&'a str, &'a str)>> {
    let (day, mut lines) = (mark.get(..DATE_BYTES)?, Vec::new());
    for line in list
        .trim_start_matches('\u{feff}')
        .lines()
        .take(MAX_CHANGES)
    {
        let (time, id) = line
            .split_once(',')
            .filter(|_| line.starts_with(|it: char| it.is_ascii_digit()))?;
        if time < day {
            return Some(lines);
        }
        lines.push((time.get(..TIME_BYTES)?, id.trim()));
    }
    (1..MAX_CHANGES).contains(&lines.len()).then_some(lines)
}

impl Advisories {
    /// Brings a source up to date from its list of changes. Returns false if the archive must be read instead.
    pub(crate) async fn apply_changes(
        &self,
        archive: &Url,
        source: &mut Source,
    ) -> Result<bool, JobError> {
        if !archive.path().ends_with("/all.zip")
            || self.db.now().since(source.mark.archive_read) >= ARCHIVE_INTERVAL
        {
            return Ok(false);
        }
        let list = self
            .read_sibling(archive, "modified_id.csv".to_owned(), LIST_BYTES)
            .await?
            .unwrap_or_default();
        // A list that lacks even the newest known record is outdated.
        let Some(lines) = recent_lines(&list, &source.mark.modified).filter(|it| !it.is_empty())
        else {
            return Ok(false);
        };
        let mut outcome = crate::import::Outcome::default();
        for lines in lines.chunks(KEYS_PER_QUERY) {
            let query = SqlBuilder::new(sql!("SELECT id, modified FROM advisories"))
                .push_in("WHERE id", lines.iter().map(|it| it.1))
                .build();
            let stored = HashMap::<String, String>::from_iter(self.db.fetch_all(query).await?);
            let changed = lines
                .iter()
                .filter(|(time, id)| stored.get(*id).is_none_or(|it| it.as_str() < *time));
            let reads = Vec::from_iter(
                changed.map(|it| self.read_sibling(archive, format!("{}.json", it.1), usize::MAX)),
            );
            let records: Vec<_> = stream::iter(reads)
                .buffer_unordered(PARALLEL_REQUESTS)
                .try_collect()
                .await?;
            let Some(records) = Option::<Vec<String>>::from_iter(records) else {
                return Ok(false);
            };
            let written = self.import_records(records).await?;
            if written.invalid > 0 {
                return Ok(false);
            }
            outcome.changed += written.changed;
            outcome.unchanged += lines.len() as u64 - written.changed;
        }
        lines[0].0.clone_into(&mut source.mark.modified);
        (source.outcome.changed, source.outcome.unchanged) = (outcome.changed, outcome.unchanged);
        self.mark_refreshed(&source.outcome.ecosystems, self.db.now())
            .await?;
        Ok(true)
    }

    /// Reads the start of a file beside an archive. `None` means that the server does not have it.
    async fn read_sibling(
        &self,
        archive: &Url,
        name: String,
        limit: usize,
    ) -> Result<Option<String>, JobError> {
        let mut url = archive.clone();
        url.path_segments_mut()
            .map_err(|()| "the address has no path")?
            .pop()
            .push(&name);
        let (mut response, mut bytes) = (self.send(get(url)).await?, Vec::new());
        if response.status() != StatusCode::OK {
            return Ok(None);
        }
        while bytes.len() < limit
            && let Some(chunk) = response.chunk().await?
        {
            bytes.extend_from_slice(&chunk);
        }
        Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
    }
}
