use frontend_core::time::rfc3339_at;
use maud::{Markup, html};
use runtime::Timestamp;

use crate::visitor::Visitor;

const UNITS: [(u64, &str); 6] = [
    (365 * 86_400, "year"),
    (30 * 86_400, "month"),
    (7 * 86_400, "week"),
    (86_400, "day"),
    (3600, "hour"),
    (60, "minute"),
];

/// Renders a time such as "3 days ago" or "in 2 hours", with the exact time as its tooltip.
pub fn relative_time(visitor: &Visitor, time: Timestamp) -> Markup {
    relative_seconds(visitor, time.seconds().cast_signed())
}

/// Like [`relative_time`], for seconds since the Unix epoch, as in commits.
pub fn relative_seconds(visitor: &Visitor, seconds: i64) -> Markup {
    let age = visitor
        .now()
        .seconds()
        .cast_signed()
        .saturating_sub(seconds);
    element(&rfc3339_at(seconds, 0), &describe(age))
}

/// Renders the date, such as `2025-01-31`, with the exact time as its tooltip.
pub fn date(time: Timestamp) -> Markup {
    let exact = rfc3339_at(time.seconds().cast_signed(), 0);
    element(&exact, &exact[..10])
}

fn element(exact: &str, text: &str) -> Markup {
    html! { time datetime=(exact) title={ (exact[..10]) " " (exact[11..19]) " UTC" } { (text) } }
}

fn describe(age: i64) -> String {
    let distance = age.unsigned_abs();
    let Some((length, unit)) = UNITS.into_iter().find(|(length, _)| distance >= *length) else {
        return "just now".to_owned();
    };
    let count = distance / length;
    let suffix = if count == 1 { "" } else { "s" };
    match age > 0 {
        true => format!("{count} {unit}{suffix} ago"),
        false => format!("in {count} {unit}{suffix}"),
    }
}

#[cfg(test)]
mod tests {
    use super::describe;

    #[test]
    fn ages_use_the_largest_unit() {
        let texts = [59, 60, 7300, 86_400 * 45, -86_400 * 3].map(describe);
        assert_eq!(
            texts,
            [
                "just now",
                "1 minute ago",
                "2 hours ago",
                "1 month ago",
                "in 3 days"
            ]
        );
    }
}
