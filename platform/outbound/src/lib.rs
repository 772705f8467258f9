//! Outbound calls: mail over SMTP.
//!
//! A [`Mailer`] makes one delivery attempt. Callers send from a job, which supplies the retries.

mod config;
mod mailer;

pub use config::{Encryption, MailConfig, MailConfigError, Password};
pub use mailer::{Mail, Mailer, SendError};
