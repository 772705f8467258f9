//! The host and sandbox executors.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;

use ci_executors::{Container, Image, Kind, Settings};

use crate::support::{Job, capture, eventually, pairs, program, spec};

/// Starts two processes that hold a lock each; the second leaves its process group.
const DAEMONS: &str = "mkfifo up; flock a sh -c 'echo >up; sleep 3000' & cat up; mkfifo up2
    setsid -f flock b sh -c 'echo >up2; sleep 3000'; cat up2";

async fn daemons_end(directory: &Path) {
    for name in ["a", "b"] {
        let lock = std::fs::File::open(directory.join(name)).expect("a lock file");
        eventually("the daemons end", async || lock.try_lock().is_ok()).await;
    }
}

async fn check(kind: Kind) {
    let root = tempfile::tempdir().expect("a directory");
    let settings = Settings {
        inherited_env: pairs(&[("KEPT", "yes")]),
        ..Settings::default()
    };
    let start = |name| Job::start(&kind, &settings, spec(root.path(), name));
    let (job, other) = (
        start("it's").await.expect("a job"),
        start("2").await.expect("a job"),
    );
    job.check_steps().await;
    job.check_interruption().await;
    // A background process fills the pipe of its finished step, then answers the next step.
    job.sh("mkfifo go done; (cat go; seq 200000 && echo alive >done) &")
        .await;
    assert_eq!(job.sh("echo >go; cat done").await, (0, "alive".into()));
    let script = "echo $KEPT$HOME; echo 2 >&2; echo 3; echo 4 >>/dev/stderr; kill -9 $$";
    assert_eq!(job.sh(script).await, (137, "yes|2|3|4".into()));

    job.sh("mkdir -p cache/module; chmod 0 cache/module cache")
        .await;
    job.sh(DAEMONS).await;
    other.sh(DAEMONS).await;
    job.stop().await;
    daemons_end(&job.directory).await;
    let module = std::fs::metadata(job.directory.join("cache/module")).expect("a directory");
    assert_eq!(module.permissions().mode() & 0o700, 0o700);
    assert_eq!(other.sh("flock -n a true || flock -n b true").await.0, 1);
    drop(other.executor);
    daemons_end(&other.directory).await;
}

#[tokio::test]
async fn host_runs_steps_and_ends_their_processes() {
    check(Kind::Host).await;
}

#[tokio::test]
async fn sandbox_runs_steps_and_ends_their_processes() {
    if program("bwrap").is_some() {
        check(Kind::Sandbox).await;
    }
}

#[tokio::test]
async fn sandbox_shows_only_programs_and_the_job() {
    let Some(_) = program("bwrap") else { return };
    let temporary = tempfile::tempdir().unwrap();
    let root = temporary.path();
    let shown = [
        "home/.cargo/bin/tool",
        "home/.rustup/settings.toml",
        "home/maven/bin/m2.conf",
        "home/maven/boot/a.jar",
        "home/node/bin/node",
        "home/node/lib/npm",
    ];
    let secret = [
        "home/.cargo/credentials.toml",
        "home/.netrc",
        "home/lib/a",
        "home/maven/conf/settings.xml",
        "jobs/2/a",
        "data/a",
    ];
    for file in shown.iter().chain(&secret).map(|it| root.join(it)) {
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(&file, "#!/bin/sh\nls $RUSTUP_HOME").unwrap();
        std::fs::set_permissions(file, PermissionsExt::from_mode(0o755)).unwrap();
    }
    let home = format!("{}/home", root.display());
    let path = format!(
        "{home}/.cargo/bin:{home}/maven/bin:{home}/node/bin:{home}/bin:{home}:/usr/bin:/bin"
    );
    let settings = Settings {
        hidden: vec![root.join("data"), "/usr/share".into(), "/etc/group".into()],
        inherited_env: pairs(&[("PATH", &path), ("HOME", &home)]),
        ..Settings::default()
    };
    let job = Job::start(&Kind::Sandbox, &settings, spec(&root.join("jobs"), "1"));
    let job = job.await.unwrap();
    let files = format!(
        "cd {}; find data home jobs/2 -type f 2>/dev/null | sort",
        root.display()
    );
    let runner = format!("grep -l {} /proc/*/cmdline | wc -l", "'[t]ool-less'");
    let mut outside = tokio::process::Command::new("sh");
    let outside = outside
        .args(["-c", "read line", "tool-less"])
        .stdin(std::process::Stdio::piped());
    let _outside = outside.kill_on_drop(true).spawn().unwrap();
    for (script, expected) in [
        (files.as_str(), shown.join("|").as_str()),
        (&runner, "0"),
        ("sh $(command -v tool)", "settings.toml"),
        (
            "ls /usr/share; cat /etc/group /etc/shadow 2>&- | wc -c",
            "0",
        ),
        ("find /run -type s 2>/dev/null", ""),
        (
            "for it in / /usr /etc .sandbox ~/.cargo/bin; do test -w $it && echo $it; done",
            "",
        ),
        // Setting the mode that it has already shows whether the host's node could be changed.
        (
            "chmod --reference /dev/null /dev/null 2>&- || echo no",
            "no",
        ),
        (
            "grep -E 'CapEff|CapBnd' /proc/self/status | cut -f2 | uniq",
            "0000000000000000",
        ),
        ("echo kept >/tmp/file", ""),
        ("cat /tmp/file", "kept"),
    ] {
        assert_eq!(job.sh(script).await.1, expected, "{script}");
    }
    assert!(job.directory.join(".sandbox/tmp/file").exists());
    job.stop().await;
    assert!(job.run(job.command("true", &[])).await.0.is_err());
}

#[tokio::test]
async fn sandbox_shows_the_inherited_certificate_authorities() {
    let Some(_) = program("bwrap") else { return };
    let temporary = tempfile::tempdir().unwrap();
    let root = temporary.path();
    let file = root.join("ca.pem");
    std::fs::write(&file, "authority").unwrap();
    std::fs::write(root.join("key.pem"), "key").unwrap();
    let settings = Settings {
        inherited_env: pairs(&[("SSL_CERT_FILE", file.to_str().unwrap())]),
        ..Settings::default()
    };
    let job = Job::start(&Kind::Sandbox, &settings, spec(&root.join("jobs"), "1"));
    let job = job.await.unwrap();
    let script = "cat ${SSL_CERT_FILE%/*}/*.pem";
    assert_eq!(job.sh(script).await.1, "authority");
    job.stop().await;
}

#[tokio::test]
async fn containers_need_an_engine() {
    let root = tempfile::tempdir().unwrap();
    let settings = Settings::default();
    let mut with_service = spec(root.path(), "1");
    with_service.services = vec![(
        "db".into(),
        Container {
            image: "postgres".into(),
            ..Container::default()
        },
    )];
    let docker = Job::start(
        &Kind::Docker("node".into()),
        &settings,
        spec(root.path(), "2"),
    )
    .await;
    let service = Job::start(&Kind::Host, &settings, with_service).await;
    let job = Job::start(&Kind::Host, &settings, spec(root.path(), "3"))
        .await
        .unwrap();
    let (image, command) = (Image::Named("node".into()), job.command("", &[]));
    let (action, _) =
        capture(|out, stop| job.executor.run_container(image, command, out, stop)).await;
    for error in [
        docker.unwrap_err(),
        service.unwrap_err(),
        action.unwrap_err(),
    ] {
        assert!(error.0.contains("no Docker engine"), "{error}");
    }
}

#[test]
fn kinds_parse_and_print() {
    for text in [
        "host",
        "sandbox",
        "docker://example.com:5000/a/b:1@sha256:0f",
    ] {
        assert_eq!(text.parse::<Kind>().unwrap().to_string(), text);
    }
    for (text, error) in [
        ("docker", "use host, sandbox or docker://IMAGE"),
        ("docker://", "not the name of an image"),
        ("docker://a/../b", "not the name of an image"),
        ("docker://a?b", "not the name of an image"),
    ] {
        assert!(
            text.parse::<Kind>().unwrap_err().0.contains(error),
            "{text}"
        );
    }
}

/// Returns a command that runs one test of this program.
fn rerun(test: &str) -> std::process::Command {
    let mut command = std::process::Command::new("/proc/self/exe");
    command
        .args(["--exact", test])
        .current_dir("/")
        .env("PATH", "/usr/bin:/bin");
    command
}

#[test]
fn sandbox_works_without_root() {
    // For other users, the test itself has shown it.
    if rustix::process::geteuid().is_root() && program("bwrap").is_some() {
        let mut test = rerun("local::sandbox_shows_only_programs_and_the_job");
        let output = test
            .uid(65534)
            .gid(65534)
            .env_remove("TMPDIR")
            .output()
            .unwrap();
        assert!(
            String::from_utf8_lossy(&output.stdout).contains(" 1 passed"),
            "{output:?}"
        );
    }
}

#[tokio::test]
async fn sandbox_dies_with_the_runner() {
    let Some(_) = program("bwrap") else { return };
    if let Some(root) = std::env::var_os("TEST_JOB_DIRECTORIES") {
        let job = Job::start(
            &Kind::Sandbox,
            &Settings::default(),
            spec(root.as_ref(), "1"),
        )
        .await
        .unwrap();
        job.sh(DAEMONS).await;
        std::process::exit(9);
    }
    let root = tempfile::tempdir().unwrap();
    let runner = rerun("local::sandbox_dies_with_the_runner")
        .env("TEST_JOB_DIRECTORIES", root.path())
        .output();
    assert_eq!(runner.unwrap().status.code(), Some(9));
    daemons_end(&root.path().join("1")).await;
}

#[tokio::test]
async fn a_sandbox_has_limits_on_processes_and_memory() {
    let Some(_) = program("bwrap") else { return };
    let root = tempfile::tempdir().unwrap();
    let settings = Settings {
        sandbox_memory: Some(64 << 20),
        sandbox_processes: 2000,
        ..Settings::default()
    };
    let job = Job::start(&Kind::Sandbox, &settings, spec(root.path(), "1"))
        .await
        .unwrap();
    let script = "grep -c 'processes *2000 ' /proc/self/limits; cat /proc/self/oom_score_adj";
    assert_eq!(job.sh(script).await, (0, "1|1000".into()));
    let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap();
    let own = groups.lines().find_map(|it| it.split_once(":memory:"));
    let path = own.map(|it| format!("/sys/fs/cgroup/memory{}/cgroup.procs", it.1));
    let has_swap = std::fs::read_to_string("/proc/swaps").is_ok_and(|it| it.lines().count() > 1);
    if has_swap || path.is_none_or(|it| std::fs::File::options().write(true).open(it).is_err()) {
        return println!(
            "SKIPPED: memory limits need a writable control group of version 1, and no swap"
        );
    }
    assert_eq!(
        job.sh("dd if=/dev/zero of=/dev/null bs=200M count=1")
            .await
            .0,
        137
    );
    assert_eq!(job.sh("echo alive").await, (0, "alive".into()));
    job.stop().await;
}
