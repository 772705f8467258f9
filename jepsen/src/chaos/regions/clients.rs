//! The clients of a run with regions, which check each response against the writes before its request.
//!
//! In round `n`, the writer at home revokes token `n`, creates the branch `n`, and sets a description to `n`.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::chaos::background::{StopGuard, ensure_none, lock, require, retry, use_token};
use crate::chaos::workload::{Answer, Door, Request};
use crate::checkers::Verdict;
use crate::harness::ADMINISTRATOR;
use crate::harness::regions::{BOUNDED, EXACT, HOME, Topology};

const PAUSE: Duration = Duration::from_millis(150);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Register {
    Branches,
    Description,
}

pub(super) struct Clients {
    frontends: Vec<Door>,
    /// The home frontend with the password, which manages tokens.
    owner: Door,
    promised: Topology,
    /// Whether the remote frontends ignore their bounds, and the browser drops its cookies.
    has_bug: bool,
    numbers: AtomicU64,
    /// The acknowledged writes, with their times.
    written: Mutex<Vec<(Register, u64, Instant)>>,
    /// The credentials that were revoked last, and the number of the first branch after that.
    revoked: Mutex<Option<(String, u64)>>,
    /// The number of checks of each guarantee, and its violations.
    results: Mutex<BTreeMap<&'static str, (u64, Vec<String>)>>,
}

fn route(repository: &str) -> String {
    format!("/api/v1/repos/{ADMINISTRATOR}/{repository}")
}

fn describe(repository: &str, number: u64) -> Request {
    Request::json(
        "PATCH",
        &route(repository),
        &json!({ "description": number.to_string() }),
    )
}

/// Returns the number in a repository's description, or the highest among branches.
fn number_in(response: &Answer) -> anyhow::Result<u64> {
    ensure!(response.status == 200, "status {}", response.status);
    let parse = |text: &Value| text.as_str()?.rsplit('/').next()?.parse().ok();
    let found = match serde_json::from_slice(&response.body)? {
        Value::Array(refs) => refs.iter().filter_map(|it| parse(&it["ref"])).max(),
        repository => parse(&repository["description"]),
    };
    Ok(found.unwrap_or(0))
}

impl Register {
    fn request(self) -> Request {
        Request::get(&route(if self == Self::Branches {
            "shared/git/refs"
        } else {
            "shared"
        }))
    }
}

impl Clients {
    pub(super) fn connect(
        mut frontends: Vec<Door>,
        promised: Topology,
        has_bug: bool,
    ) -> anyhow::Result<Self> {
        let owner = frontends[HOME].clone();
        use_token(&mut frontends, "regions", &["all"])?;
        for name in ["shared", "own", "browser"] {
            let repository = json!({ "name": name, "private": true, "auto_init": true });
            owner.call(&Request::json("POST", "/api/v1/user/repos", &repository))?;
        }
        Ok(Self {
            frontends,
            owner,
            promised,
            has_bug,
            numbers: AtomicU64::new(1),
            written: Mutex::default(),
            revoked: Mutex::default(),
            results: Mutex::default(),
        })
    }

    /// Runs the clients until `work` returns. Faults make any request fail, which ends its round.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let rounds: [fn(&Self) -> anyhow::Result<()>; 7] = [
            Self::write,
            |it| it.read(EXACT),
            |it| it.read(BOUNDED),
            Self::read_with_revoked_token,
            |it| it.read_own_write("own", BOUNDED),
            |it| it.read_own_write("browser", HOME),
            Self::read_new_name,
        ];
        let stop = &AtomicBool::new(false);
        thread::scope(|scope| {
            let _guard = StopGuard(stop);
            for round in rounds {
                scope.spawn(move || {
                    while !stop.load(Ordering::SeqCst) {
                        drop(round(self));
                        thread::sleep(PAUSE);
                    }
                });
            }
            work()
        })
    }

    pub(super) fn writes(&self) -> usize {
        lock(&self.written).len()
    }

    fn next_number(&self) -> u64 {
        self.numbers.fetch_add(1, Ordering::Relaxed)
    }

    fn check(&self, guarantee: &'static str, holds: bool, violation: String) {
        let mut results = lock(&self.results);
        let (checks, violations) = results.entry(guarantee).or_default();
        *checks += 1;
        violations.extend((!holds).then_some(violation));
    }

    fn write(&self) -> anyhow::Result<()> {
        let (number, tokens) = (
            self.next_number(),
            format!("/api/v1/users/{ADMINISTRATOR}/tokens"),
        );
        let token = self.owner.call(&Request::json(
            "POST",
            &tokens,
            &json!({ "name": format!("t{number}"), "scopes": ["all"] }),
        ))?;
        // The region must have the token before its revocation.
        thread::sleep(4 * PAUSE);
        require(
            self.owner.send(&Request::json(
                "DELETE",
                &format!("{tokens}/{}", token["id"]),
                &json!({}),
            ))?,
            204,
        )?;
        let secret = token["sha1"].as_str().context("no token was returned")?;
        *lock(&self.revoked) = Some((format!("{ADMINISTRATOR}:{secret}"), number));
        let branch = Request::json(
            "POST",
            &route("shared/branches"),
            &json!({ "new_branch_name": number.to_string() }),
        );
        for (register, request) in [
            (Register::Branches, branch),
            (Register::Description, describe("shared", number)),
        ] {
            self.frontends[HOME].call(&request)?;
            lock(&self.written).push((register, number, Instant::now()));
        }
        Ok(())
    }

    fn read(&self, frontend: usize) -> anyhow::Result<()> {
        let register = if rand::random() {
            Register::Branches
        } else {
            Register::Description
        };
        let began = Instant::now();
        let response = self.frontends[frontend].send(&register.request())?;
        let (guarantee, seconds) = match frontend {
            // It never goes offline, so it exceeds the bound for a whole cut. The other does only for a moment.
            EXACT if self.has_bug && register == Register::Description => {
                ("bounded", self.promised.local_reads[BOUNDED])
            }
            EXACT => ("exact", 0),
            _ if response.is_offline => ("offline", self.promised.offline_reads),
            _ => ("bounded", self.promised.local_reads[frontend]),
        };
        let (seen, written) = (number_in(&response)?, lock(&self.written));
        let is_due = |it: &&(Register, u64, Instant)| {
            it.0 == register && it.2 + Duration::from_secs(seconds) <= began
        };
        let due = written.iter().rfind(is_due).map_or(0, |it| it.1);
        self.check(
            guarantee,
            seen >= due,
            format!("{register:?} had {seen} over {seconds} s after the write of {due}"),
        );
        Ok(())
    }

    fn read_with_revoked_token(&self) -> anyhow::Result<()> {
        let (credentials, forbidden) = lock(&self.revoked)
            .clone()
            .context("nothing is revoked yet")?;
        let client = Door {
            credentials,
            ..self.frontends[BOUNDED].clone()
        };
        let response = client.send(&Register::Branches.request())?;
        let seen = if response.status == 401 {
            0
        } else {
            number_in(&response)?
        };
        self.check(
            "revocation",
            seen < forbidden,
            format!("a token that was revoked before branch {forbidden} saw {seen}"),
        );
        Ok(())
    }

    /// Writes through a frontend and reads through the bounded one. Only a write at home is a browser's.
    fn read_own_write(&self, name: &'static str, writer: usize) -> anyhow::Result<()> {
        let number = self.next_number();
        let (mut write, mut read) = (describe(name, number), Request::get(&route(name)));
        write.headers.push("Cookie: theme=dark".to_owned());
        let cookie = require(self.frontends[writer].send(&write)?, 200)?.cookie;
        read.headers
            .extend((writer == HOME && !self.has_bug).then(|| format!("Cookie: {cookie}")));
        let response = self.frontends[BOUNDED].send(&read)?;
        let seen = number_in(&response)?;
        if !response.is_offline {
            self.check(
                name,
                seen >= number,
                format!("a client read {seen} after it wrote {number}"),
            );
        }
        Ok(())
    }

    fn read_new_name(&self) -> anyhow::Result<()> {
        let milestone = json!({ "title": format!("m{}", self.next_number()) });
        let created = self.frontends[HOME].call(&Request::json(
            "POST",
            &route("shared/milestones"),
            &milestone,
        ))?;
        let path = route(&format!("shared/milestones/{}", created["id"]));
        let status = self.frontends[BOUNDED].send(&Request::get(&path))?.status;
        self.check(
            "misses",
            !(400..500).contains(&status),
            format!("{path} exists, but gave {status}"),
        );
        Ok(())
    }

    /// Judges the run once all faults are healed. A guarantee without a check counts as broken.
    pub(super) fn judge(&self, timeout: Duration) -> Vec<Verdict> {
        let recovered = retry(timeout, || {
            self.read_own_write("own", BOUNDED)
                .and_then(|()| self.read(EXACT))
        });
        let mut verdicts = vec![Verdict::of(
            "liveness",
            recovered.map(|()| "the region writes and reads again".to_owned()),
        )];
        let offline = (!self.promised.postgres).then_some("offline");
        for guarantee in ["exact", "bounded", "revocation", "own", "browser", "misses"]
            .into_iter()
            .chain(offline)
        {
            let found = lock(&self.results)
                .remove(guarantee)
                .context("no response could be checked");
            let judged = found.and_then(|(checks, violations)| {
                ensure_none(&violations).map(|()| format!("{checks} responses"))
            });
            verdicts.push(Verdict::of(guarantee, judged));
        }
        verdicts
    }
}
