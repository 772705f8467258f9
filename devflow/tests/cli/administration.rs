//! The administration pages read real storage nodes, from `serve` and from a separate frontend.

use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process, free_address};
use platform_testkit::Browser;

use crate::support::{Sandbox, http_address};

async fn assert_shows_one_node(server: &Process, address: &str) {
    let browser = Browser::connect(http_address(server));
    let fields = [("name", ADMINISTRATOR), ("password", PASSWORD)];
    assert_eq!(
        browser.submit("/login", "/login", &fields).await.status,
        303
    );
    let cluster = browser.page("/-/admin/cluster").await;
    for text in [
        "Healthy",
        "Keep backups",
        "1 of 1",
        address,
        "cluster map",
        " free",
    ] {
        assert!(cluster.contains(text), "{text} is missing in {cluster}");
    }
    assert!(!cluster.contains("not readable"), "{cluster}");
    let overview = browser.page("/-/admin").await;
    assert!(
        overview.contains("Healthy") && !overview.contains("At risk"),
        "{overview}"
    );
    let storage = browser.page("/-/admin/storage").await;
    assert!(storage.contains("1 copy of each chunk"), "{storage}");
}

#[tokio::test]
async fn serve_shows_its_own_node() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[],
        2,
    );
    assert_shows_one_node(&server, "In this process").await;
}

#[tokio::test]
async fn a_frontend_reads_the_nodes_with_its_own_certificate() {
    let sandbox = Sandbox::new();
    let (control, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/n1 --listen {control} --bulk {bulk}"
    ));
    let _node = sandbox.start("storage-node --data @/n1", &[], 2);
    sandbox.run("cluster invite frontend --data @/n1 --out @/invitation");
    sandbox.run("cluster join --data @/web --invitation @/invitation");
    let server = sandbox.start(
        "frontend --data @/web --http localhost:0 --ssh localhost:0",
        &[],
        2,
    );
    assert_shows_one_node(&server, &control.to_string()).await;
}
