"""The image alone, and the Compose file."""

import os
import secrets
import tempfile
import unittest
from pathlib import Path

from support import (
    DEPLOY,
    IMAGE,
    Forge,
    build_image,
    daemon,
    free_port,
    require,
    run,
    wait_for,
)


class Containers(unittest.TestCase):
    def test_image_serves_and_keeps_its_volume(self):
        build_image()
        run("podman", "network", "create", "single")
        port = free_port()
        for is_first in [True, False]:
            options = ["--detach", "--name=single", "--network=single", "--volume=data:/var/lib/devflow"]
            options += [f"--publish=127.0.0.1:{port}:3000", "--env=DEVFLOW_ADMIN__PASSWORD=first-password"]
            run("podman", "run", *options, IMAGE)
            forge = Forge(f"127.0.0.1:{port}", "first-password").wait_until_ready()
            if is_first:
                forge.push("kept", "file", "content")
            self.assertEqual(forge.read("kept", "file"), "content")
            self.assertIn("current", run("podman", "exec", "single", "devflow", "admin", "secrets", "status"))
            run("podman", "stop", "--time=60", "single")
            self.assertEqual(run("podman", "wait", "single"), "0")
            run("podman", "rm", "single")

    def test_image_has_a_sandbox_for_the_runner(self):
        build_image()
        for options, works in [([], False), (["--security-opt=unmask=ALL"], True)]:
            run("podman", "run", "--detach", "--name=runner", "--network=none", *options, IMAGE, "serve", "--runner")
            wait_for("the runner", lambda: "is waiting for jobs" in run("podman", "logs", "runner"))
            log = run("sh", "-c", "podman logs runner 2>&1")
            run("podman", "rm", "--force", "--volumes", "runner")
            self.assertEqual("CI jobs will fail" not in log, works, log)

    def test_compose_forms_a_cluster_and_keeps_its_data(self):
        require("docker-compose")
        build_image()
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        host = f"unix://{root}/socket"
        self.enterContext(daemon(root, "podman", "system", "service", "--time=0", host))
        wait_for("podman", (root / "socket").exists)
        password, ports = secrets.token_hex(12), [free_port() for _ in range(3)]
        variables = dict(zip(["HTTP_PORT_1", "HTTP_PORT_2", "SSH_PORT"], map(str, ports)))
        variables.update(JOIN_SECRET=secrets.token_hex(32), ADMIN_PASSWORD=password, IMAGE=IMAGE, BIND="127.0.0.1")
        variables.update(DOCKER_HOST=host, DOCKER_CONFIG=str(root), PATH=os.environ["PATH"])

        def compose(line):
            return run("docker-compose", "--file", DEPLOY / "compose.yaml", *line.split(), env=variables)

        def wait_until_healthy():
            status = "exec -T node2 devflow cluster status"
            wait_for("the cluster", lambda: compose(status).startswith("HEALTHY: 3 of 3"))

        self.addCleanup(compose, "down --volumes --timeout=0")
        first, second = (Forge(f"127.0.0.1:{port}", password) for port in ports[:2])
        compose("up --detach")
        wait_until_healthy()
        first.wait_until_ready().push("kept", "file", "content")
        compose("down")
        compose("up --detach")
        wait_until_healthy()
        compose("stop node1")
        self.assertEqual(second.wait_until_ready().read("kept", "file"), "content")
