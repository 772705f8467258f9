//! Finding and dropping what holds an object, and the ages of unreachable objects.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, UNIX_EPOCH};

use git_id::{HashKind, ObjectId};
use git_pack::{
    Consolidate, Holders, MaintainError, MaintainOptions, Maintained, ReadError, blobs_at_path,
};

use crate::fixture::{NEVER, Repository, git_bytes, ids, listing, maintain, try_maintain};
use crate::histories::random;

fn make(repository: &Repository, arguments: &[&str], input: &str) -> ObjectId {
    let output = git_bytes(repository.path(), arguments, input.as_bytes());
    String::from_utf8(output).unwrap().trim().parse().unwrap()
}

fn blob(repository: &Repository, content: &str) -> ObjectId {
    make(repository, &["hash-object", "-w", "--stdin"], content)
}

fn tree(repository: &Repository, files: &[(&str, ObjectId)]) -> ObjectId {
    let line = |(name, id): &(&str, ObjectId)| format!("100644 blob {id}\t{name}\n");
    make(
        repository,
        &["mktree"],
        &String::from_iter(files.iter().map(line)),
    )
}

fn commit(repository: &Repository, parent: ObjectId, files: &[(&str, ObjectId)]) -> ObjectId {
    let (parent, tree) = (parent.to_string(), tree(repository, files).to_string());
    make(
        repository,
        &["commit-tree", "-p", &parent, &tree],
        "a commit",
    )
}

fn set_branch(repository: &Repository, name: &str, id: Option<ObjectId>) {
    let name = format!("refs/heads/{name}");
    match id {
        Some(id) => repository.git(&["update-ref", &name, &id.to_string()]),
        None => repository.git(&["update-ref", "-d", &name]),
    };
}

/// Runs a full repack that keeps what was used at `expire_before` or later.
fn repack(repository: &Repository, expire_before: Option<u32>, purged: &[ObjectId]) -> Maintained {
    maintain(repository, |options| {
        options.consolidate = Consolidate::All { expire_before };
        options.purged = purged.to_vec();
    })
}

/// Packs all loose objects, and gives every pack that modification time.
fn pack_at(repository: &Repository, seconds: u64) {
    maintain(repository, |_| ());
    for path in listing(&repository.path().join("objects/pack")) {
        let time = UNIX_EPOCH + Duration::from_secs(seconds);
        File::open(path).unwrap().set_modified(time).unwrap();
    }
}

fn assert_no_file_names(directory: &Path, gone: &BTreeSet<ObjectId>) {
    for path in listing(directory) {
        if path.is_dir() {
            assert_no_file_names(&path, gone);
            continue;
        }
        let bytes = fs::read(&path).unwrap();
        for id in gone {
            let id_bytes = id.as_bytes();
            let is_named = bytes.windows(id_bytes.len()).any(|it| it == id_bytes);
            assert!(!is_named, "{} names {id}", path.display());
        }
    }
}

#[test]
fn the_holders_of_any_object_are_those_that_git_finds() {
    let repository = random(HashKind::Sha1, 70, 30, 4);
    maintain(&repository, |_| ());
    let mut history = ids(&repository.git(&["rev-list", "--all"]));
    history.extend(["v1", "v2"].map(|tag| repository.id(tag)));
    let closure = |id: &ObjectId| (*id, repository.rev_list(&[&id.to_string()]));
    let closures: Vec<_> = history.iter().map(closure).collect();
    let blobs = repository.rev_list(&["--all", "--filter=object:type=blob"]);
    let blobs = &blobs - &history.iter().copied().collect();
    // Unreachable history counts too.
    set_branch(&repository, "branch1", None);
    set_branch(&repository, "branch2", None);
    let (objects, tips) = (repository.packed(), repository.tips());
    for named in history.iter().chain(&blobs) {
        let (holding, others): (Vec<_>, Vec<_>) =
            closures.iter().partition(|it| it.1.contains(named));
        let commits: HashSet<ObjectId> = holding.iter().map(|it| it.0).collect();
        let is_exclusive = |blob: &ObjectId| !others.iter().any(|it| it.1.contains(blob));
        let expected = Holders {
            missing: Vec::new(),
            blobs: blobs.iter().copied().filter(is_exclusive).collect(),
            tips: &tips.iter().copied().collect() & &commits,
            commits,
        };
        let found = Holders::of(&objects, &tips, &[*named], &NEVER).unwrap();
        assert_eq!(found, expected, "{named}");
    }
    let unknown = [HashKind::Sha1, HashKind::Sha256].map(ObjectId::null);
    let found = Holders::of(&objects, &tips, &unknown, &NEVER).unwrap();
    assert_eq!((found.missing.len(), found.commits.len()), (2, 0));
    let cancelled = Holders::of(&objects, &tips, &tips, &AtomicBool::new(true));
    assert!(matches!(cancelled, Err(ReadError::Cancelled)));
}

#[test]
fn every_version_of_a_path_is_found_also_in_unreachable_commits() {
    let repository = Repository::with_history(HashKind::Sha1);
    let commits = repository.git(&["rev-list", "--all"]);
    set_branch(&repository, "side", None);
    for path in [
        "large",
        "one/own",
        "dir/sub1",
        "module",
        "kept/below",
        "none",
    ] {
        let mut expected = BTreeSet::new();
        for commit in commits.lines() {
            let listed = repository.git(&["ls-tree", "-r", commit, path]);
            let blobs = listed.lines().filter_map(|line| line.split_once(" blob "));
            expected.extend(blobs.map(|(_, rest)| rest[..40].parse::<ObjectId>().unwrap()));
        }
        let found = blobs_at_path(&repository.packed(), path.as_bytes(), &NEVER).unwrap();
        assert_eq!(found, Vec::from_iter(expected), "{path}");
    }
    let everything = blobs_at_path(&repository.packed(), b"/", &NEVER);
    assert_eq!(everything.unwrap(), []);
}

#[test]
fn a_purge_leaves_no_trace_and_keeps_other_unreachable_history_with_its_age() {
    for hash in [HashKind::Sha1, HashKind::Sha256] {
        let repository = random(hash, 71, 30, 3);
        let (base, reachable) = (repository.id("branch0"), repository.rev_list(&["--all"]));
        let text = String::from_iter((0..400).map(|line| format!("setting {line}\n")));
        // The other versions are smaller, so they are stored as deltas against the secret.
        let secret = blob(
            &repository,
            &format!("{text}password = swordfish, twice over\n"),
        );
        let [earlier, cleaned, other] =
            ["a", "b", "c"].map(|end| blob(&repository, &format!("{text}{end}")));
        let only_there = blob(&repository, "only in the purged commits");
        let parent = commit(&repository, base, &[("env", earlier)]);
        let leak = commit(&repository, parent, &[("env", secret)]);
        let child = commit(&repository, leak, &[("env", other), ("new", only_there)]);
        let unrelated = commit(&repository, base, &[("env", other)]);
        let rewritten = commit(&repository, base, &[("env", cleaned)]);
        let stray_tree = tree(&repository, &[("copy", secret)]);
        for (name, id) in [("leak", child), ("other", unrelated), ("clean", rewritten)] {
            set_branch(&repository, name, Some(id));
        }
        pack_at(&repository, 1000);
        let purge = |options: &mut MaintainOptions| {
            options.consolidate = Consolidate::All {
                expire_before: None,
            };
            options.purged = vec![secret];
        };
        let refused = try_maintain(&repository, purge);
        assert!(matches!(refused, Err(MaintainError::Reachable { id }) if id == secret));
        set_branch(&repository, "leak", None);
        set_branch(&repository, "other", None);
        let before = repository.all_objects();
        let trees = [leak, child].map(|id| repository.id(&format!("{id}^{{tree}}")));
        let gone = [
            secret, only_there, leak, child, stray_tree, trees[0], trees[1],
        ];
        let gone = BTreeSet::from(gone);

        let done = maintain(&repository, purge);
        assert_eq!(BTreeSet::from_iter(done.dropped), gone);
        assert_eq!(repository.all_objects(), &before - &gone);
        assert_eq!(done.unreached_since, Some(1000));
        assert_no_file_names(&repository.path().join("objects"), &gone);
        repository.git(&["fsck", "--full"]);
        repository.git(&["rev-list", "--test-bitmap", "clean"]);
        let again = maintain(&repository, purge);
        assert_eq!((again.dropped, again.unreached_since), (vec![], Some(1000)));
        repack(&repository, Some(1001), &[]);
        let expected = &reachable | &repository.rev_list(&["clean"]);
        assert_eq!(repository.all_objects(), expected);
    }
}

#[test]
fn a_purge_fails_if_the_object_is_in_a_pack_that_stays() {
    let repository = random(HashKind::Sha1, 72, 10, 1);
    let secret = blob(&repository, "secret");
    let pack = repack(&repository, None, &[]).cruft.unwrap().pack;
    fs::write(pack.with_extension("keep"), "").unwrap();
    let result = try_maintain(&repository, |options| {
        options.consolidate = Consolidate::All {
            expire_before: None,
        };
        options.purged = vec![secret];
    });
    assert!(matches!(result, Err(MaintainError::Kept { id }) if id == secret));
}

#[test]
fn purging_the_unreachable_takes_stray_trees_and_blobs_too() {
    let repository = random(HashKind::Sha1, 73, 30, 3);
    let shared = blob(&repository, "shared");
    let tip = commit(&repository, repository.id("branch0"), &[("file", shared)]);
    set_branch(&repository, "branch0", Some(tip));
    set_branch(&repository, "branch1", None);
    commit(&repository, tip, &[("lost", blob(&repository, "lost"))]);
    blob(&repository, "stray");
    tree(&repository, &[("a secret as a name", shared)]);
    pack_at(&repository, 1000);
    let found = Holders::of_unreachable(&repository.packed(), &repository.tips(), &NEVER).unwrap();
    repack(
        &repository,
        None,
        &Vec::from_iter(&found.commits | &found.blobs),
    );
    assert_eq!(repository.all_objects(), repository.rev_list(&["--all"]));
}

#[test]
fn an_object_is_as_young_as_its_last_ref_and_the_youngest_commit_that_needs_it() {
    let repository = random(HashKind::Sha1, 74, 10, 1);
    let base = repository.id("branch0");
    let files = ["restored", "needed", "old"].map(|content| blob(&repository, content));
    let commits = files.map(|file| commit(&repository, base, &[("file", file)]));
    pack_at(&repository, 1000);
    assert_eq!(
        repack(&repository, Some(0), &[]).unreached_since,
        Some(1000)
    );
    let younger = commit(&repository, base, &[("renamed", files[1])]);
    pack_at(&repository, 3000);
    let done = maintain(&repository, |options| {
        options.consolidate = Consolidate::All {
            expire_before: Some(1500),
        };
        options.former_tips = vec![(commits[0], 2000)];
    });
    assert_eq!(done.unreached_since, Some(2000));
    let present = |ids: [ObjectId; 3]| ids.map(|id| repository.objects().contains(&id));
    assert_eq!(present(files), [true, true, false]);
    assert_eq!(present(commits), [true, false, false]);
    // The new times are stored.
    assert_eq!(repack(&repository, Some(2000), &[]).dropped, []);
    repack(&repository, Some(2001), &[]);
    assert_eq!(present([files[0], files[1], younger]), [false, true, true]);
}

#[test]
fn a_pack_whose_bytes_stay_the_same_gains_and_loses_its_ages() {
    let repository = random(HashKind::Sha1, 75, 10, 1);
    for name in ["heads/branch1", "heads/branch2", "tags/v1", "tags/v2"] {
        repository.git(&["update-ref", "-d", &format!("refs/{name}")]);
    }
    repack(&repository, Some(u32::MAX), &[]);
    let topic = commit(&repository, repository.id("branch0"), &[]);
    let split = |tip: Option<ObjectId>| {
        set_branch(&repository, "topic", tip);
        maintain(&repository, |options| {
            options.consolidate = Consolidate::All {
                expire_before: None,
            };
            options.split_from_bytes = Some(1);
        })
    };
    let pack = split(Some(topic)).repacked.unwrap().pack;
    assert_eq!(split(None).cruft.unwrap().pack, pack);
    assert!(pack.with_extension("mtimes").exists());
    assert_eq!(split(Some(topic)).repacked.unwrap().pack, pack);
    assert!(!pack.with_extension("mtimes").exists());
}
