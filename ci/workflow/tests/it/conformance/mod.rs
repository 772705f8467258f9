//! Runs the test data of actions/languageservices.

mod expressions;
mod repositories;
mod workflows;

use std::path::{Path, PathBuf};

/// Returns the YAML files below a directory, sorted.
fn files(directory: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in directory.read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            paths.extend(files(&path));
        } else if path
            .extension()
            .is_some_and(|end| end == "yml" || end == "yaml")
        {
            paths.push(path);
        }
    }
    paths.sort();
    paths
}
