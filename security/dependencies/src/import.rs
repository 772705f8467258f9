//! Reading files of OSV records, and writing the records that changed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::io::{self, Read, Seek};
use std::time::Duration;

use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use frontend_core::time::parse_rfc3339;
use platform_db::{Batch, SqlBuilder, Value, sql};
use platform_jobs::JobError;
use runtime::{TaskFailed, Timestamp, run_blocking};
use scan_core::{TextFile, excerpt};
use scan_dependencies::{Record, SharedRating};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};

use crate::Advisories;
use crate::store::base_name;

/// The largest file.
pub(crate) const FILE_BYTES: u64 = 4 << 30;
/// The largest JSON document, alone or in an archive.
const JSON_BYTES: u64 = 64 << 20;
/// The most bytes of rows that one record has, and that one batch writes.
const BATCH_BYTES: usize = 820 << 10;
/// The most rows that one statement writes, and the most records that are read at a time.
const ROWS: usize = 300;
/// The most bad records that are named.
const NAMED_ERRORS: usize = 20;
/// How far a record's time may lie ahead of this server's clock and still date its file.
const CLOCK_SKEW: Duration = Duration::from_secs(24 * 3600);

/// The reason why an import stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ImportError {
    #[error("{0}")]
    Invalid(String),
    #[error(transparent)]
    Db(#[from] DbError),
    #[error("the temporary file failed: {0}")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Task(#[from] TaskFailed),
}

impl ToFailure for ImportError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid(_) => Failure::Invalid,
            Self::Db(error) => error.failure(),
            Self::Io(_) | Self::Task(_) => Failure::Internal,
        }
    }
}

/// The result of reading one file.
#[derive(Clone, Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
#[schema(as = AdvisoryImport)]
pub(crate) struct Outcome {
    /// The records that were added, changed or withdrawn.
    pub(crate) changed: u64,
    /// The records that were known, older than the stored ones, or without a supported ecosystem or a rating.
    pub(crate) unchanged: u64,
    /// The records that were left out because they are invalid.
    pub(crate) invalid: u64,
    /// The first 20 of them, each with its name and the cause.
    pub(crate) invalid_records: Vec<String>,
    /// The ecosystems that the file is about.
    pub(crate) ecosystems: BTreeSet<String>,
    /// The reason why the last sync failed.
    pub(crate) error: Option<String>,
    /// The latest time of change among the records.
    #[serde(skip)]
    pub(crate) modified: String,
    /// The latest of those times that is credible, or zero.
    #[serde(skip)]
    pub(crate) current_at: Timestamp,
}

/// Parses a record's time of change, unless it lies in the future.
fn credible_time(modified: &str, now: Timestamp) -> Option<Timestamp> {
    let (seconds, _) = parse_rfc3339(&format!("{modified}Z"))?;
    let time = Timestamp(u64::try_from(seconds).ok()? * 1000);
    (time <= now.plus(CLOCK_SKEW)).then_some(time.min(now))
}

/// A record in its stored form.
pub(crate) struct Rows {
    pub(crate) id: String,
    modified: String,
    digest: String,
    bytes: usize,
    ecosystems: BTreeSet<String>,
    packages: Vec<Vec<Value>>,
    ratings: Vec<SharedRating>,
}

/// Records, or the names of bad ones with the cause.
type Records = Box<dyn Iterator<Item = Result<Rows, String>> + Send>;

fn to_rows(json: &str) -> Result<Rows, String> {
    let value: serde_json::Value = serde_json::from_str(json).map_err(|it| it.to_string())?;
    let named = |cause: String| match value["id"].as_str() {
        Some(id) => format!("{}: {cause}", excerpt(id, 50)),
        None => cause,
    };
    Record::parse(&value).and_then(rows_of).map_err(named)
}

pub(crate) fn rows_of(record: Record) -> Result<Rows, String> {
    let (mut packages, mut hash, mut bytes) = (Vec::new(), Sha256::new(), 0);
    for (number, it) in (0_u32..).zip(&record.affected) {
        let advisory = serde_json::to_string(&it.advisory).map_err(|it| it.to_string())?;
        let text = [&it.ecosystem, &it.name, &record.id, &advisory, ""].join("\0");
        hash.update(&text);
        bytes += text.len() + 64;
        packages.push(sql!("", it.ecosystem, it.name, record.id, number, advisory).params);
    }
    for it in &record.ratings {
        hash.update(format!("{} {} {}\0", it.id, it.severity, it.is_exact));
        bytes += it.id.len() + record.id.len() + 80;
    }
    bytes += 3 * record.id.len() + 120;
    if bytes > BATCH_BYTES {
        return Err(format!(
            "its packages take more than {} KiB",
            BATCH_BYTES >> 10
        ));
    }
    let ecosystems = record.affected.iter().map(|it| base_name(&it.ecosystem));
    Ok(Rows {
        ecosystems: ecosystems.map(str::to_owned).collect(),
        id: record.id,
        modified: record.modified,
        digest: hex::encode(&hash.finalize()[..8]),
        bytes,
        packages,
        ratings: record.ratings,
    })
}

fn read_text(input: impl Read) -> Result<String, String> {
    let mut bytes = Vec::new();
    if input
        .take(JSON_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(|it| it.to_string())? as u64
        > JSON_BYTES
    {
        return Err(format!(
            "JSON may have at most {} MiB; use a zip file of records",
            JSON_BYTES >> 20
        ));
    }
    let file = TextFile::decode("", &bytes).map_err(|_| "the file is neither zip nor JSON")?;
    Ok(file.text().to_owned())
}

fn numbered(records: impl Iterator<Item: ToString> + Send + 'static) -> Records {
    Box::new((1..).zip(records).map(|(number, json)| {
        to_rows(&json.to_string()).map_err(|cause| format!("record {number}: {cause}"))
    }))
}

/// Opens a zip file of records, one record or a list of them.
fn open(mut file: File) -> Result<Records, String> {
    let mut start = [0; 2];
    let is_zip = file
        .rewind()
        .and_then(|()| file.read_exact(&mut start))
        .is_ok()
        && start == *b"PK";
    file.rewind().map_err(|it| it.to_string())?;
    if !is_zip {
        let text = read_text(file)?;
        let records = match text.trim_start().starts_with('[') {
            true => serde_json::from_str::<Vec<Box<RawValue>>>(&text),
            false => serde_json::from_str(&text).map(|record| vec![record]),
        };
        let records =
            records.map_err(|error| format!("the file is neither zip nor JSON: {error}"))?;
        return Ok(numbered(records.into_iter()));
    }
    let archive = zip::ZipArchive::new(io::BufReader::new(file));
    let mut archive = archive.map_err(|error| format!("the zip file is damaged: {error}"))?;
    Ok(Box::new((0..archive.len()).filter_map(move |index| {
        let name = archive
            .name_for_index(index)?
            .unwrap_or_default()
            .into_owned();
        (name.ends_with(".json") && !name.starts_with("__MACOSX/")).then(|| {
            let text = archive
                .by_index(index)
                .map_err(|it| it.to_string())
                .and_then(read_text);
            text.and_then(|text| to_rows(&text))
                .map_err(|cause| format!("{name}: {cause}"))
        })
    })))
}

impl Advisories {
    /// Stores OSV records as a sync does, and publishes [`AdvisoriesChanged`](crate::AdvisoriesChanged).
    /// It fails if any is invalid, after storing the others.
    #[boxed::future]
    pub async fn import(&self, records: Vec<serde_json::Value>) -> Result<(), JobError> {
        let outcome = self
            .write_records(numbered(records.into_iter()), u64::MAX)
            .await?;
        self.mark_refreshed(&outcome.ecosystems, self.db.now())
            .await?;
        self.announce().await?;
        outcome
            .invalid_records
            .into_iter()
            .next()
            .map_or(Ok(()), |cause| Err(cause.into()))
    }

    /// Stores some records of a source, which do not make an ecosystem current. Call [`Self::announce`] next.
    pub(crate) async fn import_records(
        &self,
        records: Vec<String>,
    ) -> Result<Outcome, ImportError> {
        self.write_records(numbered(records.into_iter()), u64::MAX)
            .await
    }

    /// Creates a file that has no name, and so disappears with the process.
    pub(crate) fn temporary_file(&self) -> Result<tokio::fs::File, ImportError> {
        Ok(tempfile::tempfile_in(&self.findings.state.config.cache_directory)?.into())
    }

    /// Appends to such a file, if the disk has room.
    pub(crate) async fn append(
        &self,
        file: &mut tokio::fs::File,
        bytes: &[u8],
    ) -> Result<(), ImportError> {
        let (disk, length) = (self.findings.state.config.disk.clone(), bytes.len() as u64);
        let make_room = move || disk.make_room(length, platform_resources::Purpose::Write);
        run_blocking(&*self.db.runtime().tasks, "advisories", make_room)
            .await?
            .map_err(|full| ImportError::Invalid(full.to_string()))?;
        Ok(tokio::io::AsyncWriteExt::write_all(file, bytes).await?)
    }

    /// Stores a file's records, and stops early once `limit` have changed. Call
    /// [`Self::mark_refreshed`] next.
    pub(crate) async fn import_file(
        &self,
        mut file: tokio::fs::File,
        limit: u64,
    ) -> Result<Outcome, ImportError> {
        tokio::io::AsyncWriteExt::flush(&mut file).await?;
        let file = file.into_std().await;
        let records = run_blocking(&*self.db.runtime().tasks, "advisories", || open(file)).await?;
        let outcome = self
            .write_records(records.map_err(ImportError::Invalid)?, limit)
            .await?;
        if outcome.changed + outcome.unchanged == 0 {
            let cause = outcome.invalid_records.first().map(|it| format!(" ({it})"));
            let message = format!(
                "the file has no valid OSV record{}",
                cause.unwrap_or_default()
            );
            return Err(ImportError::Invalid(message));
        }
        Ok(outcome)
    }

    async fn write_records(
        &self,
        mut records: Records,
        limit: u64,
    ) -> Result<Outcome, ImportError> {
        let (mut outcome, mut shared) = (Outcome::default(), BTreeSet::new());
        while outcome.changed < limit {
            let read = move || (Vec::from_iter(records.by_ref().take(ROWS)), records);
            let (next, mut newest);
            (next, records) = run_blocking(&*self.db.runtime().tasks, "advisories", read).await?;
            if next.is_empty() {
                if outcome.ecosystems.is_empty() {
                    outcome.ecosystems = shared;
                }
                break;
            }
            newest = BTreeMap::<String, Rows>::new();
            for record in next {
                outcome.unchanged += u64::from(record.is_ok());
                outcome.invalid += u64::from(record.is_err());
                match record {
                    Ok(rows)
                        if newest
                            .get(&rows.id)
                            .is_some_and(|it| it.modified > rows.modified) => {}
                    Ok(rows) => _ = newest.insert(rows.id.clone(), rows),
                    Err(cause) => outcome.invalid_records.push(excerpt(&cause, 300)),
                }
            }
            outcome.invalid_records.truncate(NAMED_ERRORS);
            // PyPI's file has a few records that also name npm packages, but it does not cover npm.
            for Rows {
                ecosystems,
                modified,
                ..
            } in newest.values()
            {
                if *modified > outcome.modified {
                    outcome.modified.clone_from(modified);
                }
                let time = credible_time(modified, self.db.now()).unwrap_or_default();
                outcome.current_at = outcome.current_at.max(time);
                match ecosystems.len() {
                    1 => outcome.ecosystems.extend(ecosystems.iter().cloned()),
                    _ => shared.extend(ecosystems.iter().cloned()),
                }
            }
            let changed = self.write_changed(newest).await?;
            outcome.changed += changed;
            outcome.unchanged -= changed;
        }
        Ok(outcome)
    }

    pub(crate) async fn write_changed(
        &self,
        records: BTreeMap<String, Rows>,
    ) -> Result<u64, DbError> {
        let query = SqlBuilder::new(sql!("SELECT id, modified, digest FROM advisories"))
            .push_in("WHERE id", records.keys())
            .build();
        let stored: Vec<(String, String, String)> = self.db.fetch_all(query).await?;
        let stored: HashMap<_, _> = stored.iter().map(|it| (&it.0, (&it.1, &it.2))).collect();
        let changed = Vec::from_iter(records.values().filter(|it| match stored.get(&it.id) {
            Some((modified, digest)) => it.digest != **digest && it.modified >= **modified,
            None => !it.packages.is_empty() || !it.ratings.is_empty(),
        }));
        let (mut start, mut bytes) = (0, 0);
        for (index, record) in changed.iter().enumerate() {
            bytes += record.bytes;
            if changed
                .get(index + 1)
                .is_none_or(|next| bytes + next.bytes > BATCH_BYTES)
            {
                self.db.execute(replace(&changed[start..=index])).await?;
                (start, bytes) = (index + 1, 0);
            }
        }
        Ok(changed.len() as u64)
    }
}

fn replace(records: &[&Rows]) -> Batch {
    let mut batch = Batch::from(vec![
        sql!(
            "INSERT INTO advisory_revision (id, revision, is_pending) VALUES (1, '', 1) \
             ON CONFLICT (id) DO UPDATE SET is_pending = 1"
        ),
        SqlBuilder::new(sql!("INSERT INTO advisories (id, modified, digest)"))
            .push_values(records.iter().map(|it| [&it.id, &it.modified, &it.digest]))
            .push(sql!("ON CONFLICT (id) DO UPDATE SET modified = excluded.modified, digest = excluded.digest"))
            .build(),
        SqlBuilder::new(sql!("DELETE FROM advisory_packages"))
            .push_in("WHERE advisory_id", records.iter().map(|it| &it.id))
            .build(),
        SqlBuilder::new(sql!("DELETE FROM advisory_ratings"))
            .push_in("WHERE advisory_id", records.iter().map(|it| &it.id))
            .build(),
    ]);
    let mut ratings = Vec::new();
    for record in records {
        ratings.extend(record.ratings.iter().map(|it| (&record.id, it.clone())));
    }
    crate::ratings::insert(&mut batch, &ratings);
    let insert = "INSERT INTO advisory_packages (ecosystem, name, advisory_id, number, advisory)";
    for rows in Vec::from_iter(records.iter().flat_map(|it| &it.packages)).chunks(ROWS) {
        batch.push(
            SqlBuilder::new(sql!(insert))
                .push_values(rows.iter().copied())
                .build(),
        );
    }
    batch
}
