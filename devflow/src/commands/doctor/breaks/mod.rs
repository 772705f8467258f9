//! Names the objects that the breaks in `CHANGELOG.md` affect.
//!
//! The queries use only the schema of the previous release, so that they also work before the upgrade. Their results are
//! notices and not warnings, because an object that an administrator has reviewed may still match.

mod access;
mod accounts;
mod mirrors;
mod names;
mod ops;
mod review;
mod scanning;

use storage_node_api::metadata::Statement;
use storage_node_api::{Metadata, ReadPoint};

use super::Subject;
use super::report::{Check, Report};
use crate::commands::admin::secrets::has_table;

/// The most objects that are named for one break.
const MAX_NAMED: usize = 1000;

/// A change of behaviour that may need an administrator's action.
#[derive(Debug)]
struct Break {
    /// What holds for the objects, in lower case. A colon and their names follow it.
    effect: &'static str,
    /// The upgrade step, in lower case and without a full stop.
    step: &'static str,
    /// A portable `SELECT` without parameters, `ORDER BY` or `LIMIT`. Its only column is the text `name`, which
    /// identifies an affected object to a person, such as `acme/app (rule main)`. It must not contain a secret.
    query: &'static str,
}

impl Break {
    fn all() -> impl Iterator<Item = &'static Self> {
        let areas = [
            access::BREAKS,
            accounts::BREAKS,
            mirrors::BREAKS,
            names::BREAKS,
            ops::BREAKS,
            review::BREAKS,
            scanning::BREAKS,
        ];
        areas.into_iter().flatten()
    }

    /// Returns the query for the first names, with one more than [`MAX_NAMED`] to show that the list is cut.
    fn statement(&self) -> Statement {
        let (query, limit) = (self.query, MAX_NAMED + 1);
        let text =
            format!("SELECT DISTINCT name FROM ({query}) affected ORDER BY name LIMIT {limit}");
        Statement::new(text, [])
    }

    fn describe(&self, names: &[&str]) -> String {
        let named = names[..names.len().min(MAX_NAMED)].join(", ");
        let rest = if names.len() > MAX_NAMED {
            ", and more"
        } else {
            ""
        };
        format!("{}: {named}{rest}", self.effect)
    }
}

pub(super) async fn check(subject: &Subject, database: Option<&dyn Metadata>, report: &mut Report) {
    let Some(database) = database else {
        return report.skip(Check::Upgrade, "there is no database to read");
    };
    let mut is_unaffected = true;
    let is_upgraded = subject.in_time(has_table(database, "name_bindings")).await;
    let switches = (!matches!(is_upgraded, Ok(true))).then_some(access::SWITCHES);
    for change in Break::all().chain(switches) {
        let query = database.query(ReadPoint::Linearizable, change.statement());
        match subject.in_time(query).await {
            Ok(result) if result.rows.is_empty() => continue,
            Ok(result) => {
                let names = result.rows.iter().filter_map(|row| row.first()?.as_text());
                let message = change.describe(&Vec::from_iter(names));
                report.notify(Check::Upgrade, message, change.step);
            }
            Err(error) => {
                let context = format!("cannot list where {}", change.effect);
                report.skip(Check::Upgrade, error.context(context));
            }
        }
        is_unaffected = false;
    }
    if is_unaffected {
        report.pass(
            Check::Upgrade,
            "no break in CHANGELOG.md affects a stored object",
        );
    }
}
