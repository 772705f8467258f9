//! A year of activity as a calendar.

use domain::social::Feed;
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

const DAY_SECONDS: u64 = 86_400;
const WEEKS: u64 = 52;
/// The distance between cells.
const CELL: u64 = 13;
const TOP: u64 = 16;
const LEVELS: u64 = 4;
const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// Renders one cell for each day in UTC, in columns from Monday to Sunday.
pub(super) async fn render(visitor: &Visitor, feed: Feed) -> Result<Markup, PageError> {
    let hours = visitor
        .state()
        .forge
        .social()
        .heatmap(&visitor.viewer, feed)
        .await?;
    let today = visitor.now().seconds() / DAY_SECONDS;
    // Day 0 was a Thursday.
    let first = today.saturating_sub((today + 3) % 7 + (WEEKS - 1) * 7);
    let mut counts: Vec<u64> = (first..=today).map(|_| 0).collect();
    for (start, count) in hours {
        let index = (start.seconds() / DAY_SECONDS).checked_sub(first);
        if let Some(slot) = index.and_then(|index| counts.get_mut(usize::try_from(index).ok()?)) {
            *slot += count;
        }
    }
    let busiest = counts.iter().copied().max().unwrap_or(0).max(1);
    let total = plural(counts.iter().sum(), "contribution", "contributions");
    Ok(html! {
        section.card {
            header { h2 { (total) " in the last year" } }
            div.inside {
                svg.home-heatmap viewBox={ "0 0 " (WEEKS * CELL) " " (TOP + 7 * CELL) } role="img"
                    aria-label="Contributions per day" {
                    @for (index, count) in (0_u64..).zip(&counts) {
                        @let date = day(((first + index) * DAY_SECONDS).cast_signed());
                        @let x = index / 7 * CELL;
                        @if date.ends_with("-01") && index / 7 < WEEKS - 1 { text x=(x) y="9" { (month_name(&date)) } }
                        rect class={ "level-" ((count * LEVELS).div_ceil(busiest)) } x=(x) y=(TOP + index % 7 * CELL)
                            width="10" height="10" rx="2" {
                            @if *count > 0 { title { (plural(*count, "contribution", "contributions")) " on " (date) } }
                        }
                    }
                }
            }
        }
    })
}

fn month_name(date: &str) -> &'static str {
    MONTHS[date[5..7].parse::<usize>().map_or(0, |month| month - 1)]
}
