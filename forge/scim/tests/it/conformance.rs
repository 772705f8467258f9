//! Serves scim2-tester, which `conformance.py` drives.

use tokio::process::Command;

use crate::frontend_scim::Site;

#[tokio::test]
#[ignore = "long: needs scim2-tester; run `./dev clients scim`"]
async fn every_check_of_scim2_tester_passes() {
    let Some(python) = std::env::var_os("SCIM_PYTHON") else {
        return println!("SKIPPED: SCIM_PYTHON is not set");
    };
    let site = Site::start().await;
    let url = format!("http://{}/api/scim/v2", site.forge.address);
    let mut command = Command::new(python);
    command.args(["../scim/tests/it/conformance.py", &url, &site.token]);
    assert!(command.status().await.unwrap().success());
}
