//! A write outdates the cached queries of its repository, and every other that it can change.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

use runtime::Runtime;
use storage_node_api::RequestId;
use storage_node_api::metadata::{Batch, Migration, Rows, Statement, Value};
use storage_node_api::query_cache::ResultCache;
use storage_node_metadata::{Command, Reply, SqliteMachine};

const SCHEMA: &str = "
CREATE TABLE users (id BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL, seen BIGINT);
CREATE TABLE repositories (
    id BIGINT NOT NULL PRIMARY KEY, owner_id BIGINT NOT NULL REFERENCES users (id), name TEXT NOT NULL,
    fork_of BIGINT, pushed BIGINT
);
CREATE TABLE issues (
    id INTEGER PRIMARY KEY, v BIGINT,
    repository_id BIGINT REFERENCES repositories (id) ON DELETE CASCADE ON UPDATE CASCADE
);
CREATE TABLE labels (
    id BIGINT NOT NULL PRIMARY KEY, repository_id BIGINT, v BIGINT,
    issue_id BIGINT REFERENCES issues (id) ON DELETE SET NULL ON UPDATE CASCADE
);
CREATE TABLE notes (id BIGINT NOT NULL PRIMARY KEY, repository_id TEXT, v BIGINT);
INSERT INTO users VALUES (0, '0', 0), (1, '1', 0);
INSERT INTO repositories VALUES (0, 0, '0', NULL, 0), (1, 1, '1', 0, 0), (2, 0, '2', 1, 0);
INSERT INTO issues VALUES (0, 0, 0), (1, 0, 1), (2, 0, 2)";

/// Queries whose result no write of another repository outdates.
const NARROW: &[&str] = &[
    "SELECT id, v FROM issues WHERE repository_id = $1",
    "SELECT count(*) FROM Issues AS i WHERE (v = 0 OR v = 1) AND I.Repository_Id = $1 LIMIT 5",
    "SELECT r.pushed, i.v FROM repositories r LEFT JOIN issues i ON i.repository_id = $1 WHERE r.id = $1",
    "SELECT v FROM issues WHERE issues.repository_id = $1 UNION SELECT pushed FROM repositories WHERE id = $1",
    "WITH mine AS (SELECT v FROM issues WHERE repository_id = $1) SELECT sum(v) FROM mine",
    // The form in which every request finds its repository.
    "SELECT r.id, u.id, r.name, r.pushed, EXISTS (SELECT 1 FROM repositories o WHERE o.id = r.fork_of) \
     FROM repositories r JOIN users u ON u.id = r.owner_id WHERE r.name = CAST($1 AS TEXT)",
];

/// Queries that look narrow, but depend on other repositories.
const WIDE: &[&str] = &[
    "SELECT v FROM issues WHERE repository_id = $1 OR v = 1",
    "SELECT v FROM issues WHERE v = 1 OR v = 2 AND repository_id = $1",
    "SELECT v FROM issues WHERE NOT repository_id = $1",
    "SELECT v FROM issues WHERE repository_id >= $1",
    "SELECT v FROM issues WHERE repository_id = $1 + 1",
    "SELECT v FROM issues WHERE v + repository_id = $1",
    "SELECT v FROM issues WHERE v BETWEEN 0 AND repository_id = $1",
    "SELECT v FROM issues WHERE CASE WHEN v = 1 AND repository_id = $1 AND v = 1 THEN 0 ELSE 1 END",
    "SELECT v FROM issues WHERE v < 9 /* AND repository_id = $1 AND */ AND $1 < 9",
    "SELECT v FROM issues AS window WHERE repository_id = $1 AND window.v = 0 OR v = 1",
    "SELECT sum(v), count(*) FILTER (WHERE repository_id = $1) FROM issues",
    "SELECT sum(v) FROM issues HAVING count(*) > 0 AND min(repository_id) = $1",
    "SELECT v FROM issues WHERE repository_id = $1 UNION ALL SELECT v FROM issues",
    "SELECT (SELECT sum(v) FROM \"issues\") FROM issues WHERE repository_id = $1",
    "SELECT (SELECT sum(v) FROM 'issues') FROM issues WHERE repository_id = $1",
    "SELECT (SELECT sum(v) FROM main.issues) FROM issues WHERE repository_id = $1",
    "SELECT b.v FROM issues a, issues b WHERE a.repository_id = $1",
    "SELECT b.v FROM issues a, (SELECT v FROM issues) b WHERE a.repository_id = $1",
    "SELECT i.v FROM issues i LEFT JOIN users ON i.repository_id = $1",
    "SELECT i.v FROM users RIGHT JOIN issues i ON i.repository_id = $1",
    "SELECT i.v FROM users FULL JOIN issues i ON i.repository_id = $1",
    "SELECT labels.v FROM issues labels, labels issues WHERE issues.repository_id = $1",
    "SELECT (SELECT sum(v) FROM issues i WHERE issues.repository_id = $1) FROM labels issues",
    "SELECT seen, v FROM users, issues WHERE repository_id = $1",
    "SELECT issue_id FROM labels WHERE repository_id = $1",
    "SELECT repository_id, id FROM issues WHERE oid > $1",
    "SELECT id FROM issues WHERE v = $1",
    "SELECT v FROM notes WHERE repository_id = $1",
    "SELECT repository_id, v FROM notes WHERE id = $1",
    "SELECT repository_id, v FROM labels WHERE id = $1",
    "SELECT id, pushed FROM repositories WHERE pushed > $1",
    "SELECT id, pushed FROM repositories WHERE \"pushed\" > $1",
    "SELECT id, pushed AS p FROM repositories WHERE p > $1",
    "SELECT id, pushed FROM repositories ORDER BY 2, 1 LIMIT $1",
    "SELECT id, pushed FROM repositories ORDER BY (2) DESC, id LIMIT $1",
    "SELECT id, pushed FROM repositories GROUP BY 2 LIMIT $1",
    "SELECT DISTINCT 1, repository_id, v FROM issues LIMIT 1 OFFSET $1",
    "SELECT id, pushed FROM repositories EXCEPT SELECT $1, 0",
    "SELECT r.id, r.pushed, o.pushed FROM repositories r, repositories o WHERE r.name = CAST($1 AS TEXT)",
    "SELECT r.id, r.pushed, o.* FROM repositories r, repositories o WHERE r.name = CAST($1 AS TEXT)",
    "SELECT u.id, r.pushed FROM repositories r JOIN users u ON u.id = r.owner_id WHERE u.id = $1",
    "SELECT r.id, r.pushed FROM users u LEFT JOIN repositories r ON r.fork_of = u.id WHERE u.id = $1",
    "WITH repositories AS (SELECT 0 AS id, * FROM (SELECT max(v) AS pushed FROM issues)) \
     SELECT id, pushed FROM repositories WHERE id = $1",
];

const WRITES: &[&str] = &[
    "UPDATE repositories SET pushed = $2 WHERE id = $1",
    "UPDATE repositories SET pushed = $2 WHERE owner_id = $1",
    "UPDATE repositories SET name = CAST($2 AS TEXT) WHERE id = $1",
    "UPDATE repositories SET fork_of = $2 WHERE id = $1",
    "UPDATE repositories SET id = $2 WHERE id = $1",
    "INSERT INTO repositories VALUES ($1, 0, CAST($2 AS TEXT), NULL, 0) ON CONFLICT (id) DO NOTHING",
    "DELETE FROM repositories WHERE id = $1 AND pushed = $2",
    "INSERT INTO issues (v, repository_id) SELECT $1, $2 WHERE (SELECT count(*) FROM issues) < 6",
    "INSERT INTO issues VALUES ($1, $2, $2) ON CONFLICT (id) DO UPDATE SET v = excluded.v",
    "UPDATE issues SET v = $2 WHERE repository_id = $1 RETURNING id",
    "UPDATE issues SET id = $2, v = $2 WHERE id = $1",
    "UPDATE issues SET oid = $2 WHERE id = $1",
    "UPDATE issues SET repository_id = $2 WHERE id = $1",
    "DELETE FROM issues WHERE repository_id = $1 AND v = $2",
    "INSERT INTO labels VALUES ($1, nullif($2, 0), 0, $2) \
     ON CONFLICT (id) DO UPDATE SET repository_id = excluded.repository_id, issue_id = $2",
    "UPDATE labels SET v = $2 WHERE id = $1",
    "INSERT INTO notes VALUES ($1, CAST($1 AS TEXT), $2) ON CONFLICT (id) DO UPDATE SET v = $2",
    "UPDATE users SET seen = $2 WHERE id = $1",
];

struct Replica {
    machine: SqliteMachine,
    index: u64,
}

impl Replica {
    fn new(machine: SqliteMachine, schema: &str) -> Self {
        let migration = Migration {
            number: 1,
            name: "schema".to_owned(),
            sql: schema.to_owned(),
        };
        let entry = (1, Some(Command::encode(migration.into_batch()).unwrap()));
        let reply = machine.apply(&[entry], b"m").unwrap().remove(0);
        Reply::decode(&reply).unwrap().outcome.unwrap();
        Self { machine, index: 1 }
    }

    /// Applies batches in one transaction. Some may be refused.
    fn apply(&mut self, batches: Vec<Vec<Statement>>) {
        let entry = |statements| {
            self.index += 1;
            let batch = Batch::new(RequestId(u128::from(self.index).to_be_bytes()), statements);
            (self.index, Some(Command::encode(batch).unwrap()))
        };
        let entries = Vec::from_iter(batches.into_iter().map(entry));
        self.machine.apply(&entries, b"m").unwrap();
    }

    fn write(&mut self, sql: &str) {
        self.apply(vec![vec![Statement::new(sql, [])]]);
    }

    fn fill(&self, query: &Statement) -> Rows {
        let reader = self.machine.reader();
        reader.query_and_cache(query.clone(), None).unwrap().0
    }

    fn is_cached(&self, query: &Statement) -> bool {
        self.machine.reader().cached(query).is_some()
    }
}

fn of(sql: &str, repository: i64) -> Statement {
    Statement::new(sql, [Value::Integer(repository)])
}

#[test]
fn a_write_keeps_the_results_of_other_repositories() {
    let mut replica = Replica::new(SqliteMachine::in_memory().unwrap(), SCHEMA);
    for sql in NARROW {
        replica.fill(&of(sql, 1));
        replica.fill(&of(sql, 2));
    }
    replica.write("UPDATE repositories SET pushed = 5 WHERE id = 2");
    replica.write("UPDATE issues SET v = 5 WHERE id = 2");
    replica.write("INSERT INTO issues VALUES (7, 0, 2)");
    for sql in NARROW {
        assert!(replica.is_cached(&of(sql, 1)), "{sql}");
        assert!(!replica.is_cached(&of(sql, 2)), "{sql}");
    }
}

#[test]
fn an_update_keeps_the_results_that_read_other_columns() {
    let mut replica = Replica::new(SqliteMachine::in_memory().unwrap(), SCHEMA);
    let query = of("SELECT name FROM repositories WHERE owner_id = $1", 0);
    replica.fill(&query);
    replica.write("UPDATE repositories SET pushed = 5");
    assert!(replica.is_cached(&query));
}

#[test]
fn writes_and_results_of_many_rows_are_followed() {
    let mut replica = Replica::new(SqliteMachine::in_memory().unwrap(), SCHEMA);
    let last = of("SELECT v FROM labels WHERE repository_id = $1", 1000);
    let all = of("SELECT repository_id, v FROM labels WHERE id > $1", 0);
    for write in [
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) \
         INSERT INTO labels SELECT i, i, 0, NULL FROM n",
        "UPDATE labels SET v = 1 WHERE id = 1000",
        "UPDATE labels SET v = 2",
        "DELETE FROM labels",
    ] {
        replica.fill(&last);
        replica.fill(&all);
        replica.write(write);
        assert!(
            !replica.is_cached(&last) && !replica.is_cached(&all),
            "{write}"
        );
    }
}

#[test]
fn a_generated_column_is_outdated_with_its_source() {
    let schema = "CREATE TABLE t (id INTEGER PRIMARY KEY, v BIGINT, w BIGINT AS (v + 1)); \
        INSERT INTO t (id, v) VALUES (1, 1)";
    let mut replica = Replica::new(SqliteMachine::in_memory().unwrap(), schema);
    let query = of("SELECT w FROM t WHERE id = $1", 1);
    replica.fill(&query);
    replica.write("UPDATE t SET v = 2");
    assert!(!replica.is_cached(&query));
}

#[test]
fn every_hit_of_a_replica_and_of_its_client_equals_a_fresh_query() {
    let parameters = [
        Value::Integer(0),
        Value::Integer(1),
        Value::Integer(2),
        "1".into(),
    ];
    let with = |sql: &&str| parameters.clone().map(|it| Statement::new(*sql, [it]));
    let queries = Vec::from_iter(NARROW.iter().chain(WIDE).flat_map(with));
    let directory = tempfile::tempdir().unwrap();
    let (mut hits, mut changes) = (0, vec![0; queries.len()]);
    for seed in 0..4 {
        let machine = match seed {
            0 => SqliteMachine::open(directory.path()),
            _ => SqliteMachine::in_memory(),
        };
        let mut replica = Replica::new(machine.unwrap(), SCHEMA);
        let (reader, client) = (replica.machine.reader(), ResultCache::default());
        let random = Runtime::simulated(seed).0.random;
        let below = |limit: usize| random.u64() as usize % limit;
        let write = || {
            let params = [below(4), below(4)].map(|it| Value::Integer(it as i64));
            Statement::new(WRITES[below(WRITES.len())], params)
        };
        let count = || if below(4) == 0 { 3 } else { 1 };
        let mut before = Vec::from_iter(queries.iter().map(|it| replica.fill(it)));
        for step in 0..250 {
            let batch = |_| (0..count()).map(|_| write()).collect();
            let batches: Vec<Vec<Statement>> = (0..count()).map(batch).collect();
            replica.apply(batches.clone());
            client.follow(&reader.results().changes(client.generation()));
            for (at, query) in queries.iter().enumerate() {
                let (began, kept) = (
                    reader.results().generation(),
                    [reader.cached(query), client.get(query)],
                );
                let (fresh, tables) = reader.query_and_cache(query.clone(), None).unwrap();
                for hit in kept.iter().flatten() {
                    assert_eq!(
                        *hit, fresh,
                        "seed {seed}, step {step}: {query:?} after {batches:?}"
                    );
                    hits += 1;
                }
                client.insert(began, query, tables, &fresh);
                changes[at] += usize::from(before[at] != fresh);
                before[at] = fresh;
            }
        }
    }
    assert!(hits > 50_000, "{hits}");
    for (queries, changes) in queries.chunks(4).zip(changes.chunks(4)) {
        assert!(
            changes.iter().any(|it| *it > 0),
            "never changes: {}",
            queries[0].sql
        );
    }
}
