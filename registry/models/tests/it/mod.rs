//! The types through their HTTP interfaces and with their real clients.

mod onnx;
mod pytorch;
mod routes;
mod support;
mod tensorflow;

use registry_models::ALL;
