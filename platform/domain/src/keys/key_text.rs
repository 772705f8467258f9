//! Splits a pasted public key into its parts: an OpenSSH line, possibly with options or wrapped,
//! or an RFC 4716 block.

use super::PublicKeyError;

const BEGIN: &str = "---- BEGIN SSH2 PUBLIC KEY ----";
const END: &str = "---- END SSH2 PUBLIC KEY ----";

/// Every key starts with the length of its kind's name, which gives these base64 digits.
const KEY_START: &str = "AAAA";

/// Options of sshd(8) that control only features that this server never offers.
const IRRELEVANT_OPTIONS: [&str; 15] = [
    "agent-forwarding",
    "environment",
    "no-agent-forwarding",
    "no-port-forwarding",
    "no-pty",
    "no-user-rc",
    "no-x11-forwarding",
    "permitlisten",
    "permitopen",
    "port-forwarding",
    "pty",
    "restrict",
    "tunnel",
    "user-rc",
    "x11-forwarding",
];

/// The parts of a pasted key.
pub(super) struct KeyText {
    /// The kind, if the text names it outside the key.
    pub(super) kind: Option<String>,
    /// The pieces of the key in base64, followed by the words of the comment.
    pub(super) words: Vec<String>,
}

impl KeyText {
    pub(super) fn parse(text: &str) -> Result<Self, PublicKeyError> {
        if text.contains("PRIVATE KEY") || text.contains("PuTTY-User-Key-File") {
            return Err(PublicKeyError::Private);
        }
        if text.contains("BEGIN PUBLIC KEY") || text.contains("BEGIN RSA PUBLIC KEY") {
            return Err(PublicKeyError::Pem);
        }
        let text = text.replace('\u{feff}', "");
        let lines = text.split(['\r', '\n']).map(str::trim);
        let lines: Vec<&str> = lines
            .filter(|line| !line.is_empty() && !line.starts_with('#'))
            .collect();
        match lines.as_slice() {
            [BEGIN, body @ .., END] => Self::parse_rfc4716(body),
            _ => Self::parse_line(&lines.join(" ")),
        }
    }

    fn parse_rfc4716(body: &[&str]) -> Result<Self, PublicKeyError> {
        if body.contains(&BEGIN) {
            return Err(PublicKeyError::Several);
        }
        let body = body.join("\n").replace("\\\n", "");
        let (mut encoded, mut comment) = (String::new(), "");
        for line in body.lines() {
            match line.split_once(':') {
                Some((tag, value)) if tag.eq_ignore_ascii_case("comment") => {
                    comment = value.trim().trim_matches('"');
                }
                // Other headers are to be ignored (section 3.3).
                Some(_) => {}
                None => encoded.push_str(line),
            }
        }
        Ok(Self {
            kind: None,
            words: vec![encoded, comment.to_owned()],
        })
    }

    fn parse_line(line: &str) -> Result<Self, PublicKeyError> {
        let mut rest = line;
        let mut options = Vec::new();
        let kind = loop {
            let word;
            (word, rest) = split_word(rest);
            if rest.is_empty() {
                return Err(PublicKeyError::Malformed);
            }
            if rest.starts_with(KEY_START) {
                break word;
            }
            options.push(word.split('=').next().unwrap_or_default());
        };
        let is_irrelevant = |name: &str| IRRELEVANT_OPTIONS.contains(&&*name.to_ascii_lowercase());
        if let Some(name) = options.into_iter().find(|name| !is_irrelevant(name)) {
            let name = name.chars().take(64).collect();
            return Err(PublicKeyError::Option { name });
        }
        Ok(Self {
            kind: Some(kind.to_owned()),
            words: rest.split_whitespace().map(str::to_owned).collect(),
        })
    }
}

/// Splits off the text up to the first comma or white space outside double quotes.
fn split_word(text: &str) -> (&str, &str) {
    let is_separator = |c: char| c == ',' || c.is_whitespace();
    let (mut is_quoted, mut is_escaped) = (false, false);
    let end = text.find(|c: char| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\';
        !is_quoted && is_separator(c)
    });
    let (word, rest) = text.split_at(end.unwrap_or(text.len()));
    (word, rest.trim_start_matches(is_separator))
}
