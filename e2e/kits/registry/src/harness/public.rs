//! The public registries from which tests download real packages.

/// A public registry, or the mirror that the user's client is configured for.
#[derive(Clone, Copy, Debug)]
pub struct PublicRegistry {
    pub(super) name: &'static str,
    /// A script that fetches one small, well-known item into an empty directory, bypassing the client's cache.
    pub(super) probe: &'static str,
}

impl PublicRegistry {
    pub const CRATES: Self = Self {
        name: "crates.io",
        probe: r#"cp "${CARGO_HOME:-$HOME/.cargo}/config.toml" . || true
            export CARGO_HOME=$PWD; cargo new --vcs none app; cd app
            echo 'itoa = "1"' >>Cargo.toml; cargo fetch"#,
    };
    pub const DEBIAN: Self = Self {
        name: "Debian's archive",
        probe: "apt-get download hello",
    };
    pub const GO: Self = Self {
        name: "the Go module proxy",
        probe: "GOMODCACHE=$PWD/cache go list -m golang.org/x/text@v0.14.0",
    };
    pub const HUGGING_FACE: Self = Self {
        name: "Hugging Face",
        probe: "HF_HOME=$PWD HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1 \
            hf download Xenova/all-MiniLM-L6-v2 config.json",
    };
    pub const MAVEN: Self = Self {
        name: "Maven Central",
        probe: r#"echo '<project><modelVersion>4.0.0</modelVersion><artifactId>probe</artifactId><packaging>pom</packaging>
                <parent><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>5.10.2</version></parent>
                </project>' >pom.xml
            # Only the system's Java has the system's certificates.
            mvn="$(command -v mvn)"; PATH="/usr/bin:$PATH"
            "$mvn" -B -q "-Dmaven.repo.local=$PWD/cache" validate"#,
    };
    pub const NPM: Self = Self {
        name: "the npm registry",
        probe: "npm view ms version --no-update-notifier --fetch-retries 0 --cache cache",
    };
    pub const PYPI: Self = Self {
        name: "PyPI",
        probe: "pip download --no-cache-dir --no-deps six",
    };
}
