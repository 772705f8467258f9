//! Samples a run's use of resources, paces its clients, and prints its progress.

mod level;
mod processes;

use std::fs::File;
use std::io::Write;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use self::level::{MIN_SECONDS, Sample, Values};
use self::processes::Processes;
use super::Options;
use super::workload::{Door, Request};
use crate::checkers::Verdict;

const INTERVAL: Duration = Duration::from_secs(10);
/// The samples between two lines of progress.
const SAMPLES_PER_LINE: usize = 6;
/// The queue of background jobs.
const JOBS: &str = "jobs";
/// Its length above which a paced run slows down. On a busy machine, jobs get less than the budget.
const MAX_BACKLOG: f64 = 200.0;
/// The queue that must stay empty.
const DEAD_JOBS: &str = "dead jobs";
/// The name of each queue, its metric, and a label that its series must have.
const QUEUES: [(&str, &str, &str); 4] = [
    (JOBS, "jobs_depth", "state=\"queued\""),
    (DEAD_JOBS, "jobs_depth", "state=\"dead\""),
    ("CI jobs", "ci_jobs_queued", ""),
    ("unindexed", "devflow_code_search_pending_repositories", ""),
];

/// Samples until `work` returns, and reads the queues from `frontend`. Returns the verdicts on
/// memory, disk and queues, which a short run does not get.
pub(super) fn watch<T>(
    options: &Options,
    frontend: &Door,
    work: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, Vec<Verdict>)> {
    if !options.soak && options.pace.is_none() {
        return Ok((work()?, Vec::new()));
    }
    let path = options.history.with_extension("samples.jsonl");
    let file = File::create(&path)?;
    println!("samples: {}", path.display());
    if options.pace.is_some() {
        frontend.load.slow_down();
    }
    let (result, samples) = thread::scope(|scope| {
        let (running, ended) = sync_channel(0);
        let sampler = scope.spawn(move || sample_until(&ended, options, frontend, file));
        let result = work();
        drop(running);
        (result, sampler.join())
    });
    let samples = samples.map_err(|_| anyhow::anyhow!("the sampler panicked"))?;
    let verdicts = level::judge(&samples);
    if verdicts.is_none() {
        let minutes = MIN_SECONDS / 60;
        println!("memory, disk and queues are NOT JUDGED: that needs a run of {minutes} minutes");
    }
    Ok((result?, verdicts.into_iter().flatten().collect()))
}

fn sample_until(
    ended: &Receiver<()>,
    options: &Options,
    frontend: &Door,
    mut file: File,
) -> Vec<Sample> {
    let (start, cpu_before) = (Instant::now(), Processes::read().cpu_time());
    let (mut samples, mut previous) = (Vec::new(), (0.0, 0.0));
    while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let (processes, elapsed) = (Processes::read(), start.elapsed());
        let cpu = processes.cpu_time().saturating_sub(cpu_before);
        let now = (cpu.as_secs_f64(), elapsed.as_secs_f64());
        let (lately, overall) = ((now.0 - previous.0) / (now.1 - previous.1), now.0 / now.1);
        previous = now;
        let mut sample = Sample {
            seconds: elapsed.as_secs(),
            cpu_seconds: cpu.as_secs(),
            written: frontend.load.written(),
            queues: read_queues(frontend),
            ..Sample::default()
        };
        if let Some(cores) = options.pace {
            let backlog = sample.queues.get(JOBS).copied().unwrap_or(0) as f64 / MAX_BACKLOG;
            (frontend.load).adjust(f64::max(lately / cores, backlog), overall / cores);
        }
        for server in processes.servers() {
            // PostgreSQL's memory follows the number of its connections.
            if server.name != "postgres" {
                (sample.memory).insert(server.name.clone(), processes.memory(&server));
            }
            sample.disk.insert(server.name.clone(), server.disk());
            sample.process_ids.insert(server.name, server.id);
        }
        if let Err(error) = writeln!(file, "{}", serde_json::json!(sample)) {
            println!("cannot write a sample: {error}");
        }
        if (samples.len() + 1).is_multiple_of(SAMPLES_PER_LINE) {
            print_progress(options, &sample, overall, frontend.load.stretch());
        }
        samples.push(sample);
    }
    samples
}

fn print_progress(options: &Options, sample: &Sample, cores: f64, stretch: Option<f64>) {
    let mebibytes = |values: &Values| values.values().sum::<u64>() >> 20;
    println!(
        "minute {} of {}, seed {}: {cores:.2} cores, pauses x{:.0}; {} MiB written, {} MiB of \
         memory, {} MiB on disk; queues {:?}",
        sample.seconds / 60,
        options.length.as_secs().div_ceil(60),
        options.seed,
        stretch.unwrap_or(1.0),
        sample.written >> 20,
        mebibytes(&sample.memory),
        mebibytes(&sample.disk),
        sample.queues,
    );
}

/// Returns the lengths of the queues that the frontend reports now.
fn read_queues(frontend: &Door) -> Values {
    let response = frontend.send(&Request::get("/metrics"));
    let response = response.ok().filter(|it| it.status == 200);
    parse_queues(&response.map(|it| it.text()).unwrap_or_default())
}

fn parse_queues(metrics: &str) -> Values {
    let length = |&(name, metric, label): &(&str, &str, &str)| {
        let series = metrics.lines().filter_map(|it| it.strip_prefix(metric));
        let series = Vec::from_iter(series.filter(|it| it.starts_with([' ', '{'])));
        let values = series.iter().filter(|it| it.contains(label));
        let values = values.filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok());
        (!series.is_empty()).then(|| (name.to_owned(), values.sum()))
    };
    QUEUES.iter().filter_map(length).collect()
}

#[cfg(test)]
mod tests {
    use super::parse_queues;

    #[test]
    fn a_queue_without_a_metric_is_unknown_and_not_empty() {
        let metrics = "jobs_depth{job=\"a\",state=\"queued\"} 2\n\
                       jobs_depth{job=\"b\",state=\"queued\"} 3\n\
                       jobs_depth{job=\"b\",state=\"running\"} 9\n\
                       ci_jobs_queued_seconds_sum 7\n";
        let expected = [("dead jobs".to_owned(), 0), ("jobs".to_owned(), 5)];
        assert_eq!(parse_queues(metrics), expected.into());
    }
}
