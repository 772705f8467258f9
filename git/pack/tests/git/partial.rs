//! Fetches of partial clones: their size, and the bases of their deltas.

use std::fmt::Write as _;

use git_id::HashKind;
use git_pack::{Consolidate, Filter, Selection};

use crate::clone::{PLAIN, planned, written};
use crate::fixture::{Repository, git_bytes, maintain};
use crate::histories::random;

/// Filters on the size of blobs, as git names them. The limit lies between the sizes of the test files.
fn size_filters() -> [(&'static str, Filter); 2] {
    let limit = |bytes| Filter::default().without_blobs_from(bytes);
    [("blob:none", limit(0)), ("blob:limit=4000", limit(4000))]
}

/// Returns the bytes of our pack and of git's for a fetch into a clone of `have` with the same filter.
/// The client has nothing but what the filter leaves, so git refuses a delta against anything else.
fn fetch(source: &Repository, want: &str, have: &str, filter: &(&str, Filter)) -> [usize; 2] {
    let option = format!("--filter={}", filter.0);
    let selection = Selection {
        wants: vec![source.id(want)],
        haves: vec![source.id(have)],
        filter: filter.1.clone(),
        ..Selection::default()
    };
    let ours = written(&planned(&source.objects(), &selection, PLAIN));
    let client = Repository::empty(source.hash);
    client.index(&source.pack(&format!("{have}\n"), &[&option]));
    client.index(&ours);
    let expected = source.rev_list(&[want, &option]);
    assert!(client.all_objects() == &expected | &source.rev_list(&[have, &option]));
    // This is the command that `git upload-pack` runs.
    let arguments = ["--thin", "--delta-base-offset", &option];
    let theirs = source.pack(&format!("{want}\n^{have}\n"), &arguments);
    [ours.len(), theirs.len()]
}

/// Compares the sizes as the packs were pushed, and after a repack that writes all derived files.
fn assert_about_gits_size(source: &Repository, fetches: &[(&str, &str)]) {
    let mut too_large = Vec::new();
    for is_maintained in [false, true] {
        if is_maintained {
            maintain(source, |options| {
                options.consolidate = Consolidate::All {
                    expire_before: None,
                };
            });
        }
        for (want, have) in fetches {
            for filter in size_filters() {
                let [ours, theirs] = fetch(source, want, have, &filter);
                let case = format!(
                    "{have}..{want} {} {is_maintained}: {ours}, git {theirs}",
                    filter.0
                );
                too_large.extend((ours * 5 > theirs * 6).then_some(case));
            }
        }
    }
    assert!(too_large.is_empty(), "{too_large:#?}");
}

#[test]
fn one_commit_in_a_large_directory_costs_about_what_git_sends() {
    let source = Repository::empty(HashKind::Sha1);
    let commit = "commit refs/heads/main\ncommitter C <c@example.com> 1600000000 +0000\ndata 0\n";
    let mut script = commit.to_owned();
    for number in 0..2000 {
        writeln!(
            script,
            "M 100644 inline services/s{number}.yml\ndata 4\n{number:04}"
        )
        .unwrap();
    }
    let changes = [
        "M 100644 inline services/s7.yml\ndata 3\nnew\n",
        "R services moved\n",
    ];
    for change in changes {
        write!(script, "{commit}{change}").unwrap();
    }
    git_bytes(
        source.path(),
        &["fast-import", "--quiet"],
        script.as_bytes(),
    );
    assert_about_gits_size(&source, &[("main~1", "main~2"), ("main", "main~1")]);
}

#[test]
fn few_and_many_commits_cost_about_what_git_sends() {
    let source = random(HashKind::Sha1, 90, 700, 20);
    let haves = ["branch0~1", "branch0~20", "branch0~200"];
    assert_about_gits_size(&source, &haves.map(|have| ("branch0", have)));
}

#[test]
fn no_delta_builds_on_a_blob_above_the_limit() {
    let source = Repository::with_history(HashKind::Sha1);
    // The large file shrinks a little with each commit, so one version is the first below the limit.
    for (want, have) in [
        ("main", "main~1"),
        ("main", "main~20"),
        ("main~20", "main~21"),
    ] {
        let size = source.git(&["cat-file", "-s", &format!("{have}:large")]);
        let filter = Filter::default().without_blobs_from(size.parse().unwrap());
        let [ours, _] = fetch(
            &source,
            want,
            have,
            &(&format!("blob:limit={size}"), filter),
        );
        assert!(ours > 800, "the file is sent whole");
    }
}

#[test]
fn a_client_without_all_trees_gets_no_thin_pack() {
    let source = Repository::with_history(HashKind::Sha1);
    for depth in 0..3 {
        let selection = Selection {
            wants: vec![source.id("main")],
            haves: vec![source.id("main~9")],
            filter: Filter::default().without_depths_from(depth),
            ..Selection::default()
        };
        let pack = written(&planned(&source.objects(), &selection, PLAIN));
        let client = Repository::empty(source.hash);
        client.index(&pack);
        assert!(client.all_objects().contains(&source.id("main")));
    }
}

#[test]
fn a_shallow_partial_clone_gets_deltas_only_against_what_it_has() {
    let source = Repository::with_history(HashKind::Sha1);
    let (have, parent) = (source.id("main~4"), source.id("main~5"));
    for (name, filter) in size_filters() {
        let option = format!("--filter={name}");
        let client = Repository::empty(source.hash);
        client.index(&source.pack(&format!("--shallow {have}\n{have}\n"), &[&option]));
        // It fetches the new commits, and deepens by one.
        let selection = Selection {
            wants: vec![source.id("main")],
            haves: vec![have],
            shallow: vec![have],
            boundary: vec![parent],
            deepen_unshallow: vec![have],
            filter,
            ..Selection::default()
        };
        client.index(&written(&planned(&source.objects(), &selection, PLAIN)));
        let objects = client.all_objects();
        for commit in ["main", "main~2", "main~5"] {
            let needed = source.rev_list(&["--no-walk", commit, &option]);
            assert!(objects.is_superset(&needed), "{name} {commit}");
        }
    }
}
