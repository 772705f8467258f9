//! Telling git itself from other clients before they have sent a request.
//!
//! To let a first push choose SHA-256, the advertisement must name two hash functions and, for git
//! before 2.41, put `.have` beside the null id. go-git rejects both, so only git gets that form.

/// Returns whether a `User-Agent` is git's, such as `git/2.39.5 (Apple Git-154)`.
pub(crate) fn is_user_agent_of_git(agent: &str) -> bool {
    let Some(version) = agent.strip_prefix("git/") else {
        return false;
    };
    let mut numbers = version.split('.').map(str::parse::<u32>);
    // Git has had SHA-256 since 2.29. Libraries send `git/1.0` or `git/2.0 (libgit2 …)`.
    matches!(
        (numbers.next(), numbers.next()),
        (Some(Ok(major)), Some(Ok(minor))) if (major, minor) >= (2, 29)
    )
}

/// Returns whether an SSH identification string is that of a program that git runs. Libraries
/// such as go-git, JGit and libgit2 bring their own SSH.
pub(crate) fn is_ssh_of_git(client_version: &str) -> bool {
    let programs = ["OpenSSH", "PuTTY", "Plink", "dropbear"];
    programs.iter().any(|name| client_version.contains(name))
}

#[cfg(test)]
mod tests {
    use super::{is_ssh_of_git, is_user_agent_of_git};

    #[test]
    fn libraries_are_not_taken_for_git() {
        for agent in ["git/2.39.5", "git/2.51.0.windows.1", "git/3.0.0-Linux"] {
            assert!(is_user_agent_of_git(agent), "{agent}");
        }
        for agent in [
            "go-git/5.x",
            "git/1.0",
            "git/2.0 (libgit2 1.9.0)",
            "JGit/7.1",
            "git/oxide-0.7",
        ] {
            assert!(!is_user_agent_of_git(agent), "{agent}");
        }
        assert!(is_ssh_of_git("SSH-2.0-OpenSSH_9.2p1 Debian-2"));
        assert!(!is_ssh_of_git("SSH-2.0-Go"));
    }
}
