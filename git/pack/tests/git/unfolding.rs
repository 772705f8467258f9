//! Trees that expand to many paths: their limit, and maintenance of those that are stored.

use std::fmt::Write as _;

use git_id::{HashKind, ObjectId};
use git_pack::{
    ConnectivityError, Consolidate, MAX_TREE_PATHS, Selection, TooManyPaths,
    check_connected_and_paths, check_tree_paths,
};

use crate::clone::{PLAIN, planned};
use crate::fixture::{NEVER, Repository, directory, git_bytes, maintain, take};

const ALL: Consolidate = Consolidate::All {
    expire_before: None,
};

fn made(repository: &Repository, arguments: &[&str], input: &str) -> String {
    let output = git_bytes(repository.path(), arguments, input.as_bytes());
    String::from_utf8(output).unwrap().trim_end().to_owned()
}

/// So many directories in each other, each of which has the next one so many times.
fn nested(repository: &Repository, depth: usize, times: usize, innermost: &str) -> String {
    let mut entry = innermost.to_owned();
    for _ in 0..depth {
        let entries = (0..times).map(|at| format!("{entry}\t{at}\n"));
        let tree = made(repository, &["mktree"], &entries.collect::<String>());
        entry = format!("040000 tree {tree}");
    }
    entry.rsplit_once(' ').unwrap().1.to_owned()
}

/// Makes a line of commits with these trees.
fn commit(repository: &Repository, trees: &[&str]) {
    let mut script = String::new();
    for (at, tree) in trees.iter().enumerate() {
        let committer = format!("C <c@example.com> {} +0000", 1_600_000_000 + at);
        write!(
            script,
            "commit refs/heads/main\ncommitter {committer}\ndata 0\nM 040000 {tree} \n\n"
        )
        .unwrap();
    }
    let import = ["fast-import", "--quiet", "--force"];
    git_bytes(repository.path(), &import, script.as_bytes());
}

#[test]
fn trees_that_stand_for_more_paths_than_anybody_could_walk_are_maintained() {
    let repository = Repository::empty(HashKind::Sha1);
    let blob = made(&repository, &["hash-object", "-w", "--stdin"], "x");
    let files = nested(&repository, 12, 10, &format!("100644 blob {blob}"));
    let nothing = made(&repository, &["mktree"], "");
    let directories = nested(&repository, 12, 10, &format!("040000 tree {nothing}"));
    commit(&repository, &[&files, &directories, &files, &nothing]);
    let done = maintain(&repository, |options| options.consolidate = ALL);
    assert!(done.bitmaps.is_some());
    repository.git(&["fsck", "--full"]);
    repository.git(&["rev-list", "--test-bitmap", "main"]);
    assert_eq!(repository.rev_list(&["main"]).len(), 4 + 12 + 12 + 2);
}

#[test]
fn directories_too_deep_for_a_thread_leave_a_repository_without_bitmaps() {
    let repository = Repository::empty(HashKind::Sha1);
    let blob = made(&repository, &["hash-object", "-w", "--stdin"], "x");
    let deep = nested(&repository, 4000, 1, &format!("100644 blob {blob}"));
    commit(&repository, &[&deep]);
    let done = maintain(&repository, |options| options.consolidate = ALL);
    assert!(done.no_bitmaps.is_some());
    repository.git(&["commit-graph", "verify"]);
    assert_eq!(repository.rev_list(&["main"]).len(), 1 + 4000 + 1);
}

#[test]
fn two_trees_that_take_turns_fill_no_memory() {
    let repository = Repository::empty(HashKind::Sha1);
    let tree = |content: &str| {
        let blob = made(&repository, &["hash-object", "-w", "--stdin"], content);
        let entries = (0..1000).map(|at| format!("100644 blob {blob}\t{at:03}{at}\n"));
        made(&repository, &["mktree"], &entries.collect::<String>())
    };
    let turns = [tree("one"), tree("other")];
    let turns: Vec<&str> = turns
        .iter()
        .map(String::as_str)
        .cycle()
        .take(6000)
        .collect();
    commit(&repository, &turns);
    let done = maintain(&repository, |options| options.consolidate = ALL);
    assert!(done.no_bitmaps.is_some());
}

#[test]
fn a_fetch_of_trees_that_hold_the_same_ones_over_and_over_ends() {
    let repository = Repository::empty(HashKind::Sha1);
    let tree = |content: &str| {
        let blob = made(&repository, &["hash-object", "-w", "--stdin"], content);
        nested(&repository, 40, 2, &format!("100644 blob {blob}"))
    };
    commit(&repository, &[&tree("old"), &tree("new")]);
    maintain(&repository, |options| options.consolidate = ALL);
    let selection = Selection {
        wants: vec![repository.id("main")],
        haves: vec![repository.id("main~1")],
        ..Selection::default()
    };
    let plan = planned(&repository.packed(), &selection, PLAIN);
    assert!(plan.objects() > 1 + 40, "{}", plan.objects());
}

#[test]
fn the_limit_counts_every_file_and_directory() {
    let repository = Repository::empty(HashKind::Sha1);
    let blob = made(&repository, &["hash-object", "-w", "--stdin"], "x");
    let files = nested(&repository, 1, 999, &format!("100644 blob {blob}"));
    let check = |directories| {
        let tree = nested(&repository, 1, directories, &format!("040000 tree {files}"));
        check_tree_paths(&repository.objects(), tree.parse().unwrap(), &NEVER)
    };
    check(MAX_TREE_PATHS / 1000).unwrap();
    let over = check(MAX_TREE_PATHS / 1000 + 1);
    assert!(matches!(over, Err(ConnectivityError::TooManyPaths(_))));
    let deep = nested(&repository, 200, 1, &format!("040000 tree {files}"));
    check_tree_paths(&repository.objects(), deep.parse().unwrap(), &NEVER).unwrap();
}

#[test]
fn no_new_ref_reaches_a_tree_over_the_limit() {
    let repository = Repository::empty(HashKind::Sha1);
    let nothing = made(&repository, &["mktree"], "");
    let allowed = nested(&repository, 6, 10, &format!("040000 tree {nothing}"));
    let over = nested(&repository, 1, 10, &format!("040000 tree {allowed}"));
    commit(&repository, &[&allowed, &over, &nothing]);
    repository.git(&["tag", "-m", "a tree", "tree", &over]);
    let over: ObjectId = over.parse().unwrap();
    let (stored, scratch) = (repository.objects(), directory());
    for (tip, known, is_refused) in [
        ("main~2", None, false),
        ("main~1", Some("main~2"), true),
        ("main", Some("main~2"), true),
        ("main", None, true),
        ("tree", Some("main~2"), true),
        ("main", Some("main~1"), false),
    ] {
        let haves = String::from_iter(known.map(|it| format!("^{it}\n")));
        let pack = repository.pack(&format!("{tip}\n{haves}"), &[]);
        let pack = take(&pack, scratch.path(), &stored).unwrap().pack;
        let known = Vec::from_iter(known.map(|it| repository.id(it)));
        // The objects come with the push, or were stored without a ref.
        for objects in [stored.with_pack(&pack).unwrap(), stored.clone()] {
            match check_connected_and_paths(&objects, &[repository.id(tip)], &known, &NEVER) {
                Err(ConnectivityError::TooManyPaths(tree)) if is_refused => {
                    assert_eq!(tree, TooManyPaths(over));
                }
                result => assert!(result.is_ok() && !is_refused, "{tip} {known:?}: {result:?}"),
            }
        }
    }
}
