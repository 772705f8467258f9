//! Git's date formats.

use git_pack::Signature;
use jiff::Timestamp;
use jiff::civil::DateTime;

/// Formats a signature's time in the style that the letter after `%a` or `%c` selects. Returns
/// `None` for another letter. `now` is in seconds since the epoch.
pub(super) fn format_date(person: &Signature, style: u8, now: i64) -> Option<String> {
    let local = civil(
        person
            .time
            .saturating_add(i64::from(person.offset_minutes) * 60),
    );
    let sign = if person.offset_minutes < 0 { '-' } else { '+' };
    let offset = person.offset_minutes.unsigned_abs();
    let (hours, minutes) = (offset / 60, offset % 60);
    let zone = format!("{sign}{hours:02}{minutes:02}");
    let pattern = match style {
        b't' => return Some(person.time.to_string()),
        b'r' => return Some(relative(person.time, now)),
        b'd' => format!("%a %b %-d %H:%M:%S %Y {zone}"),
        b'D' => format!("%a, %-d %b %Y %H:%M:%S {zone}"),
        b'i' => format!("%Y-%m-%d %H:%M:%S {zone}"),
        b'I' if offset == 0 => "%Y-%m-%dT%H:%M:%SZ".to_owned(),
        b'I' => format!("%Y-%m-%dT%H:%M:%S{sign}{hours:02}:{minutes:02}"),
        b's' => "%Y-%m-%d".to_owned(),
        b'h' => {
            let today = civil(now);
            let days_ago = (local.month() == today.month()).then(|| today.day() - local.day());
            match days_ago {
                _ if local.year() != today.year() => "%b %-d %Y".to_owned(),
                Some(0) => return Some(relative(person.time, now)),
                Some(1..5) if offset == 0 => "%a %H:%M".to_owned(),
                Some(1..5) => format!("%a %H:%M {zone}"),
                _ => "%a %b %-d %H:%M".to_owned(),
            }
        }
        _ => return None,
    };
    Some(local.strftime(&pattern).to_string())
}

/// Converts seconds since the epoch to a date in UTC. A time after the year 9999 becomes the epoch.
fn civil(seconds: i64) -> DateTime {
    jiff::tz::Offset::UTC.to_datetime(Timestamp::from_second(seconds).unwrap_or_default())
}

/// Formats an age, with git's units and rounding.
fn relative(time: i64, now: i64) -> String {
    let amount = |count: i64, unit: &str| match count {
        1 => format!("1 {unit}"),
        _ => format!("{count} {unit}s"),
    };
    let seconds = now.saturating_sub(time);
    let minutes = seconds.saturating_add(30) / 60;
    let hours = (minutes + 30) / 60;
    let days = (hours + 12) / 24;
    let months = (days * 24 + 365) / 730;
    let age = match days {
        _ if seconds < 0 => return "in the future".to_owned(),
        _ if seconds < 90 => amount(seconds, "second"),
        _ if minutes < 90 => amount(minutes, "minute"),
        _ if hours < 36 => amount(hours, "hour"),
        ..14 => amount(days, "day"),
        14..70 => amount((days + 3) / 7, "week"),
        70..365 => amount((days + 15) / 30, "month"),
        365..1825 if months % 12 == 0 => amount(months / 12, "year"),
        365..1825 => [amount(months / 12, "year"), amount(months % 12, "month")].join(", "),
        _ => amount((days + 183) / 365, "year"),
    };
    format!("{age} ago")
}
