//! Outbound calls: mail over SMTP.
