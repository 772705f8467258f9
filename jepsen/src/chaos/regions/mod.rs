//! `chaos --regions`: the guarantees of `docs/design/reads.md` on real processes, while the link and the nodes fail.

mod clients;

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::ensure;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use self::clients::Clients;
use super::run::doors_of;
use super::{Bug, Options, Report};
use crate::checkers::Verdict;
use crate::harness::regions::{BOUNDED, EXACT, ROUND_TRIP, Regions, Topology};
use crate::network::Link;

/// The length of a cut, which exceeds the offline bound, and of the other faults.
const CUT: Duration = Duration::from_secs(26);
const HOLD: Duration = Duration::from_secs(6);
/// The one-way delay of a slow link. It is within the bound of reads, so they continue on older data.
const SLOW: Duration = Duration::from_millis(600);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug)]
enum Fault {
    Cut,
    /// Delays one home host, so that the region gets its groups, or PostgreSQL's log, after the others.
    SlowHost(usize),
    KillVoter,
    RestartRegion,
}

pub(super) fn judge(options: &Options, directory: &Path) -> anyhow::Result<Report> {
    ensure!(
        matches!(options.bug, None | Some(Bug::StaleReads)),
        "--regions has only the bug stale-reads"
    );
    let promised = Topology {
        postgres: options.postgres,
        ..Topology::default()
    };
    let actual = match options.bug {
        Some(_) => Topology {
            local_reads: [0, 600, 600],
            offline_reads: 600,
            ..promised
        },
        None => promised,
    };
    let verdicts = Regions::with(directory, actual, |regions| {
        let clients = Clients::connect(
            doors_of(&regions.cluster, "frontend")?,
            promised,
            options.bug.is_some(),
        )?;
        let faults = clients.run_during(|| inflict_all(regions, &clients, options));
        let mut verdicts = vec![Verdict::of("faults", faults)];
        verdicts.extend(clients.judge(RECOVERY_TIMEOUT));
        let verified = regions.cluster.wait_until_verified(RECOVERY_TIMEOUT);
        verdicts.push(Verdict::of(
            "content",
            verified.map(|it| it.trim().replace('\n', "; ")),
        ));
        Ok(verdicts)
    })?;
    Ok(Report {
        seed: options.seed,
        phases: Vec::new(),
        verdicts,
        events: Vec::new(),
    })
}

/// Runs whole rounds of all faults until the time is up.
fn inflict_all(
    regions: &mut Regions,
    clients: &Clients,
    options: &Options,
) -> anyhow::Result<String> {
    let (mut random, began, mut count) = (StdRng::seed_from_u64(options.seed), Instant::now(), 0);
    let mut faults = vec![Fault::Cut, Fault::KillVoter, Fault::RestartRegion];
    faults.extend(
        (0..3)
            .chain(options.postgres.then_some(4))
            .map(Fault::SlowHost),
    );
    while count == 0 || began.elapsed() < options.length {
        faults.shuffle(&mut random);
        for fault in &faults {
            sleep(options.calm);
            println!("{:5.1} s  {fault:?}", began.elapsed().as_secs_f64());
            inflict(regions, clients, *fault, random.random_range(0..3))?;
            regions.set_round_trip(ROUND_TRIP);
            count += 1;
        }
    }
    Ok(format!("{count} faults; home kept writing during each cut"))
}

fn inflict(
    regions: &mut Regions,
    clients: &Clients,
    fault: Fault,
    voter: usize,
) -> anyhow::Result<()> {
    match fault {
        Fault::Cut => {
            regions.cut();
            sleep(HOLD);
            let before = clients.writes();
            sleep(CUT - HOLD);
            ensure!(
                clients.writes() > before,
                "home wrote nothing while the region was cut off"
            );
        }
        Fault::SlowHost(slow) => {
            regions.set_links(
                Link {
                    delay: SLOW,
                    ..Link::default()
                },
                |host| host == slow,
            );
            sleep(HOLD);
        }
        Fault::KillVoter => {
            regions.cluster.nodes[voter].kill()?;
            sleep(HOLD);
            regions.cluster.nodes[voter].restart()?;
        }
        Fault::RestartRegion => {
            let cluster = &mut regions.cluster;
            if let Some(standby) = regions.databases.get_mut(1) {
                standby.crash()?;
                sleep(HOLD);
                regions.network.host(cluster.nodes.len() + EXACT)?.enter()?;
                standby.restart()?;
                regions
                    .network
                    .host(cluster.nodes.len() + cluster.frontends.len())?
                    .enter()?;
            }
            for process in [&mut cluster.nodes[3], &mut cluster.frontends[BOUNDED]] {
                process.kill()?;
                process.restart()?;
            }
        }
    }
    Ok(())
}
