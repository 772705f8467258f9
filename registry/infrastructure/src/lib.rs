//! Package types for infrastructure: Helm charts, Terraform modules and providers, and Vagrant boxes.

mod helm;
mod terraform;
mod vagrant;

use registry_protocol::Format;

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[&helm::Helm, &terraform::Terraform, &vagrant::Vagrant];
