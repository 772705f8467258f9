//! The conventions of GitHub's APIs, tested on a few routes of the test's own.

mod conventions;
mod parsing;
