//! Reads and writes the targets of `uses`.

use std::fmt;

use crate::Uses;

impl Uses {
    /// Parses the value of `uses`; `None` if it has none of the known forms.
    pub fn parse(text: &str) -> Option<Self> {
        if text.contains(char::is_control) || text.starts_with("$/") {
            return None;
        }
        if let Some(image) = text.strip_prefix("docker://") {
            return (!image.is_empty()).then(|| Self::Docker(image.to_owned()));
        }
        if text.starts_with("./") || text.starts_with(".\\") {
            return Some(Self::Local(components(text)?.join("/")));
        }
        let (location, reference) = text.split_once('@')?;
        if reference.is_empty() || reference.contains('@') || reference.contains("..") {
            return None;
        }
        let (server, location) = match location.split_once("://") {
            Some((scheme @ ("http" | "https"), rest)) => {
                let (host, location) = rest.split_once('/').filter(|(host, _)| !host.is_empty())?;
                (Some(format!("{scheme}://{host}")), location)
            }
            Some(_) => return None,
            None => (None, location),
        };
        let [owner, name, path @ ..] = &components(location)?[..] else {
            return None;
        };
        Some(Self::Repository {
            server,
            owner: (*owner).to_owned(),
            name: (*name).to_owned(),
            path: path.join("/"),
            reference: reference.to_owned(),
        })
    }
}

/// Splits a path, unless it leaves its directory.
fn components(path: &str) -> Option<Vec<&str>> {
    let parts = path
        .split(['/', '\\'])
        .filter(|part| !matches!(*part, "" | "."));
    parts.map(|part| (part != "..").then_some(part)).collect()
}

impl fmt::Display for Uses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(path) => write!(f, "./{path}"),
            Self::Docker(image) => write!(f, "docker://{image}"),
            Self::Repository {
                server,
                owner,
                name,
                path,
                reference,
            } => {
                if let Some(server) = server {
                    write!(f, "{server}/")?;
                }
                let slash = if path.is_empty() { "" } else { "/" };
                write!(f, "{owner}/{name}{slash}{path}@{reference}")
            }
        }
    }
}
