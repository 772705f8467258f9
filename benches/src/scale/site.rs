//! A cluster with a few real rows of each kind, and many copies of them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jepsen::harness::{
    ADMINISTRATOR, Cluster, Git, Layout, PASSWORD, Postgres, devflow, free_address,
};
use platform_db::{Db, sql};
use platform_postgres::{Connections, DatabaseUrl, ForgeStorage};
use serde_json::json;
use tokio::runtime::Runtime;

use super::seed::{self, Plan};
use crate::figures::tier::Tier;
use crate::git::child::Daemon;
use crate::git::http::{Connection, Target};
use crate::packages::site::{Package, Site as Registry};
use crate::web::client;

/// The owner of the organisation `team`, who is not a site administrator.
pub(super) const MEMBER: &str = "member";
const REPOSITORIES: usize = 10;
const WORKFLOW: &str = "on: push\njobs: {a: {runs-on: bench, steps: [{run: echo a}]}}\n";
const TIMEOUT: Duration = Duration::from_secs(1800);

pub(super) struct Site {
    pub(super) cluster: Cluster,
    pub(super) directory: PathBuf,
    pub(super) administrator: Target,
    pub(super) member: Target,
    pub(super) db: Db,
    /// Keeps the connections of `db` open.
    _tier: Tier,
    pub(super) runtime: Runtime,
    pub(super) postgres: Option<Postgres>,
}

async fn open_database(tier: &Tier, server: Option<&Postgres>) -> Result<Db> {
    let (storage, runtime) = (tier.storage.clone(), tier.runtime.clone());
    let Some(server) = server else {
        return Ok(Db::new(storage, runtime));
    };
    let url: DatabaseUrl = server.url().parse()?;
    let connections = Connections {
        reads: 1,
        writes: 1,
    };
    let connect = platform_postgres::Postgres::connect(&url, connections, runtime.clone());
    let postgres = Box::pin(connect).await?;
    let open = ForgeStorage::open(storage, Some(postgres), runtime.clone());
    Ok(Db::new(Arc::new(Box::pin(open).await?), runtime))
}

/// Gives the planner the statistics that autovacuum would have gathered while the site grew.
fn analyze(server: &Postgres) -> Result<()> {
    let programs = Postgres::find_programs().context("PostgreSQL is not installed")?;
    let mut psql = Command::new(programs.join("psql"));
    psql.env_clear()
        .args(["-X", "-qc", "VACUUM ANALYZE", &server.url()]);
    ensure!(psql.status()?.success(), "ANALYZE failed");
    Ok(())
}

/// Repeats a check until it passes, and returns its last error if it never does.
pub(super) fn wait(mut check: impl FnMut() -> Result<()>) -> Result<()> {
    let start = Instant::now();
    loop {
        match check() {
            Err(_) if start.elapsed() < TIMEOUT => {
                sleep((start.elapsed() / 10).max(Duration::from_millis(50)));
            }
            result => return result,
        }
    }
}

impl Site {
    /// Starts storage nodes and one frontend on SQLite, and fills them to `size` issues.
    pub(super) fn start(
        directory: &Path,
        nodes: usize,
        size: u64,
        is_searchable: bool,
    ) -> Result<Self> {
        let mut site = Self::create(directory, nodes, 1, false)?;
        let plan = Plan::for_team(&site.db, size, is_searchable);
        let plan = site.runtime.block_on(plan)?;
        (site.runtime).block_on(seed::copy_users(&site.db, plan.users))?;
        site.fill(&plan)?;
        Ok(site)
    }

    /// Starts a cluster with one real row of each kind.
    pub(super) fn create(
        directory: &Path,
        nodes: usize,
        frontends: usize,
        uses_postgres: bool,
    ) -> Result<Self> {
        let start_postgres = || Postgres::start(free_address()?, directory);
        let postgres = uses_postgres.then(start_postgres).transpose()?;
        let mut layout = Layout::default();
        if let Some(server) = &postgres {
            let database = vec![("DEVFLOW_DATABASE".to_owned(), server.url())];
            layout.variables = [vec![Vec::new(); nodes], vec![database; frontends]].concat();
        }
        let cluster = Cluster::start_as(directory, nodes, frontends, layout)?;
        let (base, runtime) = (cluster.base(0)?, Runtime::new()?);
        let administrator = client::with_token(&base, ADMINISTRATOR, PASSWORD)?;
        let user = client::new_user(MEMBER);
        client::post(
            &mut Connection::open(&administrator)?,
            "/admin/users",
            &user,
        )?;
        let tier = runtime.block_on(async { Tier::enter(&cluster) })?;
        let site = Self {
            member: client::with_token(&base, MEMBER, PASSWORD)?,
            db: runtime.block_on(open_database(&tier, postgres.as_ref()))?,
            directory: directory.to_owned(),
            cluster,
            administrator,
            _tier: tier,
            runtime,
            postgres,
        };
        site.create_originals()?;
        Ok(site)
    }

    /// Makes the copies while the frontends are stopped, because they would index them meanwhile.
    pub(super) fn fill(&mut self, plan: &Plan) -> Result<()> {
        for frontend in &mut self.cluster.frontends {
            frontend.stop()?;
        }
        let (size, start) = (plan.size, Instant::now());
        self.runtime.block_on(seed::fill(&self.db, plan))?;
        if let Some(server) = &self.postgres {
            analyze(server)?;
        }
        let elapsed = start.elapsed();
        println!("copied {size} issues and versions in {elapsed:.0?}");
        for frontend in &mut self.cluster.frontends {
            frontend.restart()?;
        }
        self.wait_until_serving()
    }

    /// Creates repositories, an issue, a package and a run as users do.
    fn create_originals(&self) -> Result<()> {
        let mut connection = Connection::open(&self.member)?;
        let mut post = |route: &str, body| client::post(&mut connection, route, &body);
        post("/orgs", json!({ "username": "team" }))?;
        for number in 0..REPOSITORIES {
            post("/orgs/team/repos", json!({ "name": format!("r{number}") }))?;
        }
        let label = json!({ "name": "bug", "color": "#336699" });
        let label = post("/repos/team/r0/labels", label)?;
        let issue = json!({
            "title": "The service fails", "body": "It began after the last change. The log shows a timeout.",
            "labels": [label["id"]], "assignees": [MEMBER],
        });
        post("/repos/team/r0/issues", issue)?;
        let registry = Registry {
            anonymous: client::anonymous(&self.member.address),
            owner: self.member.clone(),
            path: "/api/packages/team/npm".to_owned(),
        };
        registry.allow_public_publish("team")?;
        registry.publish(&mut connection, &Package::new(0, 0, 1..2)?)?;

        let _runner = self.start_runner("first-runner")?;
        let git = Git::init(self.directory.join("work"), false)?;
        git.commit(".github/workflows/bench.yml", WORKFLOW)?;
        let url = Git::url(&self.cluster.base(0)?, "team/r0.git");
        git.run(&["push", "--quiet", &url, "main"])?;
        self.wait_for_count("ci_runs WHERE conclusion = 'success'", 1)?;
        self.wait_for_jobs()
    }

    /// Starts a runner of the whole site with the label `bench`.
    pub(super) fn start_runner(&self, name: &str) -> Result<Daemon> {
        let route = "/api/v1/admin/actions/runners/registration-token";
        let token = self.cluster.http()?.call("POST", route, None)?;
        let token = token["token"].as_str().context("no token")?;
        let mut runner = Command::new(devflow()?);
        runner.args(["runner", "--labels=bench:host", "--token", token]);
        runner.arg("--url").arg(self.cluster.base(0)?);
        runner.arg("--data").arg(self.directory.join(name));
        Daemon::start("devflow runner", runner, &self.member.address)
    }

    pub(super) fn get(&self, path: &str) -> Result<()> {
        client::get(&mut Connection::open(&self.member)?, path)
    }

    pub(super) fn wait_until_serving(&self) -> Result<()> {
        self.wait_on_each_frontend("/api/v1/repos/team/r0/issues/1")
    }

    /// Requests a path until it succeeds.
    pub(super) fn wait_on_each_frontend(&self, path: &str) -> Result<()> {
        for address in self.addresses()? {
            let target = Target {
                address,
                ..self.member.clone()
            };
            wait(|| client::get(&mut Connection::open(&target)?, path))?;
        }
        Ok(())
    }

    /// Returns the host and port of each frontend.
    pub(super) fn addresses(&self) -> Result<Vec<String>> {
        let address = |at| Ok(client::anonymous(&self.cluster.base(at)?).address);
        (0..self.cluster.frontends.len()).map(address).collect()
    }

    /// Waits until no background job is due or running.
    pub(super) fn wait_for_jobs(&self) -> Result<()> {
        let now = self.db.now().millis();
        self.wait_for_count(
            &format!("jobs WHERE state = 'running' OR run_at <= {now}"),
            0,
        )
    }

    fn wait_for_count(&self, rows: &str, expected: u64) -> Result<()> {
        wait(|| {
            let query = sql!(format!("SELECT count(*) FROM {rows}"));
            let count: u64 = self.runtime.block_on(self.db.fetch_one(query))?;
            ensure!(count == expected, "there are {count} {rows}");
            Ok(())
        })
    }

    /// Signs in through the form, and returns the value of the `Cookie` header.
    pub(super) fn sign_in(&self, user: &str) -> Result<String> {
        let url = format!("{}/login", self.cluster.base(0)?);
        let jar = self.directory.join(format!("{user}.cookies"));
        let curl = |fields: &[String]| -> Result<String> {
            let mut curl = Command::new("curl");
            curl.args(["--silent", "--fail", &url]);
            curl.arg("--cookie").arg(&jar).arg("--cookie-jar").arg(&jar);
            for field in fields {
                curl.args(["--data-urlencode", field]);
            }
            let output = curl.output()?;
            ensure!(output.status.success(), "sign in: {}", output.status);
            Ok(String::from_utf8(output.stdout)?)
        };
        let form = curl(&[])?;
        let rest = form.split("name=\"token\" value=\"").nth(1);
        let token = rest.and_then(|it| it.split('"').next());
        curl(&[
            format!("token={}", token.context("the form has no token")?),
            format!("name={user}"),
            format!("password={PASSWORD}"),
        ])?;
        let cookie = |line: &str| {
            let mut fields = line.split('\t').skip(5);
            Some(format!("{}={}", fields.next()?, fields.next()?))
        };
        let jar = std::fs::read_to_string(jar)?;
        Ok(Vec::from_iter(jar.lines().filter_map(cookie)).join("; "))
    }
}
