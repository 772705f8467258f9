//! Containers, against a podman service and a registry that the test starts.

use std::os::unix::fs::{MetadataExt, symlink};
use std::path::Path;
use std::sync::{Arc, Mutex};

use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::IntoResponse;
use bollard::Docker;
use bollard::query_parameters::{
    InspectImageOptions, ListContainersOptions, ListImagesOptions, ListVolumesOptions,
    RemoveImageOptions,
};
use ci_executors::{Container, Error, Image, Kind, Mount, Settings};
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::support::{Fallible, Job, capture, daemon, eventually, pairs, program, serve, spec};

#[tokio::test]
async fn a_build_context_cannot_be_a_part_of_the_jobs_directory_that_is_not_shared() {
    let root = tempfile::tempdir().unwrap();
    let answer = || async { r#"{"ApiVersion": "1.41", "Id": "1", "Warning": ""}"# };
    let engine = serve(axum::Router::new().fallback(answer)).await;
    let settings = Settings {
        docker_host: Some(format!("tcp://{engine}")),
        ..Settings::default()
    };
    let mut spec = spec(root.path(), "a");
    let home = spec.directory.join("home");
    std::fs::create_dir(&home).unwrap();
    symlink("..", home.join("action")).unwrap();
    spec.mounts = vec![Mount::new(&home, "/home/runner")];
    let job = Job::start(&Kind::Host, &settings, spec).await.unwrap();
    let image = Image::Dockerfile(home.join("action/Dockerfile"));
    let command = job.command("", &[]);
    let run = |output, stop| job.executor.run_container(image, command, output, stop);
    let error = capture(run).await.0.unwrap_err();
    assert!(error.0.contains("outside the job's directory"), "{error}");
}

#[tokio::test]
async fn options_are_checked_before_the_engine_is_used() {
    let root = tempfile::tempdir().unwrap();
    for (options, error) in [
        ("--privileged", "--privileged is refused"),
        ("--cpus 1 --network=host", "--network is refused"),
        ("--device /dev/null", "--device is refused"),
        ("--cap-add SYS_ADMIN", "--cap-add is refused"),
        ("--volumes-from other", "--volumes-from is refused"),
        ("-v /etc:/host:ro", "cannot mount paths of the host"),
        ("--volume=../other:/data", "cannot mount paths of the host"),
        ("-p 0.0.0.0:80:80", "is not [HOST_PORT:]PORT"),
        ("-e HOME", "is not NAME=VALUE"),
        ("--memory -1", "is not a size"),
        ("--cpus NaN", "is not a number"),
        ("--health-interval 5", "is not a duration"),
        ("--health-cmd 'true", "is not closed"),
        ("--restart always", "--restart is not supported"),
        ("--user", "without a value"),
        (
            "-m 1.5GiB --init --health-timeout=1m30s -v a:/a -v /b -p 53/udp",
            "no Docker engine",
        ),
    ] {
        let mut job = spec(root.path(), "1");
        job.container = Some(container("node", options));
        let message = Job::start(&Kind::Host, &Settings::default(), job)
            .await
            .unwrap_err()
            .0;
        assert!(message.contains(error), "{options}: {message}");
    }
}

/// Serves an engine that has one image under any name, and whose registry serves it only to a password, except as
/// `public`. The id `sha256:old` has no tags. Creating a container and building end with an error that repeats the request.
async fn engine_with_one_image() -> Settings {
    let tags = Arc::new(Mutex::new(Vec::<String>::new()));
    let respond = move |uri: Uri, headers: HeaderMap| {
        let (path, query) = (uri.path(), uri.query().unwrap_or_default());
        let mut tags = tags.lock().expect("the tags");
        let has_password = headers
            .get("x-registry-auth")
            .is_some_and(|it| it.len() > 8);
        let (status, body) = if path.ends_with("/version") {
            let podman = json!({"Name": "Podman Engine", "Version": "5"});
            (200, json!({"ApiVersion": "1.41", "Components": [podman]}))
        } else if path.ends_with("/networks/create") {
            (200, json!({"Id": "1", "Warning": ""}))
        } else if path.ends_with("/images/json") {
            let summary = json!({
                "Id": "sha256:abc", "RepoTags": *tags, "ParentId": "", "RepoDigests": [], "Labels": {},
                "Created": 0, "Size": 0, "SharedSize": 0, "Containers": 0,
            });
            (200, json!([summary]))
        } else if path.contains("/distribution/") && path.contains("public") {
            (200, json!({"Descriptor": {}, "Platforms": []}))
        } else if path.ends_with("old/json") {
            (200, json!({"Id": "sha256:old", "RepoTags": []}))
        } else if path.contains("/images/") && path.ends_with("/json") {
            (200, json!({"Id": "sha256:abc", "RepoTags": *tags}))
        } else if path.ends_with("/images/create") && has_password {
            (200, json!({}))
        } else if path.ends_with("/tag") {
            let tag = query.replace("repo=", "").replace("&tag=", ":");
            assert!(!tag.ends_with(":abc"), "a tag by id would never move");
            tags.push(tag.replace("%2F", "/"));
            (201, json!({}))
        } else {
            (500, json!({"message": uri.to_string()}))
        };
        let status = StatusCode::from_u16(status).expect("a status");
        std::future::ready((status, body.to_string()))
    };
    let address = serve(axum::Router::new().fallback(respond)).await;
    Settings {
        docker_host: Some(format!("tcp://{address}")),
        ..Settings::default()
    }
}

#[tokio::test]
async fn an_image_that_was_pulled_with_credentials_is_checked_for_each_other_job() {
    let (root, settings) = (tempfile::tempdir().unwrap(), engine_with_one_image().await);
    let start = async |kind: Kind, image: &str, password: Option<&str>| {
        let mut job = spec(root.path(), "a");
        job.container = Some(Container {
            credentials: password.map(|it| ("alice".into(), it.into())),
            ..container(image, "")
        });
        Job::start(&kind, &settings, job).await.unwrap_err().0
    };
    let build = async || {
        let job = Job::start(&Kind::Host, &settings, spec(root.path(), "b"));
        let job = job.await.unwrap();
        let image = Image::Dockerfile(job.directory.join("Dockerfile"));
        let command = job.command("", &[]);
        let run = |output, stop| job.executor.run_container(image, command, output, stop);
        capture(run).await.0.unwrap_err().0
    };
    let (name, used) = ("example.org/acme/app", "/containers/create");
    let error = start(Kind::Host, "example.org/acme/public", Some("secret")).await;
    assert!(error.contains(used), "{error}");
    for name in [name, "sha256:old"] {
        let error = start(Kind::Host, name, None).await;
        assert!(error.contains(used), "{error}");
    }
    let error = build().await;
    assert!(
        error.contains("/build") && !error.contains("pull=true"),
        "{error}"
    );

    let error = start(Kind::Host, name, Some("secret")).await;
    assert!(error.contains(used), "{error}");
    for name in [name, "sha256:abc", "sha256:old"] {
        let error = start(Kind::Host, name, None).await;
        assert!(error.contains("cannot pull"), "{error}");
    }
    let error = build().await;
    assert!(error.contains("pull=true"), "{error}");
    let error = start(Kind::Docker(name.into()), name, None).await;
    assert!(error.contains(used), "{error}");
}

fn container(image: &str, options: &str) -> Container {
    Container {
        image: image.into(),
        options: options.into(),
        ..Container::default()
    }
}

/// Serves an image of busybox to alice, and returns the registry's address.
async fn registry(root: &Path, busybox: &Path) -> Fallible<String> {
    let bin = root.join("image/bin");
    std::fs::create_dir_all(&bin)?;
    std::fs::copy(busybox, bin.join("busybox"))?;
    for name in "sh cat echo env grep head id mkdir httpd wget seq sleep tail tr yes".split(' ') {
        symlink("busybox", bin.join(name))?;
    }
    let mut layer = tar::Builder::new(Vec::new());
    layer.follow_symlinks(false);
    layer.append_dir_all("bin", bin)?;
    let layer = layer.into_inner()?;
    let digest = |bytes: &[u8]| format!("sha256:{}", hex::encode(Sha256::digest(bytes)));
    let config = json!({
        "os": "linux", "architecture": std::env::consts::ARCH.replace("x86_64", "amd64").replace("aarch64", "arm64"),
        "config": {"Env": ["PATH=/bin", "FROM_IMAGE=1"], "Cmd": ["echo", "default"]},
        "history": [{"created": "2020-01-01T00:00:00Z", "created_by": "test"}],
        "rootfs": {"type": "layers", "diff_ids": [digest(&layer)]},
    });
    let config = config.to_string().into_bytes();
    let describe = |kind: &str, bytes: &[u8]| json!({"mediaType": format!("application/vnd.oci.image.{kind}"), "digest": digest(bytes), "size": bytes.len()});
    let layers = [describe("layer.v1.tar", &layer)];
    let manifest = json!({"schemaVersion": 2, "config": describe("config.v1+json", &config), "layers": layers});
    let files = [
        (digest(&layer), layer),
        (digest(&config), config),
        (
            "busybox/manifests/latest".into(),
            manifest.to_string().into(),
        ),
    ];
    let respond = move |uri: Uri, headers: HeaderMap| {
        let file = files.iter().find(|it| uri.path().ends_with(&it.0));
        let is_alice = headers
            .get("authorization")
            .is_some_and(|it| it == "Basic YWxpY2U6c2VjcmV0");
        std::future::ready(match file.filter(|_| is_alice) {
            Some(file) => (
                [("content-type", "application/vnd.oci.image.manifest.v1+json")],
                file.1.clone(),
            )
                .into_response(),
            None => (
                StatusCode::UNAUTHORIZED,
                [("www-authenticate", "Basic realm=\"test\"")],
            )
                .into_response(),
        })
    };
    add_tls(root, serve(axum::Router::new().fallback(respond)).await).await
}

/// Returns an address that forwards TLS to `plain`, and writes its certificate to `ca.pem`.
async fn add_tls(root: &Path, plain: std::net::SocketAddr) -> Fallible<String> {
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    std::fs::write(root.join("ca.pem"), identity.cert.pem())?;
    let (chain, key) = (
        vec![identity.cert.der().clone()],
        identity.signing_key.serialize_der(),
    );
    let config = rustls::ServerConfig::builder_with_provider(tls_provider::get())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth();
    let tls =
        tokio_rustls::TlsAcceptor::from(Arc::new(config.with_single_cert(chain, key.try_into()?)?));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let client = tls.accept(client);
            tokio::spawn(async move {
                let mut server = tokio::net::TcpStream::connect(plain).await?;
                tokio::io::copy_bidirectional(&mut client.await?, &mut server).await
            });
        }
    });
    Ok(address)
}

struct Podman {
    _service: tokio::process::Child,
    root: tempfile::TempDir,
    settings: Settings,
    api: Docker,
    image: String,
}

impl Podman {
    async fn start(busybox: &Path) -> Fallible<Self> {
        let root = tempfile::tempdir()?;
        let (path, registry) = (root.path().display(), registry(root.path(), busybox).await?);
        let config = root.path().join(".config/containers");
        std::fs::create_dir_all(&config)?;
        let containers = format!(
            "[containers]\ncgroups='no-conmon'\ndefault_ulimits=['nofile=4096:4096','nproc=4096:4096']\n\
             [engine]\nruntime='runc'\ncgroup_manager='cgroupfs'\nevents_logger='file'\nlock_type='file'\n\
             tmp_dir='{path}/tmp'\nexit_command_delay=1\n[network]\nnetwork_config_dir='{path}/networks'"
        );
        std::fs::write(config.join("containers.conf"), containers)?;
        std::fs::write(
            config.join("policy.json"),
            r#"{"default":[{"type":"insecureAcceptAnything"}]}"#,
        )?;
        let env = [
            ("HOME", root.path().into()),
            ("CONTAINERS_CONF", config.join("containers.conf")),
            ("SSL_CERT_FILE", root.path().join("ca.pem")),
        ];
        let host = format!("unix://{path}/socket");
        let line = format!(
            "podman --root {path}/root --runroot {path}/run --storage-driver vfs system service --time 0 {host}"
        );
        let service = daemon(root.path(), &line, &env);
        let socket = root.path().join("socket");
        eventually("podman listens", async || {
            std::os::unix::net::UnixStream::connect(&socket).is_ok()
        })
        .await;
        Ok(Self {
            _service: service,
            api: Docker::connect_with_unix(&host, 600, bollard::API_DEFAULT_VERSION)
                .expect("a client"),
            settings: Settings {
                docker_host: Some(host),
                cpus: Some(1.0),
                memory: Some(256 << 20),
                inherited_env: pairs(&[("FROM_HOST", "1")]),
                ..Settings::default()
            },
            image: format!("{registry}/busybox"),
            root,
        })
    }

    /// Starts a job with the services `web` and so on.
    async fn job(
        &self,
        kind: &Kind,
        name: &str,
        own: Option<Container>,
        services: &[Container],
    ) -> Result<Job, Error> {
        let mut job = spec(self.root.path(), name);
        job.container = own;
        job.services = Vec::from_iter(
            ["web".into(), "cache".into()]
                .into_iter()
                .zip(services.to_vec()),
        );
        Job::start(kind, &self.settings, job).await
    }

    /// Returns a service that serves the file `name` of the volume `data` after a while.
    fn web(&self) -> Container {
        let health = r#"--health-cmd "wget -qO- 127.0.0.1/name" --health-interval 200ms --health-retries=3000"#;
        Container {
            env: pairs(&[("NAME", "web")]),
            ports: vec!["80".into()],
            volumes: vec!["data:/data".into()],
            entrypoint: Some("sh".into()),
            command: Some("-c 'sleep 1; echo $NAME >>/data/name; httpd -f -h /data'".into()),
            ..container(&self.image, health)
        }
    }

    /// Counts containers, networks, volumes and images.
    async fn counts(&self) -> [usize; 4] {
        let all = ListContainersOptions {
            all: true,
            ..Default::default()
        };
        let volumes = self.api.list_volumes(None::<ListVolumesOptions>).await;
        [
            self.api
                .list_containers(Some(all))
                .await
                .expect("containers")
                .len(),
            self.api.list_networks(None).await.expect("networks").len(),
            volumes.expect("volumes").volumes.unwrap_or_default().len(),
            self.api
                .list_images(None::<ListImagesOptions>)
                .await
                .expect("images")
                .len(),
        ]
    }
}

#[tokio::test]
#[ignore = "long: starts podman and a dozen containers"]
async fn podman_runs_jobs_services_and_actions() {
    let (Some(_), Some(busybox)) = (program("podman"), program("busybox")) else {
        return;
    };
    if !rustix::process::geteuid().is_root() {
        return println!("SKIPPED: this test runs podman as root");
    }
    let podman = Arc::new(Podman::start(&busybox).await.unwrap());
    let shared = podman.clone();
    let checks = tokio::spawn(async move {
        let podman = &*shared;
        Box::pin(failures_leave_nothing(podman)).await;
        Box::pin(job_container(podman)).await;
        Box::pin(services_and_actions_of_other_executors(podman)).await;
    });
    let outcome = checks.await;
    ci_executors::remove_leftovers(&podman.settings, "")
        .await
        .unwrap();
    outcome.unwrap();
}

async fn failures_leave_nothing(podman: &Podman) {
    let kind = Kind::Docker(podman.image.clone());
    let error = podman
        .job(&kind, "1", None, &[])
        .await
        .expect_err("no credentials");
    assert!(error.0.contains("cannot pull"), "{error}");
    let sick = Container {
        credentials: Some(("alice".into(), "secret".into())),
        options: "--health-cmd 'exit 1' --health-interval 1ms --health-retries 2".into(),
        ..podman.web()
    };
    let error = podman
        .job(&kind, "1", None, &[sick])
        .await
        .expect_err("no health");
    assert_eq!(
        error.0,
        "the service web is not healthy: its health check failed 2 times"
    );
    let own = Some(container(&podman.image, ""));
    let refused = podman.job(&Kind::Host, "1", own, &[]).await;
    let error = refused.expect_err("a private image");
    assert!(error.0.contains("cannot pull"), "{error}");
    // A job's own pull holds for its container actions.
    let own = Container {
        credentials: Some(("alice".into(), "secret".into())),
        ..container(&podman.image, "")
    };
    let job = podman.job(&Kind::Host, "1", Some(own), &[]).await;
    let job = job.expect("a job with credentials");
    let (image, command) = (Image::Named(podman.image.clone()), job.command("", &[]));
    let run = |output, stop| job.executor.run_container(image, command, output, stop);
    assert_eq!(capture(run).await.0.expect("an action"), 0);
    job.stop().await;
    // The operator shares it with the following jobs.
    let details = podman
        .api
        .inspect_image(&podman.image, None::<InspectImageOptions>);
    let tags = details.await.expect("an image").repo_tags.expect("tags");
    let tag = tags.iter().find(|it| it.contains("devflow-private"));
    let removal = podman
        .api
        .remove_image(tag.expect("a tag"), None::<RemoveImageOptions>, None);
    removal.await.expect("a removal");
    assert_eq!(podman.counts().await, [0, 1, 0, 1]);
}

async fn job_container(podman: &Podman) {
    let options = r#"--cpus 0.5 --memory 1t -e "A=b \"c\"" --hostname=box --shm-size 1m --tmpfs /scratch:size=1m -v data:/shared:ro"#;
    let (own, services) = (Some(container(&podman.image, options)), [podman.web()]);
    let job = podman
        .job(&Kind::Host, "a", own, &services)
        .await
        .expect("a job");
    let kind = Kind::Docker(podman.image.clone());
    let other = podman
        .job(&kind, "b", None, &services)
        .await
        .expect("a job");
    job.check_steps().await;
    job.check_interruption().await;
    let script = "echo $FROM_IMAGE$FROM_HOST $A $HOSTNAME; wget -qO- web/name; cat /shared/name
        grep -cE ' /(scratch|dev/shm) .*size=1024k| /shared [^ ]* ro' /proc/mounts; echo ../*";
    assert_eq!(
        job.sh(script).await,
        (0, r#"1 b "c" box|web|web|3|../a"#.into())
    );
    assert_eq!(other.sh("wget -qO- web/name").await, (0, "web".into()));
    let context = job.executor.job_context();
    for (id, cpus) in [
        (&context["container"]["id"], 5),
        (&context["services"]["web"]["id"], 10),
    ] {
        let details = podman
            .api
            .inspect_container(id.as_str().expect("an id"), None)
            .await;
        let host = details.expect("a container").host_config.expect("limits");
        assert_eq!(
            (host.memory, host.nano_cpus),
            (Some(256 << 20), Some(cpus * 100_000_000))
        );
    }

    // The runner is root here, so another user stands for the root of an unprivileged runner.
    let script = "mkdir -p made/deep; busybox chown -R 1234 .; busybox chmod 700 made made/deep";
    assert_eq!(job.sh(script).await.0, 0);
    let network = context["container"]["network"].as_str().expect("a network");
    ci_executors::remove_leftovers(&podman.settings, network)
        .await
        .expect("a clean-up");
    for path in ["", "made", "made/deep"] {
        let metadata = job.directory.join(path).metadata().expect("a directory");
        assert!(
            metadata.uid() == 0 || metadata.mode() & 0o777 == 0o777,
            "{path}"
        );
    }
    assert_eq!(podman.counts().await, [2, 2, 1, 1]);
    other.stop().await;
    assert_eq!(podman.counts().await, [0, 1, 0, 1]);
}

async fn services_and_actions_of_other_executors(podman: &Podman) {
    let kind = program("bwrap").map_or(Kind::Host, |_| Kind::Sandbox);
    let job = podman
        .job(&kind, "c", None, &[podman.web()])
        .await
        .expect("a job");
    let context = job.executor.job_context();
    let port = context["services"]["web"]["ports"]["80"]
        .as_str()
        .expect("a port");
    let script = format!(
        r#"busybox wget -qO- 127.0.0.1:{port}/name; mkdir action broken; ln -s / outside; cd action
        mkdir lib; echo 'cat /built; echo "$1"; exit 5' >lib/main; ln -s lib/main main
        printf 'FROM {0}\nCOPY . /\nRUN echo built >/built\nENTRYPOINT ["sh", "/main"]' >Dockerfile
        printf 'FROM {0}\nRUN exit 1' >../broken/Dockerfile"#,
        podman.image
    );
    assert_eq!(job.sh(&script).await, (0, "web".into()));
    let named = || Image::Named(podman.image.clone());
    let built = |name: &str| Image::Dockerfile(job.directory.join(name).join("Dockerfile"));
    let interrupted = "trap 'exit 3' INT; echo interrupt; while :; do sleep 1; done";
    for (image, program, args, code, end) in [
        (named(), "", &[][..], Some(0), "default"),
        (
            named(),
            "sh",
            &["-c", "wget -qO- web/name; echo a*$FROM_HOST"],
            Some(0),
            "web|action",
        ),
        (named(), "sh", &["-c", interrupted], Some(3), "interrupt"),
        (built("action"), "", &["a b"], Some(5), "built|a b"),
        (built("broken"), "", &[], None, "RUN exit 1"),
        (
            built("outside"),
            "",
            &[],
            None,
            "outside the job's directory",
        ),
    ] {
        let command = job.command(program, args);
        let run = |output, stop| job.executor.run_container(image, command, output, stop);
        match capture(run).await {
            (Ok(got), lines) => assert!(
                Some(got) == code && lines.join("|").ends_with(end),
                "{got} {lines:?}"
            ),
            (Err(error), _) => assert!(code.is_none() && error.0.contains(end), "{error}"),
        }
    }
    job.stop().await;
    assert_eq!(podman.counts().await, [0, 1, 0, 1]);
}
