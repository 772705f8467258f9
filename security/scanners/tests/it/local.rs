//! Scans of a local repository.

use std::fs;

use platform_testkit::git::{commit, git};
use review_security::local::{
    Error, LocalReport, install_hook, scan_history, scan_paths, scan_staged,
};

use crate::review_security::{UNSAFE, token};

/// Returns the start of each line of a report, except the total.
fn places(report: Result<LocalReport, Error>) -> String {
    let lines = Vec::from_iter(report.unwrap().lines());
    let starts = lines[..lines.len() - 1]
        .iter()
        .map(|line| line.split(": ").next().unwrap());
    Vec::from_iter(starts).join(", ")
}

#[tokio::test]
async fn files_staged_changes_and_history_are_scanned_in_both_object_formats() {
    for format in ["--object-format=sha1", "--object-format=sha256"] {
        let directory = tempfile::tempdir().unwrap();
        let (root, below) = (directory.path(), directory.path().join("src"));
        git(root, &["init", "-q", format]).await;
        fs::create_dir(&below).unwrap();
        commit(root, "old.py", &(token(1) + UNSAFE)).await;
        let first = git(root, &["rev-parse", "--short=10", "HEAD"]).await;
        git(root, &["mv", "old.py", "src/app.py"]).await;
        let wide = format!("\u{feff}\r\n{}", token(2));
        let wide = Vec::from_iter(wide.encode_utf16().flat_map(u16::to_le_bytes));
        for (path, content) in [
            ("src/app.py", (token(1) + &UNSAFE.repeat(2)).as_bytes()),
            ("wide\u{1b}.txt", &wide),
            ("image", b"\x89PNG\0\0\0\x01\x02\x03\xff"),
            (".gitignore", b"ignored"),
            ("ignored", token(3).as_bytes()),
        ] {
            fs::write(root.join(path), content).unwrap();
        }
        git(root, &["add", "."]).await;
        fs::write(root.join("new"), token(4)).unwrap();

        let (wide, app) = (
            "wide\u{fffd}.txt:2",
            "src/app.py:1, src/app.py:3, src/app.py:5",
        );
        assert_eq!(
            places(scan_staged(&below)),
            format!("skipped image, {wide}, src/app.py:5")
        );
        assert_eq!(
            places(scan_paths(&below, &[])),
            format!("skipped image, new:1, {app}, {wide}")
        );
        let named = [".".into(), "../ignored".into()];
        assert_eq!(
            places(scan_paths(&below, &named)),
            format!("ignored:1, {app}")
        );
        assert_eq!(places(scan_history(&below)), format!("{first}:old.py:1"));

        git(root, &["config", "core.hooksPath", "hooks"]).await;
        assert_eq!(install_hook(&below).unwrap(), install_hook(&below).unwrap());
        let hook = root.join("hooks/pre-commit");
        assert!(fs::read_to_string(&hook).unwrap().contains("scan --staged"));
        fs::write(&hook, "other").unwrap();
        assert!(matches!(install_hook(root), Err(Error::HookExists(_))));
        assert_eq!(fs::read_to_string(&hook).unwrap(), "other");
    }
}
