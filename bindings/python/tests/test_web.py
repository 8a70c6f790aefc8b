"""The web UI of an embedded node."""
import urllib.request

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, free_port


def open_node(runtime, folder, web):
    return cluster.Node.open(runtime, str(folder), founders=1, listen=f"127.0.0.1:{free_port()}", web=web)


def test_a_node_serves_the_pages_and_its_metrics(run, tmp_path):
    async def body(runtime):
        async with open_node(runtime, tmp_path, "127.0.0.1:0") as node:
            await node.serving(PATIENCE)
            browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            for path, expected in (("/ui/", b"<html"), ("/metrics", b"cluster_master_")):
                with browser.open(node.web_url() + path, timeout=PATIENCE) as page:
                    assert expected in page.read()

    run(body)


@pytest.mark.parametrize("web, problem", [
    ("203.0.113.1:0", "set `insecure`"),  # No machine has this address, so nothing could listen.
    (cluster.WebOptions("127.0.0.1:0", key="key.pem"), "all three"),
    (cluster.WebOptions("127.0.0.1:0", oidc=cluster.OidcProvider("", "ui")), "an issuer")])
def test_unsafe_or_incomplete_options_are_rejected(run, tmp_path, web, problem):
    async def body(runtime):
        with pytest.raises(cluster.InvalidArgument, match=problem):
            await open_node(runtime, tmp_path, web)

    run(body)
