"""Follows docs/tutorial.md against a running site, which must not have the organisation `example`.

    TUTORIAL_URL=http://127.0.0.1:3000 TUTORIAL_PASSWORD=... python3 -B devflow/tests/cli/tutorial/follow.py

TUTORIAL_USER is `admin` by default, and DEVFLOW_BINARY the `devflow` in PATH.

The page is the script. Its `sh` blocks run in one shell, and a `text` block is the expected end of
the output before it. A block's input is the token that the browser showed last, as if it were pasted.
In the numbered lists, each bold name is an action:

    `VALUE` as **NAME**    fills a field; so do "your user name as" and "your password as"
    shows **TEXT**         reloads the page until it has the text
    tab **NAME**           follows a tab of the repository
    **NAME**               follows a link, opens a menu or presses a button
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from browser import Browser, StepError

TUTORIAL = Path(__file__).resolve().parents[4] / "docs" / "tutorial.md"
EXAMPLE_URL = "http://127.0.0.1:3000"
END_OF_BLOCK = "end of the tutorial's block"
WAIT_SECONDS = 180
POLL_SECONDS = 0.2

PART = re.compile(
    r"^```(?P<language>\w*)\n(?P<block>.*?)^```$|^\d+\. (?P<step>[^\n]*(?:\n +[^\n]*)*)", re.MULTILINE | re.DOTALL
)
ACTION = re.compile(
    r"(?:(?:`(?P<value>[^`]+)`|your (?P<own>user name|password)) as |(?P<verb>shows|tab) )?\*\*(?P<name>.+?)\*\*"
)
TOKEN = re.compile(r"\b(df[rt])_\w{30,}")


class Reader:
    """A person with a browser and a terminal."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.url = os.environ["TUTORIAL_URL"].rstrip("/")
        self.own = {"user name": os.environ.get("TUTORIAL_USER", "admin"), "password": os.environ["TUTORIAL_PASSWORD"]}
        self.browser = Browser(self.url)
        self.clipboard = home / "clipboard"
        self.clipboard.touch()
        self.output = ""
        self.shell = subprocess.Popen(
            ["bash", "-e"],
            cwd=home,
            env=self.prepare_home(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def prepare_home(self) -> dict[str, str]:
        """Provides what the tutorial requires, and answers to git's prompts. Returns the shell's environment."""
        binary = shutil.which(os.environ.get("DEVFLOW_BINARY", "devflow"))
        if binary is None:
            raise StepError("devflow was not found: set DEVFLOW_BINARY")
        programs = self.home / "bin"
        programs.mkdir()
        (programs / "devflow").symlink_to(Path(binary).resolve())
        answers = programs / "answer"
        answers.write_text('#!/bin/sh\ncase $1 in Username*) echo "$TUTORIAL_USER" ;; *) cat "$HOME/dft" ;; esac\n')
        answers.chmod(0o755)
        (self.home / ".gitconfig").write_text("[user]\nname = Reader\nemail = reader@example.org\n")
        return {
            "HOME": str(self.home),
            "PATH": f"{programs}:{os.environ['PATH']}",
            "GIT_ASKPASS": str(answers),
            "GIT_CONFIG_NOSYSTEM": "1",
            "TUTORIAL_USER": self.own["user name"],
        }

    def run(self, block: str) -> None:
        block = block.replace(EXAMPLE_URL, self.url)
        assert self.shell.stdin and self.shell.stdout
        self.shell.stdin.write(f'{{\n{block}}} < "$HOME/clipboard"\necho "{END_OF_BLOCK}"\n')
        self.shell.stdin.flush()
        self.output = ""
        for line in self.shell.stdout:
            if END_OF_BLOCK in line:
                return
            self.output += line
        raise StepError(f"the commands failed:\n{self.output}")

    def expect_output(self, expected: str) -> None:
        if not self.output.endswith(expected):
            raise StepError(f"the commands printed:\n{self.output}")

    def follow(self, step: str) -> None:
        actions = list(ACTION.finditer(" ".join(step.split())))
        if not actions:
            raise StepError("the step names nothing in bold, so it cannot be checked")
        for action in actions:
            if action["value"] or action["own"]:
                self.browser.fill(action["name"], action["value"] or self.own[action["own"]])
            elif action["verb"] == "shows":
                self.wait_for(action["name"])
            else:
                self.browser.choose(action["name"], is_tab=action["verb"] == "tab")
            for token in TOKEN.finditer(self.browser.html):
                self.clipboard.write_text(f"{token[0]}\n")
                (self.home / token[1]).write_text(token[0])

    def wait_for(self, text: str) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while not self.browser.shows(text):
            if time.monotonic() > deadline:
                raise self.browser.error(f"the page does not show {text!r}")
            time.sleep(POLL_SECONDS)
            self.browser.load(self.browser.url)

    def close(self) -> None:
        """Ends the shell and all that it started."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.wait()


def follow_page(reader: Reader, page: str) -> None:
    parts = list(PART.finditer(page))
    if not parts:
        raise StepError("the page has no steps")
    for part in parts:
        try:
            if part["step"]:
                reader.follow(part["step"])
            elif part["language"] == "sh":
                reader.run(part["block"])
            else:
                reader.expect_output(part["block"])
        except StepError as error:
            line = page.count("\n", 0, part.start()) + 1
            logs = "".join(log.read_text() for log in reader.home.glob("tutorial/*.log"))
            raise StepError(f"{TUTORIAL}:{line}: {error}\n{logs}") from None
    print(f"followed {len(parts)} steps of the tutorial on {reader.url}")


def main() -> None:
    if not {"TUTORIAL_URL", "TUTORIAL_PASSWORD"} <= os.environ.keys():
        sys.exit(__doc__)
    try:
        with (
            tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home,
            contextlib.closing(Reader(Path(home))) as reader,
        ):
            follow_page(reader, TUTORIAL.read_text())
    except (StepError, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
