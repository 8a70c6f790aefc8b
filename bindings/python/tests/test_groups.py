"""The groups of calls, such as `client.job_api`, without a cluster."""
from unittest import mock

import pytest

import pylibcluster as cluster
from pylibcluster._tables import METHOD_KINDS


@pytest.mark.parametrize("kind", ["Client", "SyncClient", "HttpClient", "SyncHttpClient"])
def test_each_flat_method_is_in_one_group(kind):
    client = object.__new__(getattr(cluster, kind))
    groups = [getattr(client, name) for name in dir(client) if name.endswith("_api") and name not in METHOD_KINDS]
    methods = [getattr(group, name) for group in groups for name in dir(group) if not name.startswith("_")]
    assert sorted(methods, key=lambda method: method.__name__) == [getattr(client, name) for name in sorted(METHOD_KINDS)]


def test_a_copy_of_a_client_has_its_own_groups():
    with cluster.SyncHttpClient("http://127.0.0.1:1") as client:
        assert client.job_api.list == client.jobs
        limited = client.with_token("token")
        assert limited.job_api.list == limited.jobs != client.jobs


def test_subclasses_keep_their_overrides_and_attributes():
    class Own(cluster.SyncHttpClient):
        def __init__(self):
            self.task_api = "mine"

        def stop_job(self, name):
            return "stopped " + name

    assert (Own().job_api.stop("a"), Own().task_api) == ("stopped a", "mine")


def test_a_patched_flat_method_gets_only_the_given_arguments():
    services = object.__new__(cluster.SyncHttpClient).service_api
    with mock.patch.object(cluster.SyncHttpClient, "scale") as scale:
        assert services.scale("web", 5, force=True) is scale.return_value
    scale.assert_called_once_with("web", 5, force=True)


def test_autospec_knows_the_signatures_of_groups():
    client = mock.create_autospec(cluster.SyncHttpClient, instance=True)
    client.service_api.scale("web", 5)
    with pytest.raises(TypeError):
        client.service_api.scale("web")
