//! The workflow commands in the output of a process.

use ci_protocol::extension::{Annotation, Severity};

use super::directory::normalize;
use super::matchers::Matchers;
use super::step::{Setting, StepRun};
use super::{Error, Result, Strings, lock};

/// The largest file of problem matchers.
const MAX_MATCHER_FILE_BYTES: usize = 256 << 10;

const NAMES: [&str; 15] = [
    "add-mask",
    "add-matcher",
    "add-path",
    "debug",
    "echo",
    "endgroup",
    "error",
    "group",
    "notice",
    "remove-matcher",
    "save-state",
    "set-env",
    "set-output",
    "stop-commands",
    "warning",
];

/// The escapes of `::name key=value::data`: those of data, and two more in properties.
const ESCAPES: [(&str, &str); 4] = [("%0D", "\r"), ("%0A", "\n"), ("%3A", ":"), ("%2C", ",")];

/// The escapes of the older `##[name key=value]data`.
const OLD_ESCAPES: [(&str, &str); 4] = [("%0D", "\r"), ("%0A", "\n"), ("%3B", ";"), ("%5D", "]")];

struct Command {
    /// The name, in lower case like the keys of the properties.
    name: String,
    properties: Strings,
    data: String,
}

impl Command {
    fn parse(line: &str) -> Option<Self> {
        let line = line.trim_start();
        let ((head, data), separator, escapes, data_escapes) = match line.strip_prefix("::") {
            Some(rest) => (rest.split_once("::")?, ',', &ESCAPES, &ESCAPES[..2]),
            None => (
                line.strip_prefix("##[")?.split_once(']')?,
                ';',
                &OLD_ESCAPES,
                &OLD_ESCAPES[..],
            ),
        };
        let unescape = |text: &str, escapes: &[(&str, &str)]| {
            let replace = |text: String, (from, to): &(&str, &str)| text.replace(from, to);
            escapes
                .iter()
                .fold(text.to_owned(), replace)
                .replace("%25", "%")
        };
        let (name, properties) = head.split_once(' ').unwrap_or((head, ""));
        let properties = properties
            .trim()
            .split(separator)
            .filter_map(|pair| pair.split_once('='));
        let properties =
            properties.map(|(key, value)| (key.trim().to_lowercase(), unescape(value, escapes)));
        Some(Self {
            name: name.to_lowercase(),
            properties: properties.collect(),
            data: unescape(data, data_escapes),
        })
    }

    fn property(&self, key: &str) -> &str {
        self.properties.get(key).map_or("", String::as_str)
    }
}

/// The reader of one process's output.
pub(super) struct Interpreter<'a> {
    run: &'a StepRun<'a>,
    /// A copy of the job's matchers, with the progress of this process.
    matchers: Matchers,
    /// The token that ends `stop-commands`.
    resume_token: Option<String>,
    is_echoing: bool,
    /// Whether a command failed, which fails the step.
    pub(super) has_failed: bool,
}

impl<'a> Interpreter<'a> {
    /// Creates the reader for a process of a step.
    pub(super) fn new(run: &'a StepRun<'a>) -> Self {
        Self {
            run,
            matchers: lock(&run.job.matchers).clone(),
            resume_token: None,
            is_echoing: false,
            has_failed: false,
        }
    }

    /// Takes the next line.
    pub(super) fn line(&mut self, line: &str) {
        let log = &self.run.scope.log;
        let command = Command::parse(line);
        if self.resume_token.is_some() {
            self.resume_token
                .take_if(|token| command.is_some_and(|command| command.name == *token));
        } else if let Some(command) =
            command.filter(|command| NAMES.contains(&command.name.as_str()))
        {
            if self.is_echoing && command.name != "add-mask" {
                log.line(line);
            }
            if let Err(Error(cause)) = self.execute(&command) {
                log.error(&format!("The command {} failed: {cause}", command.name));
                self.has_failed = true;
            }
            return;
        }
        if let Some(command) = line.strip_prefix("[command]") {
            log.command(command);
        } else if let Some((mut annotation, text)) = self.matchers.find(line) {
            let file = self.run.job.workspace.join(&annotation.path);
            let exists = self.run.job.directory.confined.open(&file).is_ok();
            annotation.path = if exists {
                self.repository_path(&annotation.path)
            } else {
                String::new()
            };
            log.annotate(annotation, &text);
        } else {
            log.line(line);
        }
    }

    fn execute(&mut self, command: &Command) -> Result<()> {
        let (run, log) = (self.run, &self.run.scope.log);
        let (name, data) = (command.property("name"), command.data.as_str());
        match command.name.as_str() {
            "set-env" | "add-path" if !self.allows_unsecure_commands() => {
                return Err(Error(
                    "it is disabled; write to $GITHUB_ENV or $GITHUB_PATH instead".into(),
                ));
            }
            "set-env" => run.set(Setting::Env, name, data)?,
            "add-path" => run.set(Setting::Path, data, "")?,
            "set-output" => run.set(Setting::Output, name, data)?,
            "save-state" => run.set(Setting::State, name, data)?,
            "add-mask" if data.trim().is_empty() => log.warn("add-mask was given an empty value"),
            "add-mask" => run.job.add_mask(data)?,
            "add-matcher" | "remove-matcher" => self.change_matchers(command)?,
            "debug" => log.debug(data),
            "group" => log.group(data),
            "endgroup" => log.end_group(),
            "notice" => self.annotate(Severity::Notice, command),
            "warning" => self.annotate(Severity::Warning, command),
            "error" => self.annotate(Severity::Error, command),
            "echo" => {
                self.is_echoing = match data.trim().to_lowercase().as_str() {
                    "on" => true,
                    "off" => false,
                    _ => return Err(Error("its value must be on or off".into())),
                };
            }
            _ => {
                let token = data.to_lowercase();
                if token.is_empty() || token == "pause-logging" || NAMES.contains(&token.as_str()) {
                    return Err(Error(
                        "its token must be a value that output cannot guess".into(),
                    ));
                }
                self.resume_token = Some(token);
            }
        }
        Ok(())
    }

    fn allows_unsecure_commands(&self) -> bool {
        let env = self.run.scope.contexts.values.get("env");
        env.get("ACTIONS_ALLOW_UNSECURE_COMMANDS")
            .to_text()
            .eq_ignore_ascii_case("true")
    }

    fn change_matchers(&mut self, command: &Command) -> Result<()> {
        let job = self.run.job;
        let read = || {
            job.directory
                .read_text(&job.workspace.join(&command.data), MAX_MATCHER_FILE_BYTES)
        };
        let mut matchers = lock(&job.matchers);
        match (command.name.as_str(), command.property("owner")) {
            ("add-matcher", _) => matchers.add(&read()?, &self.run.scope.log)?,
            (_, "") => matchers.remove_file(&read()?)?,
            (_, owner) => matchers.remove(owner),
        }
        self.matchers = matchers.clone();
        Ok(())
    }

    fn annotate(&self, level: Severity, command: &Command) {
        let number = |key| command.property(key).trim().parse().ok();
        let annotation = Annotation {
            level,
            title: command.property("title").into(),
            message: command.data.clone(),
            path: self.repository_path(command.property("file")),
            line: number("line").or(number("endline")),
            end_line: number("endline"),
            column: number("col").or(number("column")),
        };
        self.run.scope.log.annotate(annotation, &command.data);
    }

    /// Returns a path relative to the workspace, or nothing for one outside it.
    fn repository_path(&self, path: &str) -> String {
        let workspace = &self.run.job.workspace;
        let path = normalize(&workspace.join(path));
        path.strip_prefix(workspace)
            .map(|path| path.display().to_string())
            .unwrap_or_default()
    }
}
