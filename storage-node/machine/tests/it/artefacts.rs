//! Files that are derived from packs: there while they help, never in the way.

use std::fmt::Write as _;

use storage_node_api::artefacts::{Artefacts, NewArtefact, NewArtefacts};
use storage_node_api::limits::MAX_ARTEFACTS;
use storage_node_api::map::{FIRST_DATA_GROUP, SLOTS_VERSION};
use storage_node_api::order::{Answer, Command, Query, Refusal, Reply, Request};
use storage_node_api::repository::Replacement;
use storage_node_api::{OwnerId, RequestId, Timestamp};
use storage_node_machine::{decode_reply, decode_request, encode_reply, encode_request};

use crate::group::{DOMAIN, Group, SLOT, command, map, pack, push, repository};

const GOLDEN: &str = include_str!("../../golden/artefacts.txt");

/// A group whose repository 1 has packs 1 and 2.
fn group() -> Group {
    let mut group = Group::empty(FIRST_DATA_GROUP);
    let mut map = map(3);
    map.machine_version = SLOTS_VERSION;
    group.done(Command::AdoptMap(map));
    group.create(repository(1));
    for number in [1, 2] {
        let branch = format!("refs/heads/b{number}");
        let mut push = push(repository(1), vec![command(&branch, 0, 1)]);
        push.pack = Some(pack(number));
        group.pushed(push);
    }
    group
}

fn version(group: &Group) -> u64 {
    group.repository(repository(1)).unwrap().version
}

/// Files with the contents of these numbers, made at a version.
fn made(version: u64, numbers: &[u8]) -> NewArtefacts {
    let file = |number: &u8| NewArtefact {
        name: format!("file-{number}"),
        blob: pack(*number).index,
    };
    NewArtefacts {
        repository: repository(1),
        version,
        objects: 7,
        due: Timestamp(900),
        files: numbers.iter().map(file).collect(),
    }
}

fn listed(group: &Group, id: u8) -> Option<Artefacts> {
    match group.ask(&Query::Artefacts(repository(id))) {
        Answer::Artefacts(listed) => listed,
        other => panic!("{other:?}"),
    }
}

fn names(group: &Group, id: u8) -> Vec<String> {
    let files = listed(group, id).map_or(Vec::new(), |listed| listed.files);
    files.into_iter().map(|file| file.name).collect()
}

fn has(group: &Group, number: u8) -> bool {
    group.has_blob(SLOT, DOMAIN, pack(number).index.id)
}

fn replace(seen: u64, drops: bool) -> Command {
    Command::ReplacePacks(Replacement {
        repository: repository(1),
        old: vec![pack(1).checksum, pack(2).checksum],
        new: vec![pack(9)],
        seen,
        drops,
    })
}

#[test]
fn new_files_take_the_place_of_the_last() {
    let mut group = group();
    assert_eq!(listed(&group, 1), None);
    let seen = version(&group);
    group.done(Command::PutArtefacts(made(seen, &[50, 51])));
    assert_eq!(version(&group), seen, "nobody's list of packs has changed");
    let first = listed(&group, 1).unwrap();
    let facts = (first.version, first.objects, first.due);
    assert_eq!(facts, (seen, 7, Timestamp(900)));
    group.done(Command::PutArtefacts(made(seen, &[51, 52])));
    assert_eq!(names(&group, 1), ["file-51", "file-52"]);
    assert_eq!([50, 51, 52].map(|n| has(&group, n)), [false, true, true]);
    group.check_hash();
}

#[test]
fn what_was_made_of_packs_that_are_gone_comes_too_late() {
    let mut group = group();
    let seen = version(&group);
    group.done(replace(seen, false));
    let refused = group.refused(Command::PutArtefacts(made(seen, &[50])));
    assert_eq!(refused, Refusal::PacksChanged(repository(1)));
    group.done(Command::PutArtefacts(made(seen + 1, &[50])));
    let refused = group.refused(Command::PutArtefacts(made(seen, &[51])));
    assert_eq!(refused, Refusal::PacksChanged(repository(1)));
    assert_eq!(names(&group, 1), ["file-50"]);
    assert!(!has(&group, 51));
}

#[test]
fn they_stay_when_packs_are_replaced_and_go_when_objects_are_dropped() {
    let mut group = group();
    group.done(Command::PutArtefacts(made(version(&group), &[50])));
    group.done(replace(u64::MAX, false));
    assert_eq!(names(&group, 1), ["file-50"]);
    let seen = version(&group);
    group.done(Command::ReplacePacks(Replacement {
        repository: repository(1),
        old: vec![pack(9).checksum],
        new: vec![pack(10)],
        seen,
        drops: true,
    }));
    assert_eq!(listed(&group, 1), None);
    assert!(!has(&group, 50));
    group.check_hash();
}

#[test]
fn a_fork_has_them_too_and_each_goes_with_its_repository() {
    let mut group = group();
    group.done(Command::PutArtefacts(made(version(&group), &[50])));
    group.done(Command::ForkRepository {
        id: repository(2),
        from: repository(1),
    });
    let fork = listed(&group, 2).unwrap();
    assert_eq!((fork.version, fork.files.len()), (1, 1));
    group.done(Command::PutArtefacts(made(version(&group), &[51])));
    assert_eq!(names(&group, 2), ["file-50"]);
    assert!(has(&group, 50));
    for id in [2, 1] {
        group.done(Command::SealRepository(repository(id)));
        group.done(Command::DeleteRepository(repository(id)));
        assert_eq!(listed(&group, id), None);
    }
    assert_eq!([50, 51].map(|number| has(&group, number)), [false, false]);
    group.check_hash();
}

#[test]
fn a_file_that_is_a_pack_too_takes_nothing_from_the_packs() {
    let mut group = group();
    let seen = version(&group);
    group.done(Command::PutArtefacts(made(seen, &[1])));
    group.done(Command::PutArtefacts(made(seen, &[50])));
    assert!(has(&group, 1));
    group.check_hash();
}

#[test]
fn what_cannot_be_listed_changes_nothing() {
    let mut group = group();
    let seen = version(&group);
    let mut elsewhere = made(seen, &[50]);
    elsewhere.files[0].name = "../config".into();
    let many = u8::try_from(MAX_ARTEFACTS).unwrap() + 1;
    let many: Vec<u8> = (50..50 + many).collect();
    for bad in [elsewhere, made(seen, &many)] {
        let refused = group.refused(Command::PutArtefacts(bad));
        assert_eq!(refused, Refusal::BadArtefacts(repository(1)));
    }
    let mut bare = made(seen, &[50]);
    bare.files[0].blob.certificate = Default::default();
    let refused = group.refused(Command::PutArtefacts(bare));
    assert!(matches!(refused, Refusal::NotDurable { .. }), "{refused:?}");
    group.done(Command::PutArtefacts(made(seen, &[50])));
    // A backup that reads the group keeps what is listed.
    let until = Timestamp(group.time + 1_000);
    let holder = OwnerId([1; 16]);
    group.done(Command::Hold { holder, until });
    let refused = group.refused(Command::PutArtefacts(made(seen, &[51])));
    assert_eq!(refused, Refusal::Held { until });
    assert_eq!(names(&group, 1), ["file-50"]);
}

#[test]
fn entries_are_as_they_were_written() {
    let command = Command::PutArtefacts(made(300, &[50, 51]));
    let request = Request {
        id: RequestId([1; 16]),
        time: Timestamp(1_700_000_000_000),
        command,
    };
    let entry = encode_request(&request).unwrap();
    assert_eq!(decode_request(&entry).unwrap(), request);
    let reply = Reply::Refused(Refusal::BadArtefacts(repository(1)));
    let bytes = encode_reply(&reply);
    assert_eq!(decode_reply(&bytes).unwrap(), reply);
    let mut text = String::new();
    for bytes in [entry.as_ref(), bytes.as_ref()] {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        writeln!(text, "{hex}").unwrap();
    }
    assert_eq!(text, GOLDEN, "golden/artefacts.txt");
}
