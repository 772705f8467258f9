//! The history of a file across renames, compared with `git log --follow`.

use std::fmt::Write as _;

use git_services::limits::RENAME_SEARCHES;
use git_services::{LogOptions, PathLogPage, count, path_log};

use crate::fixture::{NEVER, Repository};

fn options(path: &str) -> LogOptions {
    LogOptions {
        path: path.into(),
        follow: true,
        limit: 1000,
        ..LogOptions::default()
    }
}

fn page(repository: &Repository, options: &LogOptions) -> PathLogPage {
    path_log(
        &repository.objects(),
        &repository.id("main"),
        options,
        &NEVER,
    )
    .unwrap()
}

/// Lists each commit with its old and its new path.
fn describe(page: &PathLogPage) -> Vec<String> {
    let lines = page.commits.iter().map(|it| {
        let paths = it.renamed_from.iter().chain(&it.path);
        let paths: Vec<_> = paths.map(|path| String::from_utf8_lossy(path)).collect();
        format!("{} {}", it.commit, paths.join("\t"))
    });
    lines.collect()
}

fn gits(repository: &Repository, path: &str) -> Vec<String> {
    let output = repository.git(&[
        "log",
        "--follow",
        "--name-status",
        "--format=%H",
        "--",
        path,
    ]);
    let lines: Vec<_> = output.lines().filter(|line| !line.is_empty()).collect();
    let describe = |pair: &[&str]| match pair[1].split_once('\t').unwrap() {
        ("D", _) => format!("{} ", pair[0]),
        (_, paths) => format!("{} {paths}", pair[0]),
    };
    lines.chunks(2).map(describe).collect()
}

fn text(first: u32, last: u32) -> String {
    let middle: String = (0..30).map(|at| format!("line {at}\n")).collect();
    format!("{first}\n{middle}{last}\n")
}

#[test]
fn a_history_continues_under_earlier_names_as_in_git() {
    let repository = Repository::new();
    repository.write("dir/a", text(0, 0));
    repository.write("b", "another file\n");
    repository.commit("add");
    repository.git(&["rm", "-q", "b"]);
    repository.commit("free a name");
    for (step, (old, new)) in (1..).zip([("dir/a", "b"), ("b", "c"), ("c", "b"), ("b", "d")]) {
        repository.write(old, text(step, 0));
        repository.commit("edit");
        repository.git(&["mv", old, new]);
        repository.write(new, text(step, step % 2));
        repository.commit("rename");
        repository.write("unrelated", step.to_string());
        repository.commit("unrelated");
    }
    repository.write("c", "a new file under an old name\n");
    repository.commit("reuse");
    for has_filters in [false, true] {
        if has_filters {
            repository.git(&["commit-graph", "write", "--reachable", "--changed-paths"]);
        }
        for path in ["d", "c", "b", "unrelated"] {
            let ours = describe(&page(&repository, &options(path)));
            assert_eq!(ours, gits(&repository, path), "{path}");
        }
    }
    let (all, tip) = (gits(&repository, "d"), repository.id("main"));
    assert_eq!(
        count(&repository.objects(), &tip, &options("d"), &NEVER).unwrap(),
        9
    );
    for (skip, expected) in (0..).step_by(4).zip(all.chunks(4)) {
        let limit = 4;
        let page = page(
            &repository,
            &LogOptions {
                skip,
                limit,
                ..options("d")
            },
        );
        assert_eq!(describe(&page), expected);
        assert_eq!((page.more, page.is_incomplete), (skip < 8, false));
    }
    let plain = LogOptions {
        follow: false,
        ..options("d")
    };
    assert_eq!(page(&repository, &plain).commits.len(), 1);
}

#[test]
fn edits_under_the_old_name_on_another_branch_are_found() {
    let repository = Repository::new();
    repository.write("old", text(0, 0));
    let base = repository.commit("base");
    repository.git(&["branch", "side"]);
    repository.git(&["mv", "old", "new"]);
    repository.write("new", text(1, 0));
    let rename = repository.commit("rename");
    repository.git(&["checkout", "-q", "side"]);
    repository.write("old", text(0, 1));
    let edit = repository.commit("edit");
    repository.git(&["checkout", "-q", "main"]);
    repository.git(&["merge", "-q", "-m", "merge", "side"]);
    let expected = [
        format!("{} new", repository.id("main")),
        format!("{rename} old\tnew"),
        format!("{edit} old"),
        format!("{base} old"),
    ];
    assert_eq!(describe(&page(&repository, &options("new"))), expected);
}

#[test]
fn following_ends_at_its_limit_and_reports_that() {
    let (repository, last) = (Repository::new(), RENAME_SEARCHES + 5);
    let mut script = String::new();
    for number in 0..=last {
        let header = "commit refs/heads/main\ncommitter C <c@example.com> 1 +0000\ndata 0";
        writeln!(
            script,
            "{header}\ndeleteall\nM 100644 inline {number}\ndata 2\nx\n"
        )
        .unwrap();
    }
    repository.git_bytes(&["fast-import", "--quiet"], script.as_bytes());
    let page = page(&repository, &options(&last.to_string()));
    assert_eq!(
        (page.commits.len(), page.is_incomplete),
        (RENAME_SEARCHES + 1, true)
    );
}
