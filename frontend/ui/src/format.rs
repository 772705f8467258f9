//! Formatting of values for people.

pub use domain::quotas::format_size as byte_size;

/// Formats a number with thousands separators, such as `12,345`.
pub fn number(value: u64) -> String {
    match value {
        0..1000 => value.to_string(),
        _ => format!("{},{:03}", number(value / 1000), value % 1000),
    }
}

/// Abbreviates a number for a counter, such as `12.3k`.
pub fn short_number(value: u64) -> String {
    let (tenths, suffix) = match value {
        0..1000 => return value.to_string(),
        1000..1_000_000 => (value / 100, "k"),
        _ => (value / 100_000, "M"),
    };
    match tenths % 10 {
        0 => format!("{}{suffix}", tenths / 10),
        rest => format!("{}.{rest}{suffix}", tenths / 10),
    }
}

/// Formats a count with its noun, such as `1 branch` or `2 branches`.
pub fn plural(count: u64, one: &str, many: &str) -> String {
    format!("{} {}", number(count), if count == 1 { one } else { many })
}

/// Percent-encodes the value of a query parameter.
pub fn encode_query(value: &str) -> String {
    form_urlencoded::byte_serialize(value.as_bytes()).collect()
}

/// Prefixes an apostrophe to text that a spreadsheet would evaluate.
pub fn escape_formula(text: String) -> String {
    const STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    match text.trim_start().starts_with(STARTS) || text.starts_with(['\t', '\r', '\n']) {
        true => format!("'{text}"),
        false => text,
    }
}

/// Returns whether a message begins with a name, such as that of a file or a branch, which must not be capitalised.
pub(crate) fn starts_with_name(message: &str) -> bool {
    let mut words = message.split(' ');
    let first = words
        .next()
        .unwrap_or_default()
        .trim_end_matches([',', ':']);
    let is_subject = words
        .next()
        .is_some_and(|it| ["is", "has", "was", "does", "exists"].contains(&it));
    !first.chars().all(char::is_alphabetic)
        || (is_subject && !["it", "nobody", "nothing", "that", "there", "this"].contains(&first))
}

#[cfg(test)]
mod tests {
    use super::{byte_size, plural, short_number};

    #[test]
    fn numbers_are_grouped_and_abbreviated() {
        assert_eq!(plural(1, "tag", "tags"), "1 tag");
        assert_eq!(plural(1_002_030, "tag", "tags"), "1,002,030 tags");
        let short = [999, 1000, 12_345, 2_500_000].map(short_number);
        assert_eq!(short, ["999", "1k", "12.3k", "2.5M"]);
    }

    #[test]
    fn sizes_are_readable() {
        let sizes = [0, 1023, 1024, 1536, 1 << 20, 5 << 30, u64::MAX / 10].map(byte_size);
        assert_eq!(
            sizes[..6],
            ["0 B", "1023 B", "1.0 KiB", "1.5 KiB", "1.0 MiB", "5.0 GiB"]
        );
    }
}
