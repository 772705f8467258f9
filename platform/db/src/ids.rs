//! Ids for clients that keep them in 32 bits, or that take the highest for the newest. No id is a secret.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::{Counter, Db, DbError, SqlBuilder, sql};

/// Lower ids belong to built-in accounts.
const LOWEST_SHORT_ID: i64 = 1 << 21;
/// 2025-01-01 in milliseconds. Rising ids stay below 2^53 for 34 years from then.
const EPOCH: u64 = 1_735_689_600_000;
const TICKS_PER_MILLISECOND: u64 = 8;
const PROCESS_NUMBERS: u64 = 1024;

/// A kind of row whose id is below 2^31. The kind is the id's last three bits, so no two kinds share an id.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "each names a kind of row")]
pub enum ShortId {
    Account,
    Team,
    Hook,
    Runner,
    App,
    Placeholder,
}

/// The state of one process's rising ids.
#[derive(Debug, Default)]
pub(crate) struct Sequence(Mutex<SequenceState>);

#[derive(Debug, Default)]
struct SequenceState {
    tick: u64,
    process: Option<u64>,
}

impl Db {
    /// Returns random short ids that `table` does not have. Its primary key decides a race.
    #[boxed::future]
    pub async fn new_short_ids(
        &self,
        kind: ShortId,
        table: &'static str,
        count: usize,
    ) -> Result<Vec<i64>, DbError> {
        let draw = || {
            ((LOWEST_SHORT_ID + self.new_id() % ((1 << 31) - LOWEST_SHORT_ID)) & !7) | kind as i64
        };
        let mut ids = BTreeSet::new();
        while ids.len() < count {
            ids.extend((ids.len()..count).map(|_| draw()));
            let query = SqlBuilder::new(sql!(format!("SELECT id FROM {table}")))
                .push_in("WHERE id", &ids)
                .build();
            for taken in self.fetch_all::<i64>(query).await? {
                ids.remove(&taken);
            }
        }
        Ok(ids.into_iter().collect())
    }

    /// Returns one [short id](Self::new_short_ids).
    #[boxed::future]
    pub async fn new_short_id(&self, kind: ShortId, table: &'static str) -> Result<i64, DbError> {
        Ok(self.new_short_ids(kind, table, 1).await?[0])
    }

    /// Returns an id made of the time and this process's number. Across processes, ids rise as far as clocks agree.
    pub fn new_rising_id(&self) -> i64 {
        let now = self.now().millis().saturating_sub(EPOCH) * TICKS_PER_MILLISECOND;
        let mut state = self
            .sequence
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        state.tick = now.max(state.tick + 1);
        let process = *state
            .process
            .get_or_insert_with(|| self.new_id().cast_unsigned());
        (state.tick * PROCESS_NUMBERS + process % PROCESS_NUMBERS).cast_signed()
    }

    /// Takes the next process number, which is random until then.
    #[boxed::future]
    pub async fn claim_process_number(&self) -> Result<(), DbError> {
        let counter = Counter {
            name: "processes",
            scope: 0,
        };
        let number = self.execute(counter.increment()).await?.one::<u64>(0)?;
        self.sequence
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .process = Some(number);
        Ok(())
    }
}
