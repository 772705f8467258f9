//! Blobs of one client, in three copies.

use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::thread;
use std::time::Instant;

use bytes::Bytes;
use chunking::Profile;
use jepsen::harness::Cluster;

use super::content::{random, stamp};
use super::report::{Goal, Report};
use super::tier::Tier;
use super::tls::Sender;
use super::{arithmetic, clients};

/// Sizes, and how often each is written in a round.
const SIZES: [(&str, usize, usize); 4] = [
    ("1 MiB", 1 << 20, 40),
    ("16 MiB", 16 << 20, 6),
    ("256 MiB", 256 << 20, 1),
    ("1 GiB", 1 << 30, 1),
];
/// Rounds of the largest sizes, which fill the disk.
const LARGE_ROUNDS: usize = 3;
/// Files that the same bytes are written to.
pub(super) const COPIES: usize = 3;
/// What a raw writer writes at a time.
const PIECE: usize = 1 << 20;

/// Both sides in turns, a cluster for each size up to `largest` MiB.
pub(super) fn measure(place: &Path, rounds: usize, largest: usize) -> anyhow::Result<Report> {
    let mut report = Report::new("Blobs in three copies, one client", "devflow", "raw");
    let sizes = SIZES.into_iter();
    for (name, size, count) in sizes.filter(|(_, size, _)| size >> 20 <= largest) {
        let rounds = if count == 1 {
            rounds.min(LARGE_ROUNDS)
        } else {
            rounds
        };
        let own = tempfile::tempdir_in(place)?;
        one_size(own.path(), (name, size, count), rounds, &mut report)?;
    }
    report.note(
        "Every content is new and random; a write is acknowledged when two nodes have synced it. Raw writes: three threads write the same bytes to a file each by 1 MiB and \
         fsync it, at the same time. Raw reads: a process of its own sends a file out of the page cache by 256 KiB over \
         one new TLS 1.3 connection (rustls, as ours), the client throws it away; ours reads the manifest, the chunks, and checks \
         each against its BLAKE3."
            .to_owned(),
    );
    Ok(report)
}

/// Seconds that the contents of one round took, together.
#[derive(Debug, Default)]
struct Round {
    raw_writes: f64,
    arithmetic: f64,
    /// Until two copies are synced.
    durable: f64,
    /// Until the manifest is committed, too.
    named: f64,
    /// Until the third copy is synced, too.
    whole: f64,
    raw_read: f64,
    first_read: f64,
    read: f64,
}

fn one_size(
    place: &Path,
    (name, size, count): (&str, usize, usize),
    rounds: usize,
    report: &mut Report,
) -> anyhow::Result<()> {
    let clients = clients()?;
    let cluster = Cluster::start(place, 3, 0)?;
    let tier = clients.block_on(async { Tier::enter(&cluster) })?;
    let mut content = random(size, &tier.runtime);
    let file = place.join("raw");
    std::fs::write(&file, &content)?;
    let sender = Sender::start(&file)?;
    let mut all = Vec::new();
    for _ in 0..=rounds {
        let mut round = Round::default();
        for _ in 0..count {
            stamp(&mut content, &tier.runtime);
            round.raw_writes += raw_writes(place, &content)?;
            let bytes = Bytes::copy_from_slice(&content);
            clients.block_on(round.write_and_read(&tier, &sender, bytes.clone()))?;
            round.arithmetic += arithmetic::seconds(bytes)?;
        }
        all.push(round);
    }
    // The first warms up.
    let all = &all[1..];
    let mut row = |what: String, goal, seconds: fn(&Round) -> [f64; 2]| {
        let speed = |seconds: f64| (size * count) as f64 / seconds / 1e6;
        let pairs: Vec<_> = all
            .iter()
            .map(|round| seconds(round).map(speed).into())
            .collect();
        report.pairs(&what, "MB/s", &pairs, goal);
    };
    let (write, read) = (Goal::Least(0.6), Goal::Least(0.8));
    row(format!("write {name}"), write, |r| [r.named, r.raw_writes]);
    let what = format!("write {name}, until all three say that they have it");
    row(what, write, |r| [r.whole, r.raw_writes]);
    let what = format!("write {name}, without the commit of its manifest");
    row(what, Goal::None, |r| [r.durable, r.raw_writes]);
    let what = format!("write {name}: its arithmetic alone, on all processors");
    row(what, Goal::None, |r| [r.arithmetic, r.raw_writes]);
    row(format!("read {name}"), read, |r| [r.read, r.raw_read]);
    let what = format!("read {name} for the first time, ours from the disk");
    row(what, Goal::None, |r| [r.first_read, r.raw_read]);
    Ok(())
}

impl Round {
    async fn write_and_read(
        &mut self,
        tier: &Tier,
        sender: &Sender,
        bytes: Bytes,
    ) -> anyhow::Result<()> {
        let expected = bytes.len() as u64;
        let began = Instant::now();
        let (blob, parts) = tier.store(bytes, Profile::GenericV1).await?;
        self.durable += began.elapsed().as_secs_f64();
        let written = tier.name(blob, parts).await?;
        self.named += began.elapsed().as_secs_f64();
        tier.wait_for_all_copies().await?;
        self.whole += began.elapsed().as_secs_f64();

        self.first_read += timed(tier.read(&written, expected)).await?;
        // Whichever node the next read asks, and the raw file too.
        tier.read_all_copies(&written).await?;
        sender.read(expected).await?;
        self.raw_read += timed(sender.read(expected)).await?;
        self.read += timed(tier.read(&written, expected)).await?;
        Ok(())
    }
}

/// How long it takes, in seconds.
async fn timed(work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<f64> {
    let began = Instant::now();
    work.await?;
    Ok(began.elapsed().as_secs_f64())
}

/// How long it takes to write and fsync all copies, in seconds.
fn raw_writes(place: &Path, content: &[u8]) -> anyhow::Result<f64> {
    let began = Instant::now();
    let files: Vec<_> = (0..COPIES)
        .map(|copy| place.join(format!("copy{copy}")))
        .collect();
    thread::scope(|scope| {
        let write = |path| {
            scope.spawn(move || -> std::io::Result<()> {
                let mut file = File::create(path)?;
                for piece in content.chunks(PIECE) {
                    file.write_all(piece)?;
                }
                file.sync_all()
            })
        };
        let threads: Vec<_> = files.iter().map(write).collect();
        for thread in threads {
            thread
                .join()
                .map_err(|_| anyhow::anyhow!("a writer panicked"))??;
        }
        anyhow::Ok(())
    })?;
    let took = began.elapsed().as_secs_f64();
    for file in files {
        std::fs::remove_file(file)?;
    }
    Ok(took)
}
