//! Telling credentials from placeholders, examples and ordinary code.

use std::ops::Range;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use regex::Regex;
use scan_core::{Severity, TextFile, is_test_path, is_vendored_path};

use crate::assignment;
use crate::rules::Kind;

/// Parts of values that people make up, in lower case.
const PLACEHOLDERS: &str = "example sample dummy fake placeholder changeme change_me change-me redacted \
    your xxxxx ***** ... 123456 abcdef 000000 qwerty deadbeef";

/// Parts of credentials that providers publish: Azure's emulator, Stripe's manual and jwt.io.
const PUBLISHED: &str = "Eby8vdM02xNO 4eC39HqLyjWD eyJzdWIiOiIxMjM0NTY3ODkw";

/// Parts of made-up passwords and of templates, in lower case.
const NOT_PASSWORDS: &str = "pass secret test ${ $( {{ #{ %( %s <";

/// Starts of variables, paths, hashes, encrypted values and keys that are public or only for tests.
const NOT_VALUES: &str =
    "$ % { [ @ ! ~ ./ 0x sha1 sha2 sha3 sha5 md5 pbkdf2 enc[ enc( arn: pk_ sk_test_ phc_";

/// Parts of the names of local hosts and of examples.
const LOCAL_HOSTS: &str = "example your localhost 127.0.0.1 0.0.0.0 docker.internal";

/// The furthest that the host of a connection string is from its password.
const CONNECTION_BYTES: usize = 300;

/// The host in a connection string.
static HOST: LazyLock<Regex> = LazyLock::new(|| {
    let start = r"jdbc:[\w:]+(?://|@)|\b(?:server|data source|host)=(?:tcp:)?";
    Regex::new(&format!(r"(?i-u)(?:{start})([\w.(${{-]+)")).expect("the expression is valid")
});

/// Endings of documentation and of templates for configuration.
const SAMPLES: &str = ".md .mdx .rst .adoc .example .sample";

pub(crate) fn contains_any(text: &str, parts: &str) -> bool {
    parts.split(' ').any(|part| text.contains(part))
}

pub(crate) fn has_ending(file: &TextFile, endings: &str) -> bool {
    let path = file.path.to_ascii_lowercase();
    endings.split(' ').any(|ending| path.ends_with(ending))
}

/// Returns the Shannon entropy in bits per byte.
fn entropy(value: &str) -> f64 {
    let mut counts = [0_u32; 256];
    value
        .bytes()
        .for_each(|byte| counts[usize::from(byte)] += 1);
    let used = counts.iter().filter(|count| **count > 0);
    let shares = used.map(|count| f64::from(*count) / value.len() as f64);
    shares.map(|share| -share * share.log2()).sum()
}

/// Returns whether digits, small letters and capitals alternate more often than they do in words.
pub(crate) fn is_random(value: &str) -> bool {
    let is_switch = |pair: &&[u8]| match **pair {
        [b'0'..=b'9', next] => next.is_ascii_alphabetic(),
        [b'a'..=b'z', next] => next.is_ascii_digit() || next.is_ascii_uppercase(),
        [b'A'..=b'Z', next] => next.is_ascii_digit(),
        _ => false,
    };
    let switches = value.as_bytes().windows(2).filter(is_switch).count();
    switches * 9 >= value.len() * 2
        && value.bytes().any(|byte| byte.is_ascii_digit())
        && entropy(value) >= 3.0
}

/// Returns whether a host name could be that of a real server elsewhere.
fn is_remote(host: &str) -> bool {
    let host = host.to_ascii_lowercase();
    host.contains('.') && !contains_any(&host, LOCAL_HOSTS)
}

fn is_made_up(value: &str) -> bool {
    contains_any(&value.to_ascii_lowercase(), PLACEHOLDERS) || contains_any(value, PUBLISHED)
}

/// Returns whether a value is neither a placeholder nor a reference to the real password.
pub(crate) fn is_password(value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    !is_made_up(value)
        && !contains_any(&lower, NOT_PASSWORDS)
        && !NOT_VALUES.split(' ').any(|start| lower.starts_with(start))
}

/// Decodes Base64.
pub(crate) fn decode(value: &str) -> Option<String> {
    let bytes = BASE64_STANDARD_NO_PAD.decode(value.trim_end_matches('='));
    Some(String::from_utf8_lossy(&bytes.ok()?).into_owned())
}

/// Returns whether a value is words in capitals that start like a temporary AWS key. About 1 in 200
/// random keys also has no digit and this many vowels.
fn is_words(value: &str) -> bool {
    value.strip_prefix("ASIA").is_some_and(|rest| {
        rest.bytes().all(|it| it.is_ascii_uppercase())
            && rest.matches(['A', 'E', 'I', 'O', 'U']).count() >= 5
    })
}

/// Returns the host of the connection string around an offset, unless it is local or an example.
fn connection_host(text: &str, offset: usize) -> Option<String> {
    let start = text.floor_char_boundary(offset.saturating_sub(CONNECTION_BYTES));
    let end = text.floor_char_boundary(offset + CONNECTION_BYTES);
    let before = text[start..offset].rsplit(['\n', '"']).next()?;
    let after = text[offset..end].split(['\n', '"']).next()?;
    let host = HOST.captures(before).or_else(|| HOST.captures(after))?[1].to_ascii_lowercase();
    // A comma before it separates the arguments of a call.
    let is_other =
        host.starts_with(['.', '(']) || before.ends_with(", ") || contains_any(&host, LOCAL_HOSTS);
    (!is_other).then_some(host)
}

/// Returns the severity of a match, or `None` if its value is not a secret.
pub(crate) fn rate(
    kind: Kind,
    file: &TextFile,
    whole: &Range<usize>,
    range: &Range<usize>,
) -> Option<Severity> {
    let text = file.text();
    let value = &text[range.clone()];
    let has_digit = |text: &str| text.contains(|it: char| it.is_ascii_digit());
    let host = || connection_host(text, whole.start);
    let is_for_server = || is_password(value) && is_remote(&text[range.end..whole.end]);
    let is_secret = match kind {
        Kind::Token | Kind::Unsure => {
            // A signed URL names its key, which is useless without the secret key.
            !text[..whole.start].ends_with("Credential=")
                && !text[whole.end..].starts_with(|next: char| next.is_ascii_alphanumeric())
                && !is_made_up(value)
                && !is_words(value)
                && entropy(value) >= 3.0
                && value
                    .bytes()
                    .skip(4)
                    .any(|byte| !matches!(byte, b'a'..=b'z' | b'_' | b'-'))
        }
        Kind::PrivateKey => !value.contains("...") && entropy(value) >= 4.0,
        Kind::DatabaseUrl => is_for_server() && has_digit(value),
        Kind::WebUrl => is_for_server() && is_random(value),
        Kind::ConnectionString => {
            has_digit(value)
                && is_password(value)
                && !value.contains(['(', '['])
                && host().is_some()
        }
        Kind::Kubernetes => true,
        Kind::Login => decode(value).is_some_and(|login| {
            let password = login.trim_end().split_once(':').unwrap_or_default().1;
            login.is_ascii() && password.len() >= 8 && has_digit(password) && is_password(password)
        }),
        Kind::Random => is_random(value) && is_password(value),
        Kind::Generic => assignment::is_secret(file, whole.start, range),
    };
    let is_test = || is_test_path(&file.path) || is_vendored_path(&file.path);
    is_secret.then(|| match kind {
        Kind::Token if is_test() => Severity::High,
        _ if is_test() => Severity::Low,
        Kind::Token | Kind::PrivateKey => Severity::Critical,
        _ if has_ending(file, SAMPLES) => Severity::Low,
        Kind::DatabaseUrl => Severity::Critical,
        Kind::ConnectionString if host().is_some_and(|it| is_remote(&it)) => Severity::Critical,
        Kind::Kubernetes => Severity::High,
        _ => Severity::Medium,
    })
}
