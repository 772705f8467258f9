//! The rules on licences, and the SPDX ids of licences that packages name in words.

use std::sync::LazyLock;

use regex::RegexSet;
use scan_core::excerpt;
use scan_dependencies::{is_license_permitted, normalize_license};

use super::policy::FirewallPolicy;

/// The most licences of a version that are read.
const MAX_LICENSES: usize = 20;

/// The most characters of a licence in a message.
const SHOWN_CHARS: usize = 60;

/// The words that do not tell licences apart.
const FILLER: &str = "the license licence licenses version v software gnu only or later \
                      http https www org opensource txt html php";

/// Expressions by the other words of a name or an address. A name that fits several licences needs
/// all of them to be permitted.
const NAMES: [(&str, &str); 20] = [
    ("Apache-2.0", "(apache|asl|asf|al)( 2( 0)?)?"),
    ("MIT", "mit( mit)?|expat|bouncy castle"),
    ("ISC", "isc( iscl)?"),
    ("BSD-2-Clause", "bsd 2( clause)?|(2 clause|simplified) bsd"),
    (
        "BSD-3-Clause",
        "bsd (3( clause)?|new)|(3 clause|new|revised|modified) bsd|(edl|eclipse distribution) 1 0",
    ),
    ("BSD-2-Clause AND BSD-3-Clause", "bsd"),
    ("EPL-1.0", "(epl|eclipse public) 1 0"),
    ("EPL-2.0", "(epl|eclipse public) 2 0( epl 2 0)?"),
    ("MPL-1.1", "(mpl|mozilla public) 1 1( mpl 1 1)?"),
    ("MPL-2.0", "(mpl|mozilla public) 2 0( mpl 2 0)?"),
    ("PSF-2.0", "psf|python foundation"),
    ("CC0-1.0", "cc 0( 1 0( universal.*)?)?"),
    ("Unlicense", "unlicense( unlicense)?"),
    ("AGPL-3.0-only", "(agplv?|affero)( .*)?"),
    (
        "LGPL-2.1-only",
        "(lgplv?|lesser general public)( lgpl)? 2( .*)?",
    ),
    (
        "LGPL-3.0-only",
        "(lgplv?|lesser general public)( lgpl)? 3( .*)?",
    ),
    (
        "LGPL-2.1-only AND LGPL-3.0-only",
        "lgpl|(library )?lesser general public( lgpl)?",
    ),
    ("GPL-2.0-only", "(gplv?|general public)( gpl)? 2( .*)?"),
    ("GPL-3.0-only", "(gplv?|general public)( gpl)? 3( .*)?"),
    ("GPL-2.0-only AND GPL-3.0-only", "gpl|general public( gpl)?"),
];

static PATTERNS: LazyLock<RegexSet> = LazyLock::new(|| {
    RegexSet::new(NAMES.map(|it| format!("^({})$", it.1))).expect("the patterns are valid")
});

/// Returns the SPDX expression for an expression, a name or an address.
fn identify(text: &str) -> Option<String> {
    let expression = normalize_license(text);
    // Normalising guesses at a name such as `GPL`, so its result comes last unless it is the text.
    if expression.as_deref() == Some(text) || text.contains(" OR ") || text.contains(" AND ") {
        return expression;
    }
    let lower = text.to_ascii_lowercase();
    let class = |it: &u8| (it.is_ascii_digit(), it.is_ascii_alphabetic());
    let runs = lower.as_bytes().chunk_by(|a, b| class(a) == class(b));
    let runs = runs.filter(|it| it[0].is_ascii_alphanumeric());
    let mut words = Vec::from_iter(runs.filter_map(|it| str::from_utf8(it).ok()));
    words.retain(|word| !FILLER.split(' ').any(|it| it == *word));
    let position = PATTERNS.matches(&words.join(" ")).into_iter().next();
    match expression {
        Some(compound) if compound.contains(' ') => Some(compound),
        single => position.map(|at| NAMES[at].0.to_owned()).or(single),
    }
}

/// The way in which a version breaks the rules on licences.
pub(super) enum LicenseFault {
    Forbidden(String),
    /// It names none, or only this one, which is not recognised.
    Unknown(Option<String>),
}

impl FirewallPolicy {
    /// Returns the reason why a package's licences break the rules.
    pub(super) fn license_reason(&self, stated: &[String]) -> Option<String> {
        self.license_fault(stated).map(|fault| match fault {
            LicenseFault::Forbidden(it) => format!("its licence {it} is not allowed"),
            LicenseFault::Unknown(Some(it)) => format!("its licence '{it}' is not recognised"),
            LicenseFault::Unknown(None) => "its licence is unknown".to_owned(),
        })
    }

    /// Checks the licences among which a version offers a choice.
    pub(super) fn license_fault(&self, stated: &[String]) -> Option<LicenseFault> {
        let known = Vec::from_iter(
            stated
                .iter()
                .take(MAX_LICENSES)
                .filter_map(|it| identify(it)),
        );
        let is_permitted =
            |it: &String| is_license_permitted(it, &self.allowed_licenses, &self.denied_licenses);
        match known.first() {
            _ if known.iter().any(is_permitted) => None,
            Some(license) => Some(LicenseFault::Forbidden(excerpt(license, SHOWN_CHARS))),
            None if self.allow_unknown_license => None,
            None => Some(LicenseFault::Unknown(
                stated.first().map(|it| excerpt(it, SHOWN_CHARS)),
            )),
        }
    }
}
