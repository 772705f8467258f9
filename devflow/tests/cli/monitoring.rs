//! The dashboards, alerts and runbook in `deploy/monitoring` and `docs`, against a real cluster.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use jepsen::harness::{ADMINISTRATOR, Git, Http, METRICS_TOKEN, PASSWORD, Process, free_address};
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address, wait_for};

const PREFIXES: [&str; 3] = ["devflow_", "ci_", "jobs_"];
const WORKFLOW: &str = "on: push\njobs:\n  a: {runs-on: linux, steps: [{run: sleep 1}]}";

/// The SHA-256 of `{}`.
const EMPTY: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

/// Returns the absolute path of a file of this repository.
fn path(name: &str) -> PathBuf {
    Path::new("..").canonicalize().unwrap().join(name)
}

fn read(name: &str) -> String {
    std::fs::read_to_string(path(name)).unwrap()
}

/// Returns the queries of all dashboards, and those of the table in `docs/monitoring.md`.
fn queries() -> Vec<String> {
    let mut queries = Vec::new();
    for file in std::fs::read_dir(path("deploy/monitoring/dashboards")).unwrap() {
        let text = std::fs::read(file.unwrap().path()).unwrap();
        let dashboard: Value = serde_json::from_slice(&text).unwrap();
        let panels = dashboard["panels"].as_array().unwrap().iter();
        let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap());
        let expressions = targets.map(|target| target["expr"].as_str().unwrap());
        queries.extend(expressions.map(|query| query.replace("$__rate_interval", "5m")));
    }
    let page = read("docs/monitoring.md");
    let section = page.split("\n## ").find(|it| it.starts_with("Queries"));
    let rows = section.unwrap().lines().filter(|it| it.starts_with('|'));
    queries.extend(rows.flat_map(code_spans).map(str::to_owned));
    queries
}

fn code_spans(line: &str) -> impl Iterator<Item = &str> {
    line.split('`').skip(1).step_by(2)
}

fn metric_names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let is_metric = |word: &&str| PREFIXES.iter().any(|prefix| word.starts_with(prefix));
    words.filter(is_metric).collect()
}

/// Fails if a metric's help text uses one of the older terms of `docs/glossary.md`.
fn assert_help_uses_standard_terms(metrics: &str) {
    let older = "anew answer answered asleep chore facts lately mend stranger told whoever";
    let helps = Vec::from_iter(metrics.lines().filter(|line| line.starts_with("# HELP ")));
    assert!(helps.len() > 50, "{metrics}");
    for help in helps {
        let text = help.splitn(4, ' ').nth(3).unwrap_or("").to_lowercase();
        let mut words = text.split(|c: char| !c.is_ascii_alphabetic());
        let found = words.find(|word| older.split(' ').any(|term| term == *word));
        assert_eq!(found, None, "{help}");
    }
}

/// A node and a frontend, with the packages `open` and `secret`.
struct Site {
    node: Process,
    frontend: Process,
    address: SocketAddr,
    git: Git,
    sandbox: Sandbox,
}

impl Site {
    async fn start(variables: &[(&str, &str)]) -> Self {
        let sandbox = Sandbox::new();
        let [listen, bulk, address] = [(); 3].map(|()| free_address().unwrap());
        sandbox.run(&format!(
            "cluster init --data @/node --listen {listen} --bulk {bulk}"
        ));
        let line = "storage-node --data @/node --http 127.0.0.1:0";
        let node = sandbox.start(line, &[METRICS_TOKEN], 3);
        sandbox.run("cluster invite frontend --data @/node --out @/invitation");
        sandbox.run("cluster join --data @/frontend --invitation @/invitation");
        let line = format!("frontend --data @/frontend --http {address} --ssh 127.0.0.1:0");
        let mut site = Self {
            node,
            frontend: sandbox.start(&line, variables, 2),
            address,
            git: Git::init(sandbox.root().join("app"), false).unwrap(),
            sandbox,
        };
        site.use_packages(0).await;
        let open = format!("/api/v1/packages/{ADMINISTRATOR}/maven/org.example:open/-/settings");
        let public = json!({"visibility": "public"});
        site.send(Request::new("PATCH", &open).json(&public)).await;
        // Stopping writes the download counts, and starting reads them.
        site.frontend.stop().unwrap();
        site.frontend.restart().unwrap();
        site
    }

    fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    async fn send(&self, request: Request) {
        let request = request.basic(ADMINISTRATOR, PASSWORD);
        let response = request.send(self.address).await;
        assert!(response.status < 300, "{}", response.text());
    }

    /// Publishes and downloads a version of both packages and of an image.
    async fn use_packages(&self, version: u32) {
        for name in ["open", "secret"] {
            let file = format!("org/example/{name}/{version}/{name}-{version}.jar");
            let file = format!("/api/packages/{ADMINISTRATOR}/maven/{file}");
            let put = Request::new("PUT", &file).body("text/plain", file.repeat(2000));
            self.send(put).await;
            self.send(Request::get(&file)).await;
        }
        let image = format!("/v2/{ADMINISTRATOR}/image");
        let upload = Request::new("POST", &format!("{image}/blobs/uploads/?digest={EMPTY}"));
        self.send(upload.body("text/plain", "{}")).await;
        let config =
            json!({"mediaType": "application/vnd.oci.empty.v1+json", "size": 2, "digest": EMPTY});
        let manifest = json!({"schemaVersion": 2, "config": config, "layers": []}).to_string();
        let tag = format!("{image}/manifests/{version}");
        let media_type = "application/vnd.oci.image.manifest.v1+json";
        let put = Request::new("PUT", &tag).body(media_type, manifest);
        self.send(put).await;
        self.send(Request::get(&tag)).await;
    }

    /// Uses packages and the API, pushes a file, and clones.
    async fn make_traffic(&self, round: u32, file: &str) {
        self.use_packages(round).await;
        self.send(Request::get("/api/v1/user")).await;
        let content = format!("# {round}\n{WORKFLOW}");
        self.git.commit(file, &content).unwrap();
        let remote = Git::url(&self.url(), &format!("{ADMINISTRATOR}/app.git"));
        self.git.run(&["push", "-q", &remote, "main"]).unwrap();
        let clone = format!("../clone-{round}");
        self.git.run(&["clone", "-q", &remote, &clone]).unwrap();
    }
}

fn get(address: SocketAddr, path: &str) -> Option<String> {
    let client = Http::new(&format!("http://{address}")).anonymous();
    let response = client.send("GET", path, None).ok()?;
    (response.status == 200).then_some(response.body)
}

#[tokio::test]
async fn every_metric_in_dashboards_and_alerts_exists_and_none_names_a_private_package() {
    let backups = tempfile::tempdir().unwrap();
    let site = Site::start(&[(
        "DEVFLOW_BACKUP__DESTINATION",
        backups.path().to_str().unwrap(),
    )])
    .await;
    site.make_traffic(1, "README.md").await;
    let late = ["org.example:open", "audit_recent_events", "jobs_depth"];
    let frontend = wait_for("the gauges", || {
        let metrics = Http::new(&site.url()).metrics().ok();
        metrics.filter(|text| late.iter().all(|it| text.contains(it)))
    });
    assert!(!frontend.contains("org.example:secret"));
    for sample in [
        "devflow_frontend_git_fetches_total{kind=\"clone\"} 1",
        "devflow_frontend_git_fetches_total{kind=\"fetch\"} 0",
        "devflow_oci_pulls_total 1",
        "devflow_oci_pushes_total 1",
        "devflow_database_up 1",
    ] {
        assert!(frontend.lines().any(|line| line == sample), "{sample}");
    }
    for direction in ["sent", "received"] {
        let name = format!("devflow_frontend_http_{direction}_bytes_total ");
        let bytes = frontend.lines().find_map(|line| line.strip_prefix(&name));
        assert!(bytes.unwrap().parse::<u64>().unwrap() > 200_000, "{name}");
    }

    let node = Http::new(&format!("http://{}", http_address(&site.node)));
    let served = frontend + &node.anonymous().metrics().unwrap();
    assert_help_uses_standard_terms(&served);
    let samples = Vec::from_iter(served.lines().filter(|line| !line.starts_with('#'))).join("\n");
    let pages = [
        read("deploy/monitoring/alerts.yml"),
        read("docs/runbook.md"),
    ];
    let used = [queries().join("\n"), pages.join("\n")].join("\n");
    let (used, served) = (metric_names(&used), metric_names(&samples));
    assert!(used.len() > 50, "{used:?}");
    let missing = Vec::from_iter(used.difference(&served));
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn every_alert_has_a_test_and_a_runbook_entry_whose_commands_exist() {
    let (rules, runbook) = (
        read("deploy/monitoring/alerts.yml"),
        read("docs/runbook.md"),
    );
    let names = |text: &str, prefix: &str| -> Vec<String> {
        let lines = text.lines().map(str::trim_start);
        let names = lines.filter_map(|line| line.strip_prefix(prefix));
        names.map(str::to_owned).collect()
    };
    let alerts = names(&rules, "- alert: ");
    assert_eq!(alerts, names(&runbook, "### "));
    let tests = read("deploy/monitoring/alerts_test.yml");
    assert_eq!(alerts, names(&tests, "- name: "));
    let anchors = Vec::from_iter(alerts.iter().map(|name| name.to_lowercase()));
    assert_eq!(anchors, names(&rules, "runbook: docs/runbook.md#"));

    let (sandbox, runbook) = (Sandbox::new(), runbook.replace('\n', " "));
    let commands = code_spans(&runbook).filter_map(|span| span.strip_prefix("devflow "));
    let commands = BTreeSet::from_iter(commands);
    assert!(commands.len() > 10, "{commands:?}");
    for command in commands {
        // An unknown subcommand or flag fails before the help is printed.
        sandbox.run(&format!("{command} --help"));
    }
}

fn has_prometheus() -> bool {
    let is_installed = Command::new("promtool").arg("--version").output().is_ok();
    if !is_installed {
        eprintln!("SKIPPED: needs Prometheus; run ./dev clients monitoring");
    }
    is_installed
}

#[test]
#[ignore = "needs promtool"]
fn promtool_accepts_the_configuration_and_the_alerts_pass_their_tests() {
    if !has_prometheus() {
        return;
    }
    for line in [
        "check config --syntax-only prometheus.yml",
        "test rules alerts_test.yml",
    ] {
        let mut promtool = Command::new("promtool");
        promtool.current_dir(path("deploy/monitoring"));
        let output = promtool.args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
}

struct Prometheus {
    child: Child,
    address: SocketAddr,
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Prometheus {
    fn start(site: &Site, token: &str) -> Self {
        let job = |name: &str, target: SocketAddr| {
            json!({
                "job_name": name,
                "authorization": {"credentials": token},
                "static_configs": [{"targets": [target]}],
            })
        };
        let config = json!({
            "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
            "rule_files": [path("deploy/monitoring/alerts.yml")],
            "scrape_configs": [
                job("devflow-frontend", site.address),
                job("devflow-node", http_address(&site.node)),
            ],
        });
        let (root, address) = (site.sandbox.root(), free_address().unwrap());
        std::fs::write(root.join("prometheus.yml"), config.to_string()).unwrap();
        let mut command = Command::new("prometheus");
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb"]);
        command.arg(format!("--web.listen-address={address}"));
        let child = command.current_dir(root).stderr(Stdio::null()).spawn();
        let child = child.unwrap();
        let prometheus = Self { child, address };
        wait_for("Prometheus", || get(address, "/-/ready"));
        prometheus
    }

    fn data(&self, route: &str) -> Value {
        let text = get(self.address, &format!("/api/v1/{route}"));
        let text = text.unwrap_or_else(|| panic!("Prometheus refused {route}"));
        serde_json::from_str::<Value>(&text).unwrap()["data"].take()
    }

    /// Returns whether a query gives a number. A syntax error panics.
    fn has_value(&self, query: &str) -> bool {
        let encoded = String::from_iter(query.bytes().map(|byte| format!("%{byte:02X}")));
        let data = self.data(&format!("query?query={encoded}"));
        let mut series = data["result"].as_array().unwrap().iter();
        series.any(|it| {
            it["value"][1]
                .as_str()
                .unwrap()
                .parse()
                .is_ok_and(f64::is_finite)
        })
    }

    fn wait_for_alert(&self, name: &str) {
        let alert = format!("ALERTS{{alertname=\"{name}\"}}");
        wait_for(name, || self.has_value(&alert).then_some(()));
    }
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn every_query_has_a_value_in_prometheus_and_outages_start_alerts() {
    if !has_prometheus() {
        return;
    }
    let mut site = Site::start(&[METRICS_TOKEN]).await;
    let prometheus = Prometheus::start(&site, METRICS_TOKEN.1);
    let route = "/api/v1/admin/actions/runners/registration-token";
    let token = Http::new(&site.url()).call("POST", route, None).unwrap();
    let variables = [("DEVFLOW_RUNNER__TOKEN", token["token"].as_str().unwrap())];
    let line = format!(
        "runner --url {} --data @/runner --labels linux:host",
        site.url()
    );
    let runner = site.sandbox.start(&line, &variables, 0);
    let mut empty = queries();
    empty.push("devflow_registry_popular_downloads{package=~\".*:secret\"}".to_owned());
    // The gauges of runners change once a minute.
    for round in 1..=40 {
        site.make_traffic(round, ".devflow/workflows/ci.yml").await;
        empty.retain(|query| !prometheus.has_value(query));
        if empty.is_empty() {
            break;
        }
        std::thread::sleep(Duration::from_secs(5));
    }
    assert!(empty.is_empty(), "{empty:#?}");
    for group in prometheus.data("rules")["groups"].as_array().unwrap() {
        for rule in group["rules"].as_array().unwrap() {
            assert_eq!(rule["health"], "ok", "{rule}");
            // This machine's disk may really be full.
            let is_about_disk = rule["query"].as_str().unwrap().contains("devflow_disk_");
            assert!(rule["state"] != "firing" || is_about_disk, "{rule}");
        }
    }

    drop(runner);
    site.node.kill().unwrap();
    prometheus.wait_for_alert("DevFlowInstanceDown");
    prometheus.wait_for_alert("DevFlowDatabaseUnavailable");
    site.frontend.kill().unwrap();
    prometheus.wait_for_alert("DevFlowApiDown");
}
