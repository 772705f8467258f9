//! The clients of the types in `registry-systems`.

use super::{Clients, GPG, NONE};
use crate::tools;

pub(super) const TYPES: &[Clients] = &[
    Clients {
        names: &["alpine", "apk"],
        debian: &[("openssl", "/usr/bin/openssl")],
        ..NONE
    },
    Clients {
        names: &["arch", "pacman"],
        debian: &[
            ("pacman-package-manager", "/usr/bin/pacman"),
            ("makepkg", "/usr/bin/makepkg"),
            ("libarchive-tools", "/usr/bin/bsdtar"),
            ("fakeroot", "/usr/bin/fakeroot"),
            ("zstd", "/usr/bin/zstd"),
            ("xz-utils", "/usr/bin/xz"),
            ("gpg-agent", "/usr/bin/gpg-agent"),
            GPG,
        ],
        ..NONE
    },
    Clients {
        names: &["conan"],
        debian: &[tools::VENV],
        python: &["conan==2.35.0"],
        ..NONE
    },
    Clients {
        names: &["conda", "mamba"],
        conda: &["conda=26.7.3", "micromamba=2.9.0"],
        ..NONE
    },
    Clients {
        names: &["debian", "apt"],
        debian: &[
            ("apt-utils", "/usr/bin/apt-ftparchive"),
            ("dpkg-dev", "/usr/bin/dpkg-source"),
            ("xz-utils", "/usr/bin/xz"),
            GPG,
        ],
        ..NONE
    },
    Clients {
        names: &["generic", "raw"],
        conda: &["gradle=9.3.1"],
        ..NONE
    },
    Clients {
        names: &["homebrew", "brew"],
        debian: &[("skopeo", "/usr/bin/skopeo")],
        conda: &["ruby=4.0.6"],
        ..NONE
    },
    Clients {
        names: &["rpm", "yum", "dnf"],
        debian: &[
            ("createrepo-c", "/usr/bin/createrepo_c"),
            ("dnf", "/usr/bin/dnf"),
            ("fakeroot", "/usr/bin/fakeroot"),
            ("rpm", "/usr/bin/rpmbuild"),
            GPG,
        ],
        ..NONE
    },
    Clients {
        names: &["winget"],
        debian: &[tools::VENV],
        conda: &["powershell=7.6.6"],
        python: &["jsonschema==4.26.0", "PyYAML==6.0.5"],
    },
];
