//! Times the phases of a run, and prints its closing report.

use std::time::{Duration, Instant};

use crate::outcome::Outcome;
use crate::process;

/// The name, elapsed time and CPU time of each finished phase.
#[derive(Default)]
pub(crate) struct Phases(Vec<(&'static str, Duration, Duration)>);

impl Phases {
    pub(crate) fn time<T>(&mut self, name: &'static str, phase: impl FnOnce() -> T) -> T {
        let cpu_time = || process::cpu_time(std::process::id()).unwrap_or_default();
        let (start, cpu_before) = (Instant::now(), cpu_time());
        let result = phase();
        let cpu = cpu_time().saturating_sub(cpu_before);
        self.0.push((name, start.elapsed(), cpu));
        result
    }

    /// Prints the times and the totals, and ends the process if something failed.
    pub(crate) fn finish(&self, total: &Outcome) {
        println!();
        let (mut all_elapsed, mut all_cpu) = (Duration::ZERO, Duration::ZERO);
        for &(name, elapsed, cpu) in &self.0 {
            println!("{}  {name}", format_times(elapsed, cpu));
            all_elapsed += elapsed;
            all_cpu += cpu;
        }
        println!("{}  total\n", format_times(all_elapsed, all_cpu));
        print!("{total}");
        if !total.failed.is_empty() {
            // An error message would follow the totals, which are the last line.
            std::process::exit(1);
        }
    }
}

pub(crate) fn format_times(elapsed: Duration, cpu: Duration) -> String {
    let (elapsed, cpu) = (elapsed.as_secs_f64(), cpu.as_secs_f64());
    format!("{elapsed:7.1} s {cpu:7.1} s CPU")
}
