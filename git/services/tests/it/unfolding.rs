//! Trees made to harm whoever walks over them: a few objects that stand for more paths than any memory holds, and
//! directories in directories without end.

use std::ops::{ControlFlow, Range};

use git_id::ObjectId;
use git_pack::{Draft, MAX_TREE_PATHS, ReadError, TreeLimit};
use git_services::limits::{DIFF_DEPTH, TREE_DEPTH, UNCHECKED_ENTRIES};
use git_services::{
    ApplyError, ArchiveError, ArchiveOptions, ChangeError, ConflictStyle, DiffOptions, EditError,
    FileAction, FileEdit, Format, MergeOptions, SearchOptions, apply_patch, archive, diff_trees,
    diff_trees_with_cut, edit_files, languages, list_tree, merge_trees, search, visit_changes,
};

use crate::fixture::{NEVER, Repository};

const BYTES: u64 = 64 << 20;

/// A tree with these entries, as `git ls-tree` shows them.
fn tree(repository: &Repository, entries: &str) -> String {
    let made = repository.git_bytes(&["mktree"], entries.as_bytes());
    String::from_utf8(made).unwrap().trim_end().to_owned()
}

fn blob(repository: &Repository, content: &str) -> String {
    let made = repository.git_bytes(&["hash-object", "-w", "--stdin"], content.as_bytes());
    String::from_utf8(made).unwrap().trim_end().to_owned()
}

/// So many directories in each other, each of which has the next one so many times; in the last is a file.
fn nested(repository: &Repository, depth: usize, times: usize, content: &str) -> ObjectId {
    let mut entry = format!("100644 blob {}", blob(repository, content));
    for _ in 0..depth {
        let entries = (0..times).map(|at| format!("{entry}\t{at:050}.c\n"));
        entry = format!(
            "040000 tree {}",
            tree(repository, &entries.collect::<String>())
        );
    }
    entry.rsplit_once(' ').unwrap().1.parse().unwrap()
}

fn merge(
    repository: &Repository,
    [base, ours, theirs]: [&ObjectId; 3],
) -> Result<bool, ChangeError> {
    let draft = Draft::new(&repository.objects(), BYTES);
    let options = MergeOptions {
        ours: "ours",
        theirs: "theirs",
        style: ConflictStyle::Merge,
    };
    let merged = merge_trees(&draft, base, ours, theirs, &options, &NEVER);
    merged.map(|merged| merged.is_clean())
}

#[test]
fn a_tree_within_the_limit_on_paths_is_walked_up_to_a_budget() {
    assert_walks_stop(6, 100_000..1_000_000);
}

#[test]
fn walks_of_a_stored_tree_over_the_limit_on_paths_stop_early() {
    assert_walks_stop(12, 1..UNCHECKED_ENTRIES + 1);
}

/// Checks each walk of a tree with 10 to the power of `depth` files, of which it must meet a number in `met`.
fn assert_walks_stop(depth: usize, met: Range<usize>) {
    let repository = Repository::new();
    let [base, ours, theirs] =
        ["a\n", "b\n", "c\n"].map(|content| nested(&repository, depth, 10, content));
    let objects = repository.objects();
    let listing = list_tree(&objects, &base, true, usize::MAX, &NEVER).unwrap();
    assert!(listing.more && met.contains(&listing.entries.len()));
    drop(listing);
    let asked = SearchOptions {
        pattern: "nothing".to_owned(),
        is_regex: false,
        ignore_case: false,
        path: b"elsewhere".to_vec(),
        limit: 10,
    };
    assert!(search(&objects, &base, &asked, &NEVER).unwrap().is_cut);
    let sizes = languages(&objects, &base, &NEVER).unwrap();
    // Each file has two bytes.
    assert!(sizes.len() == 1 && met.contains(&(sizes[0].bytes as usize / 2)));
    let options = DiffOptions {
        renames: false,
        ..DiffOptions::default()
    };
    let (changes, is_cut) =
        diff_trees_with_cut(&objects, Some(&base), Some(&ours), &options, &NEVER).unwrap();
    assert!(is_cut && met.contains(&changes.len()));
    let merged = merge(&repository, [&base, &ours, &theirs]);
    assert!(matches!(merged, Err(ChangeError::TooManyPaths { .. })));
}

#[test]
fn a_comparison_is_complete_or_says_that_it_is_not() {
    let repository = Repository::new();
    let wide = nested(&repository, 3, 10, "a\n");
    let oversized = nested(&repository, 8, 10, "a\n");
    // A draft spares a process for each level.
    let draft = Draft::new(&repository.objects(), BYTES);
    let mut deep = wide;
    for _ in 0..TREE_DEPTH {
        let entry = [&b"40000 d\0"[..], deep.as_bytes()].concat();
        deep = draft.make(git_pack::Kind::Tree, entry).unwrap();
    }
    let objects = draft.objects();
    assert!(
        list_tree(objects, &deep, true, usize::MAX, &NEVER)
            .unwrap()
            .more
    );
    let short = DiffOptions {
        // Each of the paths has 158 bytes, and counts 200 more.
        list_bytes: 10 * 358,
        ..DiffOptions::default()
    };
    let (usual, paths) = (DiffOptions::default(), TreeLimit::Paths(MAX_TREE_PATHS));
    for (tree, options, limit, files) in [
        (wide, short, TreeLimit::Changes(10), Some(1000)),
        (deep, usual, TreeLimit::Depth(DIFF_DEPTH), Some(1000)),
        (oversized, usual, paths, None),
    ] {
        let is_over = |error| matches!(error, ReadError::TooLarge(it) if it == limit);
        let listed = diff_trees(objects, None, Some(&tree), &options, &NEVER);
        assert!(listed.is_err_and(is_over), "{limit}");
        let cut = diff_trees_with_cut(objects, None, Some(&tree), &options, &NEVER);
        assert!(cut.unwrap().1, "{limit}");
        let mut count = 0;
        let walk = visit_changes(objects, None, Some(&tree), &NEVER, &mut |_| {
            count += 1;
            Ok(ControlFlow::Continue(()))
        });
        match files {
            Some(files) => assert_eq!((walk.is_ok(), count), (true, files)),
            None => assert!(walk.is_err_and(is_over)),
        }
    }
}

#[test]
fn an_archive_of_a_million_empty_directories_ends() {
    let repository = Repository::new();
    let mut inner = tree(&repository, "");
    for _ in 0..6 {
        // Long names end it sooner.
        let entries = (0..10).map(|at| format!("040000 tree {inner}\t{at:0400}\n"));
        inner = tree(&repository, &entries.collect::<String>());
    }
    let options = ArchiveOptions::new(Format::Zip);
    let (objects, id) = (repository.objects(), inner.parse().unwrap());
    let written = archive(&objects, &id, &options, &mut Vec::new(), &NEVER);
    assert!(matches!(written, Err(ArchiveError::TooManyEntries)));
}

#[test]
fn a_tree_over_the_limit_on_paths_is_archived_only_in_small_parts() {
    let repository = Repository::new();
    let id = nested(&repository, 8, 10, "a\n");
    let objects = repository.objects();
    for (depth, is_refused) in [(0, true), (1, true), (7, false)] {
        let path = vec![format!("{:050}.c", 0); depth].join("/");
        let mut options = ArchiveOptions::new(Format::Zip);
        options
            .paths
            .extend((depth > 0).then_some(path.into_bytes()));
        let mut out = Vec::new();
        let written = archive(&objects, &id, &options, &mut out, &NEVER);
        let is_too_many = matches!(written, Err(ArchiveError::TooManyEntries));
        assert_eq!((is_too_many, out.is_empty()), (is_refused, is_refused));
    }
}

#[test]
fn directories_are_followed_as_deep_as_a_thread_can() {
    let repository = Repository::new();
    let [base, ours, theirs] =
        ["a\n", "b\n", "c\n"].map(|content| nested(&repository, 600, 1, content));
    let merged = merge(&repository, [&base, &ours, &theirs]);
    assert!(matches!(merged, Err(ChangeError::TooDeep { .. })));
    let [base, ours, theirs] =
        ["a\n", "b\n", "c\n"].map(|content| nested(&repository, 256, 1, content));
    assert!(!merge(&repository, [&base, &ours, &theirs]).unwrap());
    let draft = Draft::new(&repository.objects(), BYTES);
    let path = |parts: usize| vec!["d"; parts].join("/").into_bytes();
    let make = |parts: usize| {
        let edit = FileEdit {
            path: path(parts),
            action: FileAction::Write {
                content: b"x".to_vec(),
            },
            expected: None,
        };
        edit_files(&draft, &base, vec![edit])
    };
    assert!(make(256).is_ok());
    assert!(matches!(make(600), Err(EditError::Path { .. })));
}

#[test]
fn nobody_waits_for_a_patch_that_fits_nowhere_near() {
    let repository = Repository::new();
    repository.write("a", "\n".repeat(100_000));
    let commit = repository.commit("lines");
    let draft = Draft::new(&repository.objects(), BYTES);
    let tree = repository.id(&format!("{commit}^{{tree}}"));
    let lines = 50_000;
    let hunk = format!("@@ -1,{lines} +1 @@\n{}-x\n+y\n", "-\n".repeat(lines - 1));
    let patch = format!("--- a/a\n+++ b/a\n{}", hunk.replace("-1,", "-2,"));
    let cancelled = std::sync::atomic::AtomicBool::new(true);
    let applied = apply_patch(&draft, &tree, patch.as_bytes(), &cancelled);
    let is_cancelled = matches!(
        applied,
        Err(ApplyError::Change(ChangeError::Read(ReadError::Cancelled)))
    );
    assert!(is_cancelled);
}
