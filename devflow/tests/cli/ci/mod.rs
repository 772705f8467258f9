//! Workflows that are pushed with git and run by `devflow runner`.

mod converted;
mod isolation;
mod platform;
mod projects;
mod proposals;
mod runners;

use jepsen::harness::{ADMINISTRATOR, Git, Http, Process, free_address};
use serde_json::Value;

use crate::support::{Sandbox, wait_for};

/// A server with the private repository `app`, and a clone of it.
struct Forge {
    server: Process,
    url: String,
    http: Http,
    git: Git,
    sandbox: Sandbox,
}

impl Forge {
    /// Starts a server with more flags, on an address that it keeps when it is restarted.
    fn start(flags: &str) -> Self {
        Self::start_with(flags, &[])
    }

    /// Like [`Self::start`], with more environment variables.
    fn start_with(flags: &str, variables: &[(&str, &str)]) -> Self {
        let (sandbox, address) = (Sandbox::new(), free_address().unwrap());
        let line = format!("serve --data @/data --http {address} --ssh localhost:0{flags}");
        let variables = [&[("DEVFLOW_CI__ACTIONS_UPSTREAM", "")], variables].concat();
        let server = sandbox.start(&line, &variables, 2);
        let url = format!("http://{address}");
        let token = serde_json::json!({"name": "test", "scopes": ["all"]});
        let token = Http::new(&url).call(
            "POST",
            &format!("/api/v1/users/{ADMINISTRATOR}/tokens"),
            Some(&token),
        );
        let http = Http::new(&url).as_user(ADMINISTRATOR, token.unwrap()["sha1"].as_str().unwrap());
        let repository = serde_json::json!({"name": "app", "private": true});
        http.call("POST", "/api/v1/user/repos", Some(&repository))
            .unwrap();
        let git = Git::init(sandbox.root().join("app"), false).unwrap();
        Self {
            server,
            url,
            http,
            git,
            sandbox,
        }
    }

    fn path(route: &str) -> String {
        format!("/api/v1/repos/{ADMINISTRATOR}/app/{route}")
    }

    fn call(&self, method: &str, route: &str, body: Option<&Value>) -> Value {
        self.http.call(method, &Self::path(route), body).unwrap()
    }

    /// Pushes files to `main`, and returns the route of the run that this starts.
    fn push(&self, files: &[(&str, &str)]) -> String {
        let commits = files
            .iter()
            .map(|(path, content)| self.git.commit(path, content).unwrap());
        let sha = Vec::from_iter(commits).pop().unwrap();
        let remote = Git::url(&self.url, &format!("{ADMINISTRATOR}/app.git"));
        self.git.run(&["push", "--quiet", &remote, "main"]).unwrap();
        let runs = || self.call("GET", &format!("actions/runs?head_sha={sha}"), None);
        format!(
            "actions/runs/{}",
            wait_for("a run", || runs()["workflow_runs"][0]["id"].as_u64())
        )
    }

    /// Returns the logs of a run's jobs so far, without their times.
    fn logs(&self, run: &str) -> String {
        let jobs = self.call("GET", &format!("{run}/jobs"), None);
        let log = |job: &Value| {
            let path = Self::path(&format!("actions/jobs/{}/logs", job["id"]));
            let text = self.http.send("GET", &path, None).unwrap().body;
            String::from_iter(
                text.split_inclusive('\n')
                    .map(|line| line.split_once(' ').map_or(line, |it| it.1)),
            )
        };
        jobs["jobs"].as_array().unwrap().iter().map(log).collect()
    }

    /// Waits for a run to end with a conclusion, and returns its logs.
    fn expect(&self, run: &str, conclusion: &str) -> String {
        let run_state =
            || Some(self.call("GET", run, None)).filter(|run| run["status"] == "completed");
        let (ended, logs) = (wait_for("the run to end", run_state), self.logs(run));
        assert_eq!(ended["conclusion"], conclusion, "{ended}\n{logs}");
        logs
    }
}
