//! The memory and CPU time that open live pages cost.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::Context;
use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process};
use serde_json::json;

use super::client;
use super::gh::cpu_time;
use crate::git::http::{Connection, Request};
use crate::processes::resident_mib;
use crate::report::{Goal, Report, at, millis};

const PAGES: usize = 2000;
const PAGES_PER_USER: usize = 16;
const ISSUES: usize = 500;
/// Longer than the interval of heartbeats.
const SECONDS: u32 = 30;

type Reader = BufReader<TcpStream>;

/// Each page is a signed-in stream on its own connection, and follows an issue and its user's inbox.
pub(super) fn measure() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let root = directory.path().display();
    let (data, config) = (format!("{root}/data"), format!("{root}/devflow.toml"));
    std::fs::write(&config, "[frontend]\nmax_connections_of_address = 4096\n")?;
    let any = "127.0.0.1:0";
    let arguments = [
        "serve", "--data", &data, "--config", &config, "--http", any, "--ssh", any,
    ];
    let devflow = Process::start("devflow", &arguments, 2, directory.path())?;
    let server = devflow.id().context("the server has ended")?;
    let owner = client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?;
    let post = |route: &str, body| client::post(&mut Connection::open(&owner)?, route, &body);
    post("/user/repos", json!({ "name": "demo" }))?;
    let issues = format!("/repos/{ADMINISTRATOR}/demo/issues");
    let create = |_| post(&issues, json!({ "title": "Issue" }));
    let created: Vec<_> = (0..ISSUES).map(create).collect::<Result<_, _>>()?;
    let mut users = Vec::new();
    for name in (0..PAGES / PAGES_PER_USER).map(|number| format!("user{number}")) {
        let user = post("/admin/users", client::new_user(&name))?;
        users.push((user["id"].clone(), sign_in(&owner.address, &name)?));
    }
    let load = |index: usize| {
        let path = format!("/{ADMINISTRATOR}/demo/issues/{}", index + 1);
        Connection::open(&client::anonymous(&owner.address))?.send(Request::get(&path), |_| Ok(()))
    };
    load(0)?;
    let period = Duration::from_secs(SECONDS.into());
    let idle = || {
        std::thread::sleep(period);
        Ok(())
    };
    idle()?;
    let (before, mut pages) = (resident_mib(server)?, Vec::new());
    for page in 0..PAGES {
        let ((user, cookie), issue) =
            (&users[page / PAGES_PER_USER], &created[page % ISSUES]["id"]);
        let line = format!("GET /-/live?topics=issue.{issue},inbox.{user}");
        let mut stream = send(&owner.address, &line, cookie, "")?;
        read_after(&mut stream, "data: stream")?;
        pages.push(stream);
    }
    let (quiet, mut delays) = (cpu_time(server, idle)?, Vec::new());
    let memory = resident_mib(server)?.saturating_sub(before);
    let busy = cpu_time(server, || {
        for index in 0..SECONDS as usize {
            let started = Instant::now();
            post(
                &format!("{issues}/{}/comments", index + 1),
                json!({ "body": "New" }),
            )?;
            for stream in pages.iter_mut().skip(index).step_by(ISSUES) {
                read_after(stream, "data: issue")?;
                load(index)?;
            }
            delays.push(millis(started.elapsed()));
            std::thread::sleep(Duration::from_secs(1).saturating_sub(started.elapsed()));
        }
        Ok(())
    })?;
    print(memory, [quiet, busy], &delays);
    Ok(())
}

fn print(memory: u64, cpu: [Duration; 2], delays: &[f64]) {
    let mut report = Report::new(&format!("{PAGES} open live pages"), "DevFlow", "");
    report.alone("added memory", "MiB", memory as f64, Goal::Most(95.0));
    for (name, time) in ["CPU, quiet", "CPU, a comment and four refreshes a second"]
        .into_iter()
        .zip(cpu)
    {
        report.alone(name, "ms/s", millis(time / SECONDS), Goal::Most(100.0));
    }
    report.alone(
        "p95 until four pages have a comment",
        "ms",
        at(delays, 95),
        Goal::Most(2000.0),
    );
    report.print();
}

fn send(address: &str, line: &str, cookie: &str, form: &str) -> anyhow::Result<Reader> {
    let mut socket =
        TcpStream::connect(address).context("connect; `ulimit -n` must allow 2,100 files")?;
    socket.set_read_timeout(Some(Duration::from_secs(20)))?;
    let request = format!(
        "{line} HTTP/1.1\r\nHost: {address}\r\nCookie: {cookie}\r\n\
         Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{form}",
        form.len()
    );
    socket.write_all(request.as_bytes())?;
    Ok(BufReader::new(socket))
}

/// Returns the word that follows the next `prefix`. It does not wait for the end of a page's line.
fn read_after(reader: &mut Reader, prefix: &str) -> anyhow::Result<String> {
    let mut seen = String::new();
    loop {
        let rest = seen.split_once(prefix).map(|(_, rest)| rest);
        if let Some((word, _)) = rest.and_then(|rest| rest.split_once([';', '"', '\n'])) {
            return Ok(word.to_owned());
        }
        let bytes = reader.fill_buf()?;
        anyhow::ensure!(!bytes.is_empty(), "the response lacks {prefix:?}");
        let length = bytes
            .split_inclusive(|byte| *byte == b'\n')
            .next()
            .map_or(0, <[u8]>::len);
        seen.push_str(&String::from_utf8_lossy(&bytes[..length]));
        reader.consume(length);
    }
}

/// Returns the cookie of a new session.
fn sign_in(address: &str, name: &str) -> anyhow::Result<String> {
    let mut page = send(address, "GET /login", "", "")?;
    let cookie = format!("devflow_form={}", read_after(&mut page, "devflow_form=")?);
    let token = read_after(&mut page, "name=\"token\" value=\"")?;
    let form = format!(
        "token={token}&name={name}&password={}",
        PASSWORD.replace(' ', "+")
    );
    let mut response = send(address, "POST /login", &cookie, &form)?;
    Ok(format!(
        "devflow_session={}",
        read_after(&mut response, "devflow_session=")?
    ))
}
