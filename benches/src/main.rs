//! Macro-benchmarks: each runs the forge, or its storage tier, and what a user
//! would otherwise use side by side on one machine in one run, and prints the ratio.
//!
//! Figures of one run compare with each other only; the machine's own noise is
//! why every figure is given beside the other side's.

#![expect(clippy::print_stdout, reason = "a benchmark prints its figures")]
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]

mod chart;
mod ci;
mod clients;
mod figures;
mod git;
mod gitea;
mod import;
mod neighbours;
mod packages;
mod processes;
mod ref_history;
mod regions;
mod registry;
mod report;
mod requests;
mod results;
mod review;
mod rules;
mod scale;
mod space;
mod stores;
mod storm;
mod tags;
mod team;
mod web;
mod writers;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

#[derive(Debug, Parser)]
#[command(name = "benches", about = "Beside what a user would otherwise use")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// The forge beside git http-backend behind Apache.
    Git(git::Options),
    /// The container registry beside docker-registry and Gitea.
    Registry(registry::Options),
    /// The npm registry beside Gitea and Verdaccio.
    Packages(packages::Options),
    /// Server CPU time per small request, beside nginx.
    Requests(requests::Options),
    /// The disk space of packages beside restic and Gitea, and the memory for a large model.
    Space(space::Options),
    /// CI beside Gitea with its runner, and act.
    Ci(ci::Options),
    /// The time from a push to a job's first step, for each executor.
    CiStart(ci::start::Options),
    /// The automated review, and pushes with and without secret scanning.
    Review(review::Options),
    /// Pages and REST beside Gitea, and lists at scale.
    Web(web::Options),
    /// An import of issues beside Gitea.
    Import(import::Options),
    /// The background work after a push of many tags, with a webhook.
    Tags(tags::Options),
    /// The Activity page and an undo, in histories of two sizes.
    RefHistory(ref_history::Options),
    /// Pushes of 1, 1,000 and 50,000 commits, with ten push rules and without.
    Rules(rules::Options),
    /// Reads and writes in a remote region, and its effect on writes at home.
    Regions(regions::Options),
    /// One owner's requests beside busy tenants, and the costs of bytes and of idling.
    Neighbours(neighbours::Options),
    /// The costs of pages, jobs and operations at two sizes.
    Scale(scale::Options),
    /// Retention, the storage page and the export of a cache, at two numbers of versions.
    Retention(scale::retention::Options),
    /// Git, the registry and CI under load at the same time.
    Mixed(scale::mixed::Options),
    /// Thousands of users who browse, clone, push and install through several frontends.
    Users(scale::users::Options),
    /// A team's varied, signed-in work on a cluster, on one server and on Gitea.
    Team(team::Options),
    /// Many CI jobs that clone and pull what was just pushed, beside git and docker-registry.
    Storm(storm::Options),
    /// One writer against several on PostgreSQL.
    Writers(writers::Options),
    /// Draws the bold ratios of BENCHMARKS.md as a chart.
    Chart,
    /// The storage tier beside other stores and the bare disk.
    Figures(figures::Options),
    /// What a figure starts beside itself.
    #[command(hide = true)]
    Synchronise(figures::SyncArguments),
    /// What a figure starts beside itself.
    #[command(hide = true)]
    Send(figures::SendArguments),
}

fn main() -> ExitCode {
    let outcome = match Cli::parse().command {
        Command::Git(options) => git::run(&options),
        Command::Registry(options) => registry::run(&options),
        Command::Packages(options) => packages::run(&options),
        Command::Requests(options) => requests::run(&options),
        Command::Space(options) => space::run(&options),
        Command::Ci(options) => ci::run(&options),
        Command::CiStart(options) => ci::start::run(&options),
        Command::Review(options) => review::run(&options),
        Command::Web(options) => web::run(&options),
        Command::Import(options) => import::run(&options),
        Command::Tags(options) => tags::run(&options),
        Command::RefHistory(options) => ref_history::run(&options),
        Command::Rules(options) => rules::run(&options),
        Command::Regions(options) => regions::run(&options),
        Command::Neighbours(options) => neighbours::run(&options),
        Command::Scale(options) => scale::run(&options),
        Command::Retention(options) => scale::retention::run(&options),
        Command::Mixed(options) => scale::mixed::run(&options),
        Command::Users(options) => scale::users::run(&options),
        Command::Team(options) => team::run(&options),
        Command::Storm(options) => storm::run(&options),
        Command::Writers(options) => writers::run(&options),
        Command::Chart => chart::run(),
        Command::Figures(options) => figures::run(&options),
        Command::Synchronise(arguments) => figures::synchronise(&arguments),
        Command::Send(arguments) => figures::send(&arguments),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}
