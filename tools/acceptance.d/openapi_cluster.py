"""The part of openapi.py that runs in its network namespace, with the tools' Python. The argument is the program."""
from __future__ import annotations

import importlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path
from typing import Any

TOOLS = Path(sys.executable).parent
# These get generated input only when no agent is left that could run it.
WITHOUT_AGENT = "submit|deploy|plan|exec|remove_agent|stop_agent|drain_agent"
NOT_GENERATED = "|".join([
    "events|wait_job|wait_deployment|watch_deployment|watch_event_history",  # They may wait without end.
    "add_member|change_members",  # They can take the quorum away.
    "set_backup_schedule",  # It would use the credentials of this environment.
    "begin_login|finish_login|redeem_login_link",  # They redirect browsers, or need a provider.
])
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
SETTINGS = """
[parameters]
"query.wait" = "0"
"query.follow" = false
"query.timeout" = "60s"

# Schemathesis reuses ids from responses, and would remove its own grant or token.
[[operations]]
include-operation-id = ["remove_grant", "remove_token"]
parameters = { "path.id" = "spare" }

# A generated name is no method, for which 501 is the right response. This method has arguments of many types.
[[operations]]
include-operation-id = "call_method"
parameters = { "path.method" = "event_history" }
"""


def cluster(command: str, *arguments: str) -> str:
    return subprocess.check_output([sys.argv[1], command, "--dir", "cluster", *arguments], text=True).strip()


def deploy_with_generated_client(url: str, token: str) -> None:
    Path("generator.json").write_text(json.dumps({
        "post_hooks": [], "content_type_overrides": {"application/x-ndjson": "text/plain"}}))
    subprocess.run([TOOLS / "openapi-python-client", "generate", "--path", "openapi.json", "--meta", "none",
                    "--config", "generator.json", "--output-path", "generated", "--fail-on-warning"], check=True)
    sys.path.insert(0, os.getcwd())
    models = importlib.import_module("generated.models")
    client = importlib.import_module("generated").AuthenticatedClient(url, token)

    def call(operation: str, *path: str, **more: Any) -> Any:
        result = importlib.import_module("generated.api.services." + operation).sync(*path, client=client, **more)
        assert not isinstance(result, models.Failure), result
        return result

    job = models.JobFile(name="web", kind=models.JobFileKind.SERVICE, command=["sleep", "1000"], cpus=0.1, mem=32)
    version = call("deploy", body=job, idempotency_key="first").version
    call("wait_deployment", "web", goal=models.DeploymentGoal.VERSION, version=version, timeout="60s")
    call("scale", "web", body=models.ScaleBody(instances=2), if_match=str(call("service", "web").revision))
    assert call("wait_deployment", "web", goal=models.DeploymentGoal.INSTANCES, timeout="60s").service.ready == 2
    print("the generated client has deployed and scaled a service", flush=True)


def generate_requests(url: str, token: str, *selection: str) -> bool:
    Path("schemathesis.toml").write_text(SETTINGS)
    done = subprocess.run([TOOLS / "schemathesis", "run", "openapi.json", "--url", url, "--checks", CHECKS,
                           "--header", f"Authorization: Bearer {token}", "--header", "X-Cluster-Request: 1",
                           "--seed", "1", "--max-examples", "20", "--phases", "fuzzing", "--no-shrink", "--no-color",
                           "--suppress-health-check", "all", "--warnings", "off", "--max-redirects", "0", *selection],
                          check=False)
    # If a request had revoked the token, later ones would have tested nothing.
    request = urllib.request.Request(url + "/session", headers={"Authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request) as response:
        session = json.load(response)
    assert session["is_enforced"] and "permissions" in session["rights"], session
    return done.returncode == 0


def check() -> bool:
    cluster("up", "--masters", "1", "--agents", "1")
    cluster("rights", "grant", "local", "admin")
    cluster("rights", "grant", "spare", "view")
    token = cluster("tokens", "make", "local")
    arguments = json.loads(Path("cluster/cluster.json").read_text())["masters"][0]["arguments"]
    url = f"http://{arguments[arguments.index('--http') + 1]}/cluster/v1"
    urllib.request.urlretrieve(url + "/openapi.json", "openapi.json")
    subprocess.run([TOOLS / "openapi-spec-validator", "openapi.json"], check=True)
    deploy_with_generated_client(url, token)
    passed = generate_requests(url, token, "--exclude-operation-id-regex", f"^({WITHOUT_AGENT}|{NOT_GENERATED})$")
    [agent] = json.loads(cluster("agents", "--json"))
    cluster("agents", "drain", "--wait", "10m", agent["id"])
    cluster("agents", "gone", "--allow-empty", agent["id"])
    assert [one["state"] for one in json.loads(cluster("agents", "--json"))] == ["gone"]
    return generate_requests(url, token, "--include-operation-id-regex", f"^({WITHOUT_AGENT})$") and passed


def main() -> None:
    if subprocess.check_output(["ip", "link", "show", "up"]):
        sys.exit("this needs a new network namespace; run tools/acceptance openapi")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    os.environ["no_proxy"] = "*"
    with tempfile.TemporaryDirectory(prefix="cluster-openapi-") as directory:
        os.chdir(directory)
        try:
            sys.exit(0 if check() else 1)
        finally:
            cluster("down", "--yes")


if __name__ == "__main__":
    main()
