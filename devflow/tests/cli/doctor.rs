//! `devflow doctor` on sound installations, and with each of its checks broken.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use jepsen::harness::{Process, free_address};
use jepsen::shim::Shim;
use platform_postgres::testing::{PASSWORD, TestServer};
use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use runtime::Runtime;
use serde_json::Value;

use crate::support::{Sandbox, wait_for};

const SERVE: &str = "serve --data @/data --http 127.0.0.1:0 --ssh 127.0.0.1:0";
const DAY: Duration = Duration::from_secs(24 * 3600);

/// The findings of one run, each as `STATUS CHECK: MESSAGE; FIX`.
#[derive(Debug)]
struct Findings(Vec<String>);

/// Runs the command, and checks that its exit code and its fixes agree with its findings.
fn doctor(sandbox: &Sandbox, flags: &str, variables: &[(&str, &str)]) -> Findings {
    let output = sandbox.output(&format!("doctor --json {flags}"), variables);
    let report: Value = serde_json::from_slice(&output.stdout).expect("the report is JSON");
    assert_eq!(output.status.success(), report["failures"] == 0, "{report}");
    let describe = |finding: &Value| {
        let [status, check, message, fix] = ["status", "check", "message", "fix"]
            .map(|field| finding[field].as_str().unwrap_or_default());
        assert_eq!(fix.is_empty(), ["ok", "skipped"].contains(&status));
        format!("{status} {check}: {message}; {fix}")
    };
    let checks = report["checks"].as_array().unwrap();
    Findings(checks.iter().map(describe).collect())
}

impl Findings {
    fn contains(&self, start: &str, text: &str) -> bool {
        let mut findings = self.0.iter();
        findings.any(|finding| finding.starts_with(start) && finding.contains(text))
    }

    #[track_caller]
    fn has(&self, start: &str, text: &str) -> &Self {
        assert!(self.contains(start, text), "{start}: {text}: {self:#?}");
        self
    }

    #[track_caller]
    fn passes(&self) -> &Self {
        assert!(!self.contains("failure", ""), "{self:#?}");
        self
    }
}

/// Returns the hash and the time of every file, except SQLite's index in shared memory.
fn snapshot(directory: &Path) -> BTreeMap<PathBuf, String> {
    let entries = walkdir::WalkDir::new(directory).into_iter();
    let paths = entries.map(|entry| entry.unwrap().into_path());
    let paths = paths.filter(|path| path.is_file() && !path.to_string_lossy().ends_with("-shm"));
    let describe = |path: PathBuf| {
        let modified = path.metadata().unwrap().modified().unwrap();
        let hash = blake3::hash(&fs::read(&path).unwrap());
        (path, format!("{hash} {modified:?}"))
    };
    paths.map(describe).collect()
}

/// Returns a library that changes the clock and the syncs of processes on this directory.
fn shim(sandbox: &Sandbox, data: &str) -> Shim {
    let root = sandbox.root().canonicalize().unwrap();
    let library = Shim::compile(&root).unwrap();
    Shim::prepare(&library, &root.join("shim"), &root.join(data)).unwrap()
}

fn chmod(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

#[test]
fn a_forge_is_checked_running_and_stopped_and_its_faults_are_found() {
    let sandbox = Sandbox::new();
    let (data, check) = (sandbox.root().join("data"), || {
        doctor(&sandbox, "--data @/data", &[])
    });
    let mut server = sandbox.start(SERVE, &[], 2);
    check()
        .passes()
        .has("ok directory", "`devflow serve`, which is running")
        .has("ok configuration", "")
        .has("ok upgrade", "no break")
        .has("ok key", "is present");
    server.stop().unwrap();
    let before = snapshot(&data);
    check()
        .passes()
        .has("ok directory", "which is stopped")
        .has("ok database", "is intact")
        .has("warning advisories", "the OSV sync is off")
        .has("ok key", "is present");
    let text = sandbox.run("doctor --data @/data");
    assert!(text.lines().last().unwrap().starts_with("0 failures, "));
    assert_eq!(snapshot(&data), before);

    let key = data.join("secrets.key");
    chmod(&key, 0o644);
    check().passes().has("warning key", "chmod o=");
    fs::write(&key, "not a key").unwrap();
    check().has("failure key", "parse the key file");
    fs::remove_file(&key).unwrap();
    check().has("failure key", "is missing");

    let metadata = data.join("metadata");
    let mut file = fs::File::options();
    let file = file.write(true).open(metadata.join("state-1.db")).unwrap();
    let garbage = vec![0xa5; file.metadata().unwrap().len() as usize / 2];
    file.write_all_at(&garbage, garbage.len() as u64).unwrap();
    let _absent = fs::remove_file(metadata.join("state-1.db-wal"));
    check().has("failure database", "devflow admin restore");
    fs::remove_dir_all(metadata).unwrap();
    check().has("failure database", "is missing or empty");
}

#[test]
fn a_wrong_directory_or_setting_is_named() {
    let sandbox = Sandbox::new();
    let check = |variables: &[(&str, &str)]| doctor(&sandbox, "--data @/data", variables);
    check(&[]).has("failure directory", "No such file");
    let data = sandbox.root().join("data");
    fs::create_dir(&data).unwrap();
    check(&[]).passes();
    for (name, value, expected) in [
        ("DEVFLOW_HTTP__ADRESS", ":80", "adress"),
        ("DEVFLOW_LOG__LEVEL", "loud", "log.level"),
        ("DEVFLOW_METRICS__TOKEN_FILE", "/nowhere", "token_file"),
        ("DEVFLOW_DATABASE__READ_CONNECTIONS", "0", "at least 1"),
        ("DEVFLOW_NEO4J__URL", "ftp://graph", "neo4j"),
        ("DEVFLOW_CLUSTER__NODES", "localhost,localhost", "twice"),
        ("DEVFLOW_CLUSTER__NODES", "localhost", "join_secret"),
    ] {
        check(&[(name, value)]).has("failure configuration", expected);
    }
    check(&[("DEVFLOW_METRICS__ADDRESS", "127.0.0.1:0")])
        .passes()
        .has("warning configuration", "/metrics");
    let secret = sandbox.root().join("secret");
    fs::write(&secret, "5f1c9e0b7a3d48e6b2c4d8f09a1e7b35").unwrap();
    chmod(&secret, 0o644);
    let file = (
        "DEVFLOW_CLUSTER__JOIN_SECRET_FILE",
        secret.to_str().unwrap(),
    );
    check(&[("DEVFLOW_CLUSTER__NODES", "localhost"), file])
        .has("warning configuration", "access the join secret");
    let error = sandbox.fail("doctor --data @/data --config @/missing.toml", &[]);
    assert!(error.contains("1 failure, 0 warnings"), "{error}");
    assert_eq!(fs::read_dir(&data).unwrap().count(), 0);
    fs::write(data.join("format"), "999").unwrap();
    check(&[]).has("failure directory", "has format 999");
}

#[test]
fn a_full_slow_or_exposed_disk_and_a_clock_that_went_back_are_found() {
    let sandbox = Sandbox::new();
    let data = sandbox.root().join("data");
    fs::create_dir_all(data.join("volumes")).unwrap();
    fs::write(data.join("format"), "1").unwrap();
    let check = |variables: &[(&str, &str)]| doctor(&sandbox, "--data @/data", variables);
    check(&[("DEVFLOW_NODE__RESERVE_BYTES", "1000000000000000000")])
        .has("failure space", "writes are refused");

    let shim = shim(&sandbox, "data");
    shim.slow_syncs(Duration::from_millis(60)).unwrap();
    shim.skew(DAY, true).unwrap();
    chmod(&data, 0o755);
    chmod(&data.join("volumes"), 0o755);
    check(&shim.variables().unwrap())
        .has("warning sync", "SSD")
        .has("failure clock", "in the future")
        .has("warning permissions", "chmod -R o=");
    chmod(&data, 0o700);
    check(&[]).has("ok permissions", "").has("ok clock", "");

    if data.metadata().unwrap().uid() == 0 {
        chown(data.join("format"), Some(4321), None).unwrap();
        check(&[]).has("failure permissions", "chown -R 4321");
    } else {
        chmod(&data, 0o500);
        check(&[]).has("failure sync", "cannot write");
        chmod(&data, 0o700);
    }
}

#[test]
fn an_https_certificate_that_expires_or_has_another_key_is_found() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.root().join("data")).unwrap();
    let [certificate, key] = ["certificate", "key"].map(|name| sandbox.root().join(name));
    let variables = [
        (
            "DEVFLOW_HTTP__TLS__CERTIFICATE",
            certificate.to_str().unwrap(),
        ),
        ("DEVFLOW_HTTP__TLS__KEY", key.to_str().unwrap()),
    ];
    let now = Duration::from_secs(Runtime::real().clock.now().seconds());
    let pair = KeyPair::generate().unwrap();
    fs::write(&key, pair.serialize_pem()).unwrap();
    let check = |expiry: Duration| {
        let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
        params.not_after = date_time_ymd(1970, 1, 1) + expiry;
        fs::write(&certificate, params.self_signed(&pair).unwrap().pem()).unwrap();
        doctor(&sandbox, "--data @/data", &variables)
    };
    check(now + 61 * DAY - DAY / 2).has("ok https", "in 60 days");
    check(now + 6 * DAY - DAY / 2).has("warning https", "in 5 days");
    check(now - DAY).has("failure https", "expired");
    fs::write(&key, KeyPair::generate().unwrap().serialize_pem()).unwrap();
    check(now + 60 * DAY).has("failure https", "is not that of the certificate");
}

/// Starts a node, and prepares the directory of a frontend.
fn start_node(sandbox: &Sandbox, variables: &[(&str, &str)]) -> Process {
    let [listen, bulk] = [(); 2].map(|()| free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let node = sandbox.start("storage-node --data @/node", variables, 2);
    sandbox.run("cluster invite frontend --data @/node --out @/invitation");
    sandbox.run("cluster join --data @/frontend --invitation @/invitation");
    node
}

#[test]
fn a_cluster_is_checked_from_a_node_and_a_frontend() {
    let sandbox = Sandbox::new();
    let shim = shim(&sandbox, "none");
    let skewed = shim.variables().unwrap();
    let mut node = start_node(&sandbox, &skewed);
    let check = |data: &str| doctor(&sandbox, &format!("--data @/{data}"), &[]);
    wait_for("the node", || {
        check("node")
            .contains("ok database", "quorum")
            .then_some(())
    });
    check("node")
        .passes()
        .has("ok directory", "`devflow storage-node`, which is running")
        .has("ok identity", "expires in 1824 days")
        .has("ok peers", "node 1 responds");
    check("frontend").passes().has("warning key", "no key");
    let line = "frontend --data @/frontend --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    let frontend = sandbox.start(line, &[], 2);
    check("frontend")
        .passes()
        .has("ok directory", "`devflow frontend`, which is running")
        .has("ok clock", "node 1 agrees")
        .has("ok key", "is present");
    drop(frontend);

    shim.skew(Duration::from_secs(20), false).unwrap();
    check("frontend").has("warning clock", "s ahead of this machine");
    shim.skew(Duration::from_secs(600), true).unwrap();
    check("frontend").has("failure clock", "s behind this machine");
    shim.skew(Duration::ZERO, false).unwrap();

    node.stop().unwrap();
    let before = snapshot(&sandbox.root().join("node"));
    check("node").passes().has("ok database", "is intact");
    assert_eq!(snapshot(&sandbox.root().join("node")), before);
    check("frontend").has("failure peers", "Connection refused");

    let later = |days: u32| {
        shim.skew(days * DAY, false).unwrap();
        doctor(&sandbox, "--data @/node", &skewed)
    };
    later(1800).has("warning identity", "expires in 24 days");
    later(1826).has("failure identity", "join --renew");
    let [node, frontend] =
        ["node", "frontend"].map(|data| sandbox.root().join(data).join("identity/identity.key"));
    fs::copy(frontend, &node).unwrap();
    check("node").has("failure identity", "use the certificate for TLS");
    chmod(&node, 0o644);
    check("node").has("failure identity", "chmod 600");
}

#[test]
fn a_node_that_is_down_is_named_with_both_of_its_ports() {
    let sandbox = Sandbox::new();
    let _first = start_node(&sandbox, &[]);
    sandbox.run("cluster invite node --data @/node --out @/invitation");
    let [listen, bulk] = [(); 2].map(|()| free_address().unwrap());
    sandbox.run(&format!(
        "cluster join --data @/second --invitation @/invitation --listen {listen} --bulk {bulk}"
    ));
    let second = sandbox.start("storage-node --data @/second", &[], 2);
    let check = |data: &str| doctor(&sandbox, &format!("--data @/{data}"), &[]);
    wait_for("the second node", || {
        check("node").contains("ok peers", "node 2").then_some(())
    });
    drop(second);
    check("node")
        .has("ok peers", "node 1")
        .has(
            "failure peers",
            &format!("node 2: connect to the control port {listen}"),
        )
        .has(
            "failure peers",
            &format!("node 2: connect to the bulk port {bulk}"),
        );
    check("second").has("skipped peers", "node 2 is this node");
}

#[test]
fn the_postgres_database_must_be_the_forges() {
    let Some(postgres) = TestServer::shared() else {
        return;
    };
    let sandbox = Sandbox::new();
    let [own, other] = [(); 2].map(|()| postgres.create_database(""));
    let check = |database: &str| {
        let flags = format!("--data @/data --database {}", postgres.url(database));
        let findings = doctor(&sandbox, &flags, &[]);
        assert!(!findings.contains("", PASSWORD), "{findings:#?}");
        findings
    };
    let line = format!("{SERVE} --database {}", postgres.url(&own));
    let _server = sandbox.start(&line, &[], 2);
    check(&own).passes().has("ok key", "is present");
    doctor(&sandbox, "--data @/data", &[]).has("failure database", "keeps its metadata in");
    check("missing").has("failure database", "createdb");
    check(&other).has("failure database", "does not hold this forge's metadata");
    let schemas = "SELECT count(*) FROM pg_namespace WHERE nspname = 'devflow'";
    assert_eq!(postgres.sql(&other, schemas).trim(), "0");
}
