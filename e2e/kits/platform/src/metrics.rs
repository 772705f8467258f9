//! Reads `/metrics` as Prometheus does.

use std::net::SocketAddr;

use crate::{Request, TestForge};

/// The metrics token of every frontend that a test starts in its own process.
pub const TOKEN: &str = "metrics-token-of-tests";

/// Returns the metrics of the process at an address.
#[boxed::future]
pub async fn scrape(address: SocketAddr) -> String {
    let request = Request::get("/metrics").header("Authorization", &format!("Bearer {TOKEN}"));
    let response = request.send(address).await;
    assert_eq!(response.status, 200, "{}", response.text());
    response.text()
}

impl TestForge {
    /// Returns the metrics of the first frontend.
    #[boxed::future]
    pub async fn metrics(&self) -> String {
        scrape(self.address).await
    }
}
