//! Turns the source's version of some rows into writes, by a three-way merge with their records.
//!
//! | at the source | here | result |
//! |---|---|---|
//! | new | | inserted |
//! | changed | unchanged | updated |
//! | unchanged | changed | kept |
//! | changed | changed | kept, or with `overwrites` replaced; reported |
//! | any | deleted | stays deleted; reported |
//!
//! Each field is merged by itself, and so is each member of a set. A first run only inserts.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use git_id::{ObjectId, RefName};
use platform_db::{SqlBuilder, Statement, ToValue, Value, sql};
use tracker_core::{IssueId, imported};

use super::records::{Record, digest};
use super::rows::{Members, Row, Rows, groups, size};
use super::tables::{Edit, Layout, Set, Table};
use super::{Result, Run};
use crate::checkpoint::{Checkpoint, Kind};
use crate::limits::{IDS_PER_STATEMENT, ROWS_PER_QUERY, ROWS_PER_STATEMENT};

pub(super) const KEPT: &str =
    "These have changed both here and at the source, and the version here was kept.";
pub(super) const REPLACED: &str =
    "These had changed both here and at the source, and were replaced by the source's version.";
pub(super) const DELETED: &str =
    "These were deleted or moved away here, and were not imported again.";

/// The field that says whether an issue is open, closed or merged.
const STATE: &str = "is_closed";

/// The values of a row by column.
type Columns = HashMap<&'static str, Value>;

/// The result of a merge, in the order in which it must be written.
pub(super) struct Writes {
    pub(super) refs: Vec<(RefName, Option<ObjectId>)>,
    pub(super) rows: Vec<Statement>,
    /// These must share a batch.
    pub(super) recounts: platform_db::Batch,
    pub(super) records: Vec<Statement>,
}

#[derive(Default)]
struct Merge {
    overwrites: bool,
    /// A field that was not read from the source.
    unread: Option<&'static str>,
    records: BTreeMap<i64, Record>,
    statements: Vec<Statement>,
    added: HashSet<i64>,
    changed: HashSet<i64>,
    /// The rows that were deleted here.
    gone: HashSet<i64>,
    /// The issues whose state or base branch here is not the source's.
    diverged: HashSet<i64>,
    /// The issues of which something was reported.
    reported: HashSet<i64>,
}

fn digest_of(field: &[&str], row: &Columns) -> String {
    let parts = field.iter().map(|column| match row.get(*column) {
        Some(Value::Integer(number)) => format!("{number},"),
        Some(Value::Text(text)) => format!("{}:{text},", text.len()),
        _ => ",".to_owned(),
    });
    digest(&String::from_iter(parts))
}

/// Returns the edits that make some columns of a row equal to the source's.
fn edits(columns: &[&'static str], ours: &Columns, theirs: &Columns) -> Vec<Edit> {
    let edits = columns.iter().filter_map(|&column| {
        let (old, new) = (ours.get(column)?.clone(), theirs.get(column)?.clone());
        (old != new).then_some(Edit { column, old, new })
    });
    edits.collect()
}

/// Returns the word for a field in the report.
fn noun(field: &str) -> String {
    match field {
        STATE => "state".to_owned(),
        "body" | "body_size" => "text".to_owned(),
        "hunk" => "code excerpt".to_owned(),
        "resolver_id" => "resolution".to_owned(),
        field => field
            .trim_start_matches("is_")
            .trim_end_matches("_id")
            .replace('_', " "),
    }
}

impl Merge {
    fn table(
        &mut self,
        table: Table,
        rows: Vec<Row>,
        here: &HashMap<i64, Columns>,
        report: &mut Checkpoint,
    ) {
        let (layout, mut seen, mut new) = (table.layout(), HashSet::new(), Vec::new());
        for row in rows.into_iter().filter(|row| seen.insert(row.id)) {
            let follows_state = matches!(table, Table::Closings | Table::Revisions);
            if row.subject.parents.iter().any(|id| self.gone.contains(id))
                || (follows_state && self.diverged.contains(&row.subject.issue))
            {
                continue;
            }
            let theirs: Columns = layout.columns().zip(row.values.iter().cloned()).collect();
            let record = layout.fields.first().zip(self.records.get(&row.id));
            let was_here = record.is_some_and(|(field, it)| it.fields.contains_key(field[0]));
            match here.get(&row.id) {
                Some(ours) => self.update(&layout, &row, ours, &theirs, report),
                None if was_here => {
                    self.gone.insert(row.id);
                    report.omit(DELETED, &row.subject.name);
                    continue;
                }
                None => {
                    for field in layout.fields {
                        self.agree(row.id, field, &theirs);
                    }
                    self.added.extend(layout.kind.map(|_| row.id));
                    new.push(row.values);
                }
            }
            if layout.kind.is_some() {
                self.records.entry(row.id).or_default().kind = layout.kind;
            }
        }
        let inserts = groups(new, ROWS_PER_STATEMENT, |row| size(row)).into_iter();
        self.statements
            .extend(inserts.map(|rows| layout.insert(rows)));
    }

    /// Records the source's version of a field.
    fn agree(&mut self, id: i64, field: &[&str], theirs: &Columns) {
        let record = self.records.entry(id).or_default();
        record
            .fields
            .insert(field[0].to_owned(), digest_of(field, theirs));
    }

    fn update(
        &mut self,
        layout: &Layout,
        row: &Row,
        ours: &Columns,
        theirs: &Columns,
        report: &mut Checkpoint,
    ) {
        let (mut all, unread) = (Vec::new(), self.unread);
        for field in layout.fields.iter().filter(|it| Some(it[0]) != unread) {
            if self.takes_field(field, row, ours, theirs, report) {
                self.agree(row.id, field, theirs);
                all.extend(edits(field, ours, theirs));
            } else if matches!(field[0], STATE | "base_branch") {
                self.diverged.insert(row.subject.issue);
            }
        }
        self.changed.extend((!all.is_empty()).then_some(row.id));
        if !self.diverged.contains(&row.subject.issue) {
            all.extend(edits(layout.derived, ours, theirs));
        }
        let is_later = |it: &Edit| matches!((&it.old, &it.new), (Value::Integer(old), Value::Integer(new)) if new > old);
        all.extend(
            edits(&["updated"], ours, theirs)
                .into_iter()
                .filter(is_later),
        );
        if !all.is_empty() {
            self.statements.push(layout.update(row.id, &all));
        }
    }

    /// Decides whether a field is to have the source's value.
    fn takes_field(
        &mut self,
        field: &[&'static str],
        row: &Row,
        ours: &Columns,
        theirs: &Columns,
        report: &mut Checkpoint,
    ) -> bool {
        let (here, there) = (digest_of(field, ours), digest_of(field, theirs));
        let base = self
            .records
            .get(&row.id)
            .and_then(|it| it.fields.get(field[0]));
        if here == there || base == Some(&here) {
            return true;
        }
        let is_merged = |row: &Columns| row.get("merged").is_some_and(|it| *it != Value::Null);
        let is_state = field[0] == STATE;
        // Both sides closed it, or both merged it.
        let is_alike = is_state
            && ours.get(STATE) == theirs.get(STATE)
            && is_merged(ours) == is_merged(theirs);
        if base == Some(&there) || is_alike {
            return false;
        }
        let name = format!("{} ({})", row.subject.name, noun(field[0]));
        // A merge cannot be taken back.
        let is_replaced = self.overwrites && !(is_state && is_merged(ours));
        if is_replaced {
            report.omit(REPLACED, name);
        } else {
            report.omit_gap(KEPT, name);
            self.reported.insert(row.subject.issue);
        }
        is_replaced
    }

    /// Adds and removes the members that the source has added and removed. `accounts` maps placeholders.
    fn sets(&mut self, sets: Vec<Members>, accounts: &HashMap<i64, i64>) {
        let mut new = BTreeMap::<Set, Vec<Vec<Value>>>::new();
        for Members {
            set,
            issue,
            post,
            members,
        } in sets
        {
            if self.gone.contains(&post) {
                continue;
            }
            let record = self.records.entry(post).or_default();
            let base = record.sets.remove(&set).unwrap_or_default().into_iter();
            let base = BTreeSet::from_iter(
                base.map(|(id, name)| (*accounts.get(&id).unwrap_or(&id), name)),
            );
            for member in base.iter().filter(|it| !members.contains_key(*it)) {
                self.statements
                    .push(set.delete(set.key(issue, post, member)));
                self.changed.insert(post);
            }
            for (member, time) in members.iter().filter(|it| !base.contains(it.0)) {
                let mut row = set.key(issue, post, member);
                row.extend((set == Set::Reactions).then(|| time.to_value()));
                new.entry(set).or_default().push(row);
                self.changed.insert(post);
            }
            if !members.is_empty() {
                record.sets.insert(set, members.into_keys().collect());
            }
        }
        for (set, rows) in new {
            let inserts = groups(rows, ROWS_PER_STATEMENT, |row| size(row)).into_iter();
            self.statements.extend(inserts.map(|rows| set.insert(rows)));
        }
    }

    fn count_changes(&self, report: &mut Checkpoint) {
        for id in self.added.union(&self.changed) {
            if let Some(kind) = self.records.get(id).and_then(|it| it.kind) {
                let (changes, is_added) = (report.changes(kind), self.added.contains(id));
                changes.added += u64::from(is_added);
                changes.changed += u64::from(!is_added);
            }
        }
    }
}

impl Run<'_> {
    pub(super) async fn merge(&mut self, rows: Rows) -> Result<Writes> {
        let ids = BTreeSet::from_iter(rows.tables.values().flatten().map(|row| row.id));
        let before = self.records(ids.into_iter().collect()).await?;
        let options = &self.import.plan.options;
        let mut merge = Merge {
            overwrites: options.overwrites,
            unread: (!options.milestones).then_some("milestone_id"),
            records: before.clone().into_iter().collect(),
            ..Merge::default()
        };
        for (table, rows) in rows.tables {
            let here = self.read_rows(table, &rows).await?;
            merge.table(table, rows, &here, &mut self.progress);
        }
        merge.sets(rows.sets, &self.mapped_accounts(&before).await?);
        for (id, issue, stamp) in rows.stamps {
            if let Some(record) = merge.records.get_mut(&id) {
                record.stamp = (!merge.reported.contains(&issue)).then_some(stamp);
            }
        }
        let issues = Vec::from_iter(rows.issues.into_iter().map(IssueId));
        let mut recounts = platform_db::Batch::new();
        for issues in issues.chunks(IDS_PER_STATEMENT) {
            imported::refresh(&self.module.db, &mut recounts, issues);
        }
        if self.is_update() {
            merge.count_changes(&mut self.progress);
            if !issues.is_empty() {
                recounts.extend(imported::recount(&self.repository));
            }
        }
        merge
            .records
            .retain(|id, record| before.get(id) != Some(&*record));
        let mut records = self.store_records(merge.records, self.is_update())?;
        let notes = rows
            .notes
            .into_iter()
            .map(|(id, kind, value)| (id, Record::note(kind, value)));
        records.extend(self.store_records(notes.collect(), true)?);
        let refs = rows
            .refs
            .into_iter()
            .filter(|it| !merge.diverged.contains(&it.0));
        merge.statements.extend(rows.statements);
        Ok(Writes {
            refs: refs.map(|(_, name, id)| (name, id)).collect(),
            rows: merge.statements,
            recounts,
            records,
        })
    }

    /// Reads the rows that an update finds here.
    async fn read_rows(&self, table: Table, rows: &[Row]) -> Result<HashMap<i64, Columns>> {
        let (layout, mut found) = (table.layout(), HashMap::new());
        if !self.is_update() || (layout.fields.is_empty() && layout.derived.is_empty()) {
            return Ok(found);
        }
        for rows in rows.chunks(ROWS_PER_QUERY) {
            let select = layout.select(&Vec::from_iter(rows.iter().map(|row| row.id)));
            let rows: Vec<HashMap<String, serde_json::Value>> =
                self.module.db.fetch_all(select).await?;
            found.extend(rows.into_iter().filter_map(|mut row| {
                let id = row.get(layout.key())?.as_i64()?;
                let values = layout.columns().map(|column| match row.remove(column) {
                    Some(serde_json::Value::String(text)) => (column, Value::Text(text)),
                    value => (column, value.and_then(|it| it.as_i64()).to_value()),
                });
                Some((id, values.collect::<Columns>()))
            }));
        }
        Ok(found)
    }

    /// Returns the accounts that the placeholders in some records have been mapped to since.
    async fn mapped_accounts(&self, records: &HashMap<i64, Record>) -> Result<HashMap<i64, i64>> {
        let members = records.values().flat_map(|it| it.sets.values().flatten());
        let ids = Vec::from_iter(BTreeSet::from_iter(members.map(|it| it.0)));
        let mut accounts = HashMap::new();
        for ids in ids.chunks(IDS_PER_STATEMENT) {
            let select =
                sql!("SELECT id, account_id FROM import_authors WHERE account_id IS NOT NULL");
            let select = SqlBuilder::new(select).push_in("AND id", ids).build();
            accounts.extend(self.module.db.fetch_all::<(i64, i64)>(select).await?);
        }
        Ok(accounts)
    }

    /// Counts something that is no row among the changes of an update.
    pub(super) fn count_change(&mut self, kind: Kind, is_added: bool) {
        if self.is_update() {
            let changes = self.progress.changes(kind);
            changes.added += u64::from(is_added);
            changes.changed += u64::from(!is_added);
        }
    }
}
