//! Blobs of their own, as Git LFS sends them. Each is a register that is written once: absent, and then its SHA-256.

use std::fs::File;
use std::io::Read;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rand::RngExt;
use sha2::{Digest, Sha256};

use super::Shared;
use super::door::{Door, Request};
use crate::checkers::FINAL;
use crate::history::{Action, Outcome};

/// How the keys of these registers begin.
pub(crate) const PREFIX: &str = "blob-";
/// Blobs are cut out of so many bytes: more and more of their chunks are stored already, and a long run fills no disk.
const POOL_BYTES: usize = 64 << 20;
/// One in eight begins with so many bytes of its own all the same: nodes write long groups in another way than short ones.
const FRESH_BYTES: usize = 300 << 10;
/// The longest cut is 2 to the power of this: it takes several puts. Each power is as likely as the others.
const LONGEST_POWER: u32 = 23;
/// The same of the shortest, which is a part of one chunk.
const SHORTEST_POWER: u32 = 10;
/// The longest pause between two calls of a client, in milliseconds.
const PAUSE_MS: u64 = 600;

/// Clients that write new blobs, and read those that were begun: the newest, which may be under way, or any.
#[derive(Debug)]
pub(crate) struct Blobs {
    /// With its owner.
    repository: String,
    pool: Vec<u8>,
    /// The SHA-256 of each that was begun.
    begun: Mutex<Vec<String>>,
}

impl Blobs {
    /// Clients of a repository that is there.
    pub(crate) fn new(repository: String) -> anyhow::Result<Self> {
        let mut pool = vec![0; POOL_BYTES];
        File::open("/dev/urandom")?.read_exact(&mut pool)?;
        Ok(Self {
            repository,
            pool,
            begun: Mutex::default(),
        })
    }

    /// Calls until stopped.
    pub(super) fn work(&self, shared: &Shared, number: usize) -> anyhow::Result<()> {
        let mut random = rand::rng();
        while shared.is_running() {
            let door = &shared.doors[random.random_range(0..shared.doors.len())];
            let process = format!("blobs-{number}");
            let count = self.begun().len();
            let read = match random.random_range(0..3) {
                0 => None,
                1 => count.checked_sub(1),
                _ => (count > 0).then(|| random.random_range(0..count)),
            };
            match read.map(|index| self.begun()[index].clone()) {
                Some(id) => self.read(shared, process, &id, door)?,
                None => self.write(shared, process, door)?,
            }
            shared.rest(Duration::from_millis(random.random_range(0..PAUSE_MS)));
        }
        Ok(())
    }

    /// Writes one more, and reads all that were ever begun.
    pub(super) fn final_calls(&self, shared: &Shared, door: &Door) -> anyhow::Result<()> {
        let process = format!("{FINAL}-{}", door.name);
        self.write(shared, process.clone(), door)?;
        let all = self.begun().clone();
        all.iter()
            .try_for_each(|id| self.read(shared, process.clone(), id, door))
    }

    fn write(&self, shared: &Shared, process: String, door: &Door) -> anyhow::Result<()> {
        let body = self.invent();
        let id = sha256(&body);
        self.begun().push(id.clone());
        let mut event = shared.begin(process, Action::Swap, &format!("{PREFIX}{id}"), door);
        let answer = door.send(&Request {
            method: "PUT",
            path: format!("{}/{}", self.path(&id), body.len()),
            headers: vec!["Content-Type: application/octet-stream".to_owned()],
            body,
            reads: false,
        })?;
        event.value = Some(id);
        answer.judge(&mut event);
        shared.end(event)
    }

    /// What it finds is the SHA-256 of the bytes that came, so that wrong ones are a value that nobody wrote.
    fn read(&self, shared: &Shared, process: String, id: &str, door: &Door) -> anyhow::Result<()> {
        let mut event = shared.begin(process, Action::Read, &format!("{PREFIX}{id}"), door);
        let answer = door.send(&Request {
            method: "GET",
            path: self.path(id),
            headers: Vec::new(),
            body: Vec::new(),
            reads: true,
        })?;
        answer.judge(&mut event);
        if event.outcome == Outcome::Ok && answer.status == 200 {
            event.value = Some(sha256(&answer.body));
        }
        shared.end(event)
    }

    /// Bytes that no other blob begins with.
    fn invent(&self) -> Vec<u8> {
        let mut random = rand::rng();
        let most = 1 << random.random_range(SHORTEST_POWER..=LONGEST_POWER);
        let length = random.random_range(most / 2..most);
        let from = random.random_range(0..POOL_BYTES - length);
        let mut own = vec![
            0;
            if random.random_ratio(1, 8) {
                FRESH_BYTES
            } else {
                16
            }
        ];
        random.fill(&mut own[..]);
        [&own, &self.pool[from..from + length]].concat()
    }

    fn path(&self, id: &str) -> String {
        format!("/{}.git/info/lfs/objects/{id}", self.repository)
    }

    fn begun(&self) -> MutexGuard<'_, Vec<String>> {
        self.begun.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}
