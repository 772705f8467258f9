//! Sizes and rates with units.

/// Parses a number of bytes. `KiB`, `MiB`, … are powers of 1024; `kB`, `MB`, … powers of 1000.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    parse_size::parse_size(text.trim()).map_err(|error| match error {
        parse_size::Error::PosOverflow => format!("{text:?} is too large"),
        _ => format!("{text:?} is not a size: expected bytes or a unit, such as 20GiB or 500 MB"),
    })
}

/// Parses bytes per second: a size, optionally followed by `/s`.
pub(crate) fn parse_rate(text: &str) -> Result<u64, String> {
    parse_size(text.trim().strip_suffix("/s").unwrap_or(text))
}
