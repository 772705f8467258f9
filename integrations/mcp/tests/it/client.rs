//! Serves the official Python client, which `client.py` drives.

use tokio::process::Command;

use crate::integrations_mcp::Site;

#[tokio::test]
#[ignore = "long: needs the MCP SDK; run `./dev clients mcp`"]
async fn the_official_client_uses_every_tool() {
    let Some(python) = std::env::var_os("MCP_PYTHON") else {
        return println!("SKIPPED: MCP_PYTHON is not set");
    };
    // The first mode negotiates the latest version of the protocol, and the second begins with `initialize`.
    for mode in ["auto", "legacy"] {
        let site = Site::start().await;
        site.publish().await;
        site.fail_job(["error: no fuel".to_owned()]).await;
        let url = format!("http://{}/mcp", site.forge.address);
        let reading = site.forge.token(&site.alice, &["read:repository"]).await;
        let arguments = [
            "../mcp/tests/it/client.py",
            &url,
            mode,
            &site.token,
            &reading,
        ];
        assert!(
            Command::new(&python)
                .args(arguments)
                .status()
                .await
                .unwrap()
                .success(),
            "{mode}"
        );
    }
}
