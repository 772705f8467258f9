//! Tests of image scans, on images that are built in code.

mod audits;
mod bundles;
mod clients;
mod copies;
mod firewall;
mod gate;
mod harness;
mod media_types;
mod poms;
mod ratings;
mod scans;
mod signatures;
mod system_packages;
mod upstream;
