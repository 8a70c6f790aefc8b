"""The groups of calls, such as `client.job_api`, without a cluster."""
import asyncio
import inspect
from unittest import mock

import pytest

import pylibcluster as cluster
from pylibcluster._tables import METHOD_KINDS


class Sent(Exception):
    """Carries the call that reached the connection."""


class Echo:
    async def call(self, call):
        raise Sent(call)

    def open(self, call):
        raise Sent(call)


def sent_by(method):
    required = [one for one in inspect.signature(method).parameters.values() if one.default is one.empty]
    with pytest.raises(Sent) as raised:
        asyncio.run(method(*["text"] * len(required)))
    return raised.value.args[0]


def test_each_call_is_one_method_of_one_group():
    client = cluster.Client(Echo())
    groups = [getattr(client, name) for name in dir(client) if name.endswith("_api")]
    methods = [getattr(group, name) for group in groups for name in dir(group) if not name.startswith("_")]
    assert sorted(sent_by(method).method for method in methods) == sorted(METHOD_KINDS)
    assert not METHOD_KINDS.keys() & dir(client)


def test_a_copy_of_a_client_has_its_own_groups():
    client = cluster.Client(Echo())
    assert sent_by(client.job_api.list).token is None
    assert sent_by(client.with_token("token").job_api.list).token == "token"


def test_a_test_can_replace_a_group():
    client = cluster.Client(Echo())
    with mock.patch.object(client, "service_api") as services:
        assert client.service_api.scale("web", 5) is services.scale.return_value


def test_autospec_knows_the_signatures_of_groups():
    client = mock.create_autospec(cluster.SyncHttpClient, instance=True)
    client.service_api.scale("web", 5)
    with pytest.raises(TypeError):
        client.service_api.scale("web")
