#!/usr/bin/env python3
"""Runs the story of one of Gitea's clients, which must be on the PATH, against each server given.

Servers that it starts, and their clients, run in a network namespace with only loopback.
"""

import argparse
import os
import socket
import sys
import tempfile
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from pathlib import Path

import goreleaser_story
import renovate_story
import servers
import tea_story
import terraform_story

from forge import ADMIN, PASSWORD, Failure, Forge

Story = Callable[[Forge], None]
Server = Callable[[Path], AbstractContextManager[str]]


def isolate() -> None:
    """Starts this program again in a network namespace, unless there is only loopback already."""
    if [name for _, name in socket.if_nameindex()] == ["lo"] or "E2E_ISOLATED" in os.environ:
        return
    user = [] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]
    script = 'ip link set lo up && E2E_ISOLATED=1 exec "$@"'
    os.execvp("unshare", ["unshare", "--net", *user, "sh", "-c", script, "sh", sys.executable, "-B", *sys.argv])


def run(name: str, story: Story, server: Server) -> bool:
    print(f"== {name}", flush=True)
    with tempfile.TemporaryDirectory() as data, tempfile.TemporaryDirectory() as home, server(Path(data)) as url:
        forge = Forge(url, Path(home))
        try:
            story(forge)
        except (Failure, LookupError) as error:
            forge.failed += 1
            print(f"FAILED  the story stopped: {error}")
    print(f"{name}: {forge.passed} passed, {forge.failed} failed", flush=True)
    return forge.failed == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("client", choices=["goreleaser", "renovate", "tea", "terraform"])
    parser.add_argument("--gitea", type=Path, help="the program of Gitea, which is the control")
    parser.add_argument("--devflow", type=Path, help="the program of DevFlow Code")
    parser.add_argument("--url", help=f"a new, running server with the administrator {ADMIN!r}, {PASSWORD!r}")
    parser.add_argument("--provider", type=Path, help="the program of Gitea's Terraform provider")
    arguments = parser.parse_args()
    if arguments.client == "terraform" and not (arguments.provider and arguments.provider.is_file()):
        parser.error("terraform needs --provider with the path of the provider's program")
    if bool(arguments.url) == bool(arguments.gitea or arguments.devflow):
        parser.error("give either --url, or one or both of --gitea and --devflow")
    stories: dict[str, Story] = {
        "goreleaser": goreleaser_story.run,
        "renovate": renovate_story.run,
        "tea": tea_story.run,
        "terraform": partial(terraform_story.run, arguments.provider),
    }
    story = stories[arguments.client]
    if arguments.url:
        return 0 if run("server", story, lambda _: nullcontext(arguments.url.rstrip("/"))) else 1
    isolate()
    programs = [("gitea", servers.gitea, arguments.gitea), ("devflow", servers.devflow, arguments.devflow)]
    results = [run(name, story, partial(start, path.resolve())) for name, start, path in programs if path]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
