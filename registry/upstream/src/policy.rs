//! The rules for the upstream packages of a virtual registry.

use std::time::Duration;

use registry_core::similar_key;
use runtime::Timestamp;

use crate::VirtualSettings;

/// The allow and deny patterns and the minimum age of a virtual registry. The default allows all.
///
/// Patterns ignore case and treat `-`, `_` and `.` alike, so that another spelling of a denied
/// name is denied too.
#[derive(Clone, Debug, Default)]
pub struct Policy {
    allow: Vec<String>,
    deny: Vec<String>,
    merge: Vec<String>,
    exempt: Vec<String>,
    minimum_age: Duration,
}

impl Policy {
    /// Prepares a virtual registry's rules.
    pub fn of(settings: &VirtualSettings) -> Self {
        let keys = |patterns: &[String]| patterns.iter().map(|it| similar_key(it)).collect();
        Self {
            allow: keys(&settings.allow),
            deny: keys(&settings.deny),
            merge: keys(&settings.merge),
            exempt: keys(&settings.minimum_age_exempt),
            minimum_age: Duration::from_secs(u64::from(settings.minimum_age_hours) * 3600),
        }
    }

    /// Whether a package may come from a remote.
    pub fn allows(&self, name: &str) -> bool {
        (self.allow.is_empty() || any_matches(&self.allow, name)) && !self.denies(name)
    }

    /// Whether a pattern of `deny` matches a name.
    pub fn denies(&self, name: &str) -> bool {
        any_matches(&self.deny, name)
    }

    /// Whether a package's versions may come from several sources.
    pub fn merges(&self, name: &str) -> bool {
        any_matches(&self.merge, name) && self.allows(name)
    }

    /// Returns the minimum age of upstream versions, which may be zero.
    pub fn minimum_age(&self) -> Duration {
        self.minimum_age
    }

    /// Returns the latest time of publishing that is old enough, unless any is.
    pub fn cutoff(&self, now: Timestamp) -> Option<Timestamp> {
        let age = u64::try_from(self.minimum_age.as_millis()).unwrap_or(u64::MAX);
        (age > 0).then(|| Timestamp(now.millis().saturating_sub(age)))
    }

    /// Like [`cutoff`](Self::cutoff), but `None` for a package that is exempt.
    pub fn cutoff_of(&self, name: &str, now: Timestamp) -> Option<Timestamp> {
        self.cutoff(now)
            .filter(|_| !any_matches(&self.exempt, name))
    }
}

fn any_matches(patterns: &[String], name: &str) -> bool {
    !patterns.is_empty() && {
        let key = similar_key(name);
        patterns
            .iter()
            .any(|pattern| matches(pattern.as_bytes(), key.as_bytes()))
    }
}

/// Matches `*` and `?` in at most `pattern.len() * name.len()` steps.
fn matches(pattern: &[u8], name: &[u8]) -> bool {
    let (mut p, mut n, mut last_star) = (0, 0, None);
    while n < name.len() {
        match (pattern.get(p), last_star) {
            (Some(b'*'), _) => (p, last_star) = (p + 1, Some((p + 1, n))),
            (Some(&byte), _) if byte == b'?' || byte == name[n] => (p, n) = (p + 1, n + 1),
            (_, Some((after, start))) => {
                (p, n, last_star) = (after, start + 1, Some((after, start + 1)))
            }
            (_, None) => return false,
        }
    }
    pattern[p..].iter().all(|&byte| byte == b'*')
}

#[cfg(test)]
mod tests {
    use super::Policy;
    use crate::VirtualSettings;

    #[test]
    fn deny_wins_over_allow_in_any_spelling() {
        let policy = Policy::of(&VirtualSettings {
            allow: vec!["@types/*".into(), "l?ft-*".into()],
            deny: vec!["*-pad".into()],
            ..VirtualSettings::default()
        });
        for (name, is_allowed) in [
            ("@types/node", true),
            ("Left_Shift", true),
            ("left-pad", false),
            ("LEFT.PAD", false),
            ("left-padding", true),
            ("right-shift", false),
        ] {
            assert_eq!(policy.allows(name), is_allowed, "{name}");
        }
    }
}
