//! Connections: HTTPS, HTTP/2, and clients that would keep others out.

mod balancer;
mod crowd;
mod frames;
mod streams;
mod tls;
