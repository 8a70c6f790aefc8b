"""The public HTTP clients, for asyncio and for programs that block."""
from __future__ import annotations

import sys
import urllib.parse
from collections.abc import Mapping, Sequence
from typing import Self

from pylibcluster import api
from pylibcluster._calls import Calls
from pylibcluster._http.masters import Request
from pylibcluster._http.settings import FileName, Settings
from pylibcluster._http.transport import HttpTransport
from pylibcluster._loop_thread import LoopThread
from pylibcluster._records import as_bytes, decode
from pylibcluster._sync_calls import SyncClient


class HttpClient(Calls):
    """Manages a cluster over the HTTP API of its masters, with asyncio.

        async with HttpClient(context="production") as client:
            await client.service_api.wait(await client.service_api.scale("web", 5))

    Calls find the leader and continue after a failover. A change takes effect at most once.
    Methods that use local files or interactive sessions raise `Unsupported`.
    """

    _connection: HttpTransport

    def __init__(self, urls: str | Sequence[str] = (), *, context: str | None = None, port: int = 5050,
                 certificate: FileName = None, key: FileName = None, authorities: FileName = None,
                 token: str | None = None, token_file: FileName = None, timeout: float = 15) -> None:
        """Returns without waiting for the network.

        `urls`: The HTTP ports of masters, such as "https://10.0.0.1:5050". One that runs is enough.
        Default: the hosts of the context's masters, with `port`.
        `context`: One of `cluster login`, which provides the certificates and the default project.
        Without `urls`, the default is CLUSTER_CONTEXT, or else the current context.
        `certificate`, `key`, `authorities`: PEM files, which are read for each connection.
        `token`, `token_file`: An access token. The file is read for each request.
        `timeout`: How long each call looks for a leader, in seconds.
        """
        super().__init__(HttpTransport(Settings(
            urls=urls.split(",") if isinstance(urls, str) else list(urls), context=context, port=port,
            certificate=certificate, key=key, authorities=authorities, token=token, token_file=token_file,
            timeout=timeout)))
        self._owns_connection = True

    async def parse_job(self, text: str, *, parameters: Mapping[str, str] | None = None, file_name: str = "",
                        any_service_name: bool = False, timeout: float | None = None) -> api.JobSpec:
        """Lets the leader parse a job file in TOML or JSON. `parameters` are values for those that it declares."""
        query = urllib.parse.urlencode({"file_name": file_name, "any_service_name": int(any_service_name),
                                        **{"param." + name: value for name, value in (parameters or {}).items()}})
        request = Request("job-specs?" + query, text.encode(), self._token)
        return decode(api.JobSpec, await self._connection.post(request, "", timeout))

    async def store_upload(self, data: bytes | str, *, job: str, role: str = "", executable: bool = False,
                           timeout: float | None = None) -> str:
        """Stores one file for the job, service or schedule with this name and role. Returns the value
        for `Upload.digest`, which a spec must use within an hour."""
        query = urllib.parse.urlencode({"job": job, "role": role, "executable": int(executable)})
        request = Request("uploads?" + query, memoryview(as_bytes(data)).tobytes(), self._token)
        return decode(api.Upload, await self._connection.post(request, self._project, timeout)).digest

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()


class _ClientThread(LoopThread):
    """Ends when its clients and streams have been dropped."""

    def __del__(self) -> None:
        if not sys.is_finalizing() and self._is_usable():
            self._stop()


class SyncHttpClient(SyncClient):
    """`HttpClient` for programs without an event loop, with the same options and methods.

        with SyncHttpClient(context="production") as client:
            client.service_api.wait(client.service_api.scale("web", 5))
    """

    _client: HttpClient

    def __init__(self, urls: str | Sequence[str] = (), *, context: str | None = None, port: int = 5050,
                 certificate: FileName = None, key: FileName = None, authorities: FileName = None,
                 token: str | None = None, token_file: FileName = None, timeout: float = 15) -> None:
        client = HttpClient(urls, context=context, port=port, certificate=certificate, key=key,
                            authorities=authorities, token=token, token_file=token_file, timeout=timeout)
        super().__init__(_ClientThread(), client)
        self._run._closers.append(client.close)

    def parse_job(self, text: str, *, parameters: Mapping[str, str] | None = None, file_name: str = "",
                  any_service_name: bool = False, timeout: float | None = None) -> api.JobSpec:
        """See `HttpClient.parse_job`."""
        return self._run(self._client.parse_job, text, parameters=parameters, file_name=file_name,
                         any_service_name=any_service_name, timeout=timeout)

    def store_upload(self, data: bytes | str, *, job: str, role: str = "", executable: bool = False,
                     timeout: float | None = None) -> str:
        """See `HttpClient.store_upload`."""
        return self._run(self._client.store_upload, data, job=job, role=role, executable=executable, timeout=timeout)

    def close(self) -> None:
        """Ends all calls and streams, unless this client comes from `with_token` or `with_project`."""
        if self._client._owns_connection:
            self._run.close()
