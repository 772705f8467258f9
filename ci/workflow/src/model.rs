//! A validated workflow. A field of type [`Node`] is null where the file lacks the key.

use crate::filter::Filter;
use crate::{Condition, Node, Permissions, Position};

/// A workflow file.
#[derive(Clone, Debug, Default)]
pub struct Workflow {
    /// `name`; may be empty.
    pub name: String,
    /// `run-name`.
    pub run_name: Node,
    /// `on`, with one entry per event.
    pub triggers: Vec<Trigger>,
    /// `permissions`.
    pub permissions: Option<Permissions>,
    /// `env`.
    pub env: Node,
    /// `defaults`.
    pub defaults: Node,
    /// `concurrency`: a string, or a mapping with `group`.
    pub concurrency: Node,
    /// `jobs`, in the file's order. Their `needs` exist and form no cycle.
    pub jobs: Vec<Job>,
}

impl Workflow {
    /// Returns the trigger of an event, such as `push`.
    pub fn trigger(&self, event: &str) -> Option<&Trigger> {
        self.triggers.iter().find(|trigger| trigger.event == event)
    }

    /// Returns a job by its id.
    pub fn job(&self, id: &str) -> Option<&Job> {
        self.jobs.iter().find(|job| job.id == id)
    }
}

/// One event of `on` with its settings.
#[derive(Clone, Debug, Default)]
pub struct Trigger {
    /// The event's name.
    pub event: String,
    /// `types`; empty for the event's default.
    pub types: Vec<String>,
    /// `branches` or `branches-ignore`.
    pub branches: Option<Filter>,
    /// `tags` or `tags-ignore`.
    pub tags: Option<Filter>,
    /// `paths` or `paths-ignore`.
    pub paths: Option<Filter>,
    /// `workflows` of `workflow_run`.
    pub workflows: Vec<String>,
    /// The entries of `schedule`.
    pub schedules: Vec<Cron>,
    /// `inputs` of `workflow_dispatch` and `workflow_call`.
    pub inputs: Vec<Input>,
    /// `secrets` of `workflow_call`: each name, and whether it is required.
    pub secrets: Vec<(String, bool)>,
    /// `outputs` of `workflow_call`: each name with its `value`.
    pub outputs: Vec<(String, Node)>,
}

/// A valid entry of `schedule`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cron {
    /// The five fields as written.
    pub expression: String,
    /// The name of a time zone; UTC if absent.
    pub timezone: Option<String>,
}

/// An input of a workflow.
#[derive(Clone, Debug, Default)]
pub struct Input {
    /// Its name.
    pub name: String,
    /// `description`; may be empty.
    pub description: String,
    /// `type`.
    pub kind: InputType,
    /// `required`.
    pub is_required: bool,
    /// `default`.
    pub default: Node,
    /// `options` of a choice.
    pub options: Vec<String>,
}

/// The type of an [`Input`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InputType {
    /// Any text.
    #[default]
    String,
    /// True or false.
    Boolean,
    /// A number.
    Number,
    /// One of the options.
    Choice,
    /// The name of an environment.
    Environment,
}

/// A job of a workflow.
#[derive(Clone, Debug)]
pub struct Job {
    /// Its key in `jobs`.
    pub id: String,
    /// The position of that key.
    pub position: Position,
    /// `name`.
    pub name: Node,
    /// `needs`, spelled as the ids of those jobs are.
    pub needs: Vec<String>,
    /// `if`.
    pub condition: Condition,
    /// `strategy`.
    pub strategy: Node,
    /// `permissions`.
    pub permissions: Option<Permissions>,
    /// `concurrency`.
    pub concurrency: Node,
    /// Its steps, or the workflow that it calls.
    pub body: JobBody,
    /// The mapping as a runner receives it: without `needs`, so that it is valid on its own.
    pub source: Node,
}

/// The two kinds of job.
#[derive(Clone, Debug)]
pub enum JobBody {
    /// It runs steps on a runner.
    Steps(Box<StepsJob>),
    /// It calls a reusable workflow.
    Call(Box<Call>),
}

/// The keys of a job that runs steps.
#[derive(Clone, Debug, Default)]
pub struct StepsJob {
    /// `runs-on`: a string, a sequence, or a mapping with `group` and `labels`.
    pub runs_on: Node,
    /// `timeout-minutes`.
    pub timeout_minutes: Node,
    /// `continue-on-error`.
    pub continue_on_error: Node,
    /// `environment`: a string, or a mapping with `name` and `url`.
    pub environment: Node,
    /// `container`.
    pub container: Node,
    /// `services`.
    pub services: Node,
    /// `env`.
    pub env: Node,
    /// `defaults`.
    pub defaults: Node,
    /// `outputs`.
    pub outputs: Node,
    /// `steps`.
    pub steps: Vec<Step>,
}

/// The keys of a job that calls a workflow.
#[derive(Clone, Debug)]
pub struct Call {
    /// `uses`, which is never [`Uses::Docker`].
    pub uses: Uses,
    /// The position of `uses`.
    pub position: Position,
    /// `with`.
    pub with: Node,
    /// `secrets`.
    pub secrets: Secrets,
}

/// The secrets that a called workflow gets.
#[derive(Clone, Debug)]
pub enum Secrets {
    /// All of the caller's.
    Inherit,
    /// Those of a mapping, which may be null.
    Listed(Node),
}

/// The target of `uses`. It displays as it is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Uses {
    /// A path in the same repository, without the leading `./`. It has no `..` component.
    Local(String),
    /// `OWNER/NAME[/PATH]@REF`.
    Repository {
        /// The server of a full URL, as Gitea allows, such as `https://example.org`.
        server: Option<String>,
        /// The owner.
        owner: String,
        /// The repository's name.
        name: String,
        /// The path in it, without a `..` component; may be empty.
        path: String,
        /// A tag, a branch or a commit.
        reference: String,
    },
    /// An image, without the leading `docker://`.
    Docker(String),
}

/// A step of a job or of a composite action.
#[derive(Clone, Debug)]
pub struct Step {
    /// Where it starts.
    pub position: Position,
    /// `id`.
    pub id: Option<String>,
    /// `name`.
    pub name: Node,
    /// `if`.
    pub condition: Condition,
    /// `env`.
    pub env: Node,
    /// `continue-on-error`.
    pub continue_on_error: Node,
    /// `timeout-minutes`.
    pub timeout_minutes: Node,
    /// `background`: later steps start without waiting for it.
    pub is_background: bool,
    /// Its kind, with the keys of that kind.
    pub body: StepBody,
}

impl Step {
    /// Returns the name of a step without `name`, such as `Run make test`.
    pub fn default_name(&self) -> String {
        match &self.body {
            StepBody::Run { script, .. } => {
                let line = script.as_str().trim().lines().next();
                format!("Run {}", line.unwrap_or("script").trim_end())
            }
            StepBody::Action { uses, .. } => format!("Run {uses}"),
            StepBody::Wait(ids) if ids.is_empty() => "Wait for all background steps".to_owned(),
            StepBody::Wait(ids) => format!("Wait for {}", ids.join(", ")),
            StepBody::Cancel(id) => format!("Cancel {id}"),
            StepBody::Parallel(_) => "Run steps in parallel".to_owned(),
        }
    }
}

/// The kinds of step.
#[derive(Clone, Debug)]
pub enum StepBody {
    /// A script.
    Run {
        /// `run`.
        script: Node,
        /// `shell`.
        shell: Node,
        /// `working-directory`.
        working_directory: Node,
    },
    /// An action.
    Action {
        /// `uses`.
        uses: Uses,
        /// `with`.
        with: Node,
    },
    /// `wait` for these background steps, or `wait-all` if there are no ids.
    Wait(Vec<String>),
    /// `cancel` this background step.
    Cancel(String),
    /// `parallel`: steps that run at the same time.
    Parallel(Vec<Step>),
}
