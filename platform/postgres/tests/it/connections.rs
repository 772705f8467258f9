//! Start-up errors, TLS and reconnection.

use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use platform_postgres::testing::{PASSWORD, TestServer};
use storage_node_api::metadata::{Statement, WatchCursor};
use storage_node_api::{Metadata, Retry};

use crate::{batch, connect, new_url, read, schema, write};

async fn assert_refused(url: &str, expected: &str) {
    let error = connect(url).await.unwrap_err();
    let text = format!("{error} {error:?}");
    assert!(text.contains(expected), "{text}");
    assert!(!text.contains(PASSWORD), "{text}");
}

#[tokio::test]
async fn an_unusable_database_is_refused_with_the_cause() {
    let Some(server) = TestServer::shared() else {
        return;
    };
    let url = new_url(server);
    let latin = server.create_database("TEMPLATE template0 ENCODING 'LATIN1'");
    let foreign = server.create_database("");
    server.sql(
        &foreign,
        "CREATE SCHEMA devflow; CREATE TABLE devflow.other (id int)",
    );
    for (url, expected) in [
        (format!("{url}/nowhere"), "check that the server is running"),
        (
            url.replace('@', "-wrong@"),
            "check the user name and password",
        ),
        (server.url("missing"), "createdb"),
        (server.url("postgres"), "make the user the owner"),
        (server.url(&latin), "has the encoding LATIN1"),
        (server.url(&foreign), "tables of another program"),
    ] {
        assert_refused(&url, expected).await;
    }
    let postgres = connect(&url).await.unwrap();
    assert!(!format!("{postgres:?}").contains(PASSWORD));
}

#[tokio::test]
async fn tls_is_verified_and_all_connections_survive_a_crash_of_the_server() {
    let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let (certificate, key) = (certified.cert.pem(), certified.signing_key.serialize_pem());
    let Some(server) = TestServer::start_with_tls(&certificate, &key) else {
        return;
    };
    let root = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&root, certificate).unwrap();
    let (port, name) = (server.port(), server.create_database(""));
    let url = format!("postgres://devflow:{PASSWORD}@127.0.0.1:{port}/{name}?sslmode=");
    assert_refused(&format!("{url}disable"), "no encryption").await;
    assert_refused(&format!("{url}verify-full"), "certificate").await;
    let bound = format!("{url}require&channel_binding=require");
    assert_refused(&bound, "channel binding is not supported").await;
    let bound = format!("{bound}&sslrootcert={}", root.path().display());
    connect(&bound).await.unwrap();
    let other = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let other_root = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&other_root, other.cert.pem()).unwrap();
    for mode in ["prefer", "require", "verify-ca", "verify-full"] {
        let with = |file: &Path| format!("{url}{mode}&sslrootcert={}", file.display());
        assert_refused(&with(other_root.path()), "certificate").await;
        connect(&with(root.path())).await.unwrap();
    }
    assert_refused(&format!("{url}require&sslrootcert=/nowhere"), "/nowhere").await;
    let url = format!("{url}require&sslrootcert={}", root.path().display());
    let postgres = connect(&url).await.unwrap();

    let table = schema("CREATE TABLE items (id BIGINT NOT NULL PRIMARY KEY)");
    postgres.migrate(&table).await.unwrap();
    let insert = batch(vec![Statement::new("INSERT INTO items VALUES (1)", [])]);
    let first = postgres.execute(insert.clone()).await.unwrap();
    join_all((0..3).map(|_| read(&postgres, "SELECT id FROM items"))).await;
    server.crash();
    server.start();
    assert_eq!(
        read(&postgres, "SELECT id FROM items").await,
        [1_i64.into()]
    );
    assert_eq!(postgres.execute(insert).await, Ok(first));

    server.crash();
    let error = write(&postgres, "INSERT INTO items VALUES (2)")
        .await
        .unwrap_err();
    assert_ne!(error.retry(), Retry::Never, "{error}");
    server.start();
    write(&postgres, "INSERT INTO items VALUES (2)")
        .await
        .unwrap();
    // Notifications are missed until the listener is back.
    for _ in 0..600 {
        postgres
            .execute(batch(Vec::new()).with_topics(["items"]))
            .await
            .unwrap();
        let woken = postgres.watch("items", WatchCursor(0), Duration::from_millis(100));
        if woken.await > WatchCursor(0) {
            return;
        }
    }
    panic!("the listener did not reconnect");
}
