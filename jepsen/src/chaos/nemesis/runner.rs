use std::time::Duration;

use anyhow::{Context, ensure};
use rand::rngs::StdRng;

use super::{Field, Nemesis};
use crate::chaos::background::retry;

/// The time to wait for a job to begin.
const WAIT_FOR_JOB: Duration = Duration::from_secs(8);

/// `kill -9` to all runners, if possible while one of them runs a job.
pub(super) struct Runner;

impl Nemesis for Runner {
    fn start(&mut self, field: &mut Field, _: &mut StdRng) -> anyhow::Result<String> {
        let runners = field.runners.as_ref().context("there are no runners")?;
        let before = runners.executed().len();
        let began = retry(WAIT_FOR_JOB, || {
            ensure!(runners.executed().len() > before, "no job began");
            Ok(())
        });
        runners.kill()?;
        let moment = began.map_or("no job began", |()| "a job had just begun");
        Ok(format!("all runners; {moment}"))
    }

    fn heal(&mut self, field: &mut Field) -> anyhow::Result<()> {
        let runners = field.runners.as_ref();
        runners.context("there are no runners")?.restart()
    }
}
