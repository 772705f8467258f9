//! Review of a change by a language model behind an OpenAI-compatible endpoint.
//!
//! The change is untrusted, and so is everything that the model says about it. The model gets no secrets, and
//! its tools only read. Its output can become nothing but text, findings, and verdicts on its own findings.

mod client;
mod config;
mod context;
mod excerpts;
mod finding;
mod model;
mod open;
mod prompt;
mod questions;
mod request;
mod response;
mod review;
mod schema;
mod session;
mod suggestion;
mod tokens;
mod tools;

pub use config::Config;
pub use context::guideline_source;
pub use finding::{RankedFinding, impact, is_elsewhere, is_on_removed_line, merge_into};
pub use model::Model;
pub use open::{OpenFinding, Verdict, is_similar};
pub use questions::{Answer, Question, Subject};
pub use request::{Comment, Options, Outcome, Request};
pub use tokens::Usage;
pub use tools::{Tool, ToolCall, Tools};
