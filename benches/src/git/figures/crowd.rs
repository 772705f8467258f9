use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::anyhow;

use crate::git::certificate::Certificate;
use crate::git::figures::clone::whole;
use crate::git::ground::{Ground, WHOLE};
use crate::git::http::{Connection, Request};
use crate::git::nginx::Nginx;
use crate::git::protocol::clone;
use crate::processes::anonymous_mib;
use crate::report::{Goal, Report};

/// How many clone at once.
const CROWD: usize = 32;

/// The same clone by many at once over TLS, beside nginx that sends the same pack as
/// a file; and the forge's memory meanwhile.
pub(super) fn measure(ground: &Ground, report: &mut Report) -> anyhow::Result<()> {
    ground.whole()?;
    let certificate = Certificate::make(ground.place())?;
    let mut forge = ground.forge.borrow_mut();
    forge.restart(Some(&certificate))?;
    let files = ground.place().join("files");
    fs::create_dir_all(&files)?;
    let mut file = BufWriter::new(File::create(files.join("whole.pack"))?);
    let mut visit = forge.server.visit(WHOLE)?;
    clone(&mut visit, Instant::now(), |piece| {
        Ok(file.write_all(piece)?)
    })?;
    file.flush()?;
    let nginx = Nginx::start(ground.place(), &files, Some(&certificate))?;
    let download = || {
        let mut connection = Connection::open(&nginx.server.target)?;
        let request = Request::get("/whole.pack");
        connection.send(request, |body| Ok(io::copy(body, &mut io::sink())?))
    };
    let (mut spent, mut peak) = (Vec::new(), 0);
    let server = &forge.server;
    for _ in 0..(ground.options.rounds / 2).max(1) {
        let crowd = || at_once(CROWD, |_| whole(server));
        let ((_, most), ours) = server.spent(|| watched(server.process, crowd))?;
        let (_, theirs) = nginx.server.spent(|| at_once(CROWD, |_| download()))?;
        let each = |spent: f64| spent / CROWD as f64 * 1000.0;
        spent.push((each(ours), each(theirs)));
        peak = peak.max(most);
    }
    let what =
        format!("`crowd`: {CROWD} clones at once over TLS, beside nginx: server CPU of each");
    report.pairs(&what, "ms", &spent, Goal::Most(2.0));
    let what = "`crowd`: the forge's anonymous memory meanwhile";
    report.alone(what, "MiB", peak as f64, Goal::Most(500.0));
    forge.restart(None)?;
    whole(&forge.server).map(drop)
}

/// Does something on many threads at once.
pub(super) fn at_once<T: Send>(
    count: usize,
    work: impl Fn(usize) -> anyhow::Result<T> + Sync,
) -> anyhow::Result<Vec<T>> {
    let work = &work;
    thread::scope(|scope| {
        let threads: Vec<_> = (0..count)
            .map(|number| scope.spawn(move || work(number)))
            .collect();
        let joined = threads.into_iter().map(|thread| {
            let joined = thread.join();
            joined.unwrap_or_else(|_| Err(anyhow!("a client panicked")))
        });
        joined.collect()
    })
}

/// Does something, and says how many MiB of anonymous memory a process had at most.
fn watched<T>(process: u32, work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<(T, u64)> {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let sampler = scope.spawn(|| {
            let mut peak = 0;
            while !is_done.load(Ordering::Relaxed) {
                peak = peak.max(anonymous_mib(process).unwrap_or(0));
                thread::sleep(Duration::from_millis(20));
            }
            peak
        });
        let done = work();
        is_done.store(true, Ordering::Relaxed);
        let peak = sampler
            .join()
            .map_err(|_| anyhow!("the sampler panicked"))?;
        Ok((done?, peak))
    })
}
