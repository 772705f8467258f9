//! Container jobs and Docker actions, on a podman service that the test starts.

use std::path::Path;
use std::time::Duration;

use ci_executors::Kind;
use ci_protocol::runner::TaskResult::Success;
use tokio::process::{Child, Command};

use super::support::{Job, has_program};

/// Starts podman with the image `localhost/busybox`, and returns its address.
async fn podman(root: &Path) -> (Child, String) {
    let script = r#"
cat > containers.conf <<END
[containers]
cgroups='no-conmon'
default_ulimits=['nofile=4096:4096','nproc=4096:4096']
[engine]
runtime='runc'
cgroup_manager='cgroupfs'
events_logger='file'
lock_type='file'
tmp_dir='$PWD/tmp'
exit_command_delay=1
[network]
network_config_dir='$PWD/networks'
END
export HOME=$PWD CONTAINERS_CONF=$PWD/containers.conf
mkdir -p .config/containers image/bin
echo '{"default": [{"type": "insecureAcceptAnything"}]}' > .config/containers/policy.json
cp "$(command -v busybox)" image/bin
for name in $(busybox --list); do [ -e "image/bin/$name" ] || ln -s busybox "image/bin/$name"; done
podman="podman --root $PWD/root --runroot $PWD/run --storage-driver vfs"
tar -cC image bin | $podman import --quiet --change 'ENV PATH=/bin' - localhost/busybox > /dev/null
exec $podman system service --time 0 "unix://$PWD/socket""#;
    let mut command = Command::new("sh");
    command.args(["-ec", script]).current_dir(root);
    let mut service = command.kill_on_drop(true).spawn().unwrap();
    while tokio::net::UnixStream::connect(root.join("socket"))
        .await
        .is_err()
    {
        assert!(service.try_wait().unwrap().is_none(), "podman has ended");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    (service, format!("unix://{}/socket", root.display()))
}

#[tokio::test]
#[ignore = "long: starts podman and builds an image"]
async fn containers_run_jobs_services_and_actions() {
    if !has_program("podman") || !has_program("busybox") {
        return;
    }
    let root = tempfile::tempdir().unwrap();
    let (_service, host) = podman(root.path()).await;
    let job = r#"container: {image: localhost/busybox, env: {OS: '${{ matrix.os }}'}}
services: {web: {image: localhost/busybox, command: httpd -f}}
steps:
- run: echo "job $OS ${BASH-sh} ${HOME##*/} ${{ job.services.web.id != '' }}"; echo /added >> $GITHUB_PATH; echo shared > file
- {id: built, uses: alice/docker@v1, with: {who: bob}, env: {B: step}}
- uses: docker://localhost/busybox
  with: {entrypoint: sh, args: '-c "echo $0 $(cat file) $PATH" ${{ steps.built.outputs.out }}'}
- {uses: alice/node@v1, continue-on-error: true}"#;
    let action = "name: Docker\ninputs: {who: {}}
runs: {using: docker, image: Dockerfile, args: ['a ${{ inputs.who }}'], env: {A: own, B: own}, post-entrypoint: /post}";
    let files = [
        ("action.yml", action),
        (
            "Dockerfile",
            "FROM localhost/busybox\nCOPY main post /\nENTRYPOINT [\"/main\"]",
        ),
        (
            "main",
            "#!/bin/sh\necho \"main $1, $INPUT_WHO $A $B\"; echo out=1 >> $GITHUB_OUTPUT; echo s=2 >> $GITHUB_STATE",
        ),
        ("post", "#!/bin/sh\necho post $STATE_s"),
    ];
    let node = [(
        "action.yml",
        "name: Node\nruns: {using: node24, main: main.js}",
    )];
    let job = Job::new("", job)
        .action("alice/docker@v1", &files)
        .action("alice/node@v1", &node);
    let (executor, docker_host) = (Kind::Host, Some(host));
    let lines = [
        "job linux sh home true",
        "main a bob, bob own step",
        "1 shared /bin",
        "##[error]This action needs Node.js…",
        "post 2",
    ];
    let run = Job {
        executor,
        docker_host,
        ..job
    }
    .run()
    .await;
    run.expect(Success, &lines);
    assert_eq!(run.lines().last(), Some(&"post 2"), "the clean-up failed");
}
