//! A forge with actions and registries, and a job that runs built-in actions on the host.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use async_trait::async_trait;
use ci_actions::ActionsModule;
use ci_builtins::{Error, Finished, Invocation, Program, Step};
use ci_engine::{NewRun, Policy, Scope};
use ci_testkit::{Harness, context};
use domain::Repository;
use frontend_code::CodeModule;
use frontend_core::Module;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::git::git;
use platform_testkit::{Request, Response};
use registry_core::{Registry, RegistryModule};
use registry_lifecycle::{LifecycleModule, SiteData};
use registry_protocol::{PackageServer, ProtocolModule};
use registry_upstream::{UpstreamModule, Upstreams};

pub(crate) async fn start(upstream: &str) -> Harness {
    let modules = |engine: &ci_engine::Engine| -> Vec<Box<dyn Module>> {
        let outbound = OutboundConfig {
            allow: "127.0.0.1/32".parse().unwrap(),
            ..OutboundConfig::default()
        };
        let http = HttpClient::new(&outbound).unwrap();
        let registry = Registry::new(&engine.state, Default::default());
        let upstreams = Upstreams::new(&registry, http.clone());
        let types = [
            registry_infrastructure::ALL,
            registry_languages::ALL,
            registry_systems::ALL,
        ];
        let packages = PackageServer::new(&upstreams, types.concat().leak());
        let site_data = SiteData {
            actions: Some(ci_actions::portable_actions(engine, http.clone())),
            advisories: None,
        };
        vec![
            Box::new(CodeModule),
            Box::new(frontend_orgs::OrgsModule::new(&engine.state)),
            Box::new(ActionsModule::new(engine, http.clone())),
            Box::new(RegistryModule::new(&registry)),
            Box::new(UpstreamModule::new(&upstreams)),
            Box::new(ProtocolModule::new(&packages)),
            Box::new(LifecycleModule::with_site_data(&packages, http, site_data)),
        ]
    };
    Box::pin(Harness::start(
        |config| config.actions_upstream = upstream.to_owned(),
        modules,
    ))
    .await
}

/// Returns a workflow with the job `build`, which has these further keys.
pub(crate) fn workflow(keys: &str) -> String {
    format!("on: push\njobs:\n  build: {{runs-on: linux, steps: [run: make], {keys}}}\n")
}

/// Sets an annotated tag on the last commit that was pushed to a repository.
pub(crate) async fn tag(h: &Harness, repository: &str, name: &str) {
    let (clone, url) = (
        h.forge.path(repository),
        h.forge
            .url(repository.split('/').next().unwrap(), repository),
    );
    git(&clone, &["tag", "-fam", "Release", name]).await;
    git(&clone, &["push", "-qf", &url, &format!("refs/tags/{name}")]).await;
}

#[track_caller]
pub(crate) fn assert_fails(result: Result<(), String>, cause: &str) {
    assert_contains(&result.expect_err(cause), cause);
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in:\n{text}");
}

#[expect(clippy::print_stdout, reason = "the test runner reads this line")]
pub(crate) fn is_installed(program: &str) -> bool {
    let is_installed = std::process::Command::new(program)
        .arg("--version")
        .output()
        .is_ok();
    if !is_installed {
        println!("SKIPPED: {program} is not installed");
    }
    is_installed
}

pub(crate) async fn count_rows(h: &Harness, table: &str) -> u64 {
    let query = sql!(format!("SELECT count(*) FROM {table}"));
    h.engine.db.fetch_one(query).await.unwrap()
}

/// Lets the owner's other repositories use a repository's actions.
pub(crate) async fn share(h: &Harness, repository: &Repository) {
    let policy = Policy {
        is_shared: Some(true),
        ..Policy::default()
    };
    let save = policy.save(Scope::Repository(repository.key));
    h.engine.db.execute(save).await.unwrap();
}

/// A job in progress.
pub(crate) struct Job {
    pub(crate) token: String,
    pub(crate) runtime_token: String,
    pub(crate) workspace: PathBuf,
    env: BTreeMap<String, String>,
    /// Everything that was logged, and the arguments of all programs.
    pub(crate) log: Mutex<String>,
    pub(crate) outputs: Mutex<BTreeMap<String, String>>,
    state: Mutex<BTreeMap<String, String>>,
    address: std::net::SocketAddr,
    directory: tempfile::TempDir,
}

impl Job {
    pub(crate) async fn start(h: &Harness, keys: &str) -> Self {
        Box::pin(Self::of(h, h.new_run(&workflow(keys)))).await
    }

    pub(crate) async fn of(h: &Harness, new: NewRun) -> Self {
        let task = Box::pin(h.take(&h.start_run(new).await, "build")).await;
        let directory = tempfile::tempdir().unwrap();
        let workspace = directory.path().join("work");
        std::fs::create_dir(&workspace).unwrap();
        let names = ["repository", "ref", "sha", "event_name"];
        let mut env = BTreeMap::from(names.map(|name| {
            (
                format!("GITHUB_{}", name.to_uppercase()),
                context(&task, name).to_owned(),
            )
        }));
        // The toolchain's own programs need no home, unlike the proxies of rustup.
        let toolchain = Path::new(env!("CARGO")).parent().unwrap().display();
        env.insert(
            "PATH".into(),
            format!(
                "{toolchain}:{}",
                std::env::var_os("PATH").unwrap().display()
            ),
        );
        env.insert("HOME".into(), directory.path().display().to_string());
        Self {
            token: context(&task, "token").to_owned(),
            runtime_token: context(&task, "gitea_runtime_token").to_owned(),
            workspace,
            env,
            log: Mutex::default(),
            outputs: Mutex::default(),
            state: Mutex::default(),
            address: h.forge.address,
            directory,
        }
    }

    /// Sends a request with the runtime token.
    pub(crate) async fn get(&self, path: &str) -> Response {
        Request::get(path)
            .header("Authorization", &format!("Bearer {}", self.runtime_token))
            .send(self.address)
            .await
    }

    /// Requests the archive of `OWNER/NAME@REF`.
    pub(crate) async fn download(&self, uses: &str) -> Response {
        self.get(&format!(
            "/api/actions/archives/{}",
            uses.replacen('@', "?ref=", 1)
        ))
        .await
    }

    /// Describes a step whose inputs are written as `name=value, name=value`.
    pub(crate) fn call(&self, inputs: &str) -> Invocation<'_> {
        let inputs = inputs.split(", ").filter_map(|it| it.split_once('='));
        Invocation {
            inputs: inputs.map(|it| (it.0.into(), it.1.into())).collect(),
            env: self.env.clone(),
            state: self.state.lock().unwrap().clone(),
            server_url: format!("http://{}", self.address),
            token: self.token.clone(),
            runtime_token: self.runtime_token.clone(),
            job_directory: self.directory.path().to_owned(),
            files: ci_builtins::confined::Dir::new(self.directory.path()).unwrap(),
            temp: self.directory.path().join("temp"),
            workspace: self.workspace.clone(),
            home: self.directory.path().to_owned(),
            is_on_host: false,
            has_succeeded: true,
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            step: self,
        }
    }

    /// Runs a built-in action. Its error is followed by its log.
    async fn uses(&self, action: &str, inputs: &str) -> Result<(), String> {
        self.log.lock().unwrap().clear();
        let result = ci_builtins::find(action)
            .unwrap()
            .run(&self.call(inputs))
            .await;
        let log = self.log.lock().unwrap();
        assert!(
            !log.contains(&self.token) && !log.contains("AUTHORIZATION"),
            "{log}"
        );
        result.map_err(|error| format!("{error}\n{log}"))
    }

    pub(crate) async fn checkout(&self, inputs: &str) -> Result<(), String> {
        self.uses("actions/checkout", inputs).await
    }

    pub(crate) async fn publish(&self, inputs: &str) -> Result<(), String> {
        self.uses("devflow/registry-publish", inputs).await
    }

    /// Runs a script in the workspace, and returns its output.
    pub(crate) async fn shell(&self, script: &str) -> String {
        let args = ["sh", "-ec", script].map(str::to_owned).into();
        let program = Program {
            args,
            env: Vec::new(),
            directory: self.workspace.clone(),
            capture: true,
        };
        let finished = self.run(program).await.unwrap();
        assert_eq!(finished.code, 0, "{script}: {:#?}", finished.lines);
        finished.lines.join("\n")
    }

    pub(crate) fn set(&mut self, variable: &str, value: impl ToString) {
        self.env.insert(variable.to_owned(), value.to_string());
    }

    pub(crate) fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        std::fs::create_dir_all(self.workspace.join(path).parent().unwrap()).unwrap();
        std::fs::write(self.workspace.join(path), content).unwrap();
    }
}

#[async_trait]
impl Step for Job {
    fn log(&self, line: &str) {
        self.log.lock().unwrap().extend([line, "\n"]);
    }

    fn warn(&self, message: &str) {
        self.log(message);
    }

    /// Masks nothing, so that the tests see a token that reaches the log.
    fn mask(&self, _: &str) {}

    fn set_output(&self, name: &str, value: &str) {
        self.outputs
            .lock()
            .unwrap()
            .insert(name.into(), value.into());
    }

    fn save_state(&self, name: &str, value: &str) {
        self.state.lock().unwrap().insert(name.into(), value.into());
    }

    async fn run(&self, program: Program) -> Result<Finished, Error> {
        self.log(&program.args.join(" "));
        let mut command = tokio::process::Command::new(&program.args[0]);
        command
            .args(&program.args[1..])
            .current_dir(program.directory)
            .env_clear()
            .envs(&self.env)
            .envs(program.env);
        let output = command
            .output()
            .await
            .map_err(|error| Error(error.to_string()))?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if !program.capture {
            self.log(&text);
        }
        Ok(Finished {
            code: output.status.code().unwrap(),
            lines: text.lines().map(str::to_owned).collect(),
        })
    }
}
