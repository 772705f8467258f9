//! Deliveries: storing, sending and logging them.

mod log;
mod request;
mod send;
mod slack;

pub(crate) use log::{Cause, Delivery, DeliveryId, Exchange, State, derive_ids};
pub(crate) use send::{Deliver, deliver};
