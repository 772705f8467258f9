//! `devflow bench` counts what the server sees, and leaves nothing behind.

use std::path::Path;
use std::process::{Command, Output};

use jepsen::harness::{ADMINISTRATOR, Cluster, Http, PASSWORD, Process, devflow, serve};
use serde_json::Value;

fn bench(arguments: &[&str], place: &Path, base: &str) -> Value {
    let output = run_bench(arguments, place, base);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn run_bench(arguments: &[&str], place: &Path, base: &str) -> Output {
    let password = place.join("password");
    std::fs::write(&password, PASSWORD).unwrap();
    Command::new(devflow().unwrap())
        .arg("bench")
        .args(arguments)
        .args([
            "--json",
            "--seconds",
            "1",
            "--warm-up",
            "0.5",
            "--concurrency",
            "2",
        ])
        .args(["--url", base, "--user", ADMINISTRATOR, "--password-file"])
        .arg(&password)
        .output()
        .unwrap()
}

/// How often a git service has ended well, by the server's own count.
fn served(http: &Http, service: &str) -> u64 {
    let name = "devflow_frontend_git_services_total";
    metric(http, name, &format!("service=\"{service}\""))
}

/// Waits until the server has counted this many: it does so after it answered.
fn ends_at(http: &Http, service: &str, expected: u64) {
    for _ in 0..600 {
        if served(http, service) >= expected {
            break;
        }
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    assert_eq!(served(http, service), expected, "{service}");
}

/// Operations of all runs, warm-up and all; none may have failed.
fn operations(report: &Value) -> u64 {
    let runs = report["runs"].as_array().unwrap();
    runs.iter()
        .map(|run| {
            assert_eq!(
                (&run["failed"], &run["warm_up_failed"]),
                (&0.into(), &0.into()),
                "{run}"
            );
            let latency = &run["latency"];
            assert!(latency["p50_us"].as_u64() > Some(0), "{run}");
            assert!(
                latency["p50_us"].as_u64() <= latency["p99_us"].as_u64(),
                "{run}"
            );
            run["operations"].as_u64().unwrap() + run["warm_up_operations"].as_u64().unwrap()
        })
        .sum()
}

#[test]
#[ignore = "long: real processes"]
fn a_bench_counts_what_the_server_saw_and_leaves_nothing() {
    let place = tempfile::tempdir().unwrap();
    let server = serve("all", place.path()).unwrap();
    let base = server.listener("http").unwrap();
    let http = Http::new(base);

    let page = place.path().join("page.html");
    let report = bench(
        &["refs", "--html", page.to_str().unwrap()],
        place.path(),
        base,
    );
    assert!(operations(&report) > 0);
    let pushed = operations(&report);
    ends_at(&http, "receive-pack", pushed);
    assert!(std::fs::read_to_string(page).unwrap().contains("<polyline"));

    let report = bench(&["clones", "--files", "3"], place.path(), base);
    // Each lists refs and then fetches; one listing finds what there is, and
    // one push has made it.
    let cloned = 2 * operations(&report) + 1;
    ends_at(&http, "upload-pack", cloned);
    ends_at(&http, "receive-pack", pushed + 1);

    let report = bench(&["blobs", "--size", "10KiB"], place.path(), base);
    let of = |run: usize| operations(&serde_json::json!({"runs": [report["runs"][run]]}));
    ends_at(&http, "receive-pack", pushed + 1 + of(0));
    ends_at(&http, "upload-pack", cloned + of(1));

    for path in [
        "/api/v1/user/repos",
        &format!("/api/v1/users/{ADMINISTRATOR}/tokens"),
    ] {
        let left = http.call("GET", path, None).unwrap();
        assert_eq!(left, Value::Array(Vec::new()), "{path}");
    }
}

/// Returns the sum of a metric's series that contain `label`.
fn metric(http: &Http, name: &str, label: &str) -> u64 {
    let text = http.metrics().unwrap();
    let lines = text.lines();
    let series = lines.filter(|line| line.starts_with(name) && line.contains(label));
    series
        .map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap())
        .sum()
}

fn assert_empty(http: &Http, paths: &[&str]) {
    for path in paths {
        let left = http.call("GET", &format!("/api/v1/{path}"), None).unwrap();
        assert_eq!(left, Value::Array(Vec::new()), "{path}");
    }
}

#[test]
#[ignore = "long: real processes"]
fn registry_loads_publish_download_and_purge() {
    let place = tempfile::tempdir().unwrap();
    let server = serve("all", place.path()).unwrap();
    let base = server.listener("http").unwrap();
    let http = Http::new(base);
    let run = |load| {
        let report = bench(&[load, "--size", "10KiB"], place.path(), base);
        [0, 1].map(|run| operations(&serde_json::json!({"runs": [report["runs"][run]]})))
    };
    let (packages, images) = (run("packages"), run("images"));
    assert!(!packages.contains(&0) && !images.contains(&0));
    let published = metric(&http, "devflow_registry_publishes_total", "npm");
    assert_eq!(published, packages[0]);
    let packages = format!("packages/{ADMINISTRATOR}");
    let tokens = format!("users/{ADMINISTRATOR}/tokens");
    let deleted = format!("{packages}/-/deleted");
    assert_empty(&http, &[&packages, &deleted, &tokens]);

    let refused = run_bench(&["packages", "--size", "1GiB"], place.path(), base);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("at most 128 MiB"));
}

#[test]
#[ignore = "long: real processes"]
fn the_ci_load_needs_a_runner_and_waits_for_its_jobs() {
    let place = tempfile::tempdir().unwrap();
    let server = serve("all", place.path()).unwrap();
    let base = server.listener("http").unwrap();
    let http = Http::new(base);
    for (arguments, part) in [
        (["--runs-on", "a b"], "give one label"),
        (["--limit", "0.6"], "has the label self-hosted"),
    ] {
        let refused = run_bench(&[&["ci"], &arguments[..]].concat(), place.path(), base);
        let errors = String::from_utf8_lossy(&refused.stderr);
        assert!(
            !refused.status.success() && errors.contains(part),
            "{errors}"
        );
    }

    let path = "/api/v1/admin/actions/runners/registration-token";
    let token = http.call("POST", path, None).unwrap();
    let token = [("DEVFLOW_RUNNER__TOKEN", token["token"].as_str().unwrap())];
    let data = format!("--data={}", place.path().join("runner").display());
    let arguments = ["runner", "--url", base, &data, "--labels=bench:host"];
    let _runner = Process::start_with("runner", &arguments, &token, 0, place.path()).unwrap();
    for trigger in ["push", "dispatch"] {
        let arguments = ["ci", "--runs-on", "bench", "--trigger", trigger];
        let report = bench(&arguments, place.path(), base);
        for (run, point) in [(0, "start"), (1, "end")] {
            let run = &report["runs"][run];
            assert_eq!(
                run["name"],
                format!("{trigger} to job {point}, 2 at a time")
            );
            assert!(run["failed"] == 0 && run["warm_up_failed"] == 0, "{run}");
            assert!(run["operations"] != 0 || run["warm_up_operations"] != 0);
        }
    }
    assert_empty(&http, &["user/repos"]);
}

#[test]
#[ignore = "long: real processes"]
fn blobs_at_the_nodes_are_written_read_and_removed() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 1, 1).unwrap();
    let data = place.path().join("frontend1");
    let run = || {
        Command::new(devflow().unwrap())
            .args([
                "bench",
                "blobs",
                "--json",
                "--seconds",
                "1",
                "--warm-up",
                "0",
            ])
            .args(["--size", "100KiB,3MiB", "--concurrency", "2", "--data"])
            .arg(&data)
            .output()
            .unwrap()
    };
    let output = run();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["runs"].as_array().unwrap().len(), 4);
    assert!(operations(&report) > 0);
    let verified = cluster.verify().unwrap();
    assert!(verified.contains("node 1: 0 chunks"), "{verified}");

    cluster.nodes[0].kill().unwrap();
    let refused = run();
    assert!(!refused.status.success());
    let errors = String::from_utf8_lossy(&refused.stderr);
    assert!(
        errors.contains("no node of the cluster answered"),
        "{errors}"
    );
}
