//! Times as GitHub writes and reads them.

use std::fmt;

use frontend_core::time::{parse_rfc3339, rfc3339_at};
use runtime::Timestamp;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Seconds since the Unix epoch, written as `2024-01-31T12:00:00Z`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(pub i64);

impl Time {
    /// Parses RFC 3339. A date, or a time without an offset, is in UTC.
    pub fn parse(text: &str) -> Option<Self> {
        // In a query, an unencoded plus sign arrives as a space.
        let text = match text.contains('T') {
            true => text.trim().replace(' ', "+"),
            false => text.trim().to_owned(),
        };
        let mut endings = ["", "Z", "T00:00:00Z"].into_iter();
        let (seconds, _) = endings.find_map(|ending| parse_rfc3339(&format!("{text}{ending}")))?;
        Some(Self(seconds))
    }

    /// Returns the start of the second, or the epoch for an earlier time.
    pub fn timestamp(self) -> Timestamp {
        Timestamp(self.0.max(0).saturating_mul(1000).unsigned_abs())
    }
}

impl From<Timestamp> for Time {
    fn from(time: Timestamp) -> Self {
        Self(i64::try_from(time.seconds()).unwrap_or(i64::MAX))
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&rfc3339_at(self.0, 0))
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let time = Self::parse(&String::deserialize(deserializer)?);
        time.ok_or_else(|| D::Error::custom("expected a time such as 2024-01-31T12:00:00Z"))
    }
}
