//! Running Semgrep, Trivy, gitleaks and osv-scanner on a copy of a commit's files, in a sandbox.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use ci_executors::Confinement;
use git_pack::ReadError;
use git_services::Services;
use platform_jobs::JobError;
use regex::bytes::{Captures, Regex};
use review_findings::limits::{BYTES_PER_SCAN, FILES_PER_SCAN};
use review_findings::{FileWalk, Policy, Report, Scanner, Target, read_file};
use rustix::process::{Pid, Signal, kill_process_group};
use scan_core::{SkipReason, Skipped};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use crate::limits::{FILE_BYTES, LOG_BYTES, PLACE_TIMEOUT, TOOL_TIMEOUT};
use crate::parse::{Analysis, Options, parse, redact};
use crate::place::{changes, place};

/// The `[scanners]` settings. A tool runs only if it has a section.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// gitleaks.
    pub gitleaks: Option<ToolConfig>,
    /// osv-scanner 2.
    pub osv_scanner: Option<ToolConfig>,
    /// Trivy.
    pub trivy: Option<ToolConfig>,
    /// Semgrep.
    pub semgrep: Option<ToolConfig>,
}

/// The settings of one outside tool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ToolConfig {
    /// The absolute path of the program. By default it is searched in the system's directories.
    pub program: Option<PathBuf>,
    /// Further arguments, such as rules or an offline database.
    pub args: Vec<String>,
    /// Environment variables. The tool inherits none.
    pub env: BTreeMap<String, String>,
    /// The time limit of one run, of at most ten minutes.
    #[serde(with = "humantime_serde")]
    pub timeout: Duration,
}

impl ToolConfig {
    /// Returns the absolute paths that the settings name.
    fn paths(&self) -> impl Iterator<Item = &Path> {
        let values = self.args.iter().chain(self.env.values());
        let paths = values.filter_map(|it| it.rsplit('=').next()).map(Path::new);
        paths
            .chain(self.program.as_deref())
            .filter(|path| path.is_absolute())
    }
}

impl Default for ToolConfig {
    fn default() -> Self {
        Self {
            program: None,
            args: Vec::new(),
            env: BTreeMap::new(),
            timeout: TOOL_TIMEOUT / 2,
        }
    }
}

/// The arguments that make each tool print SARIF and call no host. Trivy's Terraform scanners are left
/// out, because they download modules from addresses that the scanned code names.
const GITLEAKS: &str =
    "dir --no-banner --redact --exit-code=0 --report-format=sarif --report-path=-";
const OSV_SCANNER: &str = "scan source --recursive --no-ignore --offline --no-resolve --no-call-analysis=go --format=sarif";
const TRIVY: &str = "filesystem --quiet --format=sarif --scanners=misconfig,secret \
    --misconfig-scanners=azure-arm,cloudformation,dockerfile,kubernetes --offline-scan --skip-db-update \
    --skip-java-db-update --skip-check-update --skip-vex-repo-update --skip-version-check --disable-telemetry";
const SEMGREP: &str = "scan --quiet --sarif --metrics=off --disable-version-check --no-git-ignore --no-rewrite-rule-ids";

/// The names of files and directories by which a repository could configure a tool or hide files from it.
const OMITTED: &str = ".git .gitignore .gitleaks.toml .gitleaksignore .semgrep .semgrep.yml .semgrepconfig.yml \
    .semgrepignore .trivyignore .trivyignore.yaml trivy.yaml trivy-secret.yaml osv-scanner.toml";

/// The comments by which the tools leave a result out.
static MARKERS: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?i-u) nosem|gitleaks:allow|(?:trivy|tfsec):ignore").expect("the pattern is valid")
});

/// The directories in which a tool without a `program` is searched.
const SYSTEM_PATH: &str = "/usr/local/bin:/usr/bin:/bin";

/// The most bytes of a failed tool's messages that are logged.
const STDERR_BYTES: u64 = 8192;
/// The most files of rules and databases whose sizes make up a tool's version.
const VERSIONED_FILES: usize = 10_000;

/// Returns a scanner for each configured tool, the quickest first. The tools do not see the paths in `hidden`.
pub fn scanners(config: &Config, hidden: &[PathBuf]) -> Vec<Arc<dyn Scanner>> {
    let all = [
        ("gitleaks", GITLEAKS, &config.gitleaks),
        ("osv-scanner", OSV_SCANNER, &config.osv_scanner),
        ("trivy", TRIVY, &config.trivy),
        ("semgrep", SEMGREP, &config.semgrep),
    ];
    let tools = all.into_iter().filter_map(|(name, args, config)| {
        Some(Tool {
            name,
            args,
            config: config.clone()?,
            hidden: hidden.to_vec(),
        })
    });
    tools
        .map(|tool| Arc::new(tool) as Arc<dyn Scanner>)
        .collect()
}

/// Misspells the markers in a file, so that the tools report their lines. [`mark`] then flags those findings.
fn disarm(content: &[u8]) -> Cow<'_, [u8]> {
    MARKERS.replace_all(content, |marker: &Captures<'_>| {
        [&marker[0][..marker[0].len() - 1], b"_".as_slice()].concat()
    })
}

/// Flags the findings that have a marker on their line, or in a comment of its own above it.
fn mark(services: &dyn Services, target: &Target, report: &mut Report) -> Result<(), ReadError> {
    for findings in report.findings.chunk_by_mut(|a, b| a.path == b.path) {
        let Some(Ok(file)) = read_file(
            services.objects(),
            &target.commit,
            &findings[0].path,
            FILE_BYTES,
        )?
        else {
            continue;
        };
        for finding in findings {
            let above = file.line(finding.line.saturating_sub(1)).trim_start();
            let is_comment = ["#", "//", "/*", "<!--"]
                .iter()
                .any(|it| above.starts_with(it));
            finding.is_marked |= MARKERS.is_match(file.line(finding.line).as_bytes())
                || is_comment && MARKERS.is_match(above.as_bytes());
        }
    }
    Ok(())
}

/// Writes the regular files of the default branch, or those that a pull request changes.
fn write_files(
    services: &dyn Services,
    target: &Target,
    root: &Path,
) -> Result<FileWalk, ReadError> {
    let (objects, mut walk, mut bytes) = (services.objects(), FileWalk::default(), 0);
    let is_omitted = |name: &[u8]| {
        let mut omitted = OMITTED.split(' ').chain(["", ".", ".."]);
        omitted.any(|it| it.as_bytes().eq_ignore_ascii_case(name))
    };
    let sides = changes(services, target)?
        .into_iter()
        .filter_map(|change| change.after);
    for side in
        sides.filter(|it| it.mode.is_file() && !it.path.split(|byte| *byte == b'/').any(is_omitted))
    {
        if services.cancel().load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        } else if walk.paths.len() >= FILES_PER_SCAN || bytes > BYTES_PER_SCAN {
            walk.is_cut = true;
            break;
        }
        let (name, path) = (
            String::from_utf8_lossy(&side.path),
            root.join(OsStr::from_bytes(&side.path)),
        );
        let is_small = objects
            .header(&side.id)?
            .is_some_and(|header| header.size <= FILE_BYTES);
        let Some(object) = is_small
            .then(|| objects.read(&side.id))
            .transpose()?
            .flatten()
        else {
            walk.skipped.push(Skipped::new(&name, SkipReason::TooLarge));
            continue;
        };
        let directory = std::fs::create_dir_all(path.parent().unwrap_or(root));
        match directory.and_then(|()| std::fs::write(&path, disarm(&object.data))) {
            Ok(()) => bytes += object.data.len() as u64,
            Err(error) if error.kind() == ErrorKind::InvalidFilename => {
                walk.skipped
                    .push(Skipped::new(&name, SkipReason::TooLarge).because(error));
            }
            Err(source) => return Err(ReadError::Io { path, source }),
        }
        walk.paths.insert(name.into_owned());
    }
    Ok(walk)
}

/// Kills a process group when dropped.
struct Group(Option<Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        self.0.map(|pid| kill_process_group(pid, Signal::KILL));
    }
}

/// Runs a command, and returns its status, its output and the start of its messages.
async fn run(command: &mut Command) -> io::Result<(ExitStatus, Vec<u8>, Vec<u8>)> {
    let command = command
        .process_group(0)
        .kill_on_drop(true)
        .stdin(Stdio::null());
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let _group = Group(child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)));
    let pipes = child.stdout.take().zip(child.stderr.take());
    let (stdout, mut stderr) = pipes.ok_or(ErrorKind::BrokenPipe)?;
    let (mut output, mut messages) = (Vec::new(), Vec::new());
    let read_output = async {
        match stdout
            .take(LOG_BYTES as u64 + 1)
            .read_to_end(&mut output)
            .await?
        {
            ..=LOG_BYTES => Ok(()),
            _ => Err(io::Error::other(format!(
                "its output exceeds {} MiB",
                LOG_BYTES >> 20
            ))),
        }
    };
    let read_messages = async {
        (&mut stderr)
            .take(STDERR_BYTES)
            .read_to_end(&mut messages)
            .await?;
        tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await
    };
    tokio::try_join!(read_output, read_messages)?;
    Ok((child.wait().await?, output, messages))
}

#[derive(Clone, Debug)]
struct Tool {
    name: &'static str,
    args: &'static str,
    config: ToolConfig,
    hidden: Vec<PathBuf>,
}

impl Tool {
    /// Returns the command that runs the tool in a sandbox, which sees the files that its settings name. It blocks.
    fn command(&self, home: &Path) -> Result<std::process::Command, JobError> {
        let (name, config) = (self.name, &self.config);
        let program = config.program.as_deref().unwrap_or(Path::new(name));
        let mut places = std::env::split_paths(SYSTEM_PATH).map(|it| it.join(program));
        let program = places
            .find(|it| it.is_file())
            .ok_or_else(|| format!("{name} is not installed on the server"))?;
        // Semgrep starts programs that are installed beside it, or beside the target of its link.
        let real = program.canonicalize()?;
        let own = [&program, &real].into_iter().filter_map(|it| it.parent());
        let path = String::from_iter(own.map(|it| format!("{}:", it.display()))) + SYSTEM_PATH;
        let directory = home.display().to_string();
        let defaults = [
            ("PATH", &*path),
            ("HOME", &*directory),
            ("TMPDIR", &*directory),
            ("LANG", "C.UTF-8"),
        ];
        let defaults = defaults.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let confinement = Confinement {
            directory: home.to_owned(),
            readable: config.paths().map(Path::to_owned).collect(),
            hidden: self.hidden.clone(),
            env: defaults.into_iter().chain(config.env.clone()).collect(),
        };
        let mut command = confinement.command()?;
        command
            .arg(program)
            .args(self.args.split(' '))
            .args(&config.args);
        Ok(command)
    }

    /// Runs the tool on `source`, and returns its log, unless there was nothing to scan.
    async fn analyse(&self, home: &Path, source: &Path) -> Result<Option<Vec<u8>>, JobError> {
        let (name, config, tool, home) = (self.name, &self.config, self.clone(), home.to_owned());
        let mut command =
            Command::from(tokio::task::spawn_blocking(move || tool.command(&home)).await??);
        command.arg(source);
        let limit = config.timeout.min(TOOL_TIMEOUT);
        let (status, output, messages) =
            match tokio::time::timeout(limit, Box::pin(run(&mut command))).await {
                Ok(Ok(result)) => result,
                Ok(Err(error)) => return Err(format!("{name} failed: {error}").into()),
                Err(_) => return Err(format!("{name} exceeded its time limit of {limit:?}").into()),
            };
        let messages = String::from_utf8_lossy(&messages);
        if !messages.contains(Confinement::READY) {
            tracing::warn!(tool = name, %status, ?messages, "the sandbox of an outside scanner did not start");
            return Err(format!(
                "{name} did not run, because the server cannot start its sandbox. An administrator must install bubblewrap and \
                 allow user namespaces, or remove the tool from [scanners]"
            ).into());
        }
        match (name, status.code()) {
            // osv-scanner exits with 1 if it found something, and with 128 if there are no packages.
            (_, Some(0)) | ("osv-scanner", Some(1)) => Ok(Some(output)),
            ("osv-scanner", Some(128)) => Ok(None),
            _ => {
                let messages = redact(&messages);
                tracing::warn!(tool = name, %status, ?messages, "an outside scanner failed");
                Err(format!("{name} failed ({status}); the server's log says why").into())
            }
        }
    }
}

#[async_trait]
impl Scanner for Tool {
    fn source(&self) -> &str {
        self.name
    }

    /// Sums the sizes of the program and of the files that its settings name. Unlike times, sizes are the
    /// same on every frontend.
    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        let config = self.config.clone();
        let version = tokio::task::spawn_blocking(move || {
            let files = config
                .paths()
                .flat_map(walkdir::WalkDir::new)
                .take(VERSIONED_FILES);
            let sizes = files
                .filter_map(|entry| entry.ok()?.path().metadata().ok())
                .filter(|it| it.is_file());
            let mut settings = flate2::Crc::new();
            settings
                .update(format!("{:?}", (&config.program, &config.args, &config.env)).as_bytes());
            format!(
                "sandboxed {:x}-{}",
                settings.sum(),
                sizes.map(|it| it.len()).sum::<u64>()
            )
        });
        Ok(version.await?)
    }

    async fn scan(&self, target: &Target, _: &Policy) -> Result<Report, JobError> {
        // Every scan of the default branch is a whole one.
        let base = target
            .base
            .filter(|_| target.scope != review_findings::Scope::DefaultBranch);
        let (view, target) = (
            &target.view,
            Target {
                base,
                ..target.clone()
            },
        );
        let home = Arc::new(tempfile::Builder::new().prefix("devflow-scan-").tempdir()?);
        let source = home.path().join("source");
        tokio::fs::create_dir(&source).await?;
        let (own, kept) = (target.clone(), Arc::clone(&home));
        let walk = view
            .run(move |services| write_files(services, &own, &kept.path().join("source")))
            .await?;
        let log = match walk.paths.is_empty() {
            true => None,
            false => self.analyse(home.path(), &source).await?,
        };
        let report = view.run_with_timeout(PLACE_TIMEOUT, move |services| {
            drop(home);
            let options = Options {
                checkout_uri: Some(source.display().to_string()),
                ..Options::default()
            };
            let mut all = Analysis::default();
            match log.map(|log| parse(&log, &options)).transpose() {
                Err(error) => return Ok(Err(error)),
                Ok(analyses) => {
                    for analysis in analyses.into_iter().flatten() {
                        all.is_incomplete |= analysis.is_incomplete;
                        all.entries.extend(analysis.entries);
                    }
                }
            }
            let mut report = place(services, &target, target.commit, all)?;
            mark(services, &target, &mut report)?;
            walk.finish(&target, &mut report);
            Ok(Ok(report))
        });
        Ok(report
            .await?
            .map_err(|error| format!("{} gave no usable report: {}", self.name, error.message()))?)
    }
}
