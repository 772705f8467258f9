//! The rules for source code, and the texts of their findings.

use regex::Regex;
use scan_core::Severity;

/// A kind of weakness.
pub(crate) struct Rule {
    pub name: &'static str,
    pub cwe: u32,
    pub title: &'static str,
    pub remedy: &'static str,
}

/// A match of a rule.
pub(crate) struct Hit {
    pub rule: &'static Rule,
    pub severity: Severity,
    pub line: u32,
    pub description: String,
    /// The lines of the calls through which the data came, the outermost first.
    pub calls: Vec<u32>,
    /// The lines that read the request data which reaches it.
    pub sources: Vec<u32>,
    /// Text on the line, and its replacement.
    pub fix: Option<(&'static str, &'static str)>,
}

/// Compiles one of this crate's expressions.
pub(crate) fn regex(pattern: &str) -> Regex {
    // Unicode word boundaries would keep the fast matchers from running.
    let pattern = pattern
        .replace(r"\b", r"(?-u:\b)")
        .replace(r"\w", "[[:word:]]");
    Regex::new(&pattern).expect("a built-in expression is valid")
}

/// An index into [`CODE`]. Request data is critical up to `Deserialization`, and matters up to `Redirect`.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(crate) enum Class {
    Sql,
    Command,
    Code,
    Deserialization,
    Xss,
    Path,
    Ssrf,
    Redirect,
    Xxe,
    Debug,
    JwtKey,
    PasswordHash,
    Cipher,
    Ecb,
    Tls,
}

impl Class {
    /// Returns its bit in a set of classes.
    pub(crate) const fn bit(self) -> u16 {
        1 << self as u16
    }
}

/// The rules for source code.
pub(crate) static CODE: [Rule; 15] = [
    Rule {
        name: "sql-injection",
        cwe: 89,
        title: "SQL injection",
        remedy: "Write placeholders in the query and pass the values as parameters. Choose table \
                 and column names from a fixed list.",
    },
    Rule {
        name: "command-injection",
        cwe: 78,
        title: "Command injection",
        remedy: "Run a fixed program without a shell, and pass each value as its own argument.",
    },
    Rule {
        name: "code-injection",
        cwe: 94,
        title: "Code injection",
        remedy: "Keep the code or template constant and pass values to it as variables. Read data \
                 with a parser, such as one for JSON.",
    },
    Rule {
        name: "unsafe-deserialization",
        cwe: 502,
        title: "Unsafe deserialisation",
        remedy: "Use a decoder that is made for untrusted input and creates only plain data, such \
                 as one for JSON or a safe YAML loader.",
    },
    Rule {
        name: "xss",
        cwe: 79,
        title: "Cross-site scripting",
        remedy: "Escape the value for HTML, render it with a template that escapes, or send it as \
                 plain text.",
    },
    Rule {
        name: "path-traversal",
        cwe: 22,
        title: "Path traversal",
        remedy: "Keep only the file's base name, or resolve the path and check that it is inside \
                 the intended directory.",
    },
    Rule {
        name: "ssrf",
        cwe: 918,
        title: "Server-side request forgery",
        remedy: "Keep the host constant, or parse the URL and compare its host with a fixed list. \
                 Do not follow redirects to other hosts.",
    },
    Rule {
        name: "open-redirect",
        cwe: 601,
        title: "Open redirect",
        remedy: "Redirect only to paths of this site, or to hosts from a fixed list.",
    },
    Rule {
        name: "xxe",
        cwe: 611,
        title: "The XML parser resolves external entities",
        remedy: "Turn off document type declarations and external entities in the parser.",
    },
    Rule {
        name: "debug-mode",
        cwe: 489,
        title: "Debug mode is on",
        remedy: "Read the mode from the environment, and leave it off by default.",
    },
    Rule {
        name: "hardcoded-jwt-key",
        cwe: 321,
        title: "Tokens are signed with a key in the source code",
        remedy: "Replace the key, and read the new one from the environment or a secret store, \
                 without a default.",
    },
    Rule {
        name: "weak-password-hash",
        cwe: 327,
        title: "Password hashed with a fast hash function",
        remedy: "Hash passwords with Argon2id, scrypt or bcrypt.",
    },
    Rule {
        name: "weak-cipher",
        cwe: 327,
        title: "Weak cipher",
        remedy: "Use AES-GCM or ChaCha20-Poly1305.",
    },
    Rule {
        name: "ecb-mode",
        cwe: 327,
        title: "Encryption in ECB mode",
        remedy: "Use an authenticated mode, such as GCM, with a new nonce for each message.",
    },
    Rule {
        name: "tls-verification-disabled",
        cwe: 295,
        title: "TLS certificates are not verified",
        remedy: "Keep verification on. For a private authority, add its certificate to the \
                 trusted ones.",
    },
];
