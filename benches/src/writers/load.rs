//! Batches in the shape of a comment, and the link that they cross.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use platform_postgres::{Connections, Postgres};
use runtime::Runtime;
use storage_node_api::metadata::{Batch, Guard, Migration, Statement, Value};
use storage_node_api::{Metadata, RequestId};

const TABLES: &str = "
CREATE TABLE threads (id BIGINT NOT NULL PRIMARY KEY, replies BIGINT NOT NULL, is_locked BIGINT NOT NULL);
CREATE TABLE replies (id BIGINT NOT NULL PRIMARY KEY, thread BIGINT NOT NULL REFERENCES threads (id), body TEXT NOT NULL);
CREATE TABLE history (thread BIGINT NOT NULL REFERENCES threads (id), number BIGINT NOT NULL, PRIMARY KEY (thread, number));
CREATE TABLE readers (thread BIGINT NOT NULL, account BIGINT NOT NULL, PRIMARY KEY (thread, account));
CREATE TABLE changes (id BIGINT NOT NULL PRIMARY KEY, thread BIGINT NOT NULL)";

/// Returns an address that leads to `server`, and delays each request. It serves until the process ends.
pub(super) fn relay(server: SocketAddr, round_trip: Duration) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    thread::spawn(move || -> io::Result<()> {
        loop {
            let (near, far) = (listener.accept()?.0, TcpStream::connect(server)?);
            let requests = (near.try_clone()?, far.try_clone()?);
            thread::spawn(move || pass(requests.0, requests.1, round_trip));
            thread::spawn(move || pass(far, near, Duration::ZERO));
        }
    });
    Ok(address)
}

fn pass(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let mut buffer = vec![0; 64 << 10];
    while let length @ 1.. = from.read(&mut buffer)? {
        thread::sleep(delay);
        to.write_all(&buffer[..length])?;
    }
    to.shutdown(Shutdown::Write)
}

/// Fills an empty database, and returns the batches a second of one writer and of all.
pub(super) async fn compare(
    url: &str,
    writers: u32,
    issues: u32,
    duration: Duration,
) -> io::Result<(f64, f64)> {
    let (url, runtime) = (url.parse().map_err(io::Error::other)?, Runtime::real());
    let (reads, writes) = (1, writers);
    let postgres = Postgres::connect(&url, Connections { reads, writes }, runtime.clone()).await;
    let postgres = postgres.map_err(io::Error::other)?;
    let sql = format!(
        "{TABLES}; WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < {}) \
         INSERT INTO threads SELECT i, 0, 0 FROM n; \
         INSERT INTO history SELECT id, 1 FROM threads; INSERT INTO readers SELECT id, 0 FROM threads",
        writers * issues
    );
    let (number, name) = (1, "tables".to_owned());
    let migrated = postgres.migrate(&[Migration { number, name, sql }]).await;
    migrated.map_err(io::Error::other)?;

    let rate = async |writers: u32, duration: Duration| {
        let began = Instant::now();
        let (postgres, runtime) = (&postgres, &runtime);
        let counts = try_join_all((0..writers).map(|writer| async move {
            let mut count = 0;
            while began.elapsed() < duration {
                let issue = writer * issues + runtime.random.below(issues.into()) as u32;
                let executed = postgres.execute(comment(issue, runtime)).await;
                executed.map_err(io::Error::other)?;
                count += 1;
            }
            Ok::<u32, io::Error>(count)
        }));
        let count: u32 = counts.await?.into_iter().sum();
        Ok::<_, io::Error>(f64::from(count) / began.elapsed().as_secs_f64())
    };
    // This opens the connections and prepares the statements.
    rate(writers, Duration::from_secs(1)).await?;
    Ok((rate(1, duration).await?, rate(writers, duration).await?))
}

fn comment(issue: u32, runtime: &Runtime) -> Batch {
    let id = Value::from((runtime.random.u64() >> 1).cast_signed());
    let on_issue = |sql: &str| Statement::new(sql, [issue.into()]);
    let with_id = |sql: &str| Statement::new(sql, [id.clone(), issue.into()]);
    let statements = vec![
        on_issue("UPDATE threads SET replies = replies + 1 WHERE id = $1 AND is_locked = 0")
            .guarded(Guard::Rows(1)),
        with_id("INSERT INTO replies VALUES ($1, $2, 'This looks right to me.')"),
        on_issue("INSERT INTO history SELECT $1, max(number) + 1 FROM history WHERE thread = $1"),
        on_issue("INSERT INTO readers (thread, account) VALUES ($1, 1) ON CONFLICT DO NOTHING"),
        with_id("INSERT INTO changes VALUES ($1, $2)"),
    ];
    Batch::new(RequestId::random(&*runtime.random), statements).with_topics(["changes"])
}
