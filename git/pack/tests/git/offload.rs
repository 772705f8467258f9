//! The main line in a pack of its own, which clones can download separately.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use git_id::{HashKind, ObjectId};
use git_pack::{Consolidate, Maintained, Selection, StoredPack, offloadable_packs};

use crate::clone::{PLAIN, objects_of, planned, written};
use crate::fixture::{NEVER, Repository, git_bytes, maintain};
use crate::histories::random;

const ALL: Consolidate = Consolidate::All {
    expire_before: None,
};
const GEOMETRIC: Consolidate = Consolidate::Geometric { factor: 2 };
const MIN_BYTES: u64 = 2000;

/// Maintains a repository whose main line is `branch0`.
fn split(repository: &Repository, consolidate: Consolidate) -> Maintained {
    maintain(repository, |options| {
        options.consolidate = consolidate;
        options.split_from_bytes = Some(MIN_BYTES);
    })
}

/// Adds a pack with so many commits to a branch, which starts at `branch0` if it is new.
fn push(repository: &Repository, branch: &str, commits: usize) {
    let known = repository.git(&["branch", "--list", branch]);
    let parent = repository.id(if known.is_empty() { "branch0" } else { branch });
    let mut script = format!("reset refs/heads/{branch}\nfrom {parent}\n");
    for number in 0..commits {
        let content = format!("{branch} {parent} {number}");
        write!(
            script,
            "commit refs/heads/{branch}\ncommitter C <c@example.com> 1600000000 +0000\ndata 0\n\
             M 100644 inline pushed\ndata {}\n{content}\n",
            content.len()
        )
        .unwrap();
    }
    let import = ["-c", "fastimport.unpackLimit=0", "fast-import", "--quiet"];
    git_bytes(repository.path(), &import, script.as_bytes());
}

fn contents(pack: &StoredPack) -> BTreeSet<ObjectId> {
    let mut bytes = Vec::new();
    pack.write(0..pack.bytes(), &mut bytes, &NEVER).unwrap();
    objects_of(&bytes, HashKind::Sha1)
}

/// Returns the objects of each pack that a clone of these refs can download separately, after checking
/// that each gives exactly the clone together with the rest of the response.
fn offloaded(repository: &Repository, refs: &[&str]) -> Vec<BTreeSet<ObjectId>> {
    let objects = repository.objects();
    let mut selection = Selection {
        wants: refs.iter().map(|name| repository.id(name)).collect(),
        ..Selection::default()
    };
    let packs = offloadable_packs(&objects, &selection, MIN_BYTES, &PLAIN, &NEVER).unwrap();
    for pack in &packs {
        selection.apart = Some(pack.checksum());
        let rest = objects_of(
            &written(&planned(&objects, &selection, PLAIN)),
            HashKind::Sha1,
        );
        assert_eq!(
            &rest | &contents(pack),
            repository.rev_list(refs),
            "{refs:?}"
        );
    }
    packs.iter().map(contents).collect()
}

#[test]
fn every_clone_of_the_main_line_is_offloaded_whatever_else_is_stored() {
    let repository = random(HashKind::Sha1, 80, 60, 4);
    // It has more objects than the main line, so its pack is listed first.
    push(&repository, "proposed", 200);
    let done = split(&repository, ALL);
    let main_line = repository.rev_list(&["branch0"]);
    assert!(done.repacked.unwrap().objects > done.main_line.unwrap().objects);
    repository.git(&["rev-list", "--test-bitmap", "proposed"]);
    for refs in [&["branch0"][..], &["branch0", "branch1", "branch2", "v2"]] {
        assert_eq!(
            offloaded(&repository, refs),
            std::slice::from_ref(&main_line)
        );
    }
    // After a force-push, the pack holds objects that no clone may get.
    repository.git(&["update-ref", "refs/heads/branch0", "branch0~1"]);
    assert_eq!(offloaded(&repository, &["branch0"]), []);
    split(&repository, ALL);
    let main_line = repository.rev_list(&["branch0"]);
    assert_eq!(offloaded(&repository, &["branch0"]), [main_line]);
}

#[test]
fn a_clone_of_everything_copies_both_packs() {
    let repository = random(HashKind::Sha1, 81, 60, 4);
    assert_eq!(split(&repository, ALL).new_packs().count(), 2);
    let objects = repository.objects();
    let clone = |wants: Vec<ObjectId>| {
        let selection = Selection {
            wants,
            ..Selection::default()
        };
        planned(&objects, &selection, PLAIN)
    };
    assert!(clone(vec![repository.id("branch0")]).is_stored_pack());
    let first = clone(repository.tips());
    assert!(!first.is_copy(), "the checksum is not known yet");
    let bytes = written(&first);
    assert_eq!(bytes.len() as u64, objects.stored_bytes() - 32);
    assert_eq!(objects_of(&bytes, HashKind::Sha1), repository.all_objects());
    let second = clone(repository.tips());
    assert!(second.is_copy() && written(&second) == bytes);
}

#[test]
fn geometric_maintenance_keeps_the_main_line_apart() {
    let repository = random(HashKind::Sha1, 82, 60, 4);
    split(&repository, ALL);
    let main_line = repository.rev_list(&["branch0"]);
    for round in 0..3 {
        push(&repository, &format!("topic{round}"), main_line.len() / 3);
        push(&repository, "branch0", 1);
        assert!(split(&repository, GEOMETRIC).main_line.is_none());
        assert_eq!(offloaded(&repository, &["branch0"])[0], main_line);
    }
    // Once the main line has grown by half, its pack is renewed.
    push(&repository, "branch0", main_line.len() / 5);
    let before = repository.all_objects();
    assert!(split(&repository, GEOMETRIC).main_line.is_some());
    let main_line = repository.rev_list(&["branch0"]);
    assert_eq!(offloaded(&repository, &["branch0"]), [main_line]);
    assert_eq!(repository.all_objects(), before);
    assert_eq!(split(&repository, GEOMETRIC).new_packs().count(), 0);
}

#[test]
fn a_repository_too_small_for_offloading_stays_one_pack() {
    let repository = random(HashKind::Sha1, 83, 30, 3);
    let done = maintain(&repository, |options| {
        options.consolidate = ALL;
        options.split_from_bytes = Some(1 << 30);
    });
    assert_eq!((done.new_packs().count(), done.main_line), (1, None));
}
