//! The scope that limits a token to some packages.

use std::fmt;

/// The longest scope: a type, an owner and a package name.
const MAX_BYTES: usize = 400;

/// A set of packages: a type, optionally one owner's, optionally by name. All text is lower-case.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PackageScope {
    /// The package type, such as `npm`.
    pub package_type: String,
    /// The owner's account name.
    pub owner: Option<String>,
    /// The package's name, or the start of it followed by `*`.
    pub name: Option<String>,
}

impl PackageScope {
    /// The start of the scope's name.
    pub const PREFIX: &str = "package-only:";

    pub(super) fn parse(scope: &str) -> Option<Self> {
        let text = scope.strip_prefix(Self::PREFIX)?.to_lowercase();
        let is_separator = |c: char| c == ',' || c.is_whitespace() || c.is_control();
        if text.len() > MAX_BYTES || text.contains(is_separator) {
            return None;
        }
        let mut parts = text.splitn(3, '/');
        let (package_type, owner, name) = (parts.next()?, parts.next(), parts.next());
        let is_plain = |part: &str| !part.is_empty() && !part.contains('*');
        let is_valid = is_plain(package_type)
            && owner.is_none_or(is_plain)
            && name.is_none_or(|name| is_plain(name.strip_suffix('*').unwrap_or(name)));
        is_valid.then(|| Self {
            package_type: package_type.to_owned(),
            owner: owner.map(str::to_owned),
            name: name.map(str::to_owned),
        })
    }

    /// Whether the type's names treat `_` as `-`.
    pub fn ignores_underscores(&self) -> bool {
        matches!(self.package_type.as_str(), "cargo" | "pypi")
    }

    /// Returns the name or pattern in the form in which it is compared.
    pub fn normalized_name(&self) -> Option<String> {
        self.name.as_deref().map(|name| self.normalize(name))
    }

    /// Returns the text that all spellings of a name share, by the rule of the type's public registry.
    fn normalize(&self, name: &str) -> String {
        let is_pypi = self.package_type == "pypi";
        let mut normalized = String::with_capacity(name.len());
        for c in name.to_lowercase().chars() {
            match c {
                '-' | '_' | '.' if is_pypi && normalized.ends_with('-') => {}
                '.' if is_pypi => normalized.push('-'),
                '_' if self.ignores_underscores() => normalized.push('-'),
                c => normalized.push(c),
            }
        }
        normalized
    }

    /// Whether a package is in the set.
    pub fn covers(&self, package_type: &str, owner: &str, name: &str) -> bool {
        let name = self.normalize(name);
        let matches = |pattern: &str| match pattern.strip_suffix('*') {
            Some(start) => name.starts_with(start),
            None => name == pattern,
        };
        self.package_type == package_type
            && (self.owner.as_deref()).is_none_or(|own| own.eq_ignore_ascii_case(owner))
            && self.normalized_name().as_deref().is_none_or(matches)
    }
}

impl fmt::Display for PackageScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", Self::PREFIX, self.package_type)?;
        let mut rest = self.owner.iter().chain(&self.name);
        rest.try_for_each(|part| write!(f, "/{part}"))
    }
}

#[cfg(test)]
mod tests {
    use super::PackageScope;

    fn parse(text: &str) -> Option<PackageScope> {
        PackageScope::parse(&format!("package-only:{text}"))
    }

    #[test]
    fn a_scope_covers_its_type_owner_and_names() {
        for (text, covers) in [
            ("npm", true),
            ("pypi", false),
            ("npm/Alice", true),
            ("npm/bob", false),
            ("npm/alice/@ui/button", true),
            ("npm/alice/@ui/*", true),
            ("npm/alice/@ui/b", false),
        ] {
            let scope = parse(text).unwrap();
            assert_eq!(scope.covers("npm", "alice", "@ui/Button"), covers, "{text}");
        }
    }

    #[test]
    fn malformed_scopes_are_refused() {
        for text in [
            "", "*", "npm/", "npm/*", "npm/a/", "npm/a/*b", "npm,all", "npm/a b",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
