//! The report as one page with a timeline, which needs no other file.

use std::collections::BTreeMap;

use frontend_core::time::rfc3339;
use jepsen_history::{Action, Event};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use runtime::Timestamp;

use super::check::{Report, is_unavailable};
use super::workload::FINAL;

const COLUMNS: u64 = 250;

const STYLE: &str = "body { font: 15px/1.5 system-ui, sans-serif; max-width: 70rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; width: 100% } td, th { text-align: left; padding: .2rem .6rem; border-bottom: 1px solid #ddd }
th { white-space: nowrap } .lane { width: 100% } svg { display: block; width: 100%; height: 1.3rem; background: #f3f4f6 }
.axis { display: flex; justify-content: space-between } rect { fill: currentColor; shape-rendering: crispEdges }
.served { color: #2b7bba } .unavailable { color: #e69f00 } .wrong { color: #b00020 }";

pub(super) fn render(report: &Report, events: &[Event], started: Timestamp) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head { meta charset="utf-8"; title { "devflow bench verify" } style { (PreEscaped(STYLE)) } }
            body {
                h1 { "devflow bench verify" }
                p { strong.wrong[!report.passed] { (report.summary()) } " The run began at " (rfc3339(started)) "." }
                h2 { "Timeline" }
                p { span.served { "■" } " served " span.unavailable { "■" } " failed or stalled " span.wrong { "■" } " lost or stale" }
                (timeline(report, events))
                @for (title, findings) in report.sections() {
                    h2 { (title) ": " (findings.len()) }
                    @if !findings.is_empty() {
                        table {
                            tr { th { "From, s" } th { "Until, s" } th { "Frontend" } th { "Detail" } }
                            @for it in findings {
                                tr { td { (format!("{:.1}", it.from)) } td { (format!("{:.1}", it.until)) } td { (it.frontend) } td { (it.detail) } }
                            }
                        }
                    }
                }
            }
        }
    };
    page.into_string()
}

fn timeline(report: &Report, events: &[Event]) -> Markup {
    let mut events = Vec::from_iter(events.iter().filter(|it| it.process != FINAL));
    events.sort_by_key(|it| is_unavailable(it));
    let end = events
        .iter()
        .map(|it| it.completed_us + 1)
        .max()
        .unwrap_or(1);
    // The worst state of a column is painted last.
    let mut lanes = BTreeMap::<_, BTreeMap<u64, &str>>::new();
    let mut paint = |lane, from: u64, until: u64, class| {
        lanes
            .entry(lane)
            .or_default()
            .extend((from * COLUMNS / end..=until * COLUMNS / end).map(|column| (column, class)));
    };
    for it in events {
        let lane = (
            &it.through,
            if it.action == Action::Read {
                "reads"
            } else {
                "writes"
            },
        );
        paint(
            lane,
            it.invoked_us,
            it.completed_us,
            if is_unavailable(it) {
                "unavailable"
            } else {
                "served"
            },
        );
    }
    for (what, findings) in [
        ("writes", &report.lost_writes),
        ("reads", &report.stale_reads),
    ] {
        for it in findings {
            paint(
                (&it.frontend, what),
                (it.from * 1e6) as u64,
                (it.until * 1e6) as u64,
                "wrong",
            );
        }
    }
    html! {
        table {
            @for ((frontend, what), columns) in lanes {
                tr {
                    th { (frontend) " " (what) }
                    td.lane { svg viewBox={ "0 0 " (COLUMNS) " 1" } preserveAspectRatio="none" {
                        @for (column, class) in columns { rect class=(class) x=(column) width="1" height="1" {} }
                    } }
                }
            }
            tr { th { "Seconds" } td { div.axis { @for quarter in 0..=4 { span { (format!("{:.1}", (end * quarter) as f64 / 4e6)) } } } } }
        }
    }
}
