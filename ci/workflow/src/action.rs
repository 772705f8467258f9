//! The `action.yml` of an action.

use crate::{Condition, Node, Step};

/// The metadata of an action.
#[derive(Clone, Debug)]
pub struct Action {
    /// `name`.
    pub name: String,
    /// `description`; may be empty.
    pub description: String,
    /// `inputs`.
    pub inputs: Vec<ActionInput>,
    /// `outputs`.
    pub outputs: Vec<ActionOutput>,
    /// `runs`.
    pub runs: Runs,
}

/// An input of an action.
#[derive(Clone, Debug, Default)]
pub struct ActionInput {
    /// Its name.
    pub name: String,
    /// `description`; may be empty.
    pub description: String,
    /// `required`.
    pub is_required: bool,
    /// `default`.
    pub default: Node,
    /// `deprecationMessage`.
    pub deprecation: Option<String>,
}

/// An output of an action.
#[derive(Clone, Debug, Default)]
pub struct ActionOutput {
    /// Its name.
    pub name: String,
    /// `description`; may be empty.
    pub description: String,
    /// `value`, in a composite action.
    pub value: Node,
}

/// A script or entry point that runs before or after the job's steps.
#[derive(Clone, Debug)]
pub struct Hook {
    /// The script's path, or the container's entry point.
    pub program: String,
    /// `pre-if` or `post-if`, by default `always()`.
    pub condition: Condition,
}

/// The implementation of an action.
#[derive(Clone, Debug)]
pub enum Runs {
    /// JavaScript.
    Node {
        /// The major version of `using`, such as 20.
        version: u32,
        /// `main`.
        main: String,
        /// `pre`.
        pre: Option<Hook>,
        /// `post`.
        post: Option<Hook>,
    },
    /// Steps.
    Composite(Vec<Step>),
    /// A container.
    Docker {
        /// `image`: `docker://IMAGE`, or the path of a Dockerfile.
        image: String,
        /// `entrypoint`.
        entrypoint: Option<String>,
        /// `args`.
        args: Node,
        /// `env`.
        env: Node,
        /// `pre-entrypoint`.
        pre: Option<Hook>,
        /// `post-entrypoint`.
        post: Option<Hook>,
    },
}
