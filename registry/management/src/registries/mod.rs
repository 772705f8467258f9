//! The REST routes and pages of remote and virtual registries.

/// The REST routes and pages of remote and virtual registries.
#[derive(Debug)]
pub struct RegistriesModule;
