//! The scripts of proposing jobs while the server is unavailable.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;

use ci_engine::RETRY_SCRIPT;

/// Runs a script in a new repository, without its pauses. The server gives these statuses in turn, where 0
/// closes the connection, and then refuses connections. Returns the success and the pauses in seconds.
fn run(script: &str, statuses: &'static [u16]) -> (bool, u32) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for (status, stream) in statuses.iter().zip(listener.incoming()) {
            let mut stream = stream.unwrap();
            let mut head = BufReader::new(&stream).lines().map(Result::unwrap);
            head.find(String::is_empty);
            if *status != 0 {
                let response = format!(
                    "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
                );
                stream.write_all(response.as_bytes()).unwrap();
                std::io::copy(&mut stream, &mut std::io::sink()).ok();
            }
        }
    });
    let setup = r#"sleep() { :; }; RUNNER_TEMP=$(mktemp -d); trap 'rm -rf "$RUNNER_TEMP"' EXIT
        mkdir "$RUNNER_TEMP/work"; cd "$RUNNER_TEMP/work""#;
    let output = Command::new("sh")
        .args(["-ec", &format!("{setup}\n{RETRY_SCRIPT}{script}")])
        .envs([("PROPOSALS", &url), ("GITHUB_SERVER_URL", &url)])
        .envs([
            ("TOKEN", "token"),
            ("GITHUB_REPOSITORY", "o/r"),
            ("GITHUB_REF_NAME", "main"),
            ("no_proxy", "*"),
        ])
        .output()
        .unwrap();
    let log = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let pause = |line: &str| {
        line.strip_prefix("Trying again in ")?
            .split(' ')
            .next()?
            .parse::<u32>()
            .ok()
    };
    (output.status.success(), log.lines().filter_map(pause).sum())
}

/// Checks that a script with one request outlasts an outage, gives up after minutes, and accepts a refusal.
fn check_request(script: &str) {
    assert_eq!(run(script, &[0, 500, 502, 503, 200]), (true, 15));
    assert_eq!(run(script, &[]), (false, 303));
    assert_eq!(run(script, &[422]), (false, 0));
}

#[test]
fn a_patch_is_sent_again() {
    let change = "git init -q; GITHUB_SHA=$(git write-tree); echo fixed >answer\n";
    check_request(&[change, include_str!("../scripts/propose.sh")].concat());
}

#[test]
fn the_input_and_the_clone_are_fetched_again() {
    let script = include_str!("../scripts/checkout.sh");
    assert_eq!(run(script, &[0, 503, 403]), (false, 3));
    assert_eq!(run(script, &[200, 0, 503, 404]), (false, 3));
    assert_eq!(run(script, &[200]), (false, 303));
}

#[test]
fn an_update_is_sent_again() {
    let source = include_str!("../scripts/renovate.js");
    let (start, end) = (
        source.find("async function send").unwrap(),
        source.find("for (const warning of").unwrap(),
    );
    let send = &source[start..end];
    check_request(&format!(
        "node --input-type=module <<'END'\n\
         const {{ PROPOSALS, TOKEN }} = process.env, sleep = () => {{}}, report = () => process.exit(1);\n\
         {send}await send('POST', 'branch', new Blob(['patch']));\nEND"
    ));
}
