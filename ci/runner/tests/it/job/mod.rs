//! Tests of `job::run` with hand-made tasks.

mod actions;
mod commands;
mod limits;
mod steps;
mod support;
