//! The writers and readers, which record a history.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context;
use futures_util::FutureExt;
use futures_util::future::{LocalBoxFuture, join_all};
use jepsen_history::{Action, Event, Outcome};
use runtime::Runtime;
use tokio_util::sync::CancellationToken;

use super::client::{Kind, Subject};
use crate::commands::bench::git_client::push;
use crate::commands::bench::http::{Connection, Site};
use crate::commands::bench::pack::{Id, PackWriter};

/// The process of the reads at the end.
pub(super) const FINAL: &str = "final";

const TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
const COMMITS_PER_BRANCH: u64 = 20;
const FINAL_READERS: usize = 8;

pub(super) struct Workload {
    subject: Subject,
    sites: Vec<Site>,
    runtime: Runtime,
    started: Duration,
    events: RefCell<Vec<Event>>,
}

impl Workload {
    pub(super) fn new(subject: Subject, sites: Vec<Site>, runtime: Runtime) -> Self {
        Self {
            subject,
            sites,
            started: runtime.clock.monotonic(),
            runtime,
            events: RefCell::default(),
        }
    }

    pub(super) fn into_events(self) -> Vec<Event> {
        self.events.into_inner()
    }

    fn now(&self) -> Duration {
        self.runtime.clock.monotonic() - self.started
    }

    /// Runs a request, and returns its event with the result as the value. A request that fails may have taken effect.
    async fn timed(
        &self,
        process: &str,
        site: usize,
        request: LocalBoxFuture<'_, anyhow::Result<Option<String>>>,
    ) -> Event {
        let invoked_us = self.now().as_micros() as u64;
        let result = tokio::time::timeout(TIMEOUT, request)
            .await
            .context("no response in time")
            .flatten();
        Event {
            process: process.to_owned(),
            action: Action::Read,
            key: String::new(),
            expected: None,
            through: self.sites[site].authority.clone(),
            invoked_us,
            completed_us: self.now().as_micros() as u64,
            outcome: if result.is_ok() {
                Outcome::Ok
            } else {
                Outcome::Unknown
            },
            answered: result.is_ok(),
            said: result
                .as_ref()
                .err()
                .map(|error| format!("{error:#}"))
                .unwrap_or_default(),
            value: result.ok().flatten(),
        }
    }

    /// Writes one kind through one frontend until it is stopped, and reads each write through the next one.
    pub(super) async fn write(
        &self,
        kind: Kind,
        site: usize,
        pause: Duration,
        stop: &CancellationToken,
    ) {
        let (subject, next) = (&self.subject, (site + 1) % self.sites.len());
        let (mut writer, mut reader) =
            (self.sites[site].connection(), self.sites[next].connection());
        let (mut id, mut tip, mut number) = (String::new(), None::<Id>, 0);
        while !stop.is_cancelled() {
            let due = self.now() + pause;
            number += 1;
            let old = tip.take().filter(|_| number % COMMITS_PER_BRANCH != 0);
            if old.is_none() {
                id = format!("{site}.{number}.0");
            }
            let mut value = format!("value-{:016x}", self.runtime.random.u64());
            let request = async {
                match kind {
                    Kind::Package => subject.put_package(&mut writer, &id, &value).await?,
                    Kind::Image => subject.put_image(&mut writer, &id, &value).await?,
                    Kind::Comment => {
                        id = subject.put_comment(&mut writer, site + 1, &value).await?
                    }
                    Kind::Ref => {
                        let mut pack = PackWriter::new();
                        let blob = pack.blob(value.as_bytes());
                        let tree = pack.tree([("value", blob)]);
                        let new = pack.commit(tree, old, number, &value);
                        value = new.to_string();
                        let (repository, name) = (
                            format!("/{}/{}", subject.owner, subject.name),
                            format!("refs/heads/{id}"),
                        );
                        push(
                            &mut writer,
                            &repository,
                            &name,
                            (old.unwrap_or(Id::ZERO), new),
                            &pack.finish(),
                        )
                        .await?;
                        tip = Some(new);
                    }
                }
                Ok(None)
            };
            let event = self.timed(kind.name(), site, request.boxed_local()).await;
            let (key, is_acknowledged) = (format!("{} {id}", kind.name()), event.answered);
            self.events.borrow_mut().push(Event {
                action: Action::Swap,
                key: key.clone(),
                expected: old.map(|it| it.to_string()),
                value: Some(value),
                ..event
            });
            if is_acknowledged {
                stop.run_until_cancelled(self.read(kind.name(), next, &mut reader, &key))
                    .await;
            }
            stop.run_until_cancelled(self.runtime.clock.sleep(due.saturating_sub(self.now())))
                .await;
        }
    }

    /// Returns whether the frontend gave a result.
    async fn read(
        &self,
        process: &str,
        site: usize,
        connection: &mut Connection,
        key: &str,
    ) -> bool {
        let event = self
            .timed(
                process,
                site,
                self.subject.read(connection, key).boxed_local(),
            )
            .await;
        let has_result = event.answered;
        self.events.borrow_mut().push(Event {
            key: key.to_owned(),
            ..event
        });
        has_result
    }

    /// Reads every register with an acknowledged write through a frontend that works. It gives up after `patience`
    /// without any result.
    pub(super) async fn read_all(&self, patience: Duration) {
        let keys = BTreeSet::from_iter(
            self.events
                .borrow()
                .iter()
                .filter(|it| it.answered)
                .map(|it| it.key.clone()),
        );
        let (queue, progress) = (
            &RefCell::new(std::collections::VecDeque::from_iter(keys)),
            &Cell::new(self.now()),
        );
        let reader = |mut site: usize| async move {
            let mut connections = Vec::from_iter(self.sites.iter().map(Site::connection));
            let next = || queue.borrow_mut().pop_front();
            while let Some(key) = next() {
                site %= self.sites.len();
                if self.read(FINAL, site, &mut connections[site], &key).await {
                    progress.set(self.now());
                } else if self.now() - progress.get() < patience {
                    queue.borrow_mut().push_back(key);
                    site += 1;
                    self.runtime.clock.sleep(RETRY_PAUSE).await;
                } else {
                    break;
                }
            }
        };
        join_all((0..FINAL_READERS).map(reader)).await;
    }
}
