//! What a connection remembers of the statements that have passed its checks.
//!
//! A statement's first run checks and compiles it. Later runs under the same mode, rules and schema use SQLite's
//! compiled program. They count the same instructions, so replicas agree whatever each of them has cached.

use std::ops::Range;
use std::sync::Arc;

use hashlink::LruCache;

use crate::limits::PREPARED_STATEMENTS;
use crate::rules::Rules;
use crate::sql::footprint::Footprint;
use crate::sql::gate::Mode;

/// The result of checking a statement.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) mode: Mode,
    pub(crate) rules: &'static Rules,
    pub(crate) parameters: usize,
    /// The part of the text that SQLite gets.
    pub(crate) text: Range<usize>,
    /// The reads of a query, or the writes of a batch's statement.
    pub(crate) footprint: Footprint,
}

/// The plans of one connection, by their text.
#[derive(Debug)]
pub(crate) struct Plans {
    pub(crate) by_text: LruCache<String, Arc<Plan>>,
    /// The generation of the schema for which they hold, on a connection that serves queries.
    pub(crate) schema: u64,
    /// Whether that schema has views or generated columns; `None` until a query needs to know.
    pub(crate) hides_reads: Option<bool>,
}

impl Default for Plans {
    fn default() -> Self {
        Self {
            by_text: LruCache::new(PREPARED_STATEMENTS),
            schema: 0,
            hides_reads: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use storage_node_api::metadata::{Statement, Value};
    use storage_node_api::query_cache::Tables;

    use super::{Mode, Rules};
    use crate::sql::statement::Runner;
    use crate::store::{Active, open_image};

    /// Returns the ticks that remain after a statement, unless it is refused.
    fn run(active: &Active, mode: Mode, statement: &Statement) -> Option<u64> {
        let Active {
            connection, gate, ..
        } = active;
        gate.allow_ops(1_000_000);
        let mut runner = Runner {
            connection,
            gate,
            mode,
            rules: &Rules::QUERY,
            tables: &mut Tables::All,
            bytes_left: 1000,
        };
        runner.run(statement).ok().map(|_| gate.ticks_left())
    }

    fn open() -> Active {
        let active = Active::new(open_image(None).unwrap()).unwrap();
        active
            .connection
            .execute_batch("CREATE TABLE t (a BIGINT); INSERT INTO t VALUES (1)")
            .unwrap();
        active
    }

    #[test]
    fn a_kept_statement_counts_the_instructions_of_a_new_one() {
        let sql = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $1) UPDATE t SET a = (SELECT count(*) FROM n)";
        let warm = open();
        for count in (1..600).step_by(7) {
            let statement = Statement::new(sql, [Value::Integer(count)]);
            assert_eq!(
                run(&warm, Mode::Batch, &statement).unwrap(),
                run(&open(), Mode::Batch, &statement).unwrap(),
                "{count}"
            );
        }
        assert_eq!(warm.gate.plans().by_text.len(), 1);
    }

    #[test]
    fn a_kept_write_is_still_refused_as_a_query() {
        let (active, write) = (
            open(),
            Statement::new("WITH n AS (SELECT 1) UPDATE t SET a = 2", []),
        );
        for _ in 0..3 {
            assert!(run(&active, Mode::Batch, &write).is_some());
            assert!(run(&active, Mode::Query, &write).is_none());
        }
    }
}
