//! The SQL rules of each machine version.
//!
//! The leader writes the cluster's machine version into each entry, and every replica judges the
//! entry by that version's rules, also when it replays the log under a later release. Released
//! rules never change: a new function or limit needs a new machine version and a new [`Rules`].

use storage_node_api::limits::{MAX_BATCH_BYTES, MAX_COMMAND_BYTES};
use storage_node_api::map::{MACHINE_VERSION, MODULES_VERSION};

use crate::limits::{
    MAX_BATCH_OPS, MAX_BATCH_RESULT_BYTES, MAX_MIGRATION_OPS, MAX_ROW_BYTES, MAX_VALUE_BYTES,
};

/// Functions that answer alike everywhere and always, by SQLite's names.
const FUNCTIONS: &[&str] = &[
    "abs",
    "coalesce",
    "concat",
    "concat_ws",
    "count",
    "dense_rank",
    "first_value",
    "lag",
    "last_value",
    "lead",
    "length",
    "like",
    "lower",
    "ltrim",
    "max",
    "min",
    "ntile",
    "nullif",
    "octet_length",
    "rank",
    "replace",
    "row_number",
    "rtrim",
    "sign",
    "string_agg",
    "substr",
    "substring",
    "sum",
    "trim",
    "upper",
];

/// What SQLite calls in the statements that it makes itself out of `ALTER TABLE`.
const ALTER_FUNCTIONS: &[&str] = &[
    "glob",
    "printf",
    "quick_check",
    "sqlite_drop_column",
    "sqlite_fail",
    "sqlite_rename_column",
    "sqlite_rename_quotefix",
    "sqlite_rename_table",
    "sqlite_rename_test",
];

/// The rules that decide whether an entry is refused.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    /// The functions that a statement may call.
    pub(crate) functions: &'static [&'static str],
    /// The functions that a migration may call in addition.
    pub(crate) alter_functions: &'static [&'static str],
    /// The most bytes of an encoded entry.
    pub(crate) entry_bytes: usize,
    /// The most bytes of a value or row that a statement writes.
    pub(crate) row_bytes: u32,
    /// The most bytes of rows that an entry returns.
    pub(crate) result_bytes: usize,
    /// The most instructions of a batch.
    pub(crate) batch_ops: u64,
    /// The most instructions of a migration.
    pub(crate) migration_ops: u64,
    /// Whether a migration checks the rows of all tables, or only of those that it changed.
    pub(crate) scans_all_tables: bool,
}

impl Rules {
    /// The rules up to machine version 13, whose entries name no version.
    pub(crate) const V13: Self = Self {
        functions: FUNCTIONS,
        alter_functions: ALTER_FUNCTIONS,
        entry_bytes: MAX_COMMAND_BYTES,
        row_bytes: MAX_VALUE_BYTES,
        result_bytes: MAX_BATCH_RESULT_BYTES,
        batch_ops: MAX_BATCH_OPS,
        migration_ops: MAX_MIGRATION_OPS,
        scans_all_tables: true,
    };

    const V14: Self = Self {
        entry_bytes: MAX_BATCH_BYTES,
        row_bytes: MAX_ROW_BYTES,
        scans_all_tables: false,
        ..Self::V13
    };

    /// The rules for queries, which change no state and so need no agreement between replicas.
    pub(crate) const QUERY: Self = Self {
        row_bytes: MAX_VALUE_BYTES,
        ..Self::V14
    };

    /// The rules of a machine version; `None` if this release does not know the version.
    pub(crate) fn of(machine_version: u32) -> Option<&'static Self> {
        match machine_version {
            ..MODULES_VERSION => Some(&Self::V13),
            MODULES_VERSION..=MACHINE_VERSION => Some(&Self::V14),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{MACHINE_VERSION, Rules};
    use crate::limits;

    /// Another SQLite counts instructions and words its errors differently, and both are part of
    /// the replicated state. One binary has one SQLite, so it must be that of every version.
    #[test]
    fn each_machine_version_has_its_released_sqlite_functions_and_limits() {
        let functions = "abs coalesce concat concat_ws count dense_rank first_value lag last_value \
            lead length like lower ltrim max min ntile nullif octet_length rank replace row_number \
            rtrim sign string_agg substr substring sum trim upper";
        let alter_functions = "glob printf quick_check sqlite_drop_column sqlite_fail \
            sqlite_rename_column sqlite_rename_quotefix sqlite_rename_table sqlite_rename_test";
        let released = [
            (13, "3.50.2", functions, (65_536, 4_194_304, true)),
            (14, "3.50.2", functions, (1_048_576, 1_032_192, false)),
            (15, "3.50.2", functions, (1_048_576, 1_032_192, false)),
            (16, "3.50.2", functions, (1_048_576, 1_032_192, false)),
            (17, "3.50.2", functions, (1_048_576, 1_032_192, false)),
            (18, "3.50.2", functions, (1_048_576, 1_032_192, false)),
        ];
        for (version, sqlite, functions, limits) in released {
            let rules = Rules::of(version).unwrap();
            assert_eq!(rusqlite::version(), sqlite, "version {version}");
            assert_eq!(rules.functions.join(" "), functions, "version {version}");
            assert_eq!(rules.alter_functions.join(" "), alter_functions);
            assert_eq!(
                (rules.entry_bytes, rules.row_bytes, rules.scans_all_tables),
                limits
            );
            assert_eq!(
                (rules.result_bytes, rules.batch_ops, rules.migration_ops),
                (1_048_576, 20_000_000, 10_000_000_000)
            );
        }
        assert_eq!(
            released.last().unwrap().0,
            MACHINE_VERSION,
            "pin the new version"
        );
        assert_eq!(Rules::of(MACHINE_VERSION + 1), None);
    }

    /// To change one of these, first make it a field of [`Rules`].
    #[test]
    fn the_limits_that_all_machine_versions_share_do_not_change() {
        use storage_node_api::limits::{MAX_ROWS, MAX_STATEMENTS, REMEMBERED_REQUESTS};

        assert_eq!(
            (MAX_ROWS, MAX_STATEMENTS, REMEMBERED_REQUESTS),
            (10_000, 256, 16_384)
        );
        let times = [
            storage_node_api::limits::BATCH_LIFETIME,
            storage_node_api::limits::MAX_BATCH_LIFETIME,
            storage_node_api::limits::BATCH_RETENTION,
            limits::CLOCK_TOLERANCE,
        ];
        assert_eq!(times.map(|it| it.as_secs()), [60, 120, 120, 5]);
        assert_eq!(
            [
                limits::MAX_REPLY_BYTES,
                limits::REPLY_OVERHEAD_BYTES,
                limits::EXPIRED_PER_ENTRY
            ],
            [256 << 20, 64, 16]
        );
        assert_eq!((limits::OPS_PER_TICK, limits::MAX_PARAMETERS), (1000, 2000));
        assert_eq!(
            [
                limits::VALUE_BYTES,
                limits::MAX_TABLE_COLUMNS,
                limits::MAX_NAME_BYTES
            ],
            [16, 100, 63]
        );
        assert_eq!(
            [
                limits::MAX_SQL_BYTES,
                limits::MAX_COLUMNS,
                limits::MAX_EXPRESSION_DEPTH,
                limits::MAX_COMPOUND_SELECTS,
                limits::MAX_PROGRAM_OPS,
                limits::MAX_PATTERN_BYTES,
                limits::MAX_CASCADE_DEPTH,
            ],
            [65_536, 200, 200, 50, 250_000, 1000, 32]
        );
    }
}
