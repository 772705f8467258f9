//! The server's CPU time for pushes, with ten push rules and without a rule.

mod history;

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::{Value, json};

use self::history::History;
use crate::git::commits::{Base, Made};
use crate::git::http::Connection;
use crate::git::protocol::{Update, push};
use crate::git::server::{Server, post};
use crate::import::start_devflow;
use crate::report::{Goal, Report};
use crate::web::client;

/// The most CPU time of a push of one commit with the rules, as a multiple of that without.
const TARGET: f64 = 1.1;

/// The sizes of the pushes.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The new commits of a push, for each row.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 1000, 50_000])]
    commits: Vec<usize>,
    /// The rounds of each row [default: 7 for one commit, 3 below 10,000, and otherwise 1].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
}

/// Returns a push ruleset with every type of rule.
fn ruleset() -> Value {
    let rule = |kind: &str, parameters: Value| json!({ "type": kind, "parameters": parameters });
    let regex =
        |kind, pattern: &str| rule(kind, json!({ "operator": "regex", "pattern": pattern }));
    let paths = ["customers/**/*", "**/.env", "**/id_{rsa,ed25519}"];
    let extensions = ["*.exe", "*.jar", "*.pem", "*.tar.gz"];
    let rules = [
        rule("max_file_size", json!({ "max_file_size": 10 })),
        rule(
            "file_path_restriction",
            json!({ "restricted_file_paths": paths }),
        ),
        rule(
            "file_extension_restriction",
            json!({ "restricted_file_extensions": extensions }),
        ),
        rule(
            "max_file_path_length",
            json!({ "max_file_path_length": 200 }),
        ),
        regex("commit_message_pattern", r"\b[A-Z]{2,10}-\d+\b"),
        regex(
            "commit_author_email_pattern",
            r"^[\w.-]+@noreply\.localhost$",
        ),
        regex(
            "committer_email_pattern",
            r"@(noreply\.localhost|example\.org)$",
        ),
        regex("branch_name_pattern", r"^(main|(feature|fix)/[\w-]+)$"),
        regex("tag_name_pattern", r"^v\d+\.\d+\.\d+$"),
        json!({ "type": "required_signatures" }),
    ];
    json!({ "name": "Ten rules", "target": "push", "enforcement": "active", "rules": rules })
}

/// A repository and the tip of its branch.
struct Repository<'a> {
    server: &'a Server,
    name: String,
    tip: Option<String>,
}

impl<'a> Repository<'a> {
    /// Creates a repository with a first commit.
    fn create(server: &'a Server, name: String, has_rules: bool, first: &Made) -> Result<Self> {
        let mut connection = Connection::open(&server.target)?;
        client::post(&mut connection, "/user/repos", &json!({ "name": name }))?;
        if has_rules {
            let path = format!("/api/v3/repos/{ADMINISTRATOR}/{name}/rulesets");
            post(&mut connection, &path, &ruleset())?;
        }
        let mut repository = Self {
            server,
            name,
            tip: None,
        };
        repository.push(first)?;
        if has_rules {
            let unsigned = Base::default().commit(Some(&first.id), "No ticket");
            let refusal = repository.push(&unsigned).err().map(|it| format!("{it:#}"));
            let is_enforced = refusal.as_ref().is_some_and(|it| it.contains("Ten rules"));
            ensure!(
                is_enforced,
                "the rules did not refuse a bad commit: {refusal:?}"
            );
        }
        Ok(repository)
    }

    fn push(&mut self, made: &Made) -> Result<()> {
        let update = Update {
            old: self.tip.clone(),
            new: made.id.clone(),
            name: "refs/heads/main".to_owned(),
        };
        let path = format!("/{ADMINISTRATOR}/{}.git", self.name);
        push(&self.server.target, &path, &[update], &made.pack)?;
        self.tip = Some(made.id.clone());
        Ok(())
    }

    /// Returns the server's CPU time for each of some pushes and the work after it, in milliseconds.
    fn measure(&mut self, pushes: &[Made]) -> Result<f64> {
        let server = self.server;
        server.settle()?;
        let ((), seconds) = server.spent(|| {
            pushes.iter().try_for_each(|made| self.push(made))?;
            server.settle()
        })?;
        Ok(seconds * 1000.0 / pushes.len() as f64)
    }
}

/// Returns the figures of each round, with the rules and without. The side that goes first alternates.
fn measure(
    server: &Server,
    mut history: History,
    commits: usize,
    rounds: Option<u32>,
) -> Result<Vec<(f64, f64)>> {
    // The CPU time grows in steps of 10 ms, so a small push is repeated.
    let (pushes, usual_rounds) = match commits {
        1 => (100, 7),
        ..10_000 => (1, 3),
        _ => (1, 1),
    };
    let first = history.extend(1);
    let pushes = Vec::from_iter((0..pushes).map(|_| history.extend(commits)));
    let mut pairs = Vec::new();
    for round in 0..rounds.unwrap_or(usual_rounds) {
        let mut times = [0.0; 2];
        for has_rules in [round % 2 == 0, round % 2 == 1] {
            let name = format!("commits-{commits}-{round}-{has_rules}");
            let mut repository = Repository::create(server, name, has_rules, &first)?;
            times[usize::from(has_rules)] = repository.measure(&pushes)?;
        }
        pairs.push((times[1], times[0]));
    }
    Ok(pairs)
}

pub(crate) fn run(options: &Options) -> Result<()> {
    ensure!(
        !options.commits.contains(&0),
        "a push needs at least one commit"
    );
    let directory = tempfile::tempdir()?;
    let devflow = start_devflow(directory.path())?;
    let server = Server {
        target: client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?,
        prefix: "/root-admin/",
        process: devflow.id().context("the server has ended")?,
    };
    let history = || History::new(&format!("{ADMINISTRATOR}@noreply.localhost"));
    let key = json!({ "title": "signing", "key": history()?.public_key() });
    client::post(&mut Connection::open(&server.target)?, "/user/keys", &key)?;
    let mut report = Report::new("Server CPU time per push", "ten rules", "no rule");
    report.print_head();
    for &commits in &options.commits {
        let (what, goal) = match commits {
            1 => ("1 new commit".to_owned(), Goal::Most(TARGET)),
            _ => (format!("{commits} new commits"), Goal::None),
        };
        let pairs = measure(&server, history()?, commits, options.rounds)?;
        report.pairs(&what, "ms", &pairs, goal);
        report.print_rows();
    }
    Ok(())
}
