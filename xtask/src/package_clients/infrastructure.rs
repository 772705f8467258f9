//! The clients of the types in `registry-infrastructure`.

use super::{Clients, GPG, NONE};

pub(super) const TYPES: &[Clients] = &[
    Clients {
        names: &["helm"],
        debian: &[GPG],
        conda: &["kubernetes-helm=4.2.0"],
        ..NONE
    },
    Clients {
        names: &["terraform", "opentofu"],
        conda: &["opentofu=1.11.5"],
        ..NONE
    },
    Clients {
        names: &["vagrant"],
        debian: &[("vagrant", "/usr/bin/vagrant")],
        ..NONE
    },
];
