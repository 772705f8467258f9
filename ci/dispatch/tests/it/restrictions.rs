//! Queued jobs that a read-only window or an IP allow list keeps from runners.

use std::time::Duration;

use ci_dispatch::runners::RunnerScope;
use ci_engine::Status;
use ci_engine::limits::QUEUE_TIMEOUT;
use domain::allow_lists::AllowList;
use domain::organizations::NewOrganization;
use platform_db::read_only::{SITE, Window};
use platform_db::{Batch, sql};
use platform_testkit::Request;

use crate::ci_dispatch::{Fixture, workflow};

async fn switch(f: &Fixture, owner: i64, is_open: bool) {
    let db = &f.h.engine.db;
    let window = Window {
        owner,
        name: String::new(),
        message: "back at noon".to_owned(),
        since: db.now(),
    };
    let stored = db.store_window(&window, is_open, Batch::new());
    stored.await.unwrap();
}

#[tokio::test]
async fn a_queued_job_outlasts_a_read_only_window() {
    let f = Fixture::start(|_| {}).await;
    let (h, runner) = (&f.h, f.runner("linux").await);
    let run = h.run(&workflow("linux", 1)).await;
    assert_eq!(h.job(&run, "test").await.status, Status::Queued);
    for owner in [SITE, h.alice.id.0] {
        switch(&f, owner, true).await;
        assert_eq!(runner.poll().await, None);
        h.clock.advance(QUEUE_TIMEOUT + Duration::from_secs(1));
        h.forge.run_jobs().await;
        switch(&f, owner, false).await;
        h.forge.run_jobs().await;
        assert_eq!(h.job(&run, "test").await.status, Status::Queued);
    }
    assert!(runner.poll().await.is_some());
}

#[tokio::test]
async fn an_old_run_expires_only_after_its_owners_window() {
    let f = Fixture::start(|_| {}).await;
    let (h, runner) = (&f.h, f.runner("linux").await);
    let run = h.run(&workflow("linux", 1)).await;
    assert_eq!(h.job(&run, "test").await.status, Status::Queued);
    let task = runner.poll().await.unwrap();
    let success = ci_protocol::runner::TaskResult::Success;
    runner.update(&task, success).await.unwrap();
    h.forge.run_jobs().await;
    for (is_open, left) in [(true, 1), (false, 0)] {
        switch(&f, h.alice.id.0, is_open).await;
        h.clock.advance(2 * h.engine.config.run_retention);
        h.forge.run_jobs().await;
        let count = sql!("SELECT count(*) FROM ci_runs");
        assert_eq!(h.engine.db.fetch_one::<u64>(count).await.unwrap(), left);
    }
}

#[tokio::test]
async fn a_runner_outside_the_allow_list_gets_no_job() {
    let f = Fixture::start(|_| {}).await;
    let (h, forge) = (&f.h, &f.h.forge.forge);
    let run = h.run(&workflow("linux", 1)).await;
    assert_eq!(h.job(&run, "test").await.status, Status::Queued);
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let org = forge.organizations.create(&h.alice, new).await.unwrap();
    let moved = forge.repositories.transfer(&h.repository, &org, &[]);
    moved.await.unwrap();
    let token = f.token(RunnerScope::Instance, None).await;
    let runner = f.register(&token, "linux", false).await.unwrap();
    for (networks, is_admitted) in [("192.0.2.7", false), ("192.0.2.7 127.0.0.0/8", true)] {
        let list = AllowList::parse(networks.split(' ')).unwrap();
        let saver = "192.0.2.7".parse().unwrap();
        let saved = forge.allow_lists.set(&org.owner, &list, saver);
        saved.await.unwrap();
        let queue = Request::get("/api/actions/queue?labels=linux")
            .header("Authorization", &format!("Bearer {token}"));
        let queue = h.forge.send(queue).await.json();
        assert_eq!(queue["jobs"][0].is_object(), is_admitted, "{queue}");
        assert_eq!(runner.poll().await.is_some(), is_admitted, "{networks}");
    }
}
