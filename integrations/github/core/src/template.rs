//! Path templates. Unlike axum's, they allow slashes in a parameter in the middle of a path.

/// A path such as `/repos/{owner}/{repo}/commits/{*ref}/status`.
#[derive(Clone, Debug)]
pub(crate) struct Template {
    /// The template without `*` and `?`, as in GitHub's description.
    text: String,
    /// The literal of each segment, or `None` for a parameter.
    literals: Vec<Option<String>>,
    /// The position of the parameter that may hold slashes.
    wildcard: Option<usize>,
    /// Whether the last parameter may be absent.
    is_optional: bool,
}

impl Template {
    pub(crate) fn parse(text: &str) -> Self {
        let segments = || text.split('/').filter(|segment| !segment.is_empty());
        let literal = |segment: &str| (!segment.starts_with('{')).then(|| segment.to_owned());
        Self {
            text: text.replace(['*', '?'], ""),
            literals: segments().map(literal).collect(),
            wildcard: segments().position(|segment| segment.starts_with("{*")),
            is_optional: text.ends_with("?}"),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the template without its optional parameter, if it has one.
    pub(crate) fn short_form(&self) -> Option<&str> {
        let (start, _) = self.text.rsplit_once('/')?;
        self.is_optional.then_some(start)
    }

    /// Returns the rank among templates that match the same path. The highest wins.
    pub(crate) fn specificity(&self) -> (usize, Vec<bool>) {
        let is_literal = self.literals.iter().map(Option::is_some);
        (self.literals.iter().flatten().count(), is_literal.collect())
    }

    pub(crate) fn matches(&self, segments: &[&str]) -> bool {
        let agrees = |(literal, segment): (&Option<String>, &&str)| {
            literal.as_deref().is_none_or(|literal| literal == *segment)
        };
        let Some(wildcard) = self.wildcard else {
            return segments.len() == self.literals.len()
                && self.literals.iter().zip(segments).all(agrees);
        };
        let (before, after) = (&self.literals[..wildcard], &self.literals[wildcard + 1..]);
        segments.len() + usize::from(self.is_optional) >= self.literals.len()
            && before.iter().zip(segments).all(agrees)
            && after.iter().rev().zip(segments.iter().rev()).all(agrees)
    }

    /// Joins the segments of a matching path, and encodes the slashes within the wildcard.
    pub(crate) fn normalize(&self, segments: &[&str]) -> String {
        let start = self.wildcard.unwrap_or_default() + 1;
        let inner = start..start + segments.len().saturating_sub(self.literals.len());
        let mut path = String::from("/");
        for (index, segment) in segments.iter().enumerate() {
            if index > 0 {
                path.push_str(if inner.contains(&index) { "%2F" } else { "/" });
            }
            path.push_str(segment);
        }
        path
    }
}
