//! Repositories and their files.

use super::Kind::{Flag, Text};
use super::{Output, Parameter, Tool, optional, required};

const REF: Parameter = optional(
    "ref",
    Text,
    "A branch, tag or commit. Default: the default branch",
);

const SEARCHED_OWNER: Parameter = optional(
    "owner",
    Text,
    "Only the repositories of this user or organisation",
);

pub(super) const TOOLS: &[Tool] = &[
    Tool {
        name: "search_repositories",
        description: "Finds repositories by name or topic, or lists all that you may read.",
        route: "GET /repos/search",
        parameters: &[optional(
            "q",
            Text,
            "A part of the name, `owner/name`, or a topic",
        )],
        output: Output::Page("full_name description default_branch private archived"),
    },
    Tool {
        name: "search_all_code",
        description: "Searches the default branches of all repositories that you may read. Files that define a term come first.",
        route: "GET /search/code",
        parameters: &[
            required(
                "q",
                Text,
                "Words, \"phrases\" and /regular expressions/, with AND, OR, NOT and the qualifiers \
                 repo:, org:, path:, language:, symbol:, content: and case:yes",
            ),
            SEARCHED_OWNER,
        ],
        output: Output::Ranked("repository path is_definition matching_lines lines.line+text"),
    },
    Tool {
        name: "search_symbols",
        description: "Finds where functions, types and other symbols are defined, in all repositories that you may read.",
        route: "GET /search/symbols",
        parameters: &[
            required(
                "q",
                Text,
                "The start of a name, or `Class.name`, with any qualifiers such as repo:",
            ),
            SEARCHED_OWNER,
            optional("exact", Flag, "Whether the whole name must match"),
        ],
        output: Output::Ranked("name kind container repository path line"),
    },
    Tool {
        name: "search_code",
        description: "Finds the lines of one repository's files that match a text or a regular expression.",
        route: "GET /repos/{owner}/{repo}/search",
        parameters: &[
            required("q", Text, "The text or regular expression"),
            REF,
            optional("path", Text, "Only files below this path"),
            optional("regex", Flag, "Whether q is a regular expression"),
            optional("ignore_case", Flag, "Whether case is ignored"),
        ],
        output: Output::Matches("path line text"),
    },
    Tool {
        name: "list_directory",
        description: "Lists the files and directories in a directory.",
        route: "GET /repos/{owner}/{repo}/contents/{*path}",
        parameters: &[
            optional("path", Text, "The directory. Default: the root"),
            REF,
        ],
        output: Output::WholeList("path type size"),
    },
    Tool {
        name: "read_file",
        description: "Reads lines of a text file.",
        route: "GET /repos/{owner}/{repo}/raw/{*path}",
        parameters: &[required("path", Text, "The file's path from the root"), REF],
        output: Output::File,
    },
    Tool {
        name: "commit_patch",
        description: "Commits a patch to a branch, or to a new branch that starts from it.",
        route: "POST /repos/{owner}/{repo}/diffpatch",
        parameters: &[
            required("content", Text, "The patch, as `git diff` writes it"),
            required("message", Text, "The commit message"),
            required("branch", Text, "The branch that the patch applies to"),
            optional("new_branch", Text, "A branch to create for the commit"),
        ],
        output: Output::Object("commit.sha"),
    },
    Tool {
        name: "list_security_findings",
        description: "Lists the security findings of a repository's default branch.",
        route: "GET /repos/{owner}/{repo}/security/findings",
        parameters: &[],
        output: Output::Page(
            "id state severity category title remediation file_path line_number cve_id",
        ),
    },
];
