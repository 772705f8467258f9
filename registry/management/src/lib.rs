//! Managing packages and registries: the REST API below `/api/v1/registry`, and their pages.

mod registries;

pub use registries::RegistriesModule;
