//! Samples of complexity along the first parents of the default branch.
//!
//! A sample is derived from the nearest one that exists, by parsing only the files that differ. A fork also uses its
//! parent's samples of the commits that it has.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use domain::{DbError, RepositoryKey};
use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::{History, ReadError};
use git_services::{DiffOptions, Services};
use platform_db::{SqlBuilder, sql};
use platform_jobs::JobError;
use scan_core::{TextFile, is_test_path};
use scan_quality::{Thresholds, function_complexities};

use super::Index;
use crate::limits::{
    BYTES_PER_SAMPLE, DAILY_SAMPLE_DAYS, FILES_PER_ROUND, FILES_PER_SAMPLE, MAX_COMMITS, MAX_DAYS,
    READ_TIMEOUT, SOURCE_FILE_BYTES,
};
use crate::period::DAY_SECONDS;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Complete,
    /// Further samples are missing.
    Unfinished,
    /// A sample needs too many files.
    TooLarge,
}

/// The figures of a commit.
#[derive(Clone, Copy)]
struct Sample {
    commit: ObjectId,
    functions: i64,
    complex_functions: i64,
    total: i64,
}

/// Samples by day.
type Samples = BTreeMap<u64, Sample>;

impl Index<'_> {
    async fn samples_of(&self, key: RepositoryKey) -> Result<Samples, DbError> {
        let query = "SELECT day, commit_id, functions, complex_functions, total FROM insight_complexity \
                     WHERE repository_id = $1";
        let rows: Vec<(u64, String, i64, i64, i64)> = self.db.fetch_all(sql!(query, key)).await?;
        Ok(Samples::from_iter(rows.into_iter().filter_map(
            |(day, commit, functions, complex_functions, total)| {
                let commit = commit.parse().ok()?;
                Some((
                    day,
                    Sample {
                        commit,
                        functions,
                        complex_functions,
                        total,
                    },
                ))
            },
        )))
    }

    /// Adds missing samples, the latest first, and removes those that the history no longer has.
    pub(super) async fn update_complexity(&self) -> Result<Outcome, JobError> {
        let (key, today) = (self.repository, self.today);
        let stored = self.samples_of(key).await?;
        let (mut samples, mut outcome) = (Samples::new(), Outcome::Complete);
        if let Some(tip) = self.view.refs().head_id() {
            let mut known = match self.parent {
                Some(parent) => self.samples_of(parent).await?,
                None => Samples::new(),
            };
            known.extend(&stored);
            let work = self.view.run_with_timeout(READ_TIMEOUT, move |services| {
                complete(services, &choose_commits(services, tip, today)?, known)
            });
            (samples, outcome) = work.await?;
        }
        let is_in = |all: &Samples, day: &u64, sample: &Sample| {
            all.get(day).is_some_and(|it| it.commit == sample.commit)
        };
        let obsolete = stored
            .iter()
            .filter(|(day, sample)| !is_in(&samples, day, sample));
        let delete = SqlBuilder::new(sql!(
            "DELETE FROM insight_complexity WHERE repository_id = $1",
            key
        ))
        .push_in("AND day", obsolete.map(|(day, _)| *day))
        .build();
        let insert = "INSERT INTO insight_complexity (repository_id, day, commit_id, functions, complex_functions, total) \
                      VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (repository_id, day) DO NOTHING";
        let mut statements = vec![delete];
        for (day, it) in samples
            .iter()
            .filter(|(day, sample)| !is_in(&stored, day, sample))
        {
            statements.push(sql!(
                insert,
                key,
                day,
                it.commit.to_string(),
                it.functions,
                it.complex_functions,
                it.total
            ));
        }
        self.write(statements).await?;
        Ok(outcome)
    }
}

/// Returns the last commit of each recent day, of each earlier week, and of the time before the longest period.
fn choose_commits(
    services: &dyn Services,
    tip: ObjectId,
    today: u64,
) -> Result<Vec<(u64, ObjectId)>, ReadError> {
    let mut history = History::new(services.objects());
    let (mut chosen, mut next, mut day) = (Vec::<(u64, ObjectId)>::new(), Some(tip), today);
    for _ in 0..MAX_COMMITS {
        let Some(commit) = next else { break };
        let links = history.links(&commit)?;
        // A commit with a wrong date cannot be later than its child.
        day = day.min(u64::try_from(links.time).unwrap_or(0) / DAY_SECONDS);
        let span = if day + DAILY_SAMPLE_DAYS > today {
            1
        } else {
            7
        };
        let is_too_old = day + MAX_DAYS < today;
        if chosen
            .last()
            .is_none_or(|(later, _)| later / span != day / span || is_too_old)
        {
            chosen.push((day, commit));
        }
        next = links.parents.first().copied().filter(|_| !is_too_old);
    }
    Ok(chosen)
}

/// Returns the samples of the chosen commits that are known or that fit into this round.
fn complete(
    services: &dyn Services,
    chosen: &[(u64, ObjectId)],
    mut known: Samples,
) -> Result<(Samples, Outcome), ReadError> {
    known.retain(|_, sample| services.objects().contains(&sample.commit));
    let (mut samples, mut outcome, mut parsed) = (Samples::new(), Outcome::Complete, 0);
    for &(day, commit) in chosen {
        let mut sample = known.values().find(|it| it.commit == commit).copied();
        if sample.is_none() && outcome == Outcome::Complete {
            if parsed >= FILES_PER_ROUND {
                outcome = Outcome::Unfinished;
                continue;
            }
            let nearest = known.iter().min_by_key(|(other, _)| other.abs_diff(day));
            sample = measure(
                services,
                nearest.map(|(_, base)| *base),
                commit,
                &mut parsed,
            )?;
            match sample {
                Some(sample) => _ = known.insert(day, sample),
                None => outcome = Outcome::TooLarge,
            }
        }
        samples.extend(sample.map(|sample| (day, sample)));
    }
    Ok((samples, outcome))
}

/// Measures a commit by its differences from `base`. Returns `None` if that needs too many files.
fn measure(
    services: &dyn Services,
    base: Option<Sample>,
    commit: ObjectId,
    parsed: &mut usize,
) -> Result<Option<Sample>, ReadError> {
    let objects = services.objects();
    let missing = |id| ReadError::Missing { id, referrer: None };
    let tree_of =
        |id: ObjectId| Ok::<_, ReadError>(objects.commit(&id)?.ok_or_else(|| missing(id))?.tree);
    let (before, after) = (
        base.map(|it| tree_of(it.commit)).transpose()?,
        tree_of(commit)?,
    );
    let options = DiffOptions {
        renames: false,
        ..DiffOptions::default()
    };
    let (mut files, mut bytes) = (Vec::new(), 0);
    let changes = match services.diff_trees(before.as_ref(), Some(&after), &options) {
        Err(ReadError::TooLarge(_)) => return Ok(None),
        changes => changes?,
    };
    for change in changes {
        for (sign, side) in [(-1, change.before), (1, change.after)] {
            let Some(side) = side.filter(|side| side.mode.is_file()) else {
                continue;
            };
            let path = decode_lossy(&side.path).into_owned();
            if !scan_quality::applies_to(&path) || is_test_path(&path) {
                continue;
            }
            let size = objects
                .header(&side.id)?
                .ok_or_else(|| missing(side.id))?
                .size;
            if size <= SOURCE_FILE_BYTES {
                bytes += size;
                files.push((sign, path, side.id));
            }
        }
        if files.len() > FILES_PER_SAMPLE || bytes > BYTES_PER_SAMPLE {
            return Ok(None);
        }
    }
    *parsed += files.len();
    let empty = Sample {
        commit,
        functions: 0,
        complex_functions: 0,
        total: 0,
    };
    let mut sample = Sample {
        commit,
        ..base.unwrap_or(empty)
    };
    for (sign, path, id) in files {
        if services.cancel().load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        let file = TextFile::decode(&path, &objects.read(&id)?.ok_or_else(|| missing(id))?.data);
        for complexity in file.iter().flat_map(function_complexities) {
            sample.functions += sign;
            sample.complex_functions +=
                sign * i64::from(complexity > Thresholds::default().complexity_max);
            sample.total += sign * i64::from(complexity);
        }
    }
    Ok(Some(sample))
}
