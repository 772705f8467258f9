use std::ops::Range;

use storage_node_api::limits::REMEMBERED_REQUESTS;
use storage_node_api::map::{ANSWERS_VERSION, FIRST_DATA_GROUP, SHORT_ANSWERS_VERSION};
use storage_node_api::order::{Command, Refusal, Reply, Request, Window};
use storage_node_api::refs::RefOutcome;
use storage_node_api::repository::Pushed;
use storage_node_api::{GroupId, RequestId, Timestamp};
use storage_node_machine::{Changes, encode_request};

use crate::group::{Group, SLOT, command, create, map, object, push, repository, write};

fn id(number: u64) -> RequestId {
    RequestId(u128::from(number).to_be_bytes())
}

/// A data group as it was before answers were kept in pages, and one that has them from the start.
fn both() -> [Group; 2] {
    let mut newer = Group::empty(FIRST_DATA_GROUP);
    newer.done(in_pages());
    [Group::data(), newer]
}

/// A later map, which speaks of pages.
fn in_pages() -> Command {
    let mut map = map(3);
    map.epoch.0 += 1;
    map.machine_version = ANSWERS_VERSION;
    Command::AdoptMap(map)
}

/// Refused, since there is no such repository, which is remembered.
fn seal() -> Command {
    Command::SealRepository(repository(9))
}

/// Applies many requests that are refused, and writes down what they changed every `step` entries.
fn refuse(group: &mut Group, ids: Range<u64>, step: u64) {
    let refused = Reply::Refused(Refusal::NoRepository(repository(9)));
    let mut changes = Changes::begin(group.group, &group.state).unwrap();
    for number in ids.clone() {
        group.index += 1;
        let request = Request {
            id: id(number),
            time: Timestamp(group.time),
            command: seal(),
        };
        let entry = encode_request(&request).unwrap();
        let reply = changes.apply(&group.state, group.index, &entry).unwrap();
        assert_eq!(reply, refused);
        if number % step == 0 || number + 1 == ids.end {
            let writes = changes.finish(&group.state).unwrap();
            write(&mut group.state, writes);
        }
    }
}

#[test]
fn a_retry_answers_the_first_result_and_applies_nothing() {
    for group in both() {
        retry(group);
    }
}

fn retry(mut group: Group) {
    group.create(repository(1));
    let first = Command::Push(push(repository(1), vec![command("refs/heads/a", 0, 1)]));
    let reply = group.request(id(1), first.clone());
    let pushed = Reply::Pushed(Pushed {
        version: 2,
        outcomes: vec![RefOutcome::Updated],
    });
    assert_eq!(reply, pushed);
    let second = Command::Push(push(repository(1), vec![command("refs/heads/a", 1, 2)]));
    group.request(id(2), second);
    assert_eq!(group.request(id(1), first), pushed);
    assert_eq!(
        group.refs(repository(1)),
        [("refs/heads/a".into(), object(2))]
    );
    assert_eq!(group.events(SLOT, 0).last, 3);
    group.check_hash();
}

#[test]
fn a_refusal_is_remembered_too() {
    for group in both() {
        retry_refused(group);
    }
}

fn retry_refused(mut group: Group) {
    let early = Command::SealRepository(repository(1));
    let refused = Reply::Refused(Refusal::NoRepository(repository(1)));
    assert_eq!(group.request(id(1), early.clone()), refused);
    group.create(repository(1));
    // A late duplicate must not take effect after its refusal was reported.
    assert_eq!(group.request(id(1), early.clone()), refused);
    assert_eq!(group.request(id(2), early), Reply::Done);
}

#[test]
fn of_a_push_of_many_refs_it_is_remembered_which_moved_and_no_more() {
    let [_, mut group] = both();
    let mut map = map(4);
    map.epoch.0 += 2;
    map.machine_version = SHORT_ANSWERS_VERSION;
    group.done(Command::AdoptMap(map));
    group.create(repository(1));
    let name = |number: usize| format!("refs/heads/{number}");
    let many = (0..100).map(|number| command(&name(number), 0, 1));
    // All but the first expect something else than what is there.
    let stale = (1..100).map(|number| command(&name(number), 7, 2));
    let again = [command("refs/heads/new", 0, 1)].into_iter().chain(stale);
    group.request(id(1), Command::Push(push(repository(1), many.collect())));
    let again = Command::Push(push(repository(1), again.collect()));
    let Reply::Pushed(first) = group.request(id(2), again.clone()) else {
        panic!("refused");
    };
    let Reply::Pushed(retried) = group.request(id(2), again) else {
        panic!("refused");
    };
    assert!(matches!(first.outcomes[1], RefOutcome::Stale { .. }));
    assert_eq!(retried.version, first.version);
    assert_eq!(retried.outcomes.len(), 100);
    for (first, retried) in first.outcomes.iter().zip(&retried.outcomes) {
        let expected = match first {
            RefOutcome::Updated => RefOutcome::Updated,
            _ => RefOutcome::Aborted,
        };
        assert_eq!(*retried, expected);
    }
    group.check_hash();
}

#[test]
fn the_oldest_request_is_forgotten_first() {
    let mut group = Group::data();
    let seal = || Command::SealRepository(repository(1));
    let refused = Reply::Refused(Refusal::NoRepository(repository(1)));
    for number in 0..REMEMBERED_REQUESTS {
        assert_eq!(group.request(id(number), seal()), refused);
    }
    assert_eq!(group.count(0x08) as u64, REMEMBERED_REQUESTS);
    assert_eq!(
        group.request(id(u64::MAX), create(repository(1))),
        Reply::Done
    );
    assert_eq!(group.count(0x08) as u64, REMEMBERED_REQUESTS);
    assert_eq!(group.count(0x09) as u64, REMEMBERED_REQUESTS);
    assert_eq!(group.request(id(1), seal()), refused);
    assert_eq!(group.request(id(0), seal()), Reply::Done, "forgotten");
    group.check_hash();
}

#[test]
fn parts_do_not_displace_remembered_requests() {
    let mut group = Group::data();
    group.create(repository(1));
    let before = group.count(0x08);
    for part in 0..10 {
        group.done(Command::Stage {
            upload: storage_node_api::UploadId([1; 16]),
            part,
            content: storage_node_api::order::Staged::Commands(Vec::new()),
        });
    }
    assert_eq!(group.count(0x08), before);
}

#[test]
fn answers_in_pages_are_the_last_ones_whenever_they_are_written_down() {
    const PAGE: u64 = 32;
    let [_, first] = both();
    let kept = REMEMBERED_REQUESTS / PAGE;
    let mut states = Vec::new();
    for step in [1, 7, 5000] {
        let mut group = first.clone();
        refuse(&mut group, 0..REMEMBERED_REQUESTS + 5, step);
        assert_eq!(group.count(0x06) as u64, kept + 1);
        refuse(
            &mut group,
            REMEMBERED_REQUESTS + 5..2 * REMEMBERED_REQUESTS,
            step,
        );
        assert_eq!(group.count(0x06) as u64, kept);
        assert_eq!((group.count(0x08), group.count(0x09)), (0, 0));
        group.check_hash();
        states.push(group.state.clone());
        // All of these are answered from memory, and the last that is not is new.
        let known = [REMEMBERED_REQUESTS, 2 * REMEMBERED_REQUESTS - 1];
        group.create(repository(9));
        for number in known {
            let refused = Reply::Refused(Refusal::NoRepository(repository(9)));
            assert_eq!(group.request(id(number), seal()), refused);
        }
        let forgotten = id(REMEMBERED_REQUESTS - PAGE);
        assert_eq!(group.request(forgotten, seal()), Reply::Done);
    }
    assert!(states.iter().all(|state| *state == states[0]));
}

#[test]
fn a_retry_whose_reply_may_be_forgotten_is_refused() {
    let [_, mut group] = both();
    let sealing = |group, first| seal().within(Some(Window { group, first }));
    let missing = Reply::Refused(Refusal::NoRepository(repository(9)));
    assert_eq!(group.request(id(0), sealing(FIRST_DATA_GROUP, 0)), missing);
    group.create(repository(8));
    // The group to which the slot moves answers from the replies that it was given.
    assert_eq!(group.request(id(0), sealing(GroupId(99), 0)), missing);

    let count = REMEMBERED_REQUESTS + 64;
    refuse(&mut group, 100_000..100_000 + count, 5000);
    group.create(repository(9));
    let next = count + 3;
    for (of, first) in [
        (FIRST_DATA_GROUP, 0),
        (FIRST_DATA_GROUP, next + 1),
        (GroupId(99), next),
    ] {
        let outside = Reply::Refused(Refusal::OutsideWindow { next });
        assert_eq!(group.request(id(0), sealing(of, first)), outside);
    }
    let renewed = sealing(FIRST_DATA_GROUP, next);
    assert_eq!(group.request(id(0), renewed), Reply::Done);
    group.check_hash();
}

/// As in a cluster that is upgraded.
#[test]
fn answers_that_were_kept_one_by_one_are_put_together_and_known_as_before() {
    for count in [0, 3, 100, REMEMBERED_REQUESTS + 50] {
        let mut group = Group::data();
        refuse(&mut group, 0..count, 100);
        group.done(in_pages());
        assert_eq!((group.count(0x08), group.count(0x09)), (0, 0));
        group.check_hash();
        group.create(repository(9));
        // Up to a page of the oldest may be gone.
        let oldest = count.saturating_sub(REMEMBERED_REQUESTS - 32);
        for number in [oldest, count / 2, count.saturating_sub(1)] {
            if number < count {
                let refused = Reply::Refused(Refusal::NoRepository(repository(9)));
                assert_eq!(
                    group.request(id(number), seal()),
                    refused,
                    "{number} of {count}"
                );
            }
        }
        assert_eq!(group.request(id(count), seal()), Reply::Done);
        group.check_hash();
    }
}

/// What this release writes, later ones have to read.
#[test]
fn pages_are_as_they_were_written() {
    let [_, mut group] = both();
    let seal = |number| Command::SealRepository(repository(number));
    group.request(RequestId([1; 16]), create(repository(1)));
    group.request(RequestId([2; 16]), seal(1));
    group.request(RequestId([3; 16]), seal(2));
    let page = [&[0x06][..], &[0; 8]].concat();
    let answers: &[&[u8]] = &[&[1, 3], &[1; 16], &[0], &[2; 16], &[0], &[3; 16], &[3, 0]];
    let id = repository(2).0;
    assert_eq!(
        group.state[page.as_slice()],
        [&answers.concat()[..], &id].concat()
    );
}
