"""Calls every tool with the official MCP client. client.rs starts the server and this script."""

import asyncio
import contextlib
import json
import sys
from pathlib import Path

import httpx2
import jsonschema
from mcp import Client
from mcp.client.streamable_http import streamable_http_client

URL, MODE, TOKEN, READING_TOKEN = sys.argv[1:]
APP = {"owner": "alice", "repo": "app"}


@contextlib.asynccontextmanager
async def connect(token):
    headers = {"Authorization": f"Bearer {token}"}
    async with (
        httpx2.AsyncClient(headers=headers, timeout=300, trust_env=False) as http,
        Client(streamable_http_client(URL, http_client=http), mode=MODE) as client,
    ):
        yield client


async def use_every_tool(client):
    schemas = {tool.name: tool.input_schema for tool in (await client.list_tools()).tools}
    unused = set(schemas)

    async def call(tool, expected, **arguments):
        """Returns the first item of a list, after checking that the result contains a text."""
        if "repo" in schemas[tool]["properties"]:
            arguments |= APP
        jsonschema.validate(arguments, schemas[tool])
        result = await client.call_tool(tool, arguments)
        text = result.content[0].text
        assert not result.is_error and expected in text, f"{tool}: {text}"
        unused.discard(tool)
        return json.loads(text)["items"][0] if text.startswith('{"items"') else None

    await call("search_repositories", "alice/app", q="app")
    await call("list_directory", "README.md")
    await call("search_all_code", "src/main.rs", q="launch")
    await call("search_symbols", "function", q="main")
    match = await call("search_code", "src/main.rs", q="launch")
    await call("read_file", "launch();", path=match["path"], start_line=match["line"])
    await call("create_issue", '"number":1', title="No fuel", body="The tank is empty.")
    await call("add_comment", "html_url", number=1, body="Refilled.")
    await call("list_comments", "Refilled.", number=1)
    await call("search_issues", "No fuel", q="tank")
    await call("update_issue", '"closed"', number=1, state="closed")
    await call("list_issues", "No fuel", state="closed")
    await call("get_issue", "The tank is empty.", number=1)
    await call("create_pull_request", '"number":2', title="Land", head="topic", base="main")
    await call("list_pull_requests", "Land")
    await call("get_pull_request", "topic", number=2)
    await call("list_pull_request_files", "src/main.rs", number=2)
    await call("get_pull_request_diff", "+    land();", number=2)
    comment = {"path": "src/main.rs", "new_position": 2, "body": "Too early?"}
    await call("create_review", "COMMENT", number=2, event="COMMENT", body="A question", comments=[comment])
    await call("list_reviews", "A question", number=2)
    await call("list_review_comments", "Too early?", number=2)
    run = await call("list_workflow_runs", "failure")
    job = await call("list_workflow_jobs", "test", run_id=run["id"])
    await call("get_job_log", "error: no fuel", job_id=job["id"])
    package = await call("search_packages", "rocket")
    await call("get_package", "1.0.0", type="npm", namespace="alice", name="rocket")
    await call("list_package_versions", "1.0.0", package_id=package["id"])
    # task.py calls the others on a whole server.
    assert all(f'"{tool}"' in Path("../../e2e/github/task.py").read_text() for tool in unused), unused
    print(f"protocol {client.protocol_version}: called {len(schemas) - len(unused)} tools")


async def main():
    async with connect(TOKEN) as client:
        await use_every_tool(client)
    async with connect(READING_TOKEN) as client:
        refused = await client.call_tool("create_issue", APP | {"title": "Refused"})
        assert refused.is_error and "write:issue" in refused.content[0].text, refused


asyncio.run(main())
