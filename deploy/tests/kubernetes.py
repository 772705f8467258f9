"""A real Kubernetes control plane, and a stand-in for the kubelet that runs its Pods with podman."""

import base64
import contextlib
import json
import os
import re
import threading
import traceback
from datetime import UTC, datetime

from support import DIRECT, IMAGE, daemon, free_port, run, wait_for

CONTROLLERS = "statefulset,deployment,replicaset,job,disruption,serviceaccount,garbagecollector,pvc-protection"


@contextlib.contextmanager
def control_plane(root):
    """Starts the control plane on the host's end of a network without a route out, and yields a kubelet."""
    with contextlib.ExitStack() as stack:
        run("podman", "network", "create", "--internal", "pods")
        stack.callback(run, "podman", "network", "rm", "--force", "--time=0", "pods")
        # The network's bridge exists only while a container uses it.
        run("podman", "run", "--detach", "--network=pods", "--entrypoint=sleep", IMAGE, "infinity")
        host = json.loads(run("podman", "network", "inspect", "pods"))[0]["subnets"][0]["gateway"]
        port, token = free_port(), os.urandom(16).hex()
        certificate = (
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key.pem -out ca.pem "
            f"-addext subjectAltName=IP:{host},DNS:kubernetes.default.svc -addext basicConstraints=CA:FALSE"
        )
        run(*certificate.split(), cwd=root)
        (root / "tokens.csv").write_text(f"{token},admin,1,system:masters")
        cluster = {"server": f"https://{host}:{port}", "certificate-authority": "ca.pem"}
        config = {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "forge"}}],
        }
        (root / "kubeconfig").write_text(json.dumps(config))
        (root / "kubeconfig").chmod(0o600)
        os.environ.update(KUBECONFIG=f"{root}/kubeconfig", KUBECACHEDIR=f"{root}/cache", NO_PROXY=host)
        etcd = "etcd --listen-client-urls unix://etcd:1 --advertise-client-urls unix://etcd:1"
        server = (
            f"kube-apiserver --etcd-servers unix://etcd:1 --bind-address {host} --secure-port {port} "
            f"--advertise-address {host} --endpoint-reconciler-type none --service-cluster-ip-range 10.0.0.0/24 "
            "--tls-cert-file ca.pem --tls-private-key-file key.pem --token-auth-file tokens.csv "
            "--authorization-mode RBAC --service-account-issuer test --service-account-key-file ca.pem "
            "--service-account-signing-key-file key.pem"
        )
        stack.enter_context(daemon(root, *etcd.split(), "--listen-peer-urls=unix://peer:2"))
        stack.enter_context(daemon(root, *server.split()))
        wait_for("the API server", lambda: run("kubectl", "get", "--raw", "/readyz"))
        manager = "kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0"
        stack.enter_context(daemon(root, *manager.split(), f"--controllers={CONTROLLERS}"))
        kubelet = Kubelet(root, host, port)
        kubelet.start()
        stack.callback(kubelet.stop)
        yield kubelet


class Kubelet(threading.Thread):
    """Runs each Pod's container as its spec says, reports its readiness, and keeps a hosts file for Services."""

    def __init__(self, root, host, port):
        super().__init__()
        self.root, self.host, self.port = root, host, port
        self.stopping = threading.Event()
        self.objects = {}
        # The containers' addresses by Pod UID, which is also the container's name.
        self.addresses = {}
        (root / "hosts").touch()

    def stop(self):
        self.stopping.set()
        self.join()

    def run(self):
        while not self.stopping.wait(1):
            try:
                self.reconcile()
            except Exception:  # noqa: BLE001
                traceback.print_exc()

    def reconcile(self):
        kinds = "pods,services,configmaps,secrets,persistentvolumeclaims"
        items = json.loads(run("kubectl", "get", kinds, "--all-namespaces", "--output=json"))["items"]
        self.objects = {(it["kind"], it["metadata"]["namespace"], it["metadata"]["name"]): it for it in items}
        pods = {it["metadata"]["uid"]: it for it in items if it["kind"] == "Pod"}
        for uid in set(self.addresses) - set(pods):
            run("podman", "rm", "--force", "--time=60", uid)
            del self.addresses[uid]
        self.write_hosts(pods)
        for uid, pod in pods.items():
            if uid not in self.addresses:
                run("podman", "run", "--detach", f"--name={uid}", *self.arguments(pod))
                template = "--format={{.NetworkSettings.Networks.pods.IPAddress}}"
                self.addresses[uid] = run("podman", "inspect", template, uid)
        self.write_hosts(pods)
        running = run("podman", "ps", "--format={{.Names}}").split()
        for uid, pod in pods.items():
            self.report(pod, uid in running)

    def write_hosts(self, pods):
        lines = ["127.0.0.1 localhost", f"{self.host} kubernetes.default.svc"]
        for (kind, namespace, name), service in self.objects.items():
            selector = service["spec"].get("selector") if kind == "Service" else None
            for uid, address in self.addresses.items() if selector else []:
                pod, domain = pods[uid], f"{name}.{namespace}.svc.cluster.local"
                is_selected = selector.items() <= pod["metadata"]["labels"].items()
                if is_selected and (is_ready(pod) or service["spec"].get("publishNotReadyAddresses")):
                    own = f" {pod['spec']['hostname']}.{domain}" if pod["spec"].get("subdomain") == name else ""
                    lines.append(f"{address} {domain}{own}")
        # Written in place and never shortened, because the containers have the file mounted.
        with open(self.root / "hosts", "r+") as file:
            file.write("\n".join(lines).ljust(8192, "\n"))

    def data(self, kind, pod, name):
        data = self.objects[kind, pod["metadata"]["namespace"], name]["data"]
        return {key: base64.b64decode(value).decode() if kind == "Secret" else value for key, value in data.items()}

    def environment(self, pod, container):
        variables = {"KUBERNETES_SERVICE_PORT": str(self.port)}
        for source in container.get("envFrom", []):
            kind, key = ("Secret", "secretRef") if "secretRef" in source else ("ConfigMap", "configMapRef")
            variables.update(self.data(kind, pod, source[key]["name"]))
        for variable in container.get("env", []):
            source, value = variable.get("valueFrom", {}), variable.get("value", "")
            if reference := source.get("secretKeyRef"):
                value = self.data("Secret", pod, reference["name"])[reference["key"]]
            elif source:
                value = pod["metadata"][source["fieldRef"]["fieldPath"].removeprefix("metadata.")]
            variables[variable["name"]] = value
        return variables

    def files(self, pod, volume):
        if "configMap" in volume:
            return self.data("ConfigMap", pod, volume["configMap"]["name"])
        files = {}
        for source in volume.get("projected", {}).get("sources", []):
            if "serviceAccountToken" in source:
                account = [pod["spec"]["serviceAccountName"], "--namespace", pod["metadata"]["namespace"]]
                files["token"] = run("kubectl", "create", "token", *account)
                files["ca.crt"] = (self.root / "ca.pem").read_text()
            elif secret := source.get("secret"):
                data = self.data("Secret", pod, secret["name"])
                files.update({item["path"]: data[item["key"]] for item in secret["items"]})
        return files

    def volume(self, pod, volume):
        """Returns a volume's directory, with the owner and modes that a kubelet gives it."""
        owner = pod
        if claim := volume.get("persistentVolumeClaim"):
            owner = self.objects["PersistentVolumeClaim", pod["metadata"]["namespace"], claim["claimName"]]
        path = self.root / f"{owner['metadata']['uid']}-{volume['name']}"
        group = pod["spec"]["securityContext"].get("fsGroup", 0)
        (path / "lost+found" if claim else path).mkdir(parents=True, exist_ok=True)
        os.chown(path, 0, group)
        path.chmod(0o2775 if claim else 0o2777)
        for name, text in self.files(pod, volume).items():
            (path / name).write_text(text)
            os.chown(path / name, 0, group)
            (path / name).chmod(volume.get("projected", {}).get("defaultMode", 0o644))
        return path

    def arguments(self, pod):
        spec, [container] = pod["spec"], pod["spec"]["containers"]
        security = spec["securityContext"] | container.get("securityContext", {})
        words = ["--network=pods", "--no-hosts", "--dns=none", f"--volume={self.root}/hosts:/etc/hosts:ro"]
        words += ["--pull=never", "--image-volume=ignore", f"--hostname={pod['metadata']['name']}"]
        if "runAsUser" in security:
            words.append(f"--user={security['runAsUser']}:{security['runAsGroup']}")
        if security.get("readOnlyRootFilesystem"):
            words += ["--read-only", "--read-only-tmpfs=false"]
        words += [f"--cap-drop={name}" for name in security.get("capabilities", {}).get("drop", [])]
        volumes = {volume["name"]: self.volume(pod, volume) for volume in spec["volumes"]}
        for mount in container["volumeMounts"]:
            words.append(f"--volume={volumes[mount['name']]}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}")
        variables = self.environment(pod, container)
        words += [f"--env={name}={value}" for name, value in variables.items()]
        if "command" in container:
            words.append(f"--entrypoint={json.dumps(container['command'])}")
        arguments = [re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], word) for word in container["args"]]
        return [*words, container["image"], *arguments]

    def passes_probes(self, pod):
        [container] = pod["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in container.get("ports", [])}
        address = self.addresses[pod["metadata"]["uid"]]
        try:
            for probe in (value["httpGet"] for key, value in container.items() if key.endswith("Probe")):
                DIRECT.open(f"http://{address}:{ports[probe['port']]}{probe['path']}", timeout=3).close()
        except OSError:
            return False
        return True

    def report(self, pod, is_running):
        metadata, phase = pod["metadata"], "Running"
        if not is_running and pod["spec"]["restartPolicy"] == "Never":
            phase = "Succeeded" if run("podman", "wait", metadata["uid"]) == "0" else "Failed"
        elif not is_running:
            print(f"{metadata['name']} ended and is restarted")
            run("podman", "rm", metadata["uid"])
            del self.addresses[metadata["uid"]]
        ready = is_running and self.passes_probes(pod)
        if (phase, ready) != (pod["status"]["phase"], is_ready(pod)):
            now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            status = {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}
            patch = json.dumps({"metadata": {"uid": metadata["uid"]}, "status": status})
            target = ["pod", metadata["name"], "--namespace", metadata["namespace"], "--subresource=status"]
            # The Pod may have been deleted meanwhile.
            run("kubectl", "patch", *target, "--patch", patch, check=False)


def is_ready(pod):
    return any(it["type"] == "Ready" and it["status"] == "True" for it in pod["status"].get("conditions", []))
