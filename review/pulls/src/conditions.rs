//! Conditions on pull requests, for the tracker's lists.

use domain::permissions::readable_repositories;
use domain::statuses::StatusState;
use domain::{RepositoryKey, Unit, Viewer};
use platform_db::{Statement, sql};
use tracker_core::query::{concat, is_in};
use tracker_core::{Condition, Kind, name_key};

/// Replaces what SQL refuses by what no branch contains.
fn storable(branch: &str) -> String {
    branch.replace('\0', " ")
}

/// Matches those whose row `p` meets a condition.
fn row(condition: Statement) -> Condition {
    let start = "EXISTS (SELECT 1 FROM pulls p WHERE p.repository_id = i.repository_id \
         AND p.number = i.number AND (";
    Condition::new(concat([sql!(start), condition, sql!("))")]))
}

/// Returns the condition that a column starts with a text, as a range that an index can serve.
fn starts_with(column: &str, prefix: &str) -> Statement {
    let prefix = storable(prefix);
    let range = format!("({column} >= $1 AND {column} < $2)");
    sql!(range, prefix, format!("{prefix}{}", char::MAX))
}

/// Selects by an index of `pulls`, optionally only those into one repository.
fn indexed(repository: Option<RepositoryKey>, condition: Statement) -> Condition {
    let scope = repository.map(|key| sql!("AND repository_id = $1", key));
    Condition::ids(concat([
        sql!("SELECT issue_id FROM pulls WHERE"),
        condition,
        concat(scope),
    ]))
}

/// Matches those into a branch.
pub fn base(branch: &str) -> Condition {
    row(sql!("p.base_branch = $1", storable(branch)))
}

/// Matches those from a branch of this name, in any fork. `repository` is the base, if it is known.
pub fn head(repository: Option<RepositoryKey>, branch: &str) -> Condition {
    indexed(repository, sql!("head_branch = $1", storable(branch)))
}

/// Matches those whose head branch starts with a text.
pub fn head_prefix(prefix: &str) -> Condition {
    indexed(None, starts_with("head_branch", prefix))
}

/// Matches those whose head repository belongs to an owner, unless it is a fork hidden from the viewer.
pub fn head_owner(viewer: &Viewer, owner: &str) -> Condition {
    let start = "EXISTS (SELECT 1 FROM repositories r JOIN users u ON u.id = r.owner_id \
         WHERE r.id = p.head_repository_id AND u.name_key = $1 AND (r.id = p.repository_id OR (";
    row(concat([
        sql!(start, name_key(owner)),
        readable_repositories(viewer, Unit::Code),
        sql!(")))"),
    ]))
}

/// Matches those whose head repository has a name. Combine it with [`head_owner`].
pub fn head_repository_name(name: &str) -> Condition {
    let named = "EXISTS (SELECT 1 FROM repositories r WHERE r.id = p.head_repository_id AND r.name_key = $1)";
    row(sql!(named, name_key(name)))
}

/// Matches those whose head or merge commit starts with these digits.
pub fn commit(repository: Option<RepositoryKey>, digits: &str) -> Condition {
    let digits = digits.to_ascii_lowercase();
    let of_column = |column| indexed(repository, starts_with(column, &digits));
    Condition::any(vec![of_column("head_commit"), of_column("merge_commit")])
}

/// Matches those whose head has this combined status. A head without statuses is pending.
pub fn status(combined: StatusState) -> Condition {
    let has = |applies: fn(StatusState) -> bool| {
        let start = "EXISTS (SELECT 1 FROM commit_statuses s WHERE s.repository_id = p.repository_id \
             AND s.commit_id = p.head_commit AND s.is_latest = 1 AND s.state";
        let states = StatusState::ALL.into_iter().filter(|it| applies(*it));
        row(concat([is_in(sql!(start), states), sql!(")")]))
    };
    let failed = has(StatusState::has_failed);
    let passed = has(StatusState::has_passed).and(has(|it| !it.has_passed()).negate());
    if combined.has_failed() {
        failed
    } else if combined.has_passed() {
        passed
    } else {
        Condition::kind(Kind::Pull).and(Condition::any(vec![failed, passed]).negate())
    }
}
