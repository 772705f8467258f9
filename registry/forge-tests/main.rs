//! The tests below `registry/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../core/tests/it/mod.rs"]
mod registry_core;
#[path = "../huggingface/tests/it/mod.rs"]
mod registry_huggingface;
#[path = "../infrastructure/tests/it/mod.rs"]
mod registry_infrastructure;
#[path = "../languages/tests/it/mod.rs"]
mod registry_languages;
#[path = "../lifecycle/tests/it/mod.rs"]
mod registry_lifecycle;
#[path = "../management/tests/it/mod.rs"]
mod registry_management;
#[path = "../models/tests/it/mod.rs"]
mod registry_models;
#[path = "../oci/tests/it/mod.rs"]
mod registry_oci;
#[path = "../systems/tests/it/mod.rs"]
mod registry_systems;
#[path = "../trust/tests/it/mod.rs"]
mod registry_trust;
