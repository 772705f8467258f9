//! Measuring what accounts store.

use std::collections::HashMap;
use std::sync::PoisonError;

use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;

use crate::AccountId;
use crate::limits::{DIGEST_RANGE_ROWS, SURVEY_ACCOUNTS};
use crate::quotas::{Limit, QuotaKind, Quotas};

/// Stored data that counts towards a quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UsageSource {
    /// The quota that it counts towards.
    pub kind: QuotaKind,
    /// For a source with very many rows: a table with an index on `owner_id` and `sha256`. `rows`
    /// is then added up in [ranges](digest_ranges) of digests.
    pub digests: Option<&'static str>,
    /// A query with the columns `owner_id`, `sha256` and `size`, which an index can filter by `owner_id`.
    pub rows: &'static str,
}

/// The concatenation keeps the planner off the index on `state`.
pub(super) const BUILT_IN: [UsageSource; 2] = [
    UsageSource {
        kind: QuotaKind::Git,
        digests: None,
        rows: "SELECT r.owner_id, '' AS sha256, s.git_bytes AS size FROM repositories r \
               JOIN repository_sizes s ON s.repository_id = r.id \
               WHERE r.state || '' IN ('active', 'importing')",
    },
    UsageSource {
        kind: QuotaKind::Lfs,
        digests: None,
        rows: "SELECT r.owner_id, o.oid AS sha256, o.size FROM repositories r \
               JOIN lfs_objects o ON o.repository_id = r.id \
               WHERE r.state || '' IN ('active', 'importing')",
    },
];

/// The state of one of an account's quotas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota {
    /// The kind of storage.
    pub kind: QuotaKind,
    /// The bytes in use; `None` until a large account has been measured for the first time.
    pub used: Option<u64>,
    /// The time at which a large account was measured; `None` for a figure of this moment.
    pub measured: Option<Timestamp>,
    /// The limit that applies; `None` is unlimited.
    pub limit: Option<u64>,
    /// The account's own setting.
    pub setting: Limit,
}

impl Quotas {
    /// Registers a module's data, for all clones of this service.
    pub fn add_source(&self, source: UsageSource) {
        let mut sources = self.sources.write().unwrap_or_else(PoisonError::into_inner);
        if !sources.contains(&source) {
            sources.push(source);
        }
    }

    /// Returns a query for the SHA-256 of each file that is charged to an account.
    pub fn digests(&self, owner: AccountId) -> Statement {
        let sources = self.sources.read().unwrap_or_else(PoisonError::into_inner);
        let select = |it: &UsageSource| {
            format!(
                "SELECT sha256 FROM ({}) AS files WHERE owner_id = $1",
                it.rows
            )
        };
        let selects = Vec::from_iter(sources.iter().map(select));
        sql!(selects.join(" UNION ALL "), owner)
    }

    /// Returns an account's usage with the limits, in the order of [`QuotaKind::ALL`]. For a large
    /// account, that is the last measurement of a job.
    #[boxed::future]
    pub async fn of(&self, owner: AccountId) -> Result<[Quota; 3], DbError> {
        let [git, lfs, packages] = QuotaKind::ALL.map(|kind| self.quota(owner, kind));
        Ok(tokio::try_join!(git, lfs, packages)?.into())
    }

    async fn quota(&self, owner: AccountId, kind: QuotaKind) -> Result<Quota, DbError> {
        let setting = Limit::read(&self.db, owner, kind).await?;
        let (used, measured) = match self.is_large(owner, kind).await? {
            true => {
                let last = self.stored_usage(owner, kind).await?;
                (last.map(|it| it.bytes), last.map(|it| it.measured))
            }
            false => (Some(self.measure(owner, kind).await?), None),
        };
        Ok(Quota {
            kind,
            used,
            measured,
            limit: setting.resolve(self.defaults.get().of(kind)),
            setting,
        })
    }

    /// Returns the bytes that each account stores, in the order of [`QuotaKind::ALL`]. It reads all
    /// usage rows, a range of accounts at a time, and stores the measurements of large accounts.
    #[boxed::future]
    pub async fn survey(&self) -> Result<HashMap<AccountId, [u64; 3]>, DbError> {
        let mut usage: HashMap<AccountId, [u64; 3]> = HashMap::new();
        let mut after = AccountId(0);
        loop {
            let next = "SELECT id FROM users WHERE id > $1 ORDER BY id LIMIT $2";
            let ids: Vec<AccountId> = self
                .db
                .fetch_all(sql!(next, after, SURVEY_ACCOUNTS))
                .await?;
            let Some(&last) = ids.last() else {
                return Ok(usage);
            };
            for (index, kind) in QuotaKind::ALL.into_iter().enumerate() {
                let large = self.large_among(&ids, kind).await?;
                let small = Vec::from_iter(ids.iter().copied().filter(|id| !large.contains(id)));
                let mut sums = self.sum(kind, &small).await?;
                for owner in large {
                    sums.push((owner, self.measure_and_store(owner, kind).await?.bytes));
                }
                for (owner, bytes) in sums {
                    usage.entry(owner).or_default()[index] += bytes;
                }
            }
            after = last;
        }
    }

    pub(super) async fn measure(&self, owner: AccountId, kind: QuotaKind) -> Result<u64, DbError> {
        if kind == QuotaKind::Git && platform_db::scope::offline_age().is_none() {
            self.refresh_sizes_of(owner).await?;
        }
        let sums = self.sum(kind, &[owner]).await?;
        Ok(sums.into_iter().map(|(_, bytes)| bytes).sum())
    }

    pub(super) fn sources_of(&self, kind: QuotaKind) -> Vec<UsageSource> {
        let sources = self.sources.read().unwrap_or_else(PoisonError::into_inner);
        Vec::from_iter(sources.iter().copied().filter(|it| it.kind == kind))
    }

    /// Returns sums by owner, of which an owner may have several.
    async fn sum(
        &self,
        kind: QuotaKind,
        owners: &[AccountId],
    ) -> Result<Vec<(AccountId, u64)>, DbError> {
        let mut sums = Vec::new();
        if owners.is_empty() {
            return Ok(sums);
        }
        for source in &self.sources_of(kind) {
            let rows = source.rows;
            let select = format!(
                "SELECT owner_id, CAST(sum(size) AS BIGINT) AS bytes FROM ({rows}) AS stored_rows"
            );
            for range in self.ranges(source, owners).await? {
                let mut query = SqlBuilder::new(sql!(select.as_str()));
                query.push_in("WHERE owner_id", owners);
                if let Some((from, to)) = range {
                    query.push(sql!("AND sha256 >= $1 AND sha256 < $2", from, to));
                }
                let query = query.push(sql!("GROUP BY owner_id")).build();
                sums.extend(self.db.fetch_all::<(AccountId, u64)>(query).await?);
            }
        }
        Ok(sums)
    }

    /// Returns the range of digests of each query that a source needs; `None` stands for all rows.
    async fn ranges(
        &self,
        source: &UsageSource,
        owners: &[AccountId],
    ) -> Result<Vec<Option<(String, String)>>, DbError> {
        let Some(table) = source.digests else {
            return Ok(vec![None]);
        };
        let count = SqlBuilder::new(sql!(format!("SELECT count(*) FROM {table}")))
            .push_in("WHERE owner_id", owners)
            .build();
        let ranges = digest_ranges(self.db.fetch_one(count).await?);
        Ok(ranges.into_iter().map(Some).collect())
    }
}

/// Splits the hexadecimal digests of `rows` rows into ranges that one query covers well within its
/// time limit. Each range includes its first bound and excludes its second.
pub fn digest_ranges(rows: u64) -> Vec<(String, String)> {
    const PREFIXES: u64 = 1 << 16;
    let count = rows.div_ceil(DIGEST_RANGE_ROWS).min(PREFIXES);
    let bound = |index: u64| match index == count {
        true => "g".to_owned(),
        false => format!("{:04x}", index * PREFIXES / count),
    };
    Vec::from_iter((0..count).map(|index| (bound(index), bound(index + 1))))
}

/// Formats a size in binary units, such as `1.5 MiB`.
pub fn format_size(bytes: u64) -> String {
    const UNITS: [&str; 6] = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    let power = bytes.ilog2() / 10;
    let tenths = (u128::from(bytes) * 10) >> (power * 10);
    format!(
        "{}.{} {}",
        tenths / 10,
        tenths % 10,
        UNITS[power as usize - 1]
    )
}

#[cfg(test)]
mod tests {
    use super::{DIGEST_RANGE_ROWS, digest_ranges};

    #[test]
    fn every_digest_is_in_exactly_one_range() {
        for count in [1, 3, 200] {
            let ranges = digest_ranges(count * DIGEST_RANGE_ROWS);
            assert_eq!(ranges.len() as u64, count);
            for prefix in ["0000", "5554", "5555", "9fff", "a000", "ffff"] {
                let digest = prefix.repeat(16);
                let holders = (ranges.iter()).filter(|(from, to)| *from <= digest && digest < *to);
                assert_eq!(holders.count(), 1, "{prefix} in {count} ranges");
            }
        }
    }
}
