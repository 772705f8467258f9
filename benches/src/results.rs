//! A run as files: each table's raw figures as CSV, and its ratios as a chart.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use benches_load::escaped;

use crate::report::{Goal, median};

const WIDTH: f64 = 860.0;
const LEFT: f64 = 430.0;
const RIGHT: f64 = 60.0;
const ROW: f64 = 20.0;
const TOP: f64 = 44.0;

/// One row of a table, as it was measured.
#[derive(Debug)]
pub(crate) struct Row {
    /// What was measured.
    pub(crate) what: String,
    /// Of each figure.
    pub(crate) unit: String,
    /// Ours and, if there is another side, theirs; one pair for each round.
    pub(crate) rounds: Vec<(f64, Option<f64>)>,
    /// What the ratio should be, if it is the ratio that has a goal.
    pub(crate) goal: Goal,
}

impl Row {
    fn ratio(&self) -> Option<f64> {
        let ratios: Vec<f64> = self
            .rounds
            .iter()
            .filter_map(|(ours, theirs)| theirs.map(|theirs| ours / theirs))
            .collect();
        Some(median(&ratios)).filter(|ratio| ratio.is_finite() && *ratio > 0.0)
    }
}

/// Writes `NAME.csv` and `NAME.svg` into a directory, which is made; earlier ones are replaced.
pub(crate) fn write(directory: &Path, title: &str, rows: &[Row]) -> std::io::Result<()> {
    fs::create_dir_all(directory)?;
    let name = file_name(title);
    fs::write(directory.join(format!("{name}.csv")), table(rows))?;
    fs::write(
        directory.join(format!("{name}.svg")),
        chart(
            title,
            "ours divided by theirs; a blue line is the goal",
            rows,
        ),
    )
}

/// What a title begins with, in letters, digits and dashes.
fn file_name(title: &str) -> String {
    let begin = title.split(':').next().unwrap_or_default().to_lowercase();
    let words = begin.split(|char: char| !char.is_ascii_alphanumeric());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.join("-")
}

/// One line for each round of each row, as RFC 4180 has it.
fn table(rows: &[Row]) -> String {
    let mut csv = "figure,unit,round,ours,theirs\r\n".to_owned();
    for row in rows {
        for (round, (ours, theirs)) in row.rounds.iter().enumerate() {
            let theirs = theirs.map(|theirs| theirs.to_string()).unwrap_or_default();
            let what = row.what.replace('"', "\"\"");
            let (unit, round) = (&row.unit, round + 1);
            _ = write!(csv, "\"{what}\",{unit},{round},{ours},{theirs}\r\n");
        }
    }
    csv
}

/// A bar from 1, which is the other side, to each ratio, on a logarithmic scale, and a mark at the goal.
pub(crate) fn chart(title: &str, legend: &str, rows: &[Row]) -> String {
    let bars: Vec<(&Row, f64)> = rows
        .iter()
        .filter_map(|row| Some((row, row.ratio()?)))
        .collect();
    let decade = |ratio: f64| ratio.log10();
    let low = bars.iter().map(|(_, ratio)| decade(*ratio).floor());
    let high = bars.iter().map(|(_, ratio)| decade(*ratio).ceil());
    let (low, high) = (low.fold(-1.0, f64::min), high.fold(1.0, f64::max));
    let x = |ratio: f64| LEFT + (decade(ratio) - low) / (high - low) * (WIDTH - LEFT - RIGHT);
    let height = TOP + ROW * bars.len() as f64 + 8.0;
    let mut svg = head(title, legend, height);
    let mut line = low;
    while line <= high {
        let (at, ratio) = (x(10f64.powf(line)), 10f64.powf(line));
        _ = writeln!(
            svg,
            "<line class=\"grid\" x1=\"{at:.1}\" x2=\"{at:.1}\" y1=\"{TOP}\" y2=\"{height}\"/>\
             <text x=\"{at:.1}\" y=\"{:.0}\" text-anchor=\"middle\">{ratio}</text>",
            TOP - 6.0
        );
        line += 1.0;
    }
    for (number, (row, ratio)) in bars.iter().enumerate() {
        let y = TOP + ROW * number as f64;
        svg.push_str(&bar(row, *ratio, y, &x));
    }
    svg.push_str("</svg>\n");
    svg
}

fn head(title: &str, legend: &str, height: f64) -> String {
    let title = escaped(title);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\">\n\
         <style>text{{font:12px system-ui,sans-serif;fill:#57606a}}.grid{{stroke:#d0d7de}}.met{{fill:#2da44e}}\
         .missed{{fill:#cf222e}}.none{{fill:#6e7781}}.goal{{stroke:#0969da;stroke-width:2}}\
         @media(prefers-color-scheme:dark){{text{{fill:#9198a1}}.grid{{stroke:#30363d}}}}</style>\n\
         <text x=\"4\" y=\"16\" font-weight=\"bold\">{title}</text>\
         <text x=\"4\" y=\"32\">{legend}</text>\n"
    )
}

fn bar(row: &Row, ratio: f64, y: f64, x: &dyn Fn(f64) -> f64) -> String {
    let class = match row.goal.is_met(ratio) {
        Some(true) => "met",
        Some(false) => "missed",
        None => "none",
    };
    let (from, to) = (x(ratio.min(1.0)), x(ratio.max(1.0)));
    let (width, text, end) = ((to - from).max(1.0), y + 14.0, WIDTH - 4.0);
    let mut svg = format!(
        "<text x=\"{:.0}\" y=\"{text}\" text-anchor=\"end\">{}</text>\
         <rect class=\"{class}\" x=\"{from:.1}\" y=\"{:.0}\" width=\"{width:.1}\" height=\"{:.0}\"/>\
         <text x=\"{end}\" y=\"{text}\" text-anchor=\"end\">{ratio:.2}</text>",
        LEFT - 8.0,
        escaped(&row.what.replace('`', "")),
        y + 4.0,
        ROW - 8.0,
    );
    if let Some(goal) = row.goal.figure() {
        let at = x(goal);
        let (top, bottom) = (y + 1.0, y + ROW - 1.0);
        _ = write!(
            svg,
            "<line class=\"goal\" x1=\"{at:.1}\" x2=\"{at:.1}\" y1=\"{top}\" y2=\"{bottom}\"/>"
        );
    }
    svg.push('\n');
    svg
}

#[cfg(test)]
mod tests {
    use super::{Row, write};
    use crate::report::Goal;

    #[test]
    fn a_run_is_kept_as_figures_and_as_a_chart() {
        let row = |what: &str, rounds: &[(f64, Option<f64>)], goal| Row {
            what: what.to_owned(),
            unit: "ms".to_owned(),
            rounds: rounds.to_vec(),
            goal,
        };
        let rows = [
            row(
                "a \"clone\" & more",
                &[(1.0, Some(10.0)), (2.0, Some(10.0))],
                Goal::Most(0.5),
            ),
            row("a push", &[(30.0, Some(10.0))], Goal::Most(0.7)),
            row("memory", &[(5.0, None)], Goal::None),
            row("nothing", &[(1.0, Some(0.0))], Goal::None),
        ];
        let directory = tempfile::tempdir().expect("a directory");
        write(directory.path(), "git.git, whole: 3 objects", &rows).expect("written");
        let read = |name: &str| {
            std::fs::read_to_string(directory.path().join(name)).expect("a file of the run")
        };
        let csv = read("git-git-whole.csv");
        assert_eq!(csv.lines().count(), 6);
        assert!(
            csv.contains("\"a \"\"clone\"\" & more\",ms,2,2,10\r\n"),
            "{csv}"
        );
        assert!(csv.contains("\"memory\",ms,1,5,\r\n"), "{csv}");
        let svg = read("git-git-whole.svg");
        assert_eq!(svg.matches("<rect").count(), 2, "{svg}");
        assert_eq!(svg.matches("class=\"met\"").count(), 1, "{svg}");
        assert_eq!(svg.matches("class=\"missed\"").count(), 1, "{svg}");
        assert!(svg.contains("a &quot;clone&quot; &amp; more"), "{svg}");
        assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
    }
}
