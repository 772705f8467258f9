//! Finds out why sandboxed jobs cannot start on this machine, and what to do about it.

use std::path::Path;

const PROFILE: &str = include_str!("../../../deploy/apparmor/devflow");
const PROFILE_PATHS: &str = "/usr/{,local/}bin/devflow";

fn program() -> String {
    std::env::current_exe().map_or("devflow".to_owned(), |it| it.display().to_string())
}

/// Returns the AppArmor profile for this program's path.
pub(super) fn apparmor_profile() -> String {
    let escape = |it: char| {
        "\\\"*?[]{}^"
            .contains(it)
            .then_some('\\')
            .into_iter()
            .chain([it])
    };
    PROFILE.replace(
        PROFILE_PATHS,
        &String::from_iter(program().chars().flat_map(escape)),
    )
}

/// Returns the remedy for a sandbox that failed to start.
pub(super) fn remedy() -> String {
    let path = crate::config::environment()
        .find(|it| it.0 == "PATH")
        .unwrap_or_default()
        .1;
    if !path
        .split(':')
        .chain(["/usr/bin"])
        .any(|it| Path::new(it).join("bwrap").exists())
    {
        return "Install bubblewrap (`sudo apt-get install bubblewrap`) and restart.".to_owned();
    }
    kernel_remedy().unwrap_or("Install bubblewrap, allow user namespaces and restart. In a container, its seccomp profile must allow them.".to_owned())
}

/// Returns the remedy if the kernel's settings deny this process user namespaces.
pub(super) fn kernel_remedy() -> Option<String> {
    let read =
        |file: &str| std::fs::read_to_string(Path::new("/proc").join(file)).unwrap_or_default();
    diagnose(&read, rustix::process::geteuid().is_root(), &program())
}

fn diagnose(read: &dyn Fn(&str) -> String, is_root: bool, program: &str) -> Option<String> {
    let is = |setting: &str, value: &str| {
        read(&format!("sys/{}", setting.replace('.', "/"))).trim() == value
    };
    let set = |setting: &str| {
        format!(
            "User namespaces are off. Run `echo {setting} | sudo tee /etc/sysctl.d/60-devflow.conf && sudo sysctl --system`, and restart."
        )
    };
    if is("user.max_user_namespaces", "0") {
        Some(set("user.max_user_namespaces=15000"))
    } else if is_root {
        None
    } else if is("kernel.unprivileged_userns_clone", "0") {
        Some(set("kernel.unprivileged_userns_clone=1"))
    } else if is("kernel.apparmor_restrict_unprivileged_userns", "1")
        && read("self/attr/current").trim() == "unconfined"
    {
        Some(format!(
            "AppArmor denies user namespaces (kernel.apparmor_restrict_unprivileged_userns). Run `'{}' doctor --apparmor-profile \
             | sudo tee /etc/apparmor.d/devflow && sudo apparmor_parser -r /etc/apparmor.d/devflow`, and restart.",
            program.replace('\'', "'\\''")
        ))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_restriction_gets_its_own_command() {
        let remedy = |setting: &str, value: &str, profile: &str, is_root| {
            let read = |file: &str| match file {
                "self/attr/current" => format!("{profile}\n"),
                _ if file.ends_with(setting) => format!("{value}\n"),
                _ => String::new(),
            };
            diagnose(&read, is_root, "/opt/my tools/devflow").unwrap_or_default()
        };
        let ubuntu = "kernel/apparmor_restrict_unprivileged_userns";
        assert!(
            remedy(ubuntu, "1", "unconfined", false)
                .contains("`'/opt/my tools/devflow' doctor --apparmor-profile | sudo tee")
        );
        assert_eq!(remedy(ubuntu, "1", "devflow (unconfined)", false), "");
        assert_eq!(remedy(ubuntu, "1", "unconfined", true), "");
        assert!(
            remedy("userns_clone", "0", "", false).contains("kernel.unprivileged_userns_clone=1")
        );
        assert!(
            remedy("max_user_namespaces", "0", "", true).contains("user.max_user_namespaces=15000")
        );
        assert!(apparmor_profile().contains(&format!("profile devflow \"{}\" flags", program())));
    }
}
