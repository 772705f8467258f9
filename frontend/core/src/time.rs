//! Formatting and parsing of times.

use std::ops::Range;

use jiff::ZonedDateTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};
use storage_node_api::Timestamp;

const MINUTES_PER_DAY: u32 = 24 * 60;

/// Formats a time as RFC 3339, in UTC.
pub fn rfc3339(time: Timestamp) -> String {
    let seconds = i64::try_from(time.seconds()).unwrap_or(i64::MAX);
    rfc3339_at(seconds, 0)
}

/// Formats seconds since the Unix epoch as RFC 3339, at an offset from UTC.
pub fn rfc3339_at(seconds: i64, offset_minutes: i32) -> String {
    let time = zoned(seconds, offset_minutes);
    match time.offset().is_zero() {
        true => time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        false => time.strftime("%Y-%m-%dT%H:%M:%S%:z").to_string(),
    }
}

/// Parses RFC 3339 into whole seconds since the Unix epoch and the offset in minutes.
pub fn parse_rfc3339(text: &str) -> Option<(i64, i32)> {
    let pieces = Pieces::parse(text).ok()?;
    let offset = pieces.to_numeric_offset()?;
    let time = pieces.time()?.with().subsec_nanosecond(0).build().ok()?;
    let instant = offset.to_timestamp(pieces.date().to_datetime(time)).ok()?;
    let minutes = offset.seconds() / 60;
    let is_valid = pieces.date().year() >= 0 && minutes.unsigned_abs() < MINUTES_PER_DAY;
    is_valid.then_some((instant.as_second(), minutes))
}

/// Parses an RFC 3339 time, or a date in UTC, from a query. Returns the second or the day that it names.
pub fn parse_period(text: &str) -> Option<Range<Timestamp>> {
    // An unescaped plus sign in a query arrives as a space.
    let exact = parse_rfc3339(text).or_else(|| parse_rfc3339(&text.replace(' ', "+")));
    let (start, length) = match exact {
        Some((seconds, _)) => (seconds, 1),
        None => (
            parse_rfc3339(&format!("{text}T00:00:00Z"))?.0,
            i64::from(MINUTES_PER_DAY) * 60,
        ),
    };
    let time = |seconds| Timestamp(u64::try_from(seconds).unwrap_or(0) * 1000);
    Some(time(start)..time(start + length))
}

/// Formats a time as in mail headers (RFC 2822).
pub fn rfc2822(seconds: i64, offset_minutes: i32) -> String {
    let time = zoned(seconds, offset_minutes);
    time.strftime("%a, %-d %b %Y %H:%M:%S %z").to_string()
}

/// Formats the date, in UTC.
pub fn day(seconds: i64) -> String {
    zoned(seconds, 0).strftime("%Y-%m-%d").to_string()
}

/// Commits can hold any number as their time. Years are clamped to the four digits that the formats
/// allow, and an offset of a day or more is treated as UTC.
fn zoned(seconds: i64, offset_minutes: i32) -> ZonedDateTime {
    // 0000-01-02 and 9999-12-30: the year stays in range at any offset.
    const FIRST: i64 = -62_167_132_800;
    const LAST: i64 = 253_402_128_000;
    let instant = jiff::Timestamp::from_second(seconds.clamp(FIRST, LAST)).unwrap_or_default();
    let offset = Some(offset_minutes)
        .filter(|minutes| minutes.unsigned_abs() < MINUTES_PER_DAY)
        .and_then(|minutes| Offset::from_seconds(minutes * 60).ok());
    instant.to_zoned_datetime(TimeZone::fixed(offset.unwrap_or(Offset::UTC)))
}

#[cfg(test)]
mod tests {
    use storage_node_api::Timestamp;

    use super::{day, parse_rfc3339, rfc2822, rfc3339, rfc3339_at};

    #[test]
    fn times_are_those_of_the_calendar() {
        let cases = [
            (0, 0, "1970-01-01T00:00:00Z"),
            (951_782_400, 0, "2000-02-29T00:00:00Z"),
            (1_735_689_599, 0, "2024-12-31T23:59:59Z"),
            (1_735_689_599, 120, "2025-01-01T01:59:59+02:00"),
            (0, -90, "1969-12-31T22:30:00-01:30"),
            (-1, 0, "1969-12-31T23:59:59Z"),
            (0, i32::MIN + 1, "1970-01-01T00:00:00Z"),
        ];
        for (seconds, offset, expected) in cases {
            assert_eq!(rfc3339_at(seconds, offset), expected);
            if offset.abs() < 24 * 60 {
                assert_eq!(parse_rfc3339(expected), Some((seconds, offset)));
            }
        }
        let time = parse_rfc3339("2025-01-02t03:04:05.678+01:30");
        assert_eq!(time.unwrap(), (1_735_781_645, 90));
        for bad in [
            "",
            "2025-01-02",
            "2025-13-01T00:00:00Z",
            "2025-01-01T00:00:00",
            "9223372036854775807-01-01T00:00:00Z",
            "2025-01-01T00:00:00+2147483647:00",
            "2025-01-01T00:00:00+-1:00",
        ] {
            assert_eq!(parse_rfc3339(bad), None, "{bad}");
        }
        assert_eq!(rfc3339(Timestamp(1_500)), "1970-01-01T00:00:01Z");
        assert_eq!(day(86_400), "1970-01-02");
        for extreme in [i64::MIN, i64::MAX] {
            assert_eq!(rfc3339_at(extreme, 0).len(), 20);
        }
    }

    #[test]
    fn mails_have_times_as_git_writes_them() {
        let time = rfc2822(1_600_000_000, 120);
        assert_eq!(time, "Sun, 13 Sep 2020 14:26:40 +0200");
        assert_eq!(rfc2822(0, 0), "Thu, 1 Jan 1970 00:00:00 +0000");
    }
}
