//! The page crates. They change often and compile slowly, so only the binary and tests may use them.

const PAGE_CRATES: &[&str] = &[
    "ci-settings",
    "ci-web",
    "frontend-admin",
    "frontend-code",
    "frontend-home",
    "frontend-manual",
    "frontend-rendered-diff",
    "frontend-site",
    "github-settings",
    "registry-management",
    "review-dashboard",
    "review-pages",
    "search-navigation",
    "search-pages",
    "tracker-pages",
];

/// Returns a message for each page crate among the normal dependencies in the manifest of `name`.
pub(super) fn check(name: &str, manifest: &str) -> Vec<String> {
    if name == "devflow" {
        return Vec::new();
    }
    super::dependencies(manifest)
        .filter(|(dependency, is_normal)| *is_normal && PAGE_CRATES.contains(dependency))
        .map(|(page_crate, _)| {
            format!("{name} must not depend on the page crate {page_crate}: move the shared code to a library")
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{PAGE_CRATES, check};

    #[test]
    fn only_the_binary_may_depend_on_a_page_crate() {
        let manifest =
            "[dependencies]\nfrontend-code.workspace = true\nfrontend-code-ui.workspace = true\n";
        assert!(check("devflow", manifest).is_empty());
        let faults = check("platform-testkit", manifest);
        assert_eq!(faults.len(), 1);
        assert!(faults[0].contains("the page crate frontend-code:"));
    }

    #[test]
    fn tests_may_depend_on_a_page_crate() {
        let manifest = "[dev-dependencies]\nfrontend-code.workspace = true\n";
        assert!(check("review-protection", manifest).is_empty());
    }

    #[test]
    fn every_page_crate_exists() {
        let workspace = include_str!("../../../Cargo.toml");
        for page_crate in PAGE_CRATES {
            assert!(
                workspace.contains(&format!("\n{page_crate} = ")),
                "{page_crate}"
            );
        }
    }
}
