//! Deliveries: storing, sending and logging them.

mod chat;
mod log;
mod pending;
mod request;
mod send;

pub(crate) use log::{Cause, Delivery, DeliveryId, Exchange, State, derive_ids};
pub(crate) use pending::Pending;
pub(crate) use send::{Deliver, deliver};
