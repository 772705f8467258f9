//! The push option in which the server describes a push to the subscribers of its event.

/// The start of the option. Options of a client that start with it are dropped.
const PREFIX: &str = "devflow.summary=";

/// A way in which the server changes refs for a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushMethod {
    /// The merge of a pull request.
    Merge,
    /// A change of files in the browser or through an API.
    Edit,
    /// The return of refs to earlier values.
    Restore,
}

impl PushMethod {
    const ALL: [Self; 3] = [Self::Merge, Self::Edit, Self::Restore];

    fn name(self) -> &'static str {
        match self {
            Self::Merge => "merge",
            Self::Edit => "edit",
            Self::Restore => "restore",
        }
    }
}

/// The properties of a push that its ref updates do not show. Only the first event of a push has them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PushSummary {
    /// `None` for any other push.
    pub method: Option<PushMethod>,
    /// Whether the moved refs other than tags lost commits. `None` if they differ or were not compared.
    pub is_forced: Option<bool>,
}

impl PushSummary {
    /// Reads it from the options of an event.
    pub fn parse(options: &[String]) -> Option<Self> {
        let value = options.iter().find_map(|it| it.strip_prefix(PREFIX))?;
        let (method, is_forced) = value.split_once(',')?;
        Some(Self {
            method: PushMethod::ALL.into_iter().find(|it| it.name() == method),
            is_forced: is_forced.parse().ok(),
        })
    }

    /// Adds it to a push's options, in place of any summary that the client sent.
    pub(super) fn write(self, options: &mut Vec<String>) {
        options.retain(|it| !it.starts_with(PREFIX));
        let method = self.method.map(PushMethod::name).unwrap_or_default();
        let is_forced = self.is_forced.map(|it| it.to_string()).unwrap_or_default();
        options.push(format!("{PREFIX}{method},{is_forced}"));
    }
}

#[cfg(test)]
mod tests {
    use super::{PushMethod, PushSummary};

    #[test]
    fn every_summary_replaces_that_of_a_client() {
        for method in PushMethod::ALL.map(Some).into_iter().chain([None]) {
            for is_forced in [None, Some(false), Some(true)] {
                let summary = PushSummary { method, is_forced };
                let mut options = ["devflow.summary=merge,false", "ci.skip"]
                    .map(str::to_owned)
                    .to_vec();
                summary.write(&mut options);
                assert_eq!(PushSummary::parse(&options), Some(summary));
                assert_eq!(PushSummary::parse(&options[..1]), None);
            }
        }
    }
}
