"""Manages a libcluster cluster over HTTP, in pure Python.

    with pylibcluster_client.SyncHttpClient(context="production") as client:
        client.service_api.wait(client.service_api.scale("web", 5))

`HttpClient` is the same for asyncio, and `api` has the records.
"""
from pylibcluster_client import api
from pylibcluster_client._caller import Stream
from pylibcluster_client._errors import (AlreadyExists, Cancelled, Closed, ClusterError, Conflict, Fenced,
                                         InvalidArgument, NoLeader, NotFound, Overloaded, PermissionDenied, ResultLost,
                                         StorageFailed, TimedOut, TooLarge, Truncated, Unsupported, WrongCluster)
from pylibcluster_client._http.client import HttpClient, SyncHttpClient
from pylibcluster_client._sync_caller import SyncStream
from pylibcluster_client._version import __version__
from pylibcluster_client.api import JobSpec

__all__ = [
    "AlreadyExists", "Cancelled", "Closed", "ClusterError", "Conflict", "Fenced", "HttpClient", "InvalidArgument",
    "JobSpec", "NoLeader", "NotFound", "Overloaded", "PermissionDenied", "ResultLost", "StorageFailed", "Stream",
    "SyncHttpClient", "SyncStream", "TimedOut", "TooLarge", "Truncated", "Unsupported", "WrongCluster", "__version__", "api"]
