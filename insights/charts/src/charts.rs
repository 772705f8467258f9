//! A report as tiles, charts and tables.

use frontend_ui::components::{Chart, Heading, Stat};
use frontend_ui::format::{number, plural};
use maud::{Markup, Render, html};

use crate::activity::{Builds, Pulls};
use crate::code::{Code, Complexity};
use crate::downloads::Packages;
use crate::report::Report;
use crate::selection::{Counts, Medians};

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// The characters of a digest that are shown, with its `sha256:`.
const DIGEST_CHARS: usize = 19;

/// A function that formats a chart's values.
type Format = fn(u64) -> String;

pub(crate) fn render(report: &Report) -> Markup {
    let charts = Charts(Vec::from_iter(
        report.dates.iter().map(|date| &date["YYYY-".len()..]),
    ));
    let Report {
        code,
        issues,
        pulls,
        builds,
        deployments,
        packages,
        ..
    } = report;
    html! {
        @if code.is_some() || issues.is_some() {
            (Heading::section("Activity"))
            div.grid {
                @if let Some(code) = code { (total("Commits", &code.commits)) (total("Contributors", &code.contributors)) }
                @if let Some(it) = issues { (total("Issues opened", &it.opened)) (total("Issues closed", &it.closed)) }
            }
            div.grid {
                @if let Some(code) = code {
                    (charts.counts("Commits", &[("commits", &code.commits), ("authors", &code.contributors)]))
                }
                @if let Some(it) = issues { (charts.counts("Issues", &[("opened", &it.opened), ("closed", &it.closed)])) }
            }
        }
        @if let Some(code) = code { (contributors(code)) }
        @if let Some(pulls) = pulls { (charts.pulls(pulls)) }
        @if builds.is_some() || deployments.is_some() { (charts.delivery(builds.as_ref(), deployments.as_ref())) }
        @if let Some(packages) = packages { (charts.packages(packages)) }
        @if let Some(code) = code { (charts.complexity(&code.complexity)) }
    }
}

/// The labels of the intervals.
struct Charts<'a>(Vec<&'a str>);

impl Charts<'_> {
    fn bars(&self, title: &str) -> Chart {
        Chart::bars(title, self.0.iter().copied()).with_table()
    }

    fn line(&self, title: &str) -> Chart {
        Chart::line(title, self.0.iter().copied()).with_table()
    }

    /// Draws counts, unless all are zero.
    fn counts(&self, title: &str, series: &[(&str, &Counts)]) -> Markup {
        if series.iter().all(|(_, counts)| counts.total == 0) {
            return Markup::default();
        }
        let add = |chart: Chart, (name, counts): &(&str, &Counts)| {
            chart.series(*name, counts.values.iter().copied())
        };
        series.iter().fold(self.bars(title), add).render()
    }

    /// Draws medians in the unit that suits the longest, unless there are none.
    fn medians(&self, title: &str, series: &[(&str, &Medians)]) -> Markup {
        let values = series
            .iter()
            .flat_map(|(_, medians)| medians.values.iter().flatten());
        let Some(longest) = values.max() else {
            return Markup::default();
        };
        let (unit, format) = unit_of(*longest);
        let add = |chart: Chart, (name, medians): &(&str, &Medians)| {
            let values = medians.values.iter();
            chart.optional_series(
                *name,
                values.map(|value| value.map(|seconds| to_tenths(seconds, unit))),
            )
        };
        series
            .iter()
            .fold(self.bars(title).format(format), add)
            .render()
    }

    fn pulls(&self, pulls: &Pulls) -> Markup {
        let (review, merge) = (&pulls.first_review_seconds, &pulls.merge_seconds);
        html! {
            (Heading::section("Pull requests"))
            div.grid {
                (total("Opened", &pulls.opened))
                (total("Merged", &pulls.merged))
                (median("Time to first review", review))
                (median("Time to merge", merge))
            }
            div.grid {
                (self.counts("Pull requests", &[("opened", &pulls.opened), ("merged", &pulls.merged)]))
                (self.medians("Median review time", &[("to first review", review), ("to merge", merge)]))
            }
        }
    }

    fn delivery(&self, builds: Option<&Builds>, deployments: Option<&Counts>) -> Markup {
        html! {
            (Heading::section("Builds and deployments"))
            div.grid {
                @if let Some(it) = builds {
                    @let all = it.succeeded.total + it.failed.total;
                    @let rate = (it.succeeded.total * 100).checked_div(all).map(|percent| format!("{percent}%"));
                    (Stat::new("Builds", number(all)).note(format!("{} failed", number(it.failed.total))))
                    (Stat::new("Success rate", rate.unwrap_or_else(|| "–".to_owned())))
                    (median("Build duration", &it.seconds))
                }
                @if let Some(deployments) = deployments { (total("Deployments", deployments)) }
            }
            div.grid.insights-builds {
                @if let Some(it) = builds {
                    (self.counts("Builds", &[("succeeded", &it.succeeded), ("failed", &it.failed)]))
                    (self.medians("Median build duration", &[("successful builds", &it.seconds)]))
                }
            }
            div.grid {
                @if let Some(it) = deployments { (self.counts("Deployment frequency", &[("deployments", it)])) }
            }
        }
    }

    fn packages(&self, packages: &Packages) -> Markup {
        let most = packages.versions.first().map_or(0, |it| it.downloads);
        html! { @if packages.downloads.total + most > 0 {
            (Heading::section("Packages").description(plural(packages.downloads.total, "download", "downloads") + " in this period."))
            div.grid { (self.counts("Downloads", &[("downloads", &packages.downloads)])) }
            div.card.scroll { table.data {
                thead { tr { th { "Package" } th { "Version" } th.number { "All-time downloads" } td.optional {} } }
                tbody { @for it in &packages.versions {
                    @let digest = it.version.get(..DIGEST_CHARS).filter(|start| start.starts_with("sha256:"));
                    tr {
                        td { span.name { (it.name) } " " span.faint.small { (it.package_type) } }
                        td.mono.wrap { (it.tag.as_deref().or(digest).unwrap_or(&it.version)) }
                        td.number { (number(it.downloads)) }
                        (share(it.downloads, most))
                    }
                } }
            } }
        } }
    }

    fn complexity(&self, values: &[Option<Complexity>]) -> Markup {
        let Some(latest) = values.iter().flatten().next_back() else {
            return Markup::default();
        };
        let series = |value: fn(Complexity) -> u64| values.iter().map(move |it| it.map(value));
        let average = self
            .line("Average complexity")
            .format(|hundredths| (hundredths as f64 / 100.0).to_string())
            .optional_series(
                "per function",
                series(|it| (it.average * 100.0).round() as u64),
            );
        let complex = self
            .line("Complex functions")
            .optional_series("above 10", series(|it| it.complex_functions));
        let functions = plural(latest.functions, "function", "functions");
        html! {
            (Heading::section("Complexity").description(format!("The cyclomatic complexity of {functions} outside tests.")))
            div.grid { (average) (complex) }
        }
    }
}

fn contributors(code: &Code) -> Markup {
    html! { @if let Some(first) = code.top_contributors.first() {
        (Heading::section("Top contributors"))
        div.card.scroll { table.data {
            thead { tr { th { "Author" } th.number { "Commits" } td.optional {} } }
            tbody { @for it in &code.top_contributors { tr {
                td { @match &it.login {
                    Some(login) => { a.name href={ "/" (login) } { (login) } }
                    None => { span.name { (if it.name.is_empty() { "Unknown" } else { it.name.as_str() }) } }
                } }
                td.number { (number(it.commits)) }
                (share(it.commits, first.commits))
            } } }
        } }
    } }
}

/// Renders a table cell with a bar.
fn share(value: u64, most: u64) -> Markup {
    let percent = (value * 100).div_ceil(most.max(1));
    html! { td.optional.insights-share { svg.meter.info aria-hidden="true" { rect width={ (percent) "%" } height="100%" {} } } }
}

fn total(label: &str, counts: &Counts) -> Stat {
    Stat::new(label, number(counts.total))
}

fn median(label: &str, medians: &Medians) -> Stat {
    let text = medians.median.map(|seconds| {
        let (unit, format) = unit_of(seconds);
        format(to_tenths(seconds, unit))
    });
    Stat::new(label, text.unwrap_or_else(|| "–".to_owned())).note("median")
}

/// Returns the seconds of the unit that suits a duration, and a function that formats tenths of it.
fn unit_of(seconds: u64) -> (u64, Format) {
    if seconds < 2 * MINUTE {
        (1, |tenths| format!("{} s", tenths as f64 / 10.0))
    } else if seconds < 2 * HOUR {
        (MINUTE, |tenths| format!("{} min", tenths as f64 / 10.0))
    } else if seconds < 4 * DAY {
        (HOUR, |tenths| format!("{} h", tenths as f64 / 10.0))
    } else {
        (DAY, |tenths| format!("{} d", tenths as f64 / 10.0))
    }
}

fn to_tenths(seconds: u64, unit: u64) -> u64 {
    (seconds * 10 + unit / 2) / unit
}
