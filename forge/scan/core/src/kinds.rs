//! Severities and categories.

/// Defines an ordered enum whose variants have names in text.
macro_rules! named {
    ($(#[$meta:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $text:literal,)+ }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(serde::Serialize, serde::Deserialize)]
        pub enum $name {
            $($(#[$doc])* #[serde(rename = $text)] $variant,)+
        }

        impl $name {
            /// All values, in ascending order.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the name.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)+
                }
            }

            /// Parses a name in any case.
            pub fn parse(text: &str) -> Option<Self> {
                let mut all = Self::ALL.iter().copied();
                all.find(|value| value.as_str().eq_ignore_ascii_case(text.trim()))
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                out.pad(self.as_str())
            }
        }
    };
}

named! {
    /// The severity of a finding.
    Severity {
        /// A remark.
        Info = "info",
        /// CVSS below 4.
        Low = "low",
        /// CVSS from 4.
        Medium = "medium",
        /// CVSS from 7.
        High = "high",
        /// CVSS from 9.
        Critical = "critical",
    }
}

named! {
    /// The coarser severity that reviews show.
    Level {
        /// A remark.
        Info = "info",
        /// Worth a look.
        Warning = "warning",
        /// To be fixed before merging.
        Error = "error",
    }
}

named! {
    /// The subject of a finding.
    Category {
        /// A weakness in code or in a workflow.
        Code = "code",
        /// A credential.
        Secret = "secret",
        /// A vulnerable or outdated dependency.
        Dependency = "dependency",
        /// A dependency's licence.
        License = "license",
        /// A container image.
        Container = "container",
        /// Naming, formatting and conventions.
        Style = "style",
        /// A likely bug.
        Logic = "logic",
        /// Design and dependencies between parts.
        Architecture = "architecture",
        /// Needlessly slow code.
        Performance = "performance",
        /// A long or complex function.
        Complexity = "complexity",
        /// Missing documentation.
        Documentation = "documentation",
        /// A change that breaks callers.
        Breaking = "breaking",
        /// Code without tests.
        Coverage = "coverage",
    }
}

impl Severity {
    /// Returns the severity of a CVSS score.
    pub fn of_score(score: f64) -> Self {
        match score {
            9.0.. => Self::Critical,
            7.0.. => Self::High,
            4.0.. => Self::Medium,
            _ if score > 0.0 => Self::Low,
            _ => Self::Info,
        }
    }

    /// Returns the level in a review.
    pub fn level(self) -> Level {
        match self {
            Self::Critical | Self::High => Level::Error,
            Self::Medium => Level::Warning,
            Self::Low | Self::Info => Level::Info,
        }
    }
}

impl Level {
    /// Returns the severity that stands for this level.
    pub fn severity(self) -> Severity {
        match self {
            Self::Error => Severity::High,
            Self::Warning => Severity::Medium,
            Self::Info => Severity::Info,
        }
    }
}

impl Category {
    /// Returns whether findings of this category are about security.
    pub fn is_security(self) -> bool {
        self <= Self::Container
    }

    /// Returns the `type` in a review, where all security categories are one.
    pub fn review_type(self) -> &'static str {
        match self.is_security() {
            true => "security",
            false => self.as_str(),
        }
    }
}
