//! `devflow demo`: the trial site, and the sample on a site that is already running.

use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::process::{Child, ChildStdout, Command, Stdio};

use jepsen::harness::{ADMINISTRATOR, Http, free_address};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::support::{Sandbox, wait_for};

const REPOSITORY: &str = "/api/v1/repos/demo/slugify";

/// A running `devflow demo`. Its server ends with it.
struct Trial {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Trial {
    fn start(sandbox: &Sandbox, address: &str) -> Self {
        let mut child = Command::new(env!("CARGO_BIN_EXE_devflow"))
            .args(["demo", "--http", address, "--ssh", "localhost:0"])
            .current_dir(sandbox.root())
            .env("DEVFLOW_CI__ACTIONS_UPSTREAM", "")
            // The settings of a real site, with which the server would not start.
            .env("DEVFLOW_CONFIG", "/nowhere/devflow.toml")
            .env("DEVFLOW_DATABASE__URL_FILE", "/nowhere/database")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    /// Waits for a line with this start, and returns its rest.
    fn read(&mut self, start: &str) -> String {
        let mut lines = self.lines.by_ref().map(Result::unwrap);
        let rest = lines.find_map(|line| Some(line.trim().strip_prefix(start)?.trim().to_owned()));
        rest.unwrap_or_else(|| panic!("the demo ended before printing {start:?}"))
    }

    fn stop(mut self) {
        kill_process(Pid::from_child(&self.child), Signal::INT).unwrap();
        assert!(self.child.wait().unwrap().success());
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Returns one field of each item of a list.
fn fields(list: &Value, key: &str) -> Vec<Value> {
    let items = list.as_array().unwrap().iter();
    items.map(|item| item[key].clone()).collect()
}

/// Checks that each part of the sample is there exactly once.
fn assert_sample(http: &Http) {
    let get = |path: &str| {
        http.call("GET", &format!("{REPOSITORY}/{path}"), None)
            .unwrap()
    };
    assert_eq!(fields(&get("commits"), "sha").len(), 4);
    assert_eq!(
        fields(&get("issues?state=all"), "number"),
        [7, 6, 5, 4, 3, 2, 1]
    );
    assert_eq!(fields(&get("issues/3/comments"), "id").len(), 1);
    assert_eq!(get("pulls/6")["state"], "open");
    assert_eq!(fields(&get("pulls/7/stack"), "number"), [6, 7]);
    let reviews = get("pulls/6/reviews");
    assert_eq!(fields(&reviews, "state"), ["APPROVED", "REQUEST_REVIEW"]);
    let comments = get(&format!("pulls/6/reviews/{}/comments", reviews[0]["id"]));
    let hunk = comments[0]["diff_hunk"].as_str().unwrap();
    assert!(hunk.trim_end().ends_with("\"1-$length\""), "{hunk}");
    assert_eq!(fields(&get("projects/1/cards"), "number").len(), 6);
    assert_eq!(fields(&get("releases"), "tag_name"), ["v1.0.0"]);
    let runs = get("actions/runs")["workflow_runs"].take();
    assert_eq!(fields(&runs, "conclusion"), ["success", "success"]);
    let artifacts = get(&format!("actions/runs/{}/artifacts", runs[0]["id"]));
    assert_eq!(artifacts["artifacts"][0]["name"], "slugify");
    assert_eq!(get("actions/runners")["total_count"], 0);
    let package = http.call("GET", "/api/packages/demo/npm/@demo%2Fslugify", None);
    assert_eq!(package.unwrap()["dist-tags"]["latest"], "1.0.0");
}

#[test]
fn an_interrupted_trial_is_completed_and_later_starts_keep_the_users_changes() {
    let sandbox = Sandbox::new();
    let address = free_address().unwrap().to_string();
    let url = format!("http://{address}");
    let visitor = Http::new(&url).anonymous();
    let status = |path: &str| visitor.send("GET", path, None).unwrap().status;

    let mut trial = Trial::start(&sandbox, &address);
    trial.read("adding the sample");
    let issue = format!("{REPOSITORY}/issues/2");
    wait_for("an issue", || (status(&issue) == 200).then_some(()));
    trial.stop();
    assert_eq!(status("/readyz"), 0);

    let mut trial = Trial::start(&sandbox, &address);
    assert_eq!(trial.read("address"), format!("{url}/demo/slugify"));
    let (user, password) = (trial.read("user"), trial.read("password"));
    let http = visitor.as_user(&user, &password);
    assert_sample(&http);
    let tokens = http.call("GET", "/api/v1/users/admin/tokens", None);
    assert_eq!(tokens.unwrap(), json!([]));
    let readme = visitor.send("GET", "/demo/slugify", None).unwrap().body;
    for page in ["slugify/pulls/6", "slugify/projects/1", "-/packages"] {
        assert!(readme.contains(&format!("href=\"/demo/{page}\"")), "{page}");
        assert_eq!(status(&format!("/demo/{page}")), 200, "{page}");
    }
    let error = sandbox.fail("demo --data @/devflow-trial", &[]);
    assert!(error.contains("is in use by another process"), "{error}");
    http.call("DELETE", &issue, None).unwrap();
    trial.stop();

    let mut trial = Trial::start(&sandbox, &address);
    assert_eq!(trial.read("password"), password);
    let issues = http.call("GET", &format!("{REPOSITORY}/issues?state=all"), None);
    assert_eq!(fields(&issues.unwrap(), "number"), [7, 6, 5, 4, 3, 1]);
    trial.stop();
}

/// Checks that each kind of data makes the command fail before it has created anything.
fn assert_refusals(sandbox: &Sandbox, http: &Http, demo: &str) {
    let (email, password) = ("a@example.org", "not a sample");
    let user = |name: &str| json!({"username": name, "email": email, "password": password});
    let own = format!("repos/{ADMINISTRATOR}/app");
    for (create, body, delete, expected) in [
        (
            "user/repos",
            json!({"name": "app", "private": true}),
            own.as_str(),
            "has the repository",
        ),
        (
            "orgs",
            json!({"username": "demo"}),
            "orgs/demo",
            "the name \"demo\" is taken",
        ),
        (
            "orgs",
            json!({"username": "team"}),
            "orgs/team",
            "has the organisation",
        ),
        (
            "admin/users",
            user("operator"),
            "admin/users/operator",
            "has the account",
        ),
        (
            "admin/users",
            user("demo-reviewer"),
            "admin/users/demo-reviewer",
            "is taken",
        ),
    ] {
        http.call("POST", &format!("/api/v1/{create}"), Some(&body))
            .unwrap();
        let error = sandbox.fail(demo, &[]);
        assert!(error.contains(expected), "{error}");
        http.call("DELETE", &format!("/api/v1/{delete}"), None)
            .unwrap();
        assert_eq!(
            http.call("GET", "/api/v1/admin/orgs", None).unwrap(),
            json!([])
        );
    }
}

#[test]
fn a_running_site_gets_the_sample_only_while_it_is_unused() {
    let sandbox = Sandbox::new();
    let serve = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let mut server = sandbox.start(serve, &[("DEVFLOW_CI__ACTIONS_UPSTREAM", "")], 2);
    let url = server.listener("http").unwrap().to_owned();
    let tokens = format!("/api/v1/users/{ADMINISTRATOR}/tokens");
    let token = json!({"name": "demo", "scopes": ["all"]});
    let token = Http::new(&url).call("POST", &tokens, Some(&token)).unwrap();
    let token = token["sha1"].as_str().unwrap();
    fs::write(sandbox.root().join("token"), format!("\u{feff}{token}\r\n")).unwrap();
    let http = Http::new(&url).as_user(ADMINISTRATOR, token);
    let demo = format!("demo --url {url} --token-file @/token --runner host");

    assert_refusals(&sandbox, &http, &demo);
    assert!(sandbox.run(&demo).contains("the sample is ready"));
    assert!(sandbox.run(&demo).contains("nothing was changed"));
    assert_sample(&http);
    for path in [
        "/api/v1/orgs/demo",
        "/api/v1/users/demo-reviewer",
        REPOSITORY,
    ] {
        let response = http.anonymous().send("GET", path, None).unwrap();
        assert_eq!(response.status, 404, "{path}");
    }

    server.stop().unwrap();
    let error = sandbox.fail("demo --data @/data", &[]);
    assert!(error.contains("holds no trial site"), "{error}");
}
