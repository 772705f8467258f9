//! The clients of the types in `registry-languages`.

use super::{Clients, NONE};
use crate::tools;

pub(super) const TYPES: &[Clients] = &[
    Clients {
        names: &["cargo"],
        ..NONE
    },
    Clients {
        names: &["chocolatey", "choco"],
        conda: &["dotnet-sdk=10.0.401", "powershell=7.6.6"],
        ..NONE
    },
    Clients {
        names: &["composer"],
        debian: &[
            ("composer", "/usr/bin/composer"),
            ("unzip", "/usr/bin/unzip"),
        ],
        ..NONE
    },
    Clients {
        names: &["cran"],
        debian: &[
            ("r-base-core", "/usr/bin/R"),
            ("r-cran-remotes", "/usr/lib/R/site-library/remotes"),
        ],
        ..NONE
    },
    Clients {
        names: &["dart", "pub"],
        conda: &["dart-sdk=3.12.1"],
        ..NONE
    },
    Clients {
        names: &["go"],
        debian: &[("zip", "/usr/bin/zip")],
        conda: &["go-nocgo=1.26.3"],
        ..NONE
    },
    Clients {
        names: &["hex"],
        debian: &[("rebar3", "/usr/bin/rebar3")],
        conda: &["elixir=1.19.5"],
        ..NONE
    },
    Clients {
        names: &["luarocks", "lua"],
        debian: &[("zip", "/usr/bin/zip")],
        conda: &["luarocks=3.13.0"],
        ..NONE
    },
    Clients {
        names: &["maven"],
        conda: &["maven=3.9.16", "gradle=9.3.1"],
        ..NONE
    },
    Clients {
        names: &["npm"],
        conda: &["pnpm=10.33.0", "yarn=4.13.0"],
        ..NONE
    },
    Clients {
        names: &["nuget"],
        debian: &[("zip", "/usr/bin/zip")],
        conda: &["dotnet-sdk=10.0.401"],
        ..NONE
    },
    Clients {
        names: &["pypi", "pip"],
        debian: &[tools::VENV],
        python: &["pip==26.3.1", "twine==7.0.0", "uv==0.13.15"],
        ..NONE
    },
    Clients {
        names: &["rubygems", "gem"],
        conda: &["ruby=4.0.6"],
        ..NONE
    },
];
