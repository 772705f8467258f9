//! The queue, cron and the relay on in-memory storage with a simulated clock.

#![allow(clippy::unwrap_used, reason = "test support code")]

mod changes;
mod costs;
mod cron;
mod events;
mod queue;
mod regions;
mod relay;
mod tenants;
mod workers;
mod world;
