use std::collections::BTreeMap;
use std::time::Duration;

use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
use storage_node_api::RepositoryId;

use super::{Limits, Queue, Rank, Ticket};
use crate::admission::{AdmissionError, Claim, Cost, Tenant};

const NOW: Duration = Duration::ZERO;
const LIMITS: Limits = Limits {
    working: 4,
    share: 4,
    repository: 4,
    programs: 4,
    lent: 0,
    waiting: 6,
    waiting_of_tenant: 4,
};

fn program(number: u8, cost: u32) -> Claim {
    Tenant::numbered(number).asks(Cost(cost))
}

fn person(number: u8, cost: u32) -> Claim {
    Tenant::numbered(number).in_person().asks(Cost(cost))
}

fn repository(number: u8) -> RepositoryId {
    RepositoryId([number; 16])
}

/// Queues a claim and returns whether it was admitted at once.
fn arrive(queue: &mut Queue, claim: Claim) -> Result<(Ticket, bool), AdmissionError> {
    let claim = queue.capped(claim);
    let ticket = queue.arrive(claim, NOW);
    let admitted = queue.admit();
    match queue.reject_if_full(claim.tenant, ticket) {
        Some(refused) => Err(refused),
        None => Ok((ticket, admitted == [ticket])),
    }
}

/// Queues a claim that must wait.
fn wait(queue: &mut Queue, claim: Claim) -> Ticket {
    let (ticket, is_served) = arrive(queue, claim).unwrap();
    assert!(!is_served);
    ticket
}

fn work(queue: &mut Queue, claim: Claim) {
    assert!(arrive(queue, claim).unwrap().1);
}

fn leave(queue: &mut Queue, claim: Claim) -> Vec<Ticket> {
    queue.leave(queue.capped(claim), false);
    queue.admit()
}

#[test]
fn the_least_busy_tenant_is_next_up_to_its_share() {
    let mut queue = Queue::new(Limits { share: 3, ..LIMITS });
    for _ in 0..3 {
        work(&mut queue, program(1, 1));
    }
    work(&mut queue, program(2, 1));
    let of_one = wait(&mut queue, program(1, 1));
    let of_two = [0, 1].map(|_| wait(&mut queue, program(2, 1)));
    let of_three = wait(&mut queue, program(3, 1));
    assert_eq!(leave(&mut queue, program(1, 1)), [of_three]);
    assert_eq!(leave(&mut queue, program(1, 1)), [of_one]);
    assert_eq!(leave(&mut queue, program(3, 1)), [of_two[0]]);
    assert_eq!(leave(&mut queue, program(2, 1)), [of_two[1]]);
    assert_eq!(leave(&mut queue, program(2, 1)), [0; 0]);
    work(&mut queue, program(1, 1));
    let over = wait(&mut queue, program(1, 1));
    assert_eq!(leave(&mut queue, program(2, 1)), [0; 0], "there is room");
    let tenant = program(1, 1).tenant;
    assert_eq!(queue.give_up(tenant, over), Some(AdmissionError::Share));
}

#[test]
fn people_go_first_and_programs_are_not_forgotten() {
    let mut queue = Queue::new(Limits {
        working: 1,
        waiting: 20,
        waiting_of_tenant: 20,
        ..LIMITS
    });
    work(&mut queue, person(1, 1));
    let builds = [2, 3].map(|number| wait(&mut queue, program(number, 1)));
    let people: Vec<_> = (0..6).map(|_| wait(&mut queue, person(4, 1))).collect();
    let mut served = leave(&mut queue, person(1, 1));
    for _ in 0..7 {
        let last = *served.last().unwrap();
        let claim = match builds.iter().position(|build| *build == last) {
            Some(place) => program([2, 3][place], 1),
            None => person(4, 1),
        };
        served.extend(leave(&mut queue, claim));
    }
    let mut expected = people[..4].to_vec();
    expected.push(builds[0]);
    expected.extend(&people[4..]);
    expected.push(builds[1]);
    assert_eq!(served, expected);
}

#[test]
fn programs_leave_room_for_people() {
    let mut queue = Queue::new(Limits {
        programs: 3,
        ..LIMITS
    });
    for number in 1..4 {
        work(&mut queue, program(number, 1));
    }
    let build = wait(&mut queue, program(4, 1));
    work(&mut queue, person(5, 1));
    let waiting = queue.give_up(program(4, 1).tenant, build);
    assert_eq!(waiting, Some(AdmissionError::Overloaded));
}

#[test]
fn a_busy_repository_keeps_no_other_waiting() {
    let mut queue = Queue::new(Limits {
        repository: 2,
        ..LIMITS
    });
    let busy = |claim: Claim| claim.on(repository(1));
    work(&mut queue, busy(program(1, 2)));
    let dear = wait(&mut queue, busy(program(2, 2)));
    work(&mut queue, program(5, 1).on(repository(2)));
    let cheap = wait(&mut queue, busy(program(3, 1)));
    assert_eq!(leave(&mut queue, busy(program(1, 2))), [dear]);
    assert_eq!(leave(&mut queue, busy(program(2, 2))), [cheap]);
    wait(&mut queue, busy(person(4, 2)));
    let refused = queue.check_capacity(busy(person(5, 1)), NOW, Duration::ZERO);
    assert_eq!(refused, Some(AdmissionError::Repository));
    let other = person(5, 1).on(repository(2));
    assert_eq!(queue.check_capacity(other, NOW, Duration::ZERO), None);
}

#[test]
fn cheap_requests_do_not_starve_an_expensive_one() {
    let mut queue = Queue::new(LIMITS);
    for _ in 0..3 {
        work(&mut queue, program(1, 1));
    }
    let dear = wait(&mut queue, program(2, 4));
    let cheap = wait(&mut queue, program(3, 1));
    assert_eq!(leave(&mut queue, program(1, 1)), [0; 0]);
    assert_eq!(leave(&mut queue, program(1, 1)), [0; 0]);
    assert_eq!(leave(&mut queue, program(1, 1)), [dear]);
    assert_eq!(leave(&mut queue, program(2, 4)), [cheap]);
}

#[test]
fn a_request_costlier_than_any_share_is_served() {
    let mut queue = Queue::new(Limits {
        share: 2,
        repository: 1,
        ..LIMITS
    });
    work(&mut queue, program(1, 8).on(repository(1)));
    leave(&mut queue, program(1, 8).on(repository(1)));
    assert!(queue.tenants.is_empty() && queue.repositories.is_empty());
}

#[test]
fn waiting_is_bounded_for_each_and_for_all() {
    let mut queue = Queue::new(Limits {
        working: 1,
        ..LIMITS
    });
    work(&mut queue, program(1, 1));
    for _ in 0..4 {
        wait(&mut queue, program(1, 1));
    }
    assert_eq!(
        arrive(&mut queue, program(1, 1)),
        Err(AdmissionError::Share)
    );
    for _ in 0..2 {
        wait(&mut queue, program(2, 1));
    }
    for number in 3..7 {
        wait(&mut queue, program(number, 1));
    }
    for number in [2, 7] {
        assert_eq!(
            arrive(&mut queue, program(number, 1)),
            Err(AdmissionError::Overloaded)
        );
    }
    assert_eq!(queue.tenants.len(), 6, "nothing is kept of the refused");
    wait(&mut queue, person(3, 1));
}

#[test]
fn slow_clients_leave_room_up_to_a_limit() {
    let mut queue = Queue::new(Limits {
        lent: 8,
        share: 2,
        ..LIMITS
    });
    for _ in 0..2 {
        for _ in 0..2 {
            work(&mut queue, program(1, 1));
        }
        for _ in 0..2 {
            assert!(queue.lend(program(1, 1)));
        }
    }
    work(&mut queue, program(1, 1));
    assert!(!queue.lend(program(1, 1)), "that is its share of the room");
    work(&mut queue, program(2, 1));
    assert!(queue.lend(program(2, 1)));
    for _ in 0..4 {
        queue.resume(program(1, 1));
    }
    assert_eq!(queue.working, 5, "for a while it is more than should be");
    wait(&mut queue, program(3, 1));
}

#[test]
fn anonymous_addresses_take_turns_in_one_share() {
    let mut queue = Queue::new(Limits { share: 2, ..LIMITS });
    let from = |last| {
        Tenant::of(
            &domain::Viewer::Anonymous,
            crate::request::Peer([192, 0, 2, last].into()),
        )
        .asks(Cost::ONE)
    };
    work(&mut queue, from(1));
    work(&mut queue, from(1));
    let tickets = [1, 2].map(|last| wait(&mut queue, from(last)));
    work(&mut queue, program(1, 1));
    assert_eq!(leave(&mut queue, from(1)), [tickets[1]]);
}

proptest! {
    #[test]
    fn limits_hold_and_nothing_is_left_behind(
        steps in proptest::collection::vec((any::<u8>(), 0..4u8, 1..9u32), 1..200)
    ) {
        let limits = Limits {
            working: 10,
            share: 6,
            repository: 8,
            programs: 7,
            ..LIMITS
        };
        let mut queue = Queue::new(limits);
        let mut waiting = BTreeMap::new();
        let mut working: Vec<Claim> = Vec::new();
        for (what, number, cost) in steps {
            let claim = match what & 16 {
                0 => person(number, cost),
                _ => program(number, cost),
            };
            let claim = queue.capped(claim.on(repository(what >> 6)));
            let mut admitted = Vec::new();
            match what % 4 {
                0 | 1 => {
                    let ticket = queue.arrive(claim, NOW);
                    waiting.insert(ticket, claim);
                    admitted = queue.admit();
                    if queue.reject_if_full(claim.tenant, ticket).is_some() {
                        prop_assert!(!admitted.contains(&ticket));
                        waiting.remove(&ticket);
                    }
                }
                2 if !working.is_empty() => {
                    let done = working.swap_remove(usize::from(what) % working.len());
                    queue.leave(done, false);
                }
                _ => {
                    if let Some((ticket, claim)) = waiting.pop_first() {
                        prop_assert!(queue.give_up(claim.tenant, ticket).is_some());
                    }
                }
            }
            admitted.extend(queue.admit());
            for ticket in admitted {
                working.push(waiting.remove(&ticket).unwrap());
            }
            let units = |of: &dyn Fn(&Claim) -> bool| {
                working.iter().filter(|claim| of(claim)).map(|claim| claim.cost.0).sum::<u32>()
            };
            prop_assert!(units(&|_| true) <= limits.working);
            prop_assert!(units(&|c| c.tenant.rank == Rank::Program) <= limits.programs);
            for number in 0..4 {
                prop_assert!(units(&|c| c.tenant == person(number, 1).tenant) <= limits.share);
                prop_assert!(units(&|c| c.tenant == program(number, 1).tenant) <= limits.share);
                let on = Some(repository(number));
                prop_assert!(units(&|c| c.repository == on) <= limits.repository);
            }
            let waits = queue.tenants.values().map(|tenant_queue| tenant_queue.waiting.len());
            prop_assert_eq!(waits.sum::<usize>(), waiting.len());
            prop_assert!(waiting.len() <= 4 * limits.waiting);
        }
        // Every queued request is eventually admitted.
        while let Some(done) = working.pop() {
            queue.leave(done, false);
            for ticket in queue.admit() {
                working.push(waiting.remove(&ticket).unwrap());
            }
        }
        prop_assert!(waiting.is_empty());
        prop_assert!(queue.tenants.is_empty() && queue.repositories.is_empty());
    }
}
