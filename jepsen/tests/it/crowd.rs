//! Clients that take nothing of what they asked for, and what they cost.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant};

use jepsen::harness::{ADMINISTRATOR, Git, Http, Process, serve};
use serde_json::json;

/// More than the system keeps of an answer for a client that does not read.
const FILE_BYTES: usize = 24 << 20;
const CLIENTS: usize = 400;
/// Time enough for every client's answer to come as far as it gets.
const LOOKED: Duration = Duration::from_secs(25);

/// What the process has in memory of its own, in MiB.
fn memory(process: &Process) -> u64 {
    let status = format!("/proc/{}/status", process.id().unwrap());
    let status = fs::read_to_string(status).unwrap();
    let line = status.lines().find_map(|l| l.strip_prefix("RssAnon:"));
    let kib = line.unwrap().trim().trim_end_matches(" kB");
    kib.parse::<u64>().unwrap() >> 10
}

/// A file of noise, which no compression makes shorter.
fn noise() -> Vec<u8> {
    let mut state = 1_u64;
    let mut next = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005);
        state = state.wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as u8
    };
    (0..FILE_BYTES).map(|_| next()).collect()
}

/// How much memory the process takes, at the most, while so many clients have
/// sent a request and read no more than that it is answered.
fn held(process: &Process, request: &str) -> u64 {
    let base = process.listener("http").unwrap();
    let address = base.trim_start_matches("http://");
    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        clients.push(stream);
    }
    let (began, mut most) = (Instant::now(), 0);
    while began.elapsed() < LOOKED {
        most = most.max(memory(process));
        sleep(Duration::from_millis(100));
    }
    // Some are served, and none is served whole; others wait, or are told to come back.
    assert!(clients.iter_mut().any(is_served), "nobody is served");
    most
}

fn is_served(client: &mut TcpStream) -> bool {
    let patience = Some(Duration::from_millis(50));
    client.set_read_timeout(patience).unwrap();
    let mut answer = [0; 12];
    client.read_exact(&mut answer).is_ok() && &answer == b"HTTP/1.1 200"
}

#[test]
#[ignore = "long: real processes"]
fn clients_that_do_not_read_hold_little_memory() {
    let place = tempfile::tempdir().unwrap();
    let forge = serve("data", place.path()).unwrap();
    let base = forge.listener("http").unwrap().to_owned();
    let url = Git::url(&base, &format!("{ADMINISTRATOR}/large.git"));
    let source = Git::init(place.path().join("source"), false).unwrap();
    fs::write(source.directory().join("noise"), noise()).unwrap();
    source.run(&["add", "noise"]).unwrap();
    let tip = source.commit("a.txt", "a").unwrap();
    source.run(&["push", "--quiet", &url, "main"]).unwrap();
    let path = format!("/api/v1/repos/{ADMINISTRATOR}/large");
    let public = json!({"private": false});
    let http = Http::new(&base);
    http.call("PATCH", &path, Some(&public)).unwrap();
    source
        .run(&["clone", "--quiet", "--mirror", &url, "clone"])
        .unwrap();
    let head = "HTTP/1.1\r\nHost: forge\r\n";
    let body = format!("0011command=fetch00010032want {tip}\n0009done\n0000");
    let clone = format!(
        "POST /{ADMINISTRATOR}/large.git/git-upload-pack {head}Git-Protocol: version=2\r\n\
         Content-Type: application/x-git-upload-pack-request\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let file = format!("GET {path}/raw/noise {head}\r\n");
    let idle = memory(&forge);
    for (what, request) in [("clone", clone), ("file", file)] {
        let most = held(&forge, &request);
        println!("{CLIENTS} clients that do not read a {what}: {idle} MiB became {most} MiB");
        assert!(most < idle + 600, "{what}: {idle} MiB became {most} MiB");
    }
}
