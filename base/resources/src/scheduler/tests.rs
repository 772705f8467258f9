use std::cell::Cell;
use std::time::Duration;

use futures_util::FutureExt;
use runtime::{ManualClock, Runtime, run_blocking};

use super::pacing::{IDLE_AFTER, MEMORY_BYTES};
use super::{CONTENTION, Class, Reading, Scheduler, TenantId, Work};

thread_local! {
    static USED: Cell<Reading> = Cell::default();
}

fn spend(millis: u64, bytes: i64) {
    let used = USED.get();
    USED.set(Reading {
        cpu: used.cpu + Duration::from_millis(millis),
        bytes: used.bytes + bytes,
    });
}

fn scheduler() -> (Scheduler, ManualClock) {
    let (runtime, clock) = Runtime::simulated(1);
    (Scheduler::new(runtime.clock, 2, Some(|| USED.get())), clock)
}

fn start(scheduler: &Scheduler, tenant: i64, class: Class, source: u64) -> Work {
    let work = Work::new(scheduler);
    work.assign(TenantId(tenant), class, source);
    work
}

fn request(scheduler: &Scheduler, tenant: i64) -> Work {
    start(scheduler, tenant, Class::Automated, 0)
}

fn may_run(work: &Work) -> bool {
    work.pace().now_or_never().is_some()
}

/// Finishes requests of that cost, and returns how many of 100 further ones may run at once.
fn window(scheduler: &Scheduler, tenant: i64, class: Class, millis: u64) -> usize {
    for _ in 0..100 {
        start(scheduler, tenant, class, 0).call(|| spend(millis, 0));
    }
    let burst = Vec::from_iter((0..100).map(|_| start(scheduler, tenant, class, 0)));
    burst.iter().filter(|it| may_run(it)).count()
}

#[test]
fn a_heavy_tenant_fills_an_idle_server_and_yields_to_any_other() {
    let (scheduler, clock) = scheduler();
    assert_eq!(window(&scheduler, 1, Class::Automated, 1), 100);
    assert_eq!(window(&scheduler, 1, Class::Automated, 60), 4);
    assert_eq!(window(&scheduler, 1, Class::Transfer, 60), 100);
    assert_eq!(window(&scheduler, 2, Class::Automated, 1), 100);
    assert_eq!(window(&scheduler, 1, Class::Automated, 60), 1);
    assert_eq!(window(&scheduler, 1, Class::Transfer, 60), 1);
    assert_eq!(scheduler.heaviest(1)[0].0, TenantId(1));
    clock.advance(CONTENTION);
    assert_eq!(window(&scheduler, 1, Class::Automated, 60), 4);
}

#[test]
fn memory_holds_back_only_later_requests_of_the_tenant_and_only_while_its_holder_is_active() {
    let (scheduler, clock) = scheduler();
    let [first, large, later, other] = [1, 1, 1, 2].map(|it| request(&scheduler, it));
    large.call(|| spend(1, MEMORY_BYTES));
    assert_eq!(
        [&first, &large, &later, &other].map(may_run),
        [true, true, false, true]
    );
    clock.advance(IDLE_AFTER);
    assert!(may_run(&later));
}

#[test]
fn a_new_source_does_not_wait_for_the_backlog_of_another() {
    let (scheduler, _clock) = scheduler();
    let mut crawler = Vec::from_iter((0..50).map(|_| request(&scheduler, 1)));
    let waiting = crawler.split_off(10);
    let mut first = Box::pin(waiting[0].pace());
    assert!(first.as_mut().now_or_never().is_none());
    let visitor = start(&scheduler, 1, Class::Automated, 7);
    crawler.truncate(8);
    assert!(first.now_or_never().is_some());
    assert!(may_run(&visitor) && !may_run(&waiting[39]));
}

#[tokio::test]
async fn blocking_calls_are_charged_and_those_of_bulk_work_have_low_priority() {
    let (scheduler, _clock) = scheduler();
    let runtime = scheduler.wrap(Runtime::real());
    for is_bulk in [false, true] {
        let work = start(&scheduler, 1, Class::Job, 0);
        if is_bulk {
            work.set_bulk();
        }
        let call = || (Work::current_tenant(), runtime::is_background());
        let seen = work
            .run(Box::pin(run_blocking(&*runtime.tasks, "test", call)))
            .await;
        assert_eq!(seen.unwrap(), (TenantId(1), is_bulk));
    }
}
