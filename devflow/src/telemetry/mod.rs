//! Logs and traces. The only place that knows where events and spans go.

mod export;
mod storage;

use serde::Deserialize;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, fmt};

pub(crate) use self::export::{TracingConfig, flush};
pub(crate) use self::storage::trace_storage;
use crate::config::Config;

/// How much is logged, and how.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct LogConfig {
    /// `text` for people, `json` for machines.
    pub(crate) format: LogFormat,
    /// Levels as in `info` or `info,raft=debug`.
    pub(crate) level: String,
}

/// The shape of log lines.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LogFormat {
    /// For people.
    Text,
    /// One JSON object a line.
    Json,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            format: LogFormat::Text,
            level: "info".to_owned(),
        }
    }
}

/// Parses `LEVEL` and `MODULE=LEVEL` directives, separated by commas.
fn parse_levels(text: &str) -> anyhow::Result<Targets> {
    let parts = text.split(',').map(|part| part.replace(' ', ""));
    let mut directives: Vec<String> = parts.filter(|part| !part.is_empty()).collect();
    if directives.is_empty() {
        directives.push(LogConfig::default().level);
    }
    let is_level = |word: &str| word.parse::<LevelFilter>().is_ok();
    let has_default = directives.iter().any(|directive| is_level(directive));
    let invalid = |word: &str| {
        anyhow::anyhow!(
            "log.level: unknown level {word:?}; the levels are off, error, warn, info, debug and \
             trace, also per module as in info,raft=debug"
        )
    };
    for directive in &directives {
        match directive.split_once('=') {
            Some((_, level)) if level.is_empty() || !is_level(level) => return Err(invalid(level)),
            // A bare word names a module to trace. Without a default level it is more likely a
            // mistyped level, and would silence everything else.
            None if !has_default && !directive.contains("::") => return Err(invalid(directive)),
            _ => {}
        }
    }
    directives.join(",").parse().map_err(|_| invalid(text))
}

/// Checks the settings without starting anything.
pub(crate) fn validate(settings: &Config) -> anyhow::Result<()> {
    parse_levels(&settings.log.level)?;
    settings.tracing.url().map(drop)
}

/// Starts logging to standard error and exporting traces, for the life of the process. `role` names
/// the process in traces.
pub(crate) fn start(settings: &Config, role: &str) -> anyhow::Result<()> {
    let config = &settings.log;
    let given = parse_levels(&config.level)?.with_target(trace_context::TARGET, LevelFilter::OFF);
    // The Raft library logs every step at info level, so it is quiet unless it is named.
    let targets = if config.level.contains("openraft") {
        given
    } else {
        given.with_target("openraft", LevelFilter::ERROR)
    };
    let layer = match config.format {
        LogFormat::Text => {
            let colour = std::io::IsTerminal::is_terminal(&std::io::stderr());
            fmt::layer()
                .with_ansi(colour)
                .with_writer(std::io::stderr)
                .boxed()
        }
        LogFormat::Json => fmt::layer().json().with_writer(std::io::stderr).boxed(),
    };
    tracing_subscriber::registry()
        .with(layer.with_filter(targets))
        .with(export::layer(settings, role)?)
        .try_init()?;
    for name in &settings.ignored_variables {
        tracing::warn!(
            "{name} is not a setting and is ignored; set a port with DEVFLOW_HTTP__ADDRESS or \
             DEVFLOW_SSH__ADDRESS"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::parse_levels;

    #[test]
    fn levels_apply_to_everything_or_to_a_module() {
        for text in ["INFO", "", "info,", "info, raft = debug", "info,raft"] {
            let targets = parse_levels(text).unwrap();
            assert!(targets.would_enable("frontend", &Level::INFO), "{text}");
            assert!(!targets.would_enable("frontend", &Level::DEBUG), "{text}");
            let raft = targets.would_enable("raft", &Level::DEBUG);
            assert_eq!(raft, text.contains("raft"), "{text}");
        }
    }

    #[test]
    fn an_unknown_level_is_an_error_that_lists_the_levels() {
        for text in ["verbose", "warning", "degub,raft=info", "info,raft=loud"] {
            let error = parse_levels(text).unwrap_err().to_string();
            assert!(error.contains("error, warn, info, debug"), "{error}");
        }
    }
}
