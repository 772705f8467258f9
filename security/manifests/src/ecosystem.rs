//! The names and version orders of OSV's ecosystems.

use std::cmp::Ordering;

use platform_versions::{debian, maven, nuget, rpm, rubygems};

/// An order of versions.
pub(crate) type Order = fn(&str, &str) -> Ordering;

/// Returns the order of a supported ecosystem.
pub(crate) fn order(ecosystem: &str) -> Option<Order> {
    Some(match ecosystem.split(':').next()? {
        "npm" | "crates.io" | "Go" => semantic,
        "PyPI" => python,
        "Maven" => maven::compare,
        "RubyGems" => rubygems::compare,
        "NuGet" => nuget::compare,
        "Packagist" => |a, b| composer(a).cmp(&composer(b)),
        "Debian" | "Ubuntu" => debian::compare,
        "Alpine" | "Wolfi" | "Chainguard" => |a, b| apk(a).cmp(&apk(b)),
        "Red Hat" | "Rocky Linux" | "AlmaLinux" | "SUSE" | "openSUSE" => rpm::compare,
        _ => return None,
    })
}

/// Returns whether an ecosystem is a supported Linux distribution.
pub(crate) fn is_distribution(ecosystem: &str) -> bool {
    let languages = [
        "npm",
        "crates.io",
        "Go",
        "PyPI",
        "Maven",
        "RubyGems",
        "NuGet",
        "Packagist",
    ];
    order(ecosystem).is_some() && !languages.iter().any(|it| ecosystem.starts_with(it))
}

/// Orders two versions of a package, unless its ecosystem is not supported.
pub fn compare_versions(ecosystem: &str, a: &str, b: &str) -> Option<Ordering> {
    order(ecosystem).map(|order| order(a, b))
}

/// Returns one name for all repositories of a language, or of a distribution's release.
pub(crate) fn normalize(ecosystem: &str) -> String {
    match Vec::from_iter(ecosystem.split(':'))[..] {
        [language @ ("Maven" | "Packagist"), ..] => language.to_owned(),
        ["Ubuntu", "Pro", release]
        | ["Ubuntu", "Pro", release, "LTS"]
        | ["Ubuntu", release, "LTS"] => format!("Ubuntu:{release}"),
        ["Red Hat", "enterprise_linux", release, ..] => {
            format!("Red Hat:{}", release.split('.').next().unwrap_or(release))
        }
        ["SUSE", product] if product.starts_with("Linux Enterprise Module for ") => {
            let is_name = |word: &&str| word.len() != 2 || word.parse::<u8>().is_err();
            let release = Vec::from_iter(product.split(' ').skip_while(is_name));
            format!("SUSE:Linux Enterprise Server {}", release.join(" "))
        }
        _ => ecosystem.to_owned(),
    }
}

/// Returns the text that all spellings of a package's name share.
pub(crate) fn normalize_name(ecosystem: &str, name: &str) -> String {
    match ecosystem.split(':').next() {
        Some("PyPI") => {
            let words = name.split(['-', '_', '.']).filter(|word| !word.is_empty());
            Vec::from_iter(words).join("-").to_ascii_lowercase()
        }
        Some("NuGet" | "Packagist") => name.to_ascii_lowercase(),
        _ => name.to_owned(),
    }
}

/// Orders by Semantic Versioning.
pub(crate) fn semantic(a: &str, b: &str) -> Ordering {
    let parse = |text: &str| {
        let parse = semver::Version::parse;
        let mut version = parse(text).or_else(|_| parse(&format!("{text}.0"))).ok()?;
        version.build = semver::BuildMetadata::EMPTY;
        Some(version)
    };
    let release = |numbers: &[u64]| semver::Version::new(numbers[0], numbers[1], numbers[2]);
    compare_leniently([a, b], parse, release)
}

fn python(a: &str, b: &str) -> Ordering {
    let release = |numbers: &[u64]| pep440_rs::Version::new(numbers);
    compare_leniently([a, b], |text| text.parse().ok(), release)
}

/// Extends an order to text that `parse` refuses, and keeps it transitive, which sorting needs.
///
/// Such text stands right beside the `release` of its leading numbers, of which there are at least
/// three. Maven's order, which takes any text, decides on which side and among its neighbours.
fn compare_leniently<V: Ord + ToString>(
    versions: [&str; 2],
    parse: impl Fn(&str) -> Option<V>,
    release: impl Fn(&[u64]) -> V,
) -> Ordering {
    let place = |text: &str| match parse(text) {
        Some(version) => (version, Ordering::Equal),
        None => {
            let numbers = text.split(|c: char| !c.is_ascii_digit() && c != '.').next();
            let numbers = numbers.unwrap_or_default().split('.');
            let mut numbers = Vec::from_iter(numbers.map_while(|it| it.parse().ok()));
            numbers.resize(numbers.len().max(3), 0);
            let nearest = release(&numbers);
            let side = maven::compare(text, &nearest.to_string());
            (nearest, side)
        }
    };
    let [a, b] = versions.map(|text| text.trim_start_matches('v'));
    let (first, second) = (place(a), place(b));
    first.cmp(&second).then_with(|| match first.1 {
        Ordering::Equal => Ordering::Equal,
        _ => maven::compare(a, b),
    })
}

/// A part of a version of Composer or apk. The variants are in ascending order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Part<'a> {
    Preview(usize),
    End,
    Revision,
    Patch(usize),
    Letter(&'a str),
    Fraction(&'a str),
    Number(u64),
}

/// Returns the runs of digits and of letters, each with the character before it.
fn runs(mut rest: &str) -> impl Iterator<Item = (Option<char>, &str)> {
    std::iter::from_fn(move || {
        let (before, text) = rest.split_at(rest.find(|c: char| c.is_ascii_alphanumeric())?);
        let is_number = text.starts_with(|c: char| c.is_ascii_digit());
        let end =
            text.find(|c: char| !c.is_ascii_alphanumeric() || c.is_ascii_digit() != is_number);
        let run;
        (run, rest) = text.split_at(end.unwrap_or(text.len()));
        Some((before.chars().next_back(), run))
    })
}

fn composer(version: &str) -> Vec<Part<'_>> {
    let version = version.split('+').next().unwrap_or(version);
    let mut parts = Vec::new();
    for (_, run) in runs(version.trim_start_matches(['v', 'V'])).chain([(None, "")]) {
        let part = match run.to_ascii_lowercase().as_str() {
            "" | "stable" => Part::End,
            "alpha" | "a" => Part::Preview(1),
            "beta" | "b" => Part::Preview(2),
            "rc" => Part::Preview(3),
            "patch" | "pl" | "p" => Part::Patch(0),
            other => other.parse().map_or(Part::Preview(0), Part::Number),
        };
        while !matches!(part, Part::Number(_)) && parts.last() == Some(&Part::Number(0)) {
            parts.pop();
        }
        parts.push(part);
    }
    parts
}

fn apk(version: &str) -> Vec<Part<'_>> {
    let parts = runs(version).map(|(before, run)| {
        let rank = |names: &[&str]| names.iter().position(|name| *name == run);
        match (before, run.parse()) {
            (Some('.'), Ok(_)) if run.starts_with('0') => Part::Fraction(run),
            (_, Ok(number)) => Part::Number(number),
            (Some('-'), _) => Part::Revision,
            (Some('_'), _) => match rank(&["alpha", "beta", "pre", "rc"]) {
                Some(rank) => Part::Preview(rank),
                None => Part::Patch(rank(&["cvs", "svn", "git", "hg", "p"]).unwrap_or(0)),
            },
            _ => Part::Letter(run),
        }
    });
    parts.chain([Part::End]).collect()
}
