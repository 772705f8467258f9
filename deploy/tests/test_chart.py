"""The Helm chart."""

import base64
import glob
import http.server
import json
import os
import shutil
import tempfile
import threading
import unittest
import urllib.request
from pathlib import Path

from kubernetes import control_plane, is_ready
from support import (
    DEPLOY,
    DIRECT,
    IMAGE,
    Forge,
    build_image,
    daemon,
    free_port,
    require,
    run,
    wait_for,
)

CHART = DEPLOY / "helm/devflow"
WORKFLOW = """on: push
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: test -f .devflow/workflows/ci.yml
"""
# The Prometheus Operator's definition is not available offline, so this one accepts any fields.
SERVICE_MONITORS = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
    "spec": {
        "group": "monitoring.coreos.com", "scope": "Namespaced",
        "names": {"kind": "ServiceMonitor", "plural": "servicemonitors"},
        "versions": [{
            "name": "v1", "served": True, "storage": True,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
        }],
    },
}


def kubectl(line, **options):
    return run("kubectl", *line.split(), **options)


class Values(unittest.TestCase):
    def test_bad_values_are_refused(self):
        require("helm")
        run("helm", "lint", "--strict", CHART, "--set=image.repository=devflow")
        for setting, expected in [
            ("image.repository=", "set image.repository"),
            ("storage.replica=3", "replica"),
            ("storage.replicas=0", "replicas"),
            ("storage.size=100GB", "size"),
            ("frontend.ephemeralStorage=8G", "ephemeralStorage"),
            ("runner.startTimeout=soon", "startTimeout"),
            ("publicUrl=code.example.org", "publicUrl"),
            ("ingress.enabled=true", "set ingress.host"),
            ("runner.enabled=true", "runner.token"),
            ("runner.enabled=true,runner.token=t,runner.namespace=forge", "must differ"),
        ]:
            with self.assertRaisesRegex(RuntimeError, f"failed:(?s:.*){expected}"):
                run("helm", "template", CHART, "--namespace=forge", f"--set=image.repository=devflow,{setting}")


class Installation(unittest.TestCase):
    def setUp(self):
        require("helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "openssl")
        build_image()
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.kubelet = self.enterContext(control_plane(self.root))
        kubectl("create namespace forge")
        kubectl("label namespace forge pod-security.kubernetes.io/enforce=restricted")

    def helm(self, **values):
        repository, tag = IMAGE.split(":")
        values = json.dumps({"image": {"repository": repository, "tag": tag}, **values})
        run("helm", "upgrade", "--install", "devflow", CHART, "--values=-", "--wait", "--timeout=10m", input=values)

    def pods(self, component):
        selector = f"app.kubernetes.io/component={component}"
        return json.loads(kubectl(f"get pods --output=json --selector={selector}"))["items"]

    def execute(self, pod, line):
        """Does what `kubectl exec POD -- devflow LINE` does."""
        uid = kubectl(f"get pod {pod} --output=jsonpath={{.metadata.uid}}")
        return run("podman", "exec", uid, "devflow", *line.split())

    def wait_until_healthy(self, nodes=3):
        verdict = f"HEALTHY: {nodes} of {nodes}"
        wait_for("the cluster", lambda: self.execute("devflow-storage-1", "cluster status").startswith(verdict))

    def forge(self):
        password = base64.b64decode(kubectl("get secret devflow --output=jsonpath={.data.admin-password}")).decode()
        pod = wait_for("a frontend", lambda: next(filter(is_ready, self.pods("frontend")), None))
        return Forge(f"{self.kubelet.addresses[pod['metadata']['uid']]}:3000", password)

    def test_cluster_forms_runs_a_job_and_survives_changes(self):
        self.helm()
        self.wait_until_healthy()
        self.forge().push("kept", "file", "content")
        token = json.loads(self.forge().request("/api/v1/admin/actions/runners/registration-token"))["token"]

        # A changed configuration replaces every Pod, one at a time.
        self.helm(config="log.format = 'json'\n", runner={"enabled": True, "token": token})
        kubectl("rollout status statefulset/devflow-storage --timeout=10m")
        self.wait_until_healthy()
        forge = self.forge()
        forge.push("built", ".devflow/workflows/ci.yml", WORKFLOW)
        state = "/api/v1/repos/admin/built/commits/main/status"
        wait_for("the job", lambda: json.loads(forge.request(state))["state"] == "success")

        # The disruption budget selects the nodes, and allows one eviction.
        wait_for("the budget", lambda: kubectl("get pdb devflow-storage -o jsonpath={.status.disruptionsAllowed}") == "1")

        # The first node loses its disk.
        kubectl("delete pvc data-devflow-storage-0 --wait=false")
        kubectl("delete pod devflow-storage-0")
        wait_for("the replacement", lambda: self.execute("devflow-storage-1", "cluster node replace 1 --by 4"))
        self.wait_until_healthy()

        run("helm", "uninstall", "devflow")
        wait_for("the Pods' end", lambda: not self.pods("storage") and not self.pods("frontend"))
        self.helm()
        self.assertEqual(self.forge().read("kept", "file"), "content")
        run("helm", "uninstall", "devflow")
        kubectl("delete secret devflow")
        with self.assertRaisesRegex(RuntimeError, "the storage volumes exist"):
            self.helm()

    def test_runners_get_pull_secrets_and_frontends_request_disk_space(self):
        self.kubelet.stop()
        kubectl("create secret docker-registry pull --docker-server=registry.test --docker-username=a --docker-password=b")

        def install(*settings):
            common = "image.repository=devflow,image.pullSecrets[0].name=pull,runner.enabled=true,runner.token=t"
            run("helm", "upgrade", "--install", "devflow", CHART, *(f"--set={it}" for it in [common, *settings]))
            [frontend] = get("deployment/devflow-frontend")["spec"]["template"]["spec"]["containers"]
            sizes = {it["name"]: int(it["value"]) for it in frontend["env"] if it["name"].endswith("_BYTES")}
            total = sizes.pop("DEVFLOW_FRONTEND__DISK_BYTES", 0)
            caches = sum(sizes.values())
            self.assertEqual(caches, total)
            return frontend["resources"]["requests"].get("ephemeral-storage"), caches >> 30

        def get(name, namespace="forge"):
            return json.loads(kubectl(f"get {name} --namespace={namespace} --output=json"))

        def pull_secret():
            job = json.loads(get("configmap/devflow-runner", "devflow-runners")["data"]["pod.json"])
            autoscaler = get("deployment/devflow-autoscaler", "devflow-runners")["spec"]["template"]
            self.assertEqual(job["spec"]["imagePullSecrets"], autoscaler["spec"]["imagePullSecrets"])
            return job["spec"]["imagePullSecrets"][0]["name"]

        for _ in ["install", "upgrade"]:
            self.assertEqual(install(), ("8Gi", 7))
            self.assertEqual(get(f"secret/{pull_secret()}", "devflow-runners")["data"], get("secret/pull")["data"])
        self.assertEqual(install("frontend.ephemeralStorage=40Gi", "runner.pullSecrets[0].name=own"), ("40Gi", 35))
        self.assertEqual(pull_secret(), "own")
        self.assertEqual(install("config=frontend.cache_bytes = 1000000"), (None, 0))
        self.assertEqual(install(), ("8Gi", 7))

    def temporary_directory(self, pod):
        """Returns the host's path of a Pod's /tmp."""
        return self.root / (kubectl(f"get pod {pod} --output=jsonpath={{.metadata.uid}}") + "-tmp")

    def test_backup_is_restored_and_a_node_is_added(self):
        self.helm()
        self.wait_until_healthy()
        self.forge().push("kept", "file", "content")
        frontend = self.pods("frontend")[0]["metadata"]["name"]
        self.execute(frontend, "admin backup /tmp/backups --encryption-key omit")
        run("cp", "--archive", self.temporary_directory(frontend) / "backups", self.root)
        run("helm", "uninstall", "devflow")
        wait_for("the Pods' end", lambda: not self.pods("storage") and not self.pods("frontend"))
        kubectl("delete pvc --all")

        self.helm(existingSecret="devflow", frontend={"replicas": 0})
        self.wait_until_healthy()
        run("cp", "--archive", self.root / "backups", self.temporary_directory("devflow-storage-0"))
        self.assertIn("already have the encryption key", self.execute("devflow-storage-0", "admin restore /tmp/backups"))
        self.helm(existingSecret="devflow")
        self.assertEqual(self.forge().read("kept", "file"), "content")

        self.helm(existingSecret="devflow", storage={"replicas": 4})
        kubectl("rollout status statefulset/devflow-storage --timeout=10m")
        self.wait_until_healthy(4)
        self.assertEqual(self.forge().read("kept", "file"), "content")

    def start_postgres(self):
        """Starts a server on the Pods' network, and returns its URL."""
        servers = glob.glob("/usr/lib/postgresql/*/bin")
        require(f"{servers[0]}/postgres" if servers else "postgres")
        data, host = Path(self.enterContext(tempfile.TemporaryDirectory())), self.kubelet.host
        shutil.chown(data, "postgres")
        run(f"{servers[0]}/initdb", "--encoding=UTF8", "--no-sync", data / "db", user="postgres", cwd=data)
        (data / "db/pg_hba.conf").write_text("host all all samenet trust\n")
        port = free_port()
        options = ["-D", "db", "-h", host, "-p", port, "-k", data]
        self.enterContext(daemon(data, f"{servers[0]}/postgres", *options, user="postgres"))
        url = f"postgres://postgres@{host}:{port}/postgres"
        wait_for("PostgreSQL", lambda: run("psql", url, "-c", "SELECT 1"))
        return url

    def start_object_store(self):
        """Starts a minimal object store, and returns its URL and the requests' paths and credentials."""
        requests, objects = [], {}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                requests.append(f"{self.path} {self.headers['Authorization']}")
                if self.command == "PUT":
                    objects[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
                content = b"<ListBucketResult/>" if "list-type" in self.path else objects.get(self.path)
                body = content if content and self.command != "PUT" else b""
                self.send_response(404 if content is None else 200)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("ETag", '"1"')
                self.send_header("Last-Modified", self.date_time_string())
                self.end_headers()
                self.wfile.write(body if self.command == "GET" else b"")

            do_HEAD = do_PUT = do_GET

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.ThreadingHTTPServer((self.kubelet.host, 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return f"http://{self.kubelet.host}:{server.server_port}", requests

    def test_optional_parts_reach_the_processes(self):
        database, (endpoint, requests) = self.start_postgres(), self.start_object_store()
        key = base64.b64encode(os.urandom(32)).decode()
        kubectl("apply --filename=-", input=json.dumps(SERVICE_MONITORS))
        for name, entries in {
            "database": [f"url={database}"],
            "s3": ["AWS_ACCESS_KEY_ID=chart", "AWS_SECRET_ACCESS_KEY=test"],
            "devflow": [f"join-secret={os.urandom(32).hex()}", "admin-password=first-password", "metrics-token=scrape"],
            "keys": [f"keys={key}"],
        }.items():
            kubectl(f"create secret generic {name} " + " ".join(f"--from-literal={entry}" for entry in entries))
        self.helm(
            existingSecret="devflow",
            encryptionKeysSecret="keys",
            postgresql={"existingSecret": "database"},
            s3={"url": "s3://bucket/cold", "endpoint": endpoint, "region": "eu-1", "existingSecret": "s3"},
            ingress={"enabled": True, "host": "code.example.org", "tlsSecret": "tls", "className": "nginx"},
            trustedProxies=["10.0.0.0/8", "192.0.2.1"],
            ssh={"type": "NodePort"},
            storage={"antiAffinity": "preferred", "env": [{"name": "DEVFLOW_NODE__GROUPS", "value": "1"}]},
            serviceMonitor={"enabled": True},
            ipv6=True,
        )
        self.wait_until_healthy()
        forge = self.forge()
        forge.push("kept", "file", "content")
        repository = json.loads(forge.request("/api/v1/repos/admin/kept"))
        self.assertEqual(repository["clone_url"], "https://code.example.org/admin/kept.git")
        self.assertIn("git@code.example.org", repository["ssh_url"])
        self.assertEqual(run("psql", database, "-Atc", "SELECT name FROM devflow.repositories"), "kept")
        frontend = self.pods("frontend")[0]["metadata"]["name"]
        self.assertNotIn("MISSING", self.execute(frontend, "admin secrets status"))
        wait_for("a request to the store", lambda: requests)
        self.assertRegex(requests[0], r"^/bucket.*Credential=chart/\d+/eu-1/")

        with self.assertRaisesRegex(OSError, "404"):
            forge.request("/metrics")
        for monitor in json.loads(kubectl("get servicemonitors --output=json"))["items"]:
            source = monitor["spec"]["endpoints"][0]["authorization"]["credentials"]
            token = json.loads(kubectl(f"get secret {source['name']} --output=json"))["data"][source["key"]]
            headers = {"Authorization": f"Bearer {base64.b64decode(token).decode()}"}
            labels = monitor["spec"]["selector"]["matchLabels"]
            selector = ",".join(f"{name}={value}" for name, value in labels.items())
            services = json.loads(kubectl(f"get services --output=json --selector={selector}"))["items"]
            ports = [port for service in services for port in service["spec"]["ports"]]
            [port] = [port["targetPort"] for port in ports if port["name"] == monitor["spec"]["endpoints"][0]["port"]]
            for pod in self.pods(labels["app.kubernetes.io/component"]):
                address = self.kubelet.addresses[pod["metadata"]["uid"]]
                url = f"http://{address}:{port}/metrics"
                with self.assertRaisesRegex(OSError, "401"):
                    DIRECT.open(url, timeout=60)
                with DIRECT.open(urllib.request.Request(url, headers=headers), timeout=60) as response:
                    self.assertIn("devflow_", response.read().decode())
