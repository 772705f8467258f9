//! The report of an import.

use frontend_core::error::ToFailure;
use platform_db::Failure;
use registry_core::Imported;
use serde::{Deserialize, Serialize};

use super::PackageRecord;
use crate::error::Result;
use crate::limits::MAX_PROBLEMS;
use crate::rules::one_line;

/// The results of an import. The numbers count versions, tags and aliases.
#[derive(Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageImportReport)]
pub(crate) struct Report {
    /// Versions and tags that are new.
    pub(crate) created: u64,
    /// Those that got more files, or another state or target.
    pub(crate) updated: u64,
    /// Those that were identical.
    pub(crate) unchanged: u64,
    /// Those that were deleted.
    pub(crate) deleted: u64,
    /// Those that were not imported.
    pub(crate) skipped: u64,
    /// The items of a bundle of caches, all of which were stored.
    #[serde(default)]
    pub(crate) cached: u64,
    /// The first 200 that were not imported.
    pub(crate) problems: Vec<Problem>,
}

/// Something that was not imported.
#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageImportProblem)]
pub(crate) struct Problem {
    /// The package's type.
    #[serde(rename = "type")]
    package_type: String,
    /// The package's name.
    name: String,
    /// The version, tag or alias.
    pub(crate) version: String,
    pub(crate) kind: ProblemKind,
    /// The cause.
    pub(crate) message: String,
    /// The SHA-256 hashes of the content that is missing.
    pub(crate) missing: Vec<String>,
}

/// The kind of a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = PackageImportProblemKind)]
pub(crate) enum ProblemKind {
    /// Something different has its name here.
    Conflict,
    /// Its state or target was changed here later.
    Outdated,
    /// It is invalid or incomplete.
    #[serde(other)]
    Refused,
}

impl Report {
    /// Counts the result for one item. Fails only if the error is no refusal of that item.
    pub(super) fn add(
        &mut self,
        package: &PackageRecord,
        version: &str,
        result: Result<Imported>,
    ) -> Result<()> {
        let mut missing = Vec::new();
        let (counter, problem) = match result {
            Ok(Imported::Created) => (&mut self.created, None),
            Ok(Imported::Updated) => (&mut self.updated, None),
            Ok(Imported::Unchanged) => (&mut self.unchanged, None),
            Ok(Imported::Outdated) => {
                let message = "it was changed here later".to_owned();
                (&mut self.skipped, Some((ProblemKind::Outdated, message)))
            }
            Ok(Imported::Conflict(message)) => {
                (&mut self.skipped, Some((ProblemKind::Conflict, message)))
            }
            Ok(Imported::Missing(hashes)) => {
                missing = hashes;
                let message = "the content of some of its files is missing".to_owned();
                (&mut self.skipped, Some((ProblemKind::Refused, message)))
            }
            Err(error) if error.is_refusal() => {
                let kind = match error.failure() {
                    Failure::Conflict => ProblemKind::Conflict,
                    _ => ProblemKind::Refused,
                };
                (&mut self.skipped, Some((kind, error.to_string())))
            }
            Err(error) => return Err(error),
        };
        *counter += 1;
        if let Some((kind, message)) = problem.filter(|_| self.problems.len() < MAX_PROBLEMS) {
            self.problems.push(Problem {
                package_type: one_line(&package.package_type),
                name: one_line(&package.name),
                version: one_line(version),
                message: one_line(&message),
                kind,
                missing,
            });
        }
        Ok(())
    }
}
