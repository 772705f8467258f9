//! Quotas: the check of pushes, REST routes, and the pages that show usage and set limits.

pub(crate) mod api;
pub(crate) mod page;
pub(crate) mod push;

use domain::quotas::Limit;

/// Parses a limit as people write it, with the units of the configuration file.
fn parse_limit(text: &str) -> Result<Limit, &'static str> {
    match text.trim().to_lowercase().as_str() {
        "" | "default" => Ok(Limit::Default),
        "unlimited" | "none" | "-1" => Ok(Limit::Unlimited),
        size => match parse_size::parse_size(size) {
            Ok(bytes) if i64::try_from(bytes).is_ok() => Ok(Limit::Bytes(bytes)),
            Ok(_) | Err(parse_size::Error::PosOverflow) => Err("the size is too large"),
            Err(_) => Err("expected a size such as 500 MB or 20 GiB, `unlimited` or `default`"),
        },
    }
}
