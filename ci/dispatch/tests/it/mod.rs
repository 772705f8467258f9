//! The runner protocol over HTTP, with simulated runners and with Gitea's.

mod automations;
mod fetch;
mod gitea;
mod reports;
mod restrictions;
mod rules;
mod runners;

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ci_dispatch::Dispatch;
use ci_dispatch::runners::{GroupId, GroupSettings, RunnerId, RunnerScope};
use ci_engine::Config;
use ci_logs::Logs;
use ci_protocol::runner::{
    FetchTaskRequest, FetchTaskResponse, RegisterRequest, RunnerResponse, Task, TaskResult,
    TaskState, UpdateTaskRequest, UpdateTaskResponse,
};
use ci_protocol::{SERVICE_PATH, TOKEN_HEADER, UUID_HEADER};
use ci_testkit::Harness;
use domain::RepositoryKey;
use platform_db::Batch;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::Request;
use prometheus_client::registry::Registry;
use prost::Message;

/// A forge, with the modules of its first frontend.
struct Fixture {
    h: Harness,
    dispatch: Dispatch,
    logs: Logs,
}

impl Fixture {
    async fn start(configure: impl FnOnce(&mut Config)) -> Self {
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let h = Box::pin(Harness::start(configure, move |engine| {
            let logs = Logs::new(engine, HttpClient::new(&OutboundConfig::default()).unwrap());
            let dispatch = Dispatch::new(engine, &logs);
            slot.get_or_init(|| (dispatch.clone(), logs.clone()));
            vec![Box::new(logs), Box::new(dispatch)]
        }))
        .await;
        let (dispatch, logs) = first.get().unwrap().clone();
        Self { h, dispatch, logs }
    }

    async fn token(&self, scope: RunnerScope, group: Option<GroupId>) -> String {
        self.dispatch
            .runners
            .registration_token(scope, group)
            .await
            .unwrap()
    }

    async fn group(
        &self,
        scope: RunnerScope,
        name: &str,
        repositories: Option<Vec<RepositoryKey>>,
    ) -> ci_engine::Result<GroupId> {
        let settings = GroupSettings {
            name: name.to_owned(),
            repositories,
        };
        let runners = &self.dispatch.runners;
        Ok(runners
            .create_group(scope, &settings, Batch::new())
            .await?
            .id)
    }

    async fn register(&self, token: &str, labels: &str, ephemeral: bool) -> Result<Client, String> {
        let request = RegisterRequest {
            name: "builder".to_owned(),
            token: token.to_owned(),
            labels: labels.split(',').map(str::to_owned).collect(),
            ephemeral,
            ..RegisterRequest::default()
        };
        let anonymous = Client {
            address: self.h.forge.address,
            runner: Default::default(),
        };
        let response: RunnerResponse = anonymous.call("Register", &request).await?;
        Ok(Client {
            runner: response.runner.unwrap(),
            ..anonymous
        })
    }

    /// Registers a runner of the instance.
    async fn runner(&self, labels: &str) -> Client {
        self.register(
            &self.token(RunnerScope::Instance, None).await,
            labels,
            false,
        )
        .await
        .unwrap()
    }

    fn metric(&self, name: &str) -> usize {
        metric(&self.h.forge.frontend().metrics(), name)
    }
}

/// A simulated runner.
#[derive(Clone, Debug)]
struct Client {
    address: SocketAddr,
    runner: ci_protocol::runner::Runner,
}

impl Client {
    fn id(&self) -> RunnerId {
        RunnerId(self.runner.id)
    }

    fn post(&self, path: &str) -> Request {
        Request::new("POST", path)
            .header(UUID_HEADER, &self.runner.uuid)
            .header(TOKEN_HEADER, &self.runner.token)
    }

    /// Returns the response, or the status and the code of the error.
    async fn call_within<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
        millis: u32,
    ) -> Result<R, String> {
        let post = self
            .post(&format!("{SERVICE_PATH}/{method}"))
            .header("Connect-Timeout-Ms", &millis.to_string());
        let response = post
            .body("application/proto", request.encode_to_vec())
            .send(self.address)
            .await;
        match response.status {
            200 => Ok(R::decode(&response.body[..]).unwrap()),
            status => Err(format!(
                "{status} {}",
                response.json()["code"].as_str().unwrap()
            )),
        }
    }

    async fn call<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R, String> {
        self.call_within(method, request, 60_000).await
    }

    async fn fetch_within(&self, millis: u32) -> Result<Option<Task>, String> {
        let response: FetchTaskResponse = self
            .call_within("FetchTask", &FetchTaskRequest::default(), millis)
            .await?;
        Ok(response.task)
    }

    /// Takes a task if one is queued.
    async fn poll(&self) -> Option<Task> {
        self.fetch_within(1).await.unwrap()
    }

    /// Waits for a task.
    async fn fetch(&self) -> Task {
        loop {
            if let Some(task) = self.fetch_within(60_000).await.unwrap() {
                return task;
            }
        }
    }

    /// Reports a task's result, and returns the one in the response.
    async fn update(&self, task: &Task, result: TaskResult) -> Result<TaskResult, String> {
        let state = Some(TaskState {
            id: task.id,
            result: result.into(),
            ..TaskState::default()
        });
        let response: UpdateTaskResponse = self
            .call(
                "UpdateTask",
                &UpdateTaskRequest {
                    state,
                    ..Default::default()
                },
            )
            .await?;
        Ok(response.state.unwrap().result())
    }
}

/// Returns a workflow whose job `test` runs `count` times.
fn workflow(runs_on: &str, count: usize) -> String {
    let matrix = format!(
        "strategy: {{matrix: {{n: {:?}}}}}",
        Vec::from_iter(0..count)
    );
    let matrix = if count > 1 { &matrix } else { "" };
    format!(
        "on: push\njobs:\n  test:\n    runs-on: {runs_on}\n    {matrix}\n    steps:\n      - run: make\n"
    )
}

fn metric(registry: &Registry, name: &str) -> usize {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry).unwrap();
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
        .unwrap()
}

async fn until(mut condition: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(1200), waiting)
        .await
        .unwrap();
}
