//! The chart of BENCHMARKS.md, drawn from the page itself so that the two cannot differ.

use anyhow::{Context, Result};

use crate::report::Goal;
use crate::results::{Row, chart};

const PAGE: &str = "BENCHMARKS.md";
const CHART: &str = "benches/results/overview.svg";

pub(crate) fn run() -> Result<()> {
    let page = std::fs::read_to_string(PAGE).with_context(|| format!("read {PAGE}"))?;
    let rows = Vec::from_iter(page.lines().filter_map(bold_ratio));
    let svg = chart(
        "The cost of DevFlow Code, divided by that of its peer",
        "Below 1, DevFlow Code needs less.",
        &rows,
    );
    std::fs::write(CHART, svg).with_context(|| format!("write {CHART}"))
}

/// Reads a table row that has a bold number. Its first cell is the label.
fn bold_ratio(line: &str) -> Option<Row> {
    let mut cells = line.strip_prefix('|')?.split('|').map(str::trim);
    let what = cells.next()?.to_owned();
    let ratio = cells.find_map(|it| it.strip_prefix("**")?.strip_suffix("**")?.parse().ok())?;
    Some(Row {
        what,
        unit: String::new(),
        rounds: vec![(ratio, Some(1.0))],
        goal: Goal::Most(1.0),
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_bold_numbers_in_tables_are_drawn() {
        let page = "**2**\n| clone | 3 ms | **0.09** |\n| push | 0.2 | **slow** |";
        let rows = Vec::from_iter(
            page.lines()
                .filter_map(super::bold_ratio)
                .map(|it| (it.what, it.rounds[0].0)),
        );
        assert_eq!(rows, [("clone".to_owned(), 0.09)]);
    }
}
