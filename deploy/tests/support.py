"""A private podman store with the image of deploy/Containerfile, and a client of the forge."""

import atexit
import base64
import contextlib
import functools
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path

DEPLOY = Path(__file__).resolve().parent.parent
IMAGE = "localhost/devflow:test"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def require(*programs):
    """Skips the test unless it runs as root, with these programs."""
    missing = [name for name in programs if not shutil.which(name)]
    if missing or os.geteuid() != 0:
        reason = f"{', '.join(missing)} not installed" if missing else "containers need root"
        print(f"SKIPPED: {reason}")
        raise unittest.SkipTest(reason)


def run(*words, check=True, **options):
    """Returns the standard output of a command, which must succeed unless `check` is false."""
    command = [str(word) for word in words]
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    if check and done.returncode != 0:
        raise RuntimeError(f"{words[:4]} failed: {done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout.strip()


def wait_for(what, poll):
    """Returns the first true result of `poll`, whose failures count as false."""
    last = None
    for _ in range(600):
        try:
            if last := poll():
                return last
        except (OSError, RuntimeError) as error:
            last = error
        time.sleep(0.5)
    raise AssertionError(f"timed out waiting for {what}: {last}")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


@contextlib.contextmanager
def daemon(directory, *words, **options):
    """Runs a server in `directory`, where its log goes too."""
    with open(directory / f"{Path(words[0]).name}.log", "a") as log:
        process = subprocess.Popen([str(word) for word in words], cwd=directory, stdout=log, stderr=log, **options)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def base_system():
    """Returns a minimal Debian, as a stand-in for the public base image. Development builds link its RocksDB."""
    cache = Path(os.environ["BASE_CACHE"])
    archive = cache / "base.tar"
    if not archive.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as root:
            os.chmod(root, 0o755)
            run("debootstrap", "--variant=minbase", "--include=librocksdb7.8", "bookworm", root)
            run("tar", "-cf", cache / "base.new", "--exclude=*.deb", "-C", root, ".")
        (cache / "base.new").rename(archive)
    return archive


def configure_podman(root):
    """Returns the variables of a podman whose files are in `root`."""
    (root / "storage.conf").write_text(f"[storage]\ndriver='overlay'\ngraphroot='{root}/store'\nrunroot='{root}/run'\n")
    (root / "containers.conf").write_text(
        "[containers]\ncgroups='no-conmon'\nhttp_proxy=false\nlog_driver='k8s-file'\n"
        "default_ulimits=['nofile=4096:4096','nproc=4096:4096']\n"
        "[engine]\nruntime='runc'\ncgroup_manager='cgroupfs'\nevents_logger='file'\nlock_type='file'\n"
        f"tmp_dir='{root}/tmp'\nexit_command_delay=1\n[network]\nnetwork_config_dir='{root}/networks'\n"
    )
    return {"CONTAINERS_CONF": f"{root}/containers.conf", "CONTAINERS_STORAGE_CONF": f"{root}/storage.conf"}


@functools.cache
def import_base():
    """Creates the store with the image `localhost/base`, once. Returns the store's directory."""
    require("buildah", "podman", "debootstrap", "strip")
    root = Path(tempfile.mkdtemp(prefix="deploy-"))
    atexit.register(remove_store, root)
    os.environ.update(configure_podman(root))
    run("podman", "import", base_system(), "localhost/base")
    return root


def build(tag, containerfile, context):
    options = ["--isolation=chroot", "--pull-never", "--build-arg=BASE=localhost/base", f"--tag={tag}"]
    run("buildah", "build", *options, "--file", containerfile, context)


@functools.cache
def build_image():
    """Builds the image once, from a tarball with the layout that `./dev package` writes."""
    root = import_base()
    name = "devflow-0.0.0-linux-test"
    (root / "dist" / name / "bin").mkdir(parents=True)
    run("strip", "-o", root / "dist" / name / "bin/devflow", os.environ["DEVFLOW_BINARY"])
    run("tar", "-I", "gzip -1", "-cf", f"{name}.tar.gz", "--remove-files", name, cwd=root / "dist")
    build(IMAGE, DEPLOY / "Containerfile", root / "dist")


def remove_store(root):
    run("podman", "rm", "--all", "--force", "--time=0", check=False)
    run("umount", root / "store/overlay", check=False)
    shutil.rmtree(root, ignore_errors=True)


class Forge:
    """The REST API at one address, as the administrator."""

    def __init__(self, address, password):
        self.address, self.password = address, password

    def request(self, path, body=None):
        credentials = base64.b64encode(f"admin:{self.password}".encode()).decode()
        headers = {"Authorization": f"Basic {credentials}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        with DIRECT.open(urllib.request.Request(f"http://{self.address}{path}", data, headers), timeout=60) as response:
            return response.read().decode()

    def wait_until_ready(self):
        wait_for("a frontend", lambda: self.request("/api/v1/user"))
        return self

    def push(self, repository, path, text):
        """Creates a repository with one file, by a push with git."""
        with tempfile.TemporaryDirectory() as work:
            (Path(work) / path).parent.mkdir(parents=True, exist_ok=True)
            (Path(work) / path).write_text(text)
            url = f"http://admin:{self.password}@{self.address}/admin/{repository}.git"
            git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "http.proxy="]
            for line in ["init -b main", "add .", "commit -m first", f"push {url} main"]:
                run(*git, *line.split(), cwd=work)

    def read(self, repository, path):
        return self.request(f"/api/v1/repos/admin/{repository}/raw/{path}")
