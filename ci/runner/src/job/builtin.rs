//! The runner's side of built-in actions.

use async_trait::async_trait;
use ci_builtins::{Builtin, Finished, Invocation, Program};
use ci_executors::{Command, Kind};
use tokio::sync::RwLock;

use super::step::{Setting, Stage, StepRun};
use super::{Error, Result, Strings, lock};

/// The most output that is captured from one program.
const MAX_CAPTURED_BYTES: usize = 16 << 20;

/// The last lines of a logged program that the action gets, to tell why it failed.
const LAST_LINES: usize = 30;

struct Services<'a> {
    run: &'a StepRun<'a>,
    /// Read-locked by each running program.
    programs: RwLock<()>,
}

impl StepRun<'_> {
    /// Runs this stage of a built-in action.
    pub(super) async fn run_builtin(
        &self,
        builtin: &dyn Builtin,
        (repository, reference): (String, &str),
        inputs: Strings,
    ) -> Result<()> {
        let job = self.job;
        job.executor.reclaim_files().await;
        let services = Services {
            run: self,
            programs: RwLock::new(()),
        };
        let mut env = Strings::from_iter(job.executor.env());
        env.extend(self.variables(false));
        env.insert("GITHUB_ACTION_REPOSITORY".into(), repository);
        env.insert("GITHUB_ACTION_REF".into(), reference.into());
        let state = lock(&job.states).get(&self.scope.key).cloned();
        let call = Invocation {
            inputs,
            env,
            state: state.unwrap_or_default(),
            server_url: job.setup.server_url.clone(),
            token: job.token.clone(),
            runtime_token: job.runtime_token.clone(),
            job_directory: job.directory.path().to_owned(),
            files: job.directory.confined.clone(),
            temp: job.directory.layout.temp.clone(),
            workspace: job.workspace.clone(),
            home: job.home.clone(),
            is_on_host: job.setup.executor == Kind::Host,
            has_succeeded: self.scope.contexts.status.success,
            http: job.setup.http.clone(),
            step: &services,
        };
        let action = match self.stage {
            Stage::Post => builtin.post(&call),
            _ => builtin.run(&call),
        };
        // The action is dropped only when its programs have been stopped.
        let stopped = async {
            self.stop.cancelled().await;
            drop(services.programs.write().await);
        };
        tokio::select! {
            result = action => Ok(result?),
            () = stopped => Ok(()),
        }
    }
}

impl Services<'_> {
    fn report(&self, result: Result<()>) {
        if let Err(Error(cause)) = result {
            self.run
                .scope
                .log
                .error(&format!("Cannot keep a value of the action: {cause}"));
        }
    }
}

#[async_trait]
impl ci_builtins::Step for Services<'_> {
    fn log(&self, line: &str) {
        self.run.scope.log.line(line);
    }

    fn warn(&self, message: &str) {
        self.run.scope.log.warn(message);
    }

    fn mask(&self, secret: &str) {
        self.report(self.run.job.add_mask(secret));
    }

    fn set_output(&self, name: &str, value: &str) {
        self.report(self.run.set(Setting::Output, name, value));
    }

    fn save_state(&self, name: &str, value: &str) {
        self.report(self.run.set(Setting::State, name, value));
    }

    async fn reclaim_files(&self) {
        self.run.job.executor.reclaim_files().await;
    }

    async fn run(&self, program: Program) -> Result<Finished, ci_builtins::Error> {
        let _running = self.programs.read().await;
        let (run, log) = (self.run, &self.run.scope.log);
        let mut env = run.variables(false);
        env.extend(program.env);
        let mut args = program.args.into_iter();
        let command = Command {
            program: args.next().unwrap_or_default(),
            args: args.collect(),
            env: env.into_iter().collect(),
            directory: program.directory,
        };
        let (mut lines, mut size) = (Vec::new(), 0);
        let on_line = |line: &str| {
            if !program.capture {
                if lines.len() == LAST_LINES {
                    lines.remove(0);
                }
                lines.push(line.to_owned());
                return log.line(line);
            }
            size += line.len() + size_of::<String>();
            if size <= MAX_CAPTURED_BYTES {
                lines.push(line.to_owned());
            }
        };
        let start = |output| run.job.executor.run(command, output, run.stop.clone());
        let code = log.read(start, on_line).await;
        let code = code.map_err(|error| ci_builtins::Error(error.0))?;
        if size > MAX_CAPTURED_BYTES {
            return Err(ci_builtins::Error(format!(
                "a program printed more than {MAX_CAPTURED_BYTES} bytes"
            )));
        }
        Ok(Finished { code, lines })
    }
}
