//! `actions/checkout`: fetches a commit with the job's git.
//!
//! The token reaches git in a variable. To persist it, the clone includes a file outside the
//! workspace, so that an artifact of the workspace does not contain it.

mod options;
mod source;
mod target;

use std::collections::BTreeMap;
use std::io::{ErrorKind, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

use self::options::{INPUTS, Options};
use self::target::Target;
use crate::programs::{Client, file_error, input, variable, workspace};
use crate::{Builtin, Error, Invocation};

/// The state that holds the path of the persisted credentials.
const CREDENTIALS: &str = "credentials";

pub(crate) struct Checkout;

#[async_trait]
impl Builtin for Checkout {
    fn unsupported_input(&self, inputs: &BTreeMap<String, String>) -> Option<String> {
        let mut given = inputs.iter().filter(|(_, value)| !value.trim().is_empty());
        given
            .find(|(name, _)| !INPUTS.contains(&name.as_str()))
            .map(|(name, _)| name.clone())
    }

    async fn run(&self, call: &Invocation<'_>) -> Result<(), Error> {
        let mut options = Options::read(call)?;
        source::choose(call, &mut options).await?;
        let path = Path::new(".").join(input(call, "path"));
        let open = || {
            let workspace = workspace(call)?;
            workspace.create_dir_all(&path)?;
            Ok((
                workspace.read_dir(&path)?.is_empty(),
                workspace.path().join(&path).components().collect(),
            ))
        };
        let (is_empty, directory): (bool, PathBuf) = open().map_err(file_error(&path))?;
        let header = authorization(call, options.token);
        let name = hex::encode(&Sha256::digest(directory.as_os_str().as_bytes())[..8]);
        let credentials = call.temp.join(format!("git-credentials-{name}.config"));
        // An earlier step's token would be sent as a second header.
        remove(call, &credentials)?;

        let env = environment(call, &options, &directory, &header);
        let git = Client {
            call,
            name: "git",
            directory,
            env,
        };
        git.require("git", &["version"]).await?;
        if options.lfs {
            git.require("git-lfs", &["lfs", "version"]).await?;
        }
        if options.is_safe_directory && !call.is_on_host {
            // Git before 2.38 reads this setting only from files. The home is the job's own.
            git.run(&[
                "config",
                "--global",
                "--add",
                "safe.directory",
                &git.directory.to_string_lossy(),
            ])
            .await?;
        }
        let url = format!("{}/{}", options.server, options.repository);
        let target = Target::resolve(&git, &url, &options).await?;
        let is_reused = prepare(&git, &options, &url, &target, is_empty).await?;
        fetch(&git, &options, &target, is_reused).await?;
        check_out(&git, &options, &target, is_reused).await?;
        if options.persists_credentials && !header.is_empty() {
            persist(&git, &options, &credentials, &header).await?;
        }
        let is_named = options.reference.is_empty() || target.name.is_empty();
        call.step.set_output(
            "ref",
            if is_named {
                &target.name
            } else {
                options.reference
            },
        );
        call.step.set_output("commit", &target.commit);
        Ok(())
    }

    fn has_post(&self) -> bool {
        true
    }

    async fn post(&self, call: &Invocation<'_>) -> Result<(), Error> {
        call.state
            .get(CREDENTIALS)
            .map_or(Ok(()), |path| remove(call, Path::new(path)))
    }
}

/// Returns the header that carries a token, and masks both. It is empty without a token.
fn authorization(call: &Invocation<'_>, token: &str) -> String {
    if token.is_empty() {
        return String::new();
    }
    let basic = STANDARD.encode(format!("x-access-token:{token}"));
    call.step.mask(token);
    call.step.mask(&basic);
    format!("AUTHORIZATION: basic {basic}")
}

fn remove(call: &Invocation<'_>, path: &Path) -> Result<(), Error> {
    match call.files.remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(file_error(path)(error)),
        _ => Ok(()),
    }
}

fn unreadable(Error(cause): Error) -> Error {
    Error(format!(
        "{cause}. The job's token needs `contents: read` for its own repository, and another one that \
         is not public needs the input `token`. One on another server needs `github-server-url`, unless \
         it is public on the upstream and its owner's name is not in use here."
    ))
}

fn environment(
    call: &Invocation<'_>,
    options: &Options<'_>,
    directory: &Path,
    header: &str,
) -> Vec<(String, String)> {
    let server = &options.server;
    let host = url::Url::parse(server).ok();
    let host = host
        .as_ref()
        .and_then(url::Url::host_str)
        .unwrap_or_default();
    let mut settings = vec![
        // The empty value drops the token of an enclosing clone.
        format!("http.{server}/.extraheader="),
        format!("http.{server}/.extraheader={header}"),
        format!("url.{server}/.insteadOf=git@{host}:"),
        format!("url.{server}/.insteadOf=ssh://git@{host}/"),
    ];
    // Repositories that come from GitHub rely on this for their public submodules.
    let may_have_key = call.is_on_host
        || ["SSH_AUTH_SOCK", "GIT_SSH_COMMAND"]
            .iter()
            .any(|it| !variable(call, it).is_empty())
        || call.files.metadata(call.home.join(".ssh"), false).is_ok();
    if !may_have_key {
        settings.push("url.https://github.com/.insteadOf=git@github.com:".to_owned());
    }
    let fixed = [
        "protocol.version=2",
        "gc.auto=0",
        "maintenance.auto=false",
        "credential.helper=",
        "init.defaultBranch=main",
    ];
    settings.extend(fixed.map(str::to_owned));
    settings.extend(
        options
            .is_safe_directory
            .then(|| format!("safe.directory={}", directory.display())),
    );
    // This is how `git -c` passes settings on. Unlike `GIT_CONFIG_COUNT`, it works before git 2.31.
    let quoted = settings
        .iter()
        .map(|it| format!("'{}'", it.replace('\'', r"'\''")));
    let env = [
        ("GIT_CONFIG_PARAMETERS", Vec::from_iter(quoted).join(" ")),
        ("GIT_TERMINAL_PROMPT", "0".to_owned()),
        ("GIT_LFS_SKIP_SMUDGE", u8::from(!options.lfs).to_string()),
    ];
    env.map(|(name, value)| (name.to_owned(), value)).into()
}

/// Makes the directory a clone of `url`. Returns whether it was one already.
async fn prepare(
    git: &Client<'_>,
    options: &Options<'_>,
    url: &str,
    target: &Target,
    is_empty: bool,
) -> Result<bool, Error> {
    if !is_empty {
        let origin = git
            .probe(&["config", "--file", ".git/config", "remote.origin.url"])
            .await;
        if origin.is_some_and(|lines| lines == [url]) {
            if options.clean {
                git.run(&["clean", "-qffdx"]).await?;
            }
            return Ok(true);
        }
        let remove = Client {
            call: git.call,
            name: "rm",
            directory: git.directory.clone(),
            env: Vec::new(),
        };
        remove.run(&["-rf", ".git"]).await?;
    }
    let mut init = vec!["init", "--quiet"];
    init.extend((target.commit.len() == 64).then_some("--object-format=sha256"));
    git.run(&init).await?;
    if !is_empty {
        git.run(&["clean", "-qffdx"]).await?;
    }
    git.run(&["remote", "add", "origin", url])
        .await
        .map(|()| false)
}

async fn fetch(
    git: &Client<'_>,
    options: &Options<'_>,
    target: &Target,
    is_reused: bool,
) -> Result<(), Error> {
    let (depth, filter) = (
        format!("--depth={}", options.depth),
        format!("--filter={}", options.filter),
    );
    let is_full = options.depth == 0;
    let is_shallow = is_full
        && is_reused
        && git
            .output(&["rev-parse", "--is-shallow-repository"])
            .await?
            == ["true"];
    let mut args = vec!["fetch", "--no-tags", "--prune", "--no-recurse-submodules"];
    let optional = [
        (
            true,
            if options.progress {
                "--progress"
            } else {
                "--quiet"
            },
        ),
        (!is_full, depth.as_str()),
        (is_shallow, "--unshallow"),
        (!options.filter.is_empty(), filter.as_str()),
        (true, "origin"),
        (true, target.id.as_str()),
        (is_full, "+refs/heads/*:refs/remotes/origin/*"),
        (is_full || options.tags, "+refs/tags/*:refs/tags/*"),
    ];
    args.extend(
        optional
            .into_iter()
            .filter_map(|(is_used, arg)| is_used.then_some(arg)),
    );
    let Err(Error(cause)) = git.run(&args).await else {
        return Ok(());
    };
    let advice = "If it reports \"not our ref\", the commit is on no branch or tag any more";
    Err(unreadable(Error(format!("{cause}. {advice}"))))
}

async fn check_out(
    git: &Client<'_>,
    options: &Options<'_>,
    target: &Target,
    is_reused: bool,
) -> Result<(), Error> {
    let local = target.local_name();
    if let Some(local) = &local {
        git.run(&["update-ref", local, &target.id]).await?;
    }
    if options.lfs {
        git.run(&["lfs", "install", "--local"]).await?;
    }
    if !options.sparse.is_empty() {
        git.run(&[
            "sparse-checkout",
            "init",
            if options.is_cone {
                "--cone"
            } else {
                "--no-cone"
            },
        ])
        .await?;
        git.run(&[&["sparse-checkout", "set", "--"], &options.sparse[..]].concat())
            .await?;
    } else if is_reused
        && git
            .probe(&["config", "core.sparseCheckout"])
            .await
            .is_some()
    {
        git.run(&["sparse-checkout", "disable"]).await?;
    }
    let place = match target.branch().zip(local.as_deref()) {
        Some((branch, remote)) => vec!["-B", branch, remote],
        None => vec!["--detach", &target.commit],
    };
    git.run(&[&["checkout", "--quiet", "--force"], &place[..], &["--"]].concat())
        .await?;
    if options.lfs && is_reused && options.sparse.is_empty() {
        git.run(&["lfs", "pull"]).await?;
    }
    if options.submodules {
        let depth = format!("--depth={}", options.depth);
        let recursive = Vec::from_iter(options.is_recursive.then_some("--recursive"));
        git.run(&[&["submodule", "sync"], &recursive[..]].concat())
            .await?;
        let mut update = [
            &["submodule", "update", "--init", "--force"],
            &recursive[..],
        ]
        .concat();
        update.extend((options.depth > 0).then_some(depth.as_str()));
        git.run(&update).await?;
    }
    Ok(())
}

/// Lets the git commands of later steps use the token.
async fn persist(
    git: &Client<'_>,
    options: &Options<'_>,
    path: &Path,
    header: &str,
) -> Result<(), Error> {
    let (call, name) = (git.call, path.to_string_lossy());
    call.step.save_state(CREDENTIALS, &name);
    let content = format!("[http \"{}/\"]\n\textraheader = {header}\n", options.server);
    // A container's user may differ from the runner's.
    let mode = if call.is_on_host { 0o600 } else { 0o644 };
    call.step.reclaim_files().await;
    let write = || call.files.create(path, mode)?.write_all(content.as_bytes());
    write().map_err(file_error(path))?;
    let include = [
        "config",
        "--local",
        "--replace-all",
        "include.path",
        &name,
        "git-credentials-",
    ];
    git.run(&include).await?;
    if options.submodules {
        git.run(
            &[
                &["submodule", "foreach", "--quiet", "--recursive", "git"],
                &include[..],
            ]
            .concat(),
        )
        .await?;
    }
    Ok(())
}
