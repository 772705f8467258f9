"""tea, Gitea's command line client, in the daily work of a maintainer and a contributor."""

import re
import shlex
import time
from pathlib import Path

from forge import ADMIN, PASSWORD, Failure, Forge, expect, expect_in, wait_for

API = "/repos/acme/app"

# A line is a command, and after `=>` the texts that it prints, or with `!` does not, separated by `;`.
SETUP = f"""
whoami => {ADMIN}
admin users list => {ADMIN}; helper
organizations create acme --description Tools => acme
organizations list => acme
repos create --owner acme --name app --init --branch main --license MIT --gitignores Go --labels Default => acme/app
repos create --name pattern --init --template --trustmodel collaborator => {ADMIN}/pattern
repos create --name bare --private --license MIT => {ADMIN}/bare
repos create-from-template --template {ADMIN}/pattern --name copy --content --labels => {ADMIN}/copy
repos list => pattern; copy
repos search app => acme; !pattern
repos search --private true => bare; !pattern
repos search --owner acme => app; !pattern
repos acme/app => acme/app
repos delete --owner {ADMIN} --name copy --force
repos list => !copy
"""

ISSUES = """
labels create --name urgent --color #ff0000 --description Now
labels list => urgent; bug
milestones create --title first --deadline 2040-01-31 => first
issues create --title Crash --description Details --labels urgent --milestone first --assignees helper => Crash
issues create --login helper --title Idea --deadline 2040-01-31 => Idea
issues list --fields index,title,labels,assignees,milestone => Crash; urgent; helper; first
issues list --labels urgent => Crash; !Idea
issues list --author helper => Idea; !Crash
issues edit 1 --title Freeze --add-labels bug --remove-labels urgent => Freeze
issues list --fields title,labels => Freeze; bug; !urgent
comment 1 Confirmed => Confirmed
issues --comments 1 => Freeze; Confirmed
milestones issues first => Freeze; !Idea
milestones issues add first 2
milestones issues remove first 1
milestones issues first => Idea; !Freeze
times add 1 1h30m
times list "#1" => 1h30m
times reset 1
times list "#1" => !1h30m
issues close 1
issues list --state closed => Freeze; !Idea
issues reopen 1
milestones close first
milestones list --state closed => first
milestones delete first
"""

PULLS = """
pulls list => Feature
pulls 3 => Feature; REQUEST_REVIEW; helper
pulls reject --login helper 3 Untested
pulls 3 => REQUEST_CHANGES; !REQUEST_REVIEW
pulls approve --login helper 3 Fine
pulls 3 => APPROVED
pulls close 3
pulls list => !Feature
pulls reopen 3
pulls checkout 3
"""

RELEASES = """
releases create --tag v1.0 --title First --note Notes --asset LICENSE
releases create --tag v2.0 --title Second --draft
releases list => First; Second; draft
releases assets create v1.0 README.md
releases assets create v1.0 README.md
releases assets list v1.0 => LICENSE; README.md
releases assets delete --confirm v1.0 LICENSE
releases assets list v1.0 => !LICENSE
releases edit v1.0 --title Renamed
releases list => Renamed
releases delete --confirm --delete-tag v1.0
releases list => !Renamed
"""

SETTINGS = """
branches protect main
branches list --fields name,protected --output csv => "main","true"
branches unprotect main
branches list --fields name,protected --output csv => "main","false"
actions secrets create TOKEN value
actions secrets list => TOKEN
actions secrets delete --confirm TOKEN
actions secrets list => !TOKEN
actions variables set REGION north
actions variables list --name REGION => north
actions variables delete --confirm REGION
webhooks create --active --secret key --events push,issues https://builds.example.org/hook
webhooks create --type discord https://chat.example.org/hook
webhooks list => builds.example.org; discord
repos fork --login helper => helper/app
api /repos/{owner}/{repo}/forks => helper/app
"""


def play(forge: Forge, script: str, cwd: Path) -> None:
    for line in script.strip().splitlines():
        command, _, texts = line.partition(" => ")
        if command.startswith(("pulls approve", "pulls reject")):
            # tea finds a person's latest review by its time, which is in whole seconds.
            time.sleep(1)
        with forge.check(f"tea {command}"):
            output = re.sub(r"\x1b\[[0-9;]*m", "", forge.run("tea", *shlex.split(command), cwd=cwd))
            for text in filter(None, texts.split("; ")):
                if not text.startswith("!"):
                    expect_in(output, text)
                elif text[1:] in output:
                    raise Failure(f"{text[1:]!r} is in:\n{output}")


def pull_request(forge: Forge, work: Path) -> None:
    forge.run("git", "switch", "--create", "feature/x", cwd=work)
    (work / "feature.txt").write_text("new\n")
    forge.run("git", "add", "feature.txt", cwd=work)
    forge.run("git", "commit", "--message", "Add a feature", cwd=work)
    forge.run("git", "push", "--set-upstream", "origin", "feature/x", cwd=work)
    play(forge, "pulls create --title Feature --labels bug --assignees helper => Feature", work)
    forge.api("POST", f"{API}/pulls/3/requested_reviewers", {"reviewers": ["helper"]})
    forge.run("git", "switch", "main", cwd=work)
    play(forge, PULLS, work)
    wait_for("the pull request", lambda: forge.get(f"{API}/pulls/3")["mergeable"])
    play(forge, "pulls merge --style squash --title Squashed 3\npulls clean 3", work)
    with forge.check("the pull request is merged, and its branch is deleted"):
        expect(forge.read_file("acme/app", "feature.txt"), "new\n")
        expect(forge.exists(f"{API}/branches/feature/x"), False)


def run(forge: Forge) -> None:
    forge.add_user("helper")
    for user in (ADMIN, "helper"):
        with forge.check(f"tea logins add, with the password of {user}"):
            login = ["--name", user, "--url", forge.url, "--user", user, "--password", PASSWORD]
            expect_in(forge.run("tea", "logins", "add", *login), "successful")
    forge.run("tea", "logins", "default", ADMIN)
    play(forge, SETUP, forge.directory)
    forge.api("PUT", f"{API}/collaborators/helper", {"permission": "write"})
    work = forge.clone("acme/app", ADMIN, forge.token(ADMIN, "write:repository"))
    play(forge, ISSUES, work)
    wait_for("a notification", lambda: forge.api("GET", "/notifications", user="helper"))
    play(forge, "notifications list --login helper => Freeze\nnotifications read --login helper all", work)
    play(forge, "notifications list --login helper => !Freeze", work)
    pull_request(forge, work)
    play(forge, RELEASES + SETTINGS.lstrip(), work)
