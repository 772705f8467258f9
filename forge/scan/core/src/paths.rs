//! Kinds of files that their paths reveal.

/// Returns whether a file is a test, an example, a benchmark or test data.
pub fn is_test_path(path: &str) -> bool {
    const DIRECTORIES: &[&str] = &[
        "test",
        "tests",
        "testing",
        "testdata",
        "__tests__",
        "__mocks__",
        "spec",
        "e2e",
        "fixtures",
        "example",
        "examples",
        "benches",
        "benchmarks",
    ];
    let name = path.rsplit('/').next().unwrap_or(path);
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    let endings = [
        "_test", "_tests", ".test", ".test-d", ".spec", "Test", "Tests",
    ];
    // Below Maven's `src/main`, directories are packages, such as `com/example`.
    let outer = path.split("src/main/").next().unwrap_or(path);
    has_directory(outer, DIRECTORIES)
        // .NET projects, such as `Shop.UnitTests`.
        || [".Test/", ".Tests/", "UnitTests/", "IntegrationTests/"].iter().any(|it| outer.contains(it))
        || matches!(stem, "test" | "tests" | "conftest")
        || stem.starts_with("test_")
        || endings.iter().any(|ending| stem.ends_with(ending))
}

/// Returns whether a file is a copy of another project's code.
pub fn is_vendored_path(path: &str) -> bool {
    const DIRECTORIES: &[&str] = &[
        "node_modules",
        "vendor",
        "_vendor",
        "third_party",
        "site-packages",
        "bower_components",
        ".yarn",
    ];
    has_directory(path, DIRECTORIES)
}

fn has_directory(path: &str, names: &[&str]) -> bool {
    let mut directories = path.rsplit('/').skip(1);
    directories.any(|directory| {
        names
            .iter()
            .any(|name| name.eq_ignore_ascii_case(directory))
    })
}
