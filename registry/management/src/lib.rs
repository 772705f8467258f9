//! Managing packages and registries: the REST API below `/api/v1/registry`, and their pages.

mod api;
mod limits;
mod module;
mod packages;
mod pages;
mod registries;
mod space;
mod statistics;
mod storage;
mod versions;

pub use module::ManagementModule;
pub use registries::RegistriesModule;
