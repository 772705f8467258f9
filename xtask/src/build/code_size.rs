//! Reports the size of the quick binary's code, which largely decides how long builds take.

use std::path::Path;
use std::process::Command;

const BUDGET_MB: u64 = 270;

/// Prints the size of a program's `.text` section, if binutils can read it.
pub(super) fn report(program: &Path) {
    if let Ok(output) = Command::new("size").arg("-A").arg(program).output()
        && let Some(line) = describe(&String::from_utf8_lossy(&output.stdout))
    {
        println!("dev: {line}");
    }
}

fn describe(sections: &str) -> Option<String> {
    let bytes = sections
        .split_whitespace()
        .skip_while(|it| *it != ".text")
        .nth(1)?;
    let size = (bytes.parse::<u64>().ok()? + 500_000) / 1_000_000;
    let verdict = if size > BUDGET_MB { "over" } else { "within" };
    Some(format!(
        "the quick binary has {size} MB of code, {verdict} its budget of {BUDGET_MB} MB"
    ))
}

#[cfg(test)]
mod tests {
    use super::describe;

    #[test]
    fn the_text_section_is_compared_with_the_budget() {
        assert!(
            describe(".init 23 1\n.text 296100000 2")
                .unwrap()
                .contains("296 MB of code, over")
        );
        assert!(
            describe(".text 219900000 2")
                .unwrap()
                .contains("220 MB of code, within")
        );
        assert_eq!(describe(""), None);
    }
}
