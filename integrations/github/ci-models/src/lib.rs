//! GitHub's models of workflows, runs, jobs and deployments, which its REST routes and the payloads of CI
//! events share. They are apart from `github-models` because they depend on the CI engine.

mod check;
mod commit;
mod deployment;
mod job;
mod pull;
mod run;
mod users;
mod workflow;

pub use check::{APP_ID, AnnotationModel, CheckModels, RunModel, SuiteModel};
pub use commit::SimpleCommit;
pub use deployment::{Deployment, DeploymentStatus};
pub use job::WorkflowJob;
pub use pull::MinimalPull;
pub use run::WorkflowRun;
pub use users::Users;
pub use workflow::Workflow;
