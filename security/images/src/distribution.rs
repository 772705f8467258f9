//! How the advisories of Linux distributions name releases and packages.

/// The `ID` and `VERSION_ID` of `os-release`.
#[derive(Clone, Copy)]
pub(crate) struct Distribution<'a> {
    pub(crate) id: &'a str,
    pub(crate) version: &'a str,
}

impl<'a> Distribution<'a> {
    /// Splits a text such as `debian 12`.
    pub(crate) fn parse(text: &'a str) -> Self {
        let (id, version) = text.split_once(' ').unwrap_or((text, ""));
        Self { id, version }
    }

    /// Returns OSV's ecosystem for a kind of package; none if the distribution is unknown.
    pub(crate) fn ecosystem(self, kind: &str) -> Option<String> {
        let Self { id, version } = self;
        let mut numbers = version.split('.').map(|it| it.parse::<u32>().ok());
        Some(
            match (kind, id, numbers.next().flatten(), numbers.next().flatten()) {
                ("deb", "debian", Some(major), _) => format!("Debian:{major}"),
                ("deb", "ubuntu", Some(year), Some(4)) if year % 2 == 0 => {
                    format!("Ubuntu:{year}.04:LTS")
                }
                ("deb", "ubuntu", Some(_), Some(_)) => format!("Ubuntu:{version}"),
                ("apk", "alpine", Some(major), Some(minor)) => format!("Alpine:v{major}.{minor}"),
                ("apk", "wolfi", ..) => "Wolfi".to_owned(),
                ("apk", "chainguard", ..) => "Chainguard".to_owned(),
                ("rpm", "rocky", Some(major), _) => format!("Rocky Linux:{major}"),
                ("rpm", "almalinux", Some(major), _) => format!("AlmaLinux:{major}"),
                ("rpm", "rhel", Some(major), _) => format!("Red Hat:{major}"),
                ("deb" | "apk" | "rpm", ..) => return None,
                (language, ..) => language.to_owned(),
            },
        )
    }

    /// Whether its advisories name binary packages instead of source packages.
    pub(crate) fn lists_binaries(self) -> bool {
        matches!(self.id, "almalinux" | "rhel")
    }
}

/// Whether a package has only the kernel's headers, to which the kernel's advisories do not apply.
pub(crate) fn is_kernel_headers(name: &str) -> bool {
    matches!(name, "linux-libc-dev" | "kernel-headers")
}
