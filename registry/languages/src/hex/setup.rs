//! The set-up instructions for Mix and rebar3.

use registry_protocol::{Instruction, Setup};

use super::{DEFAULT_REPOSITORY, is_name, is_version, repository_name, version_key};

pub(super) fn instructions(setup: &Setup<'_>) -> Vec<Instruction> {
    let (url, repository) = (setup.url, repository_name(setup.url, setup.label));
    let (name, version) = (setup.package)
        .map(|(name, release)| (name, version_key(&release.version)))
        .filter(|(name, version)| is_name(name) && is_version(version))
        .unwrap_or(("NAME", "VERSION"));
    let for_mix = match repository.as_str() {
        DEFAULT_REPOSITORY => format!("{{:{name}, \"~> {version}\"}}"),
        other => format!("{{:{name}, \"~> {version}\", repo: \"{other}\"}}"),
    };
    let for_rebar = format!("{{deps, [{{{name}, \"{version}\"}}]}}.");
    let publish =
        format!("HEX_API_URL={url}/api HEX_API_KEY=\"$DEVFLOW_TOKEN\" mix hex.publish package");
    let mut steps = vec![
        Instruction::commands("Set up Mix", mix(setup, &repository)),
        Instruction::file("Install with Mix", "mix.exs", for_mix),
        Instruction::commands("Set up rebar3", rebar(setup, &repository)),
        Instruction::file("Install with rebar3", "rebar.config", for_rebar),
    ];
    if setup.is_hosted() {
        let build = format!(
            "REBAR_GLOBAL_CONFIG_DIR=\"{}\" rebar3 compile",
            rebar_home(setup)
        );
        steps.push(Instruction::commands("Build with rebar3", build));
    }
    steps.push(Instruction::commands("Publish", publish));
    steps
}

fn rebar_home(setup: &Setup<'_>) -> String {
    format!("$HOME/.config/devflow/{}", setup.label)
}

fn if_private(setup: &Setup<'_>, text: &'static str) -> &'static str {
    if setup.is_private { text } else { "" }
}

/// Returns the command that prints the registry's key.
fn print_key(setup: &Setup<'_>) -> String {
    let curl = match setup.is_private {
        true => "echo \"Authorization: $DEVFLOW_TOKEN\" | curl -H @-",
        false => "curl",
    };
    format!("{curl} -fsS {}/public_key", setup.url)
}

fn mix(setup: &Setup<'_>, repository: &str) -> String {
    let add = match repository {
        DEFAULT_REPOSITORY => {
            // Hex 2.4 and later would send the token to hex.pm. Earlier ones lack the option.
            let no_exchange = "mix hex.repo set hexpm --no-oauth-exchange 2>/dev/null || true\n";
            format!(
                "{}mix hex.repo set hexpm --url",
                if_private(setup, no_exchange)
            )
        }
        name => format!("mix hex.repo add {name}"),
    };
    let (key, url) = (print_key(setup), setup.url);
    let token = if_private(setup, " --auth-key \"$DEVFLOW_TOKEN\"");
    format!("{key} -o {repository}.pem\n{add} {url} --public-key {repository}.pem{token}")
}

/// rebar3 takes the address of `hexpm` only from `HEX_CDN`. The settings get a directory of their
/// own, so that a shell without that variable does not send the token to hex.pm.
fn rebar(setup: &Setup<'_>, repository: &str) -> String {
    let (key, url, home) = (print_key(setup), setup.url, rebar_home(setup));
    let export = match setup.is_hosted() {
        true => String::new(),
        false => format!("export REBAR_GLOBAL_CONFIG_DIR=\"{home}\" HEX_CDN={url}\n"),
    };
    let token = if_private(setup, "\n  repo_key => <<\"$DEVFLOW_TOKEN\">>,");
    format!(
        "{export}mkdir -p -m 700 \"{home}/.config/rebar3\"\n\
         cat >\"{home}/.config/rebar3/rebar.config\" <<END\n\
         {{hex, [{{repos, [#{{name => <<\"{repository}\">>, repo_url => <<\"{url}\">>,{token}\n  \
         repo_public_key => <<\"$({key})\">>}}]}}]}}.\nEND"
    )
}
