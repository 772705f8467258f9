"""Signs in by OAuth discovery with the official MCP client, and takes an issue to a ready pull request."""

import asyncio
import html
import json
import re
import sys
from urllib.parse import parse_qsl, urlsplit

import httpx2
from mcp import Client
from mcp.client.auth import OAuthClientProvider
from mcp.client.streamable_http import streamable_http_client
from mcp.shared.auth import AuthorizationCodeResult, OAuthClientMetadata

URL, PASSWORD = sys.argv[1:]
CALLBACK = "http://127.0.0.1:9/callback"
PATCH = "diff --git a/fuel b/fuel\nnew file mode 100644\n--- /dev/null\n+++ b/fuel\n@@ -0,0 +1 @@\n+full\n"


class User:
    """Keeps the client's credentials, and agrees in place of a browser."""

    tokens = client = result = None

    async def get_tokens(self):
        return self.tokens

    async def set_tokens(self, tokens):
        self.tokens = tokens

    async def get_client_info(self):
        return self.client

    async def set_client_info(self, client):
        self.client = client

    async def visit(self, address):
        def hidden(page):
            fields = re.findall(r'name="(token|request)" value="([^"]*)', page.text)
            return {name: html.unescape(value) for name, value in fields}

        with httpx2.Client(base_url=URL, trust_env=False) as browser:
            browser.post("/login", data=hidden(browser.get("/login")) | {"name": "admin", "password": PASSWORD})
            consent = browser.get(address)
            assert "Editor (unverified)" in consent.text, consent.text
            done = browser.post("/login/oauth/grant", data=hidden(consent) | {"granted": "true"})
        target = done.headers.get("location") or done.headers["refresh"].split("url=", 1)[1]
        self.result = AuthorizationCodeResult(**dict(parse_qsl(urlsplit(target).query)))

    async def callback(self):
        return self.result


async def work(client):
    async def call(tool, expected="", **arguments):
        for _ in range(240):
            result = await client.call_tool(tool, {"owner": "acme", "repo": "mcp"} | arguments)
            text = result.content[0].text
            assert not result.is_error, f"{tool}: {text}"
            if expected in text:
                return json.loads(text) if text.startswith("{") else text
            await asyncio.sleep(0.5)
        raise AssertionError(f"{tool}: {text}")

    issue = await call("get_issue", number=1)
    made = await call("commit_patch", content=PATCH, message="Fill the tank", branch="main", new_branch="fuel")
    await call("create_pull_request", title=issue["title"], body="Closes #1", head="fuel", base="main")
    await call("get_commit_status", '"state":"failure"', sha=made["commit"])
    run = (await call("list_workflow_runs", "completed"))["items"][0]
    job = (await call("list_workflow_jobs", run_id=run["id"]))["items"][0]
    await call("get_job_log", "attempt 1", job_id=job["id"])
    await call("rerun_job", job_id=job["id"])
    await call("create_review", number=2, event="COMMENT", comments=[{"path": "fuel", "new_position": 1, "body": "?"}])
    comment = (await call("list_review_comments", number=2))["items"][0]
    await call("reply_to_review_comment", number=2, comment_id=comment["id"], body="It is full.")
    await call("resolve_review_thread", comment_id=comment["id"])
    await call("list_review_comments", "resolver", number=2)
    await call("get_review_findings", "0 errors", number=2)
    await call("list_security_findings", "total")
    await call("get_commit_status", '"state":"success"', sha=made["commit"])
    await call("get_merge_requirements", '"ready"', number=2)


async def main():
    user, metadata = User(), OAuthClientMetadata(client_name="Editor", redirect_uris=[CALLBACK])
    auth = OAuthClientProvider(f"{URL}/mcp", metadata, user, user.visit, user.callback)
    async with (
        httpx2.AsyncClient(auth=auth, timeout=120, trust_env=False) as http,
        Client(streamable_http_client(f"{URL}/mcp", http_client=http)) as client,
    ):
        await work(client)


asyncio.run(main())
