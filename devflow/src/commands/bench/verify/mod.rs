//! `devflow bench verify`: checks that a running site keeps what it acknowledges.
//!
//! Each branch, package version, image tag and comment is a register with one writer. Every write is read through
//! the next frontend at once, and again at the end.

mod check;
mod client;
mod page;
mod workload;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use futures_util::future::join_all;
use http::Method;
use runtime::Runtime;
use serde_json::json;

use self::check::Report;
use self::client::{Kind, Subject};
use self::workload::Workload;
use super::forge::{Forge, call};
use super::options::Target;
use crate::commands::runner::shutdown_token;

/// The history is kept in memory, and each write is read again at the end.
const MAX_WRITES: u64 = 2_000_000;

#[derive(Debug, Args)]
pub(crate) struct VerifyArguments {
    /// A frontend's own address. Repeat it for each frontend.
    #[arg(long, value_name = "URL", value_delimiter = ',', required = true)]
    url: Vec<String>,
    /// The account that owns the test data.
    #[arg(long, value_name = "NAME", requires = "password_file")]
    user: Option<String>,
    /// A file with its password, or - for standard input.
    #[arg(long, value_name = "FILE", requires = "user")]
    password_file: Option<PathBuf>,
    /// A file with a token that may write the user, repositories, issues and packages.
    #[arg(long, value_name = "FILE", conflicts_with = "user")]
    token_file: Option<PathBuf>,
    /// How long to write. Ctrl-C ends the writing early.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// The writes per second through each frontend.
    #[arg(long, value_name = "PER SECOND", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rate: u32,
    /// The age that a read may have, on a site with frontend.local_reads_seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    allow_stale: u32,
    /// How long the final reads wait for the site to recover.
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    settle: u32,
    /// The page with the timeline.
    #[arg(long, value_name = "FILE", default_value = "verify.html")]
    html: PathBuf,
    /// Print the report as JSON.
    #[arg(long)]
    json: bool,
}

pub(super) async fn run(arguments: &VerifyArguments) -> anyhow::Result<()> {
    let (runtime, urls) = (Runtime::real(), &arguments.url);
    let writes = u64::from(arguments.seconds) * u64::from(arguments.rate) * urls.len() as u64;
    ensure!(
        writes <= MAX_WRITES,
        "a run has at most {MAX_WRITES} writes: lower --seconds or --rate"
    );
    let write_page = |html: &str| {
        std::fs::write(&arguments.html, html)
            .with_context(|| format!("write {}", arguments.html.display()))
    };
    write_page("")?;
    let target = Target {
        url: urls.first().cloned(),
        user: arguments.user.clone(),
        password_file: arguments.password_file.clone(),
        token_file: arguments.token_file.clone(),
    };
    let mut forge = Forge::enter_with(
        &target,
        &runtime,
        "write:repository write:issue write:package",
    )
    .await?;
    let result = Box::pin(measure(arguments, &mut forge, runtime)).await;
    if result.as_ref().is_ok_and(|it| !it.0.passed) {
        forge.keep_data();
    }
    if let Err(error) = tokio::time::timeout(Duration::from_secs(60), forge.leave())
        .await
        .context("remove the test data")
        .flatten()
    {
        eprintln!("warning: {error:#}");
    }
    let (report, html) = result?;
    match arguments.json {
        true => println!("{}", json!(report)),
        false => println!(
            "{}\nthe timeline is in {}",
            report.lines().join("\n"),
            arguments.html.display()
        ),
    }
    write_page(&html)?;
    ensure!(
        report.passed,
        "the verification failed; its repository and packages are kept"
    );
    Ok(())
}

async fn measure(
    arguments: &VerifyArguments,
    forge: &mut Forge,
    runtime: Runtime,
) -> anyhow::Result<(Report, String)> {
    let seconds = |count: u32| Duration::from_secs(count.into());
    let sites = arguments
        .url
        .iter()
        .map(|it| forge.site.at(it))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let path = forge.repository(&runtime).await?;
    let subject = Subject {
        owner: forge.owner.to_lowercase(),
        name: path.rsplit('/').next().unwrap_or_default().to_owned(),
    };
    for kind in ["generic", "container"] {
        forge.adopt_package(kind, subject.name.clone());
    }
    for site in &sites {
        let issue = json!({ "title": "Comments of devflow bench verify" });
        call(
            &mut site.connection(),
            Method::POST,
            &format!("/api/v1/repos{path}/issues"),
            Some(&issue),
        )
        .await
        .with_context(|| format!("create an issue through {}", site.authority))?;
    }
    let (stop, count, clock) = (shutdown_token(false)?, sites.len(), runtime.clock.clone());
    let (started, workload) = (clock.now(), Workload::new(subject, sites, runtime));
    eprintln!(
        "writing to {} for {} seconds: inject faults now",
        &path[1..],
        arguments.seconds
    );
    let pause = seconds(Kind::ALL.len() as u32) / arguments.rate;
    let writers = Kind::ALL
        .into_iter()
        .flat_map(|kind| (0..count).map(move |site| (kind, site)));
    let timer = async {
        stop.run_until_cancelled(clock.sleep(seconds(arguments.seconds)))
            .await;
        stop.cancel();
    };
    tokio::join!(
        timer,
        join_all(writers.map(|(kind, site)| workload.write(kind, site, pause, &stop)))
    );
    eprintln!("reading every acknowledged write again: end the faults now");
    let read_all = async {
        clock.sleep(seconds(arguments.allow_stale)).await;
        workload.read_all(seconds(arguments.settle)).await;
    };
    shutdown_token(false)?.run_until_cancelled(read_all).await;
    let events = workload.into_events();
    let report = Report::new(&events, seconds(arguments.allow_stale));
    let html = page::render(&report, &events, started);
    Ok((report, html))
}
