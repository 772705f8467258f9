"""Runs all checks of scim2-tester. Usage: conformance.py URL TOKEN"""

import sys

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Status, check_server

url, token = sys.argv[1:]
headers = {"Authorization": f"Bearer {token}"}
for seed in (1, 2):
    http = Client(base_url=url, headers=headers, timeout=120, trust_env=False)
    results = check_server(SyncSCIMClient(http), seed=seed)
    passing = (Status.SUCCESS, Status.COMPLIANT)
    failures = [result for result in results if result.status not in passing]
    for result in failures:
        print(result.status.name, result.title, result.reason)
    print(f"seed {seed}: {len(results) - len(failures)} of {len(results)} checks pass")
    assert not failures
    assert {"User", "Group"} <= {result.resource_type for result in results}
