//! Runs built-in actions for a job, in a directory of its own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use async_trait::async_trait;
use ci_builtins::{Error, Finished, Invocation, Program, Step};
use ci_testkit::context;

use crate::ci_artifacts::support::Job;

/// The results of a step.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// Empty if it succeeded.
    pub(crate) error: String,
    pub(crate) warnings: String,
    pub(crate) log: String,
    pub(crate) outputs: BTreeMap<String, String>,
    state: BTreeMap<String, String>,
}

impl Outcome {
    /// Returns the outputs of a step that had no error and no warning.
    #[track_caller]
    pub(crate) fn clean(self) -> BTreeMap<String, String> {
        assert!(
            self.error.is_empty() && self.warnings.is_empty(),
            "{self:#?}"
        );
        self.outputs
    }
}

#[derive(Default)]
struct Recorder(Mutex<Outcome>);

#[async_trait]
impl Step for Recorder {
    fn log(&self, line: &str) {
        self.0.lock().unwrap().log.push_str(line);
    }

    fn warn(&self, message: &str) {
        self.0.lock().unwrap().warnings.push_str(message);
    }

    fn mask(&self, _: &str) {}

    fn set_output(&self, name: &str, value: &str) {
        self.0
            .lock()
            .unwrap()
            .outputs
            .insert(name.into(), value.into());
    }

    fn save_state(&self, name: &str, value: &str) {
        self.0
            .lock()
            .unwrap()
            .state
            .insert(name.into(), value.into());
    }

    async fn run(&self, program: Program) -> Result<Finished, Error> {
        Err(Error(format!("this job has no {}", program.args[0])))
    }
}

pub(crate) struct Runner<'a> {
    pub(crate) job: Job<'a>,
    pub(crate) directory: PathBuf,
    pub(crate) workspace: PathBuf,
    pub(crate) home: PathBuf,
    pub(crate) is_on_host: bool,
    pub(crate) has_succeeded: bool,
    /// The version of the actions.
    pub(crate) version: &'static str,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(job: Job<'a>) -> Self {
        let id = job.task.id;
        let directory = job
            .h
            .forge
            .scratch
            .path()
            .canonicalize()
            .unwrap()
            .join(format!("job-{id}"));
        let (workspace, home) = (
            directory.join(format!("work-{id}")),
            directory.join(format!("home-{id}")),
        );
        std::fs::create_dir_all(&workspace).unwrap();
        Self {
            job,
            directory,
            workspace,
            home,
            is_on_host: false,
            has_succeeded: true,
            version: "v8",
        }
    }

    /// Runs the main step of an action such as `cache/save`. `inputs` is `name=value;name=value`.
    pub(crate) async fn run(&self, action: &str, inputs: &str) -> Outcome {
        self.invoke(action, inputs, None).await
    }

    /// Runs the main step, or the post step that follows `main`.
    pub(crate) async fn invoke(
        &self,
        action: &str,
        inputs: &str,
        main: Option<&Outcome>,
    ) -> Outcome {
        tls_provider::install();
        let (step, server_url) = (
            Recorder::default(),
            format!("http://{}", self.job.h.forge.address),
        );
        let env = [
            ("GITHUB_SERVER_URL", server_url.clone()),
            ("GITHUB_REPOSITORY", "alice/app".to_owned()),
            ("GITHUB_RUN_ID", self.job.run.id.to_string()),
            ("GITHUB_ACTION_REF", self.version.to_owned()),
            (
                "RUNNER_TEMP",
                self.directory.join("temp").display().to_string(),
            ),
        ];
        let inputs = inputs.split(';').filter_map(|pair| pair.split_once('='));
        let call = Invocation {
            inputs: inputs
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            env: env.map(|(name, value)| (name.to_owned(), value)).into(),
            state: main.map(|it| it.state.clone()).unwrap_or_default(),
            server_url,
            token: context(&self.job.task, "token").to_owned(),
            runtime_token: self.job.token().to_owned(),
            job_directory: self.directory.clone(),
            files: ci_builtins::confined::Dir::new(&self.directory).unwrap(),
            temp: self.directory.join("temp"),
            workspace: self.workspace.clone(),
            home: self.home.clone(),
            is_on_host: self.is_on_host,
            has_succeeded: self.has_succeeded,
            http: reqwest::Client::builder()
                .no_proxy()
                .tls_certs_only([])
                .build()
                .unwrap(),
            step: &step,
        };
        let action = ci_builtins::find(&format!("actions/{action}")).unwrap();
        assert_eq!(action.unsupported_input(&call.inputs), None);
        let result = if main.is_some() {
            action.post(&call).await
        } else {
            action.run(&call).await
        };
        let error = result.err().map(|it| it.0).unwrap_or_default();
        Outcome {
            error,
            ..std::mem::take(&mut step.0.lock().unwrap())
        }
    }
}

/// Creates the files with these space-separated paths. Each holds its own path.
pub(crate) fn create(directory: &Path, paths: &str) {
    for path in paths.split(' ') {
        std::fs::create_dir_all(directory.join(path).parent().unwrap()).unwrap();
        std::fs::write(directory.join(path), path).unwrap();
    }
}

/// Returns the sorted paths of all but the directories below a directory.
pub(crate) fn files(directory: &Path) -> String {
    let entries = walkdir::WalkDir::new(directory)
        .sort_by_file_name()
        .into_iter()
        .flatten();
    let paths = entries.filter(|it| !it.file_type().is_dir());
    Vec::from_iter(paths.map(|it| {
        it.path()
            .strip_prefix(directory)
            .unwrap()
            .display()
            .to_string()
    }))
    .join(" ")
}
