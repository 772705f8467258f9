//! `devflow import` from a real Verdaccio and a real docker-registry, checked with npm and skopeo.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use jepsen::harness::{devflow, free_address};
use platform_testkit::{PASSWORD, Request, api};
use serde_json::json;
use tokio::process::{Child, Command};

use crate::integrations_import::samples::{self, MANIFEST, digest};

fn shell(directory: &Path, line: &str) -> Command {
    let mut command = Command::new("sh");
    command
        .args(["-ec", line])
        .current_dir(directory)
        .kill_on_drop(true)
        .env_clear();
    command.envs(std::env::vars().filter(|(name, _)| name == "PATH" || name == "VERDACCIO"));
    command
        .env("HOME", directory)
        .env("DEVFLOW", devflow().unwrap());
    command
}

/// Runs a script, and checks its exit code and a part of its output.
async fn run(directory: &Path, line: &str, code: i32, expected: &str) {
    let output = shell(directory, line).output().await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(
        output.status.code() == Some(code) && text.contains(expected),
        "expected {expected:?} from {line}:\n{text}"
    );
}

async fn serve(directory: &Path, address: SocketAddr, line: &str) -> Child {
    let mut child = shell(directory, line)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    while tokio::net::TcpStream::connect(address).await.is_err() {
        assert_eq!(child.try_wait().unwrap(), None, "{line}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    child
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Verdaccio, docker-registry and the binary: ./dev clients import-registry"]
async fn the_command_copies_real_registries_and_then_what_is_new() {
    if std::env::var_os("VERDACCIO").is_none() {
        return println!("SKIPPED: VERDACCIO is not set; run ./dev clients import-registry");
    }
    let (home, ours) = (tempfile::tempdir().unwrap(), free_address().unwrap());
    let line = format!(
        "DEVFLOW_OUTBOUND__ALLOW=127.0.0.1 DEVFLOW_SSH__ENABLED=false DEVFLOW_CI__ACTIONS_UPSTREAM= \
         DEVFLOW_ADMIN__NAME=alice DEVFLOW_ADMIN__PASSWORD='{PASSWORD}' exec \"$DEVFLOW\" serve --data data --http {ours}"
    );
    let _forge = serve(home.path(), ours, &line).await;
    let scopes = json!({"name": "import", "scopes": ["write:package", "write:user"]});
    let token = api::request("alice", "POST /users/alice/tokens")
        .json(&scopes)
        .send(ours)
        .await
        .json();
    std::fs::write(home.path().join("token"), token["sha1"].as_str().unwrap()).unwrap();
    let import =
        format!("\"$DEVFLOW\" import --url http://{ours} --token-file token --visibility public");
    verdaccio(home.path(), ours, &import).await;
    docker_registry(home.path(), ours, &import).await;
}

async fn verdaccio(home: &Path, ours: SocketAddr, import: &str) {
    let address = free_address().unwrap();
    let config = json!({"storage": "./npm", "auth": {"htpasswd": {"file": "./users"}}, "uplinks": {},
        "packages": {"**": {"access": "$authenticated", "publish": "$authenticated"}}});
    std::fs::write(home.join("verdaccio.yaml"), config.to_string()).unwrap();
    let _server = serve(
        home,
        address,
        &format!("exec \"$VERDACCIO\" -c verdaccio.yaml -l {address}"),
    )
    .await;
    let user = Request::new("PUT", "/-/user/org.couchdb.user:one")
        .json(&json!({"name": "one", "password": "secret"}));
    let token = crate::integrations_import::fields(&user.send(address).await.json(), "/token");
    let npmrc = format!(
        "registry=http://{address}\n//{address}/:_authToken=\"{token}\"\nupdate-notifier=false\naudit=false\n"
    );
    std::fs::write(home.join(".npmrc"), npmrc).unwrap();
    std::fs::write(home.join("npm-token"), format!("\u{feff}{token}\r\n")).unwrap();
    for number in 1..=3 {
        let tarball = samples::npm("@acme/web", &format!("{number}.0.0"));
        std::fs::write(home.join(format!("{number}.tgz")), tarball).unwrap();
    }
    let fill = "npm publish ./1.tgz; npm publish ./2.tgz --tag next; npm deprecate @acme/web@1.0.0 outdated";
    run(home, fill, 0, "@acme/web@2.0.0").await;
    let import = format!("{import} http://{address} --service verdaccio --source-token-file");
    run(
        home,
        &format!("echo wrong >password; {import} password"),
        1,
        "401",
    )
    .await;
    run(home, &format!("{import} npm-token"), 0, "5 copied\n").await;
    let registry = format!("--registry http://{ours}/api/packages/alice/npm/ --prefer-online");
    run(
        home,
        &format!("npm install --prefix app @acme/web@latest {registry}"),
        0,
        "1.0.0: outdated",
    )
    .await;
    let again =
        format!("npm publish ./3.tgz; echo secret >password; {import} password --source-user one");
    run(home, &again, 0, "2 copied, 4 unchanged\n").await;
    run(
        home,
        &format!("npm view @acme/web version {registry}"),
        0,
        "3.0.0",
    )
    .await;
}

async fn docker_registry(home: &Path, ours: SocketAddr, import: &str) {
    let (address, image) = (free_address().unwrap(), samples::image());
    let config = json!({"version": 0.1, "log": {"level": "error"}, "http": {"addr": address},
        "storage": {"filesystem": {"rootdirectory": home.join("images")}}});
    std::fs::write(home.join("registry.yaml"), config.to_string()).unwrap();
    let _server = serve(home, address, "exec docker-registry serve registry.yaml").await;
    std::fs::create_dir(home.join("image")).unwrap();
    std::fs::write(home.join("image/manifest.json"), &image.manifest).unwrap();
    for blob in &image.blobs {
        std::fs::write(home.join("image").join(&digest(blob)[7..]), blob).unwrap();
    }
    let copy = "skopeo copy --insecure-policy --src-tls-verify=false --dest-tls-verify=false";
    run(
        home,
        &format!("{copy} dir:image docker://{address}/team/app:0"),
        0,
        "Writing manifest",
    )
    .await;
    // This registry ignores the parameters of pages, so exactly one full page must still end.
    for tag in 1..100 {
        let push = Request::new("PUT", &format!("/v2/team/app/manifests/{tag}"));
        assert_eq!(
            push.body(MANIFEST, image.manifest.clone())
                .send(address)
                .await
                .status,
            201
        );
    }
    let import = format!("{import} http://{address}/team --service oci");
    run(home, &import, 0, "100 copied\n").await;
    let pull = format!(
        "{copy} docker://{ours}/alice/app:99 dir:pulled; cmp image/manifest.json pulled/manifest.json"
    );
    run(home, &pull, 0, "Writing manifest").await;
    let again = format!("{copy} dir:image docker://{address}/team/new:1; {import}");
    run(home, &again, 0, "1 copied, 100 unchanged\n").await;
    let damage = format!(
        "{copy} dir:image docker://{address}/team/bad:1; echo x | tee images/docker/*/v2/blobs/*/*/{}/data; {import} --only bad",
        &digest(&image.blobs[1])[7..]
    );
    run(home, &damage, 1, "left out: container team/bad:1").await;
}
