"""Installs the packages in `DIST`, each in a container without a network, and follows the tutorial on each."""

import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from support import DEPLOY, build, import_base, run, wait_for

DIST = Path(os.environ["DIST"]).resolve()
TUTORIAL = DEPLOY.parent / "devflow/tests/cli/tutorial/follow.py"
URL = "http://127.0.0.1:3000"

DEBIAN_SERVER = """\
FROM localhost/base
COPY devflow.deb /
RUN apt-get update && apt-get install --yes --no-install-recommends systemd /devflow.deb
RUN echo DEVFLOW_CI__ACTIONS_UPSTREAM= > /etc/default/devflow
CMD ["/lib/systemd/systemd"]
"""


class Installed(unittest.TestCase):
    def setUp(self):
        import_base()
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(run, "podman", "rm", "--force", "--volumes", "--time=0", "site", check=False)

    def follow_tutorial(self, binary, read_log):
        """Signs in with the password of the first start. The reader's `devflow` is the installed one."""
        password = wait_for("the password", lambda: re.search(r"with the password (\S+)", read_log()))[1]
        run("podman", "cp", f"site:{binary}", self.work / "devflow")
        inside = ["nsenter", "--net", "--target", run("podman", "inspect", "--format={{.State.Pid}}", "site")]
        wait_for("the site", lambda: run(*inside, "curl", "--fail", "--noproxy", "*", f"{URL}/-/help"))
        variables = {"TUTORIAL_URL": URL, "TUTORIAL_PASSWORD": password, "DEVFLOW_BINARY": self.work / "devflow"}
        self.assertIn("followed", run(*inside, "python3", "-B", TUTORIAL, env=os.environ | variables))

    def test_debian_package_under_systemd(self):
        (package,) = DIST.glob("devflow_*.deb")
        shutil.copy(package, self.work / "devflow.deb")
        (self.work / "Containerfile").write_text(DEBIAN_SERVER)
        build("localhost/server", self.work / "Containerfile", self.work)
        # The unit's own restrictions need the privilege to mount.
        options = ["--detach", "--name=site", "--network=none", "--systemd=always", "--privileged"]
        run("podman", "run", *options, "localhost/server")
        self.follow_tutorial("/usr/bin/devflow", lambda: run("podman", "exec", "site", "journalctl", "-u", "devflow"))

    def test_image(self):
        build("localhost/release", DEPLOY / "Containerfile", DIST)
        options = ["--detach", "--name=site", "--network=none", "--env=DEVFLOW_CI__ACTIONS_UPSTREAM="]
        run("podman", "run", *options, "localhost/release")
        self.follow_tutorial("/usr/local/bin/devflow", lambda: run("sh", "-c", "podman logs site 2>&1"))


if __name__ == "__main__":
    unittest.main()
