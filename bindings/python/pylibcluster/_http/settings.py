"""Turns the options of an HTTP client and a saved context into addresses and credentials."""
from __future__ import annotations

import json
import os
import pathlib
import re
import ssl
import urllib.parse
from dataclasses import dataclass

from pylibcluster._errors import error_named

FileName = str | os.PathLike[str] | None


def origin_of(url: str) -> str:
    """Returns "https://host:port", or an empty text if this is no HTTP URL."""
    try:
        parts = urllib.parse.urlsplit(url)
        is_valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        return ""
    return f"{parts.scheme}://{parts.netloc}" if is_valid and re.fullmatch(r"[\w.:\[\]-]+", parts.netloc) else ""


@dataclass(kw_only=True, repr=False)
class Settings:
    urls: list[str]
    context: str | None
    port: int
    certificate: FileName
    key: FileName
    authorities: FileName
    token: str | None
    token_file: FileName
    timeout: float

    def __post_init__(self) -> None:
        if not self.timeout > 0:
            raise error_named("invalid_argument", f"timeout must be a positive number of seconds, not {self.timeout}")
        if bool(self.certificate) != bool(self.key):
            raise error_named("invalid_argument", "certificate and key need each other")
        if self.token and self.token_file:
            raise error_named("invalid_argument", "give either token or token_file")
        if self.context or not self.urls:
            self._read_context()
        self.urls = [url.removesuffix("/") for url in self.urls]
        for url in self.urls:
            if not url or origin_of(url) != url:
                raise error_named("invalid_argument", f'"{url}" is no URL of a master; write https://HOST:PORT')
            if not self.allows(url):
                raise error_named("invalid_argument", f"{url} has no TLS, unlike the other options; write https://")
        if self.certificate or self.authorities:
            self.tls()

    def allows(self, origin: str) -> bool:
        """Says whether requests may go there. A client with TLS never sends plain text."""
        needs_tls = self.certificate or self.authorities or any(url.startswith("https:") for url in self.urls)
        return origin.startswith("https:") or bool(origin and not needs_tls)

    def tls(self) -> ssl.SSLContext:
        """Reads the files again, because other programs renew them."""
        try:
            made = ssl.create_default_context(cafile=self.authorities)
            if self.certificate:
                made.load_cert_chain(self.certificate, self.key, password="")
        except OSError as error:
            files = ", ".join(str(name) for name in (self.authorities, self.certificate, self.key) if name)
            raise error_named("invalid_argument", f"cannot use the PEM files {files}: {error}") from error
        return made

    def token_for(self, own: str | None) -> str:
        """Returns the token for one request. `own` is that of `with_token`."""
        token = self.token or None if own is None else own
        if token is None and self.token_file:
            try:
                token = pathlib.Path(self.token_file).read_text(errors="replace")
            except OSError as error:
                raise error_named("invalid_argument", f"token_file: {error}") from error
        # An empty token would give the permissions of the certificate.
        if token is not None and not re.fullmatch("[!-~]+", token.strip()):
            raise error_named("permission", "the token is empty or has invalid characters")
        return (token or "").strip()

    def _read_context(self) -> None:
        base = pathlib.Path(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"), "cluster")
        # As in commands, CLUSTER_DIR selects a local cluster instead of the current context.
        if not self.context and not os.environ.get("CLUSTER_DIR"):
            self.context = os.environ.get("CLUSTER_CONTEXT")
            if not self.context and (base / "current-context").is_file():
                self.context = (base / "current-context").read_text("utf-8-sig", "replace").strip()
        if not self.context or self.context == "local":
            raise error_named("invalid_argument", "no saved context is selected; give URLs, or run `cluster login`")
        folder = base / "contexts" / self.context / "pki"
        if "/" in self.context or not (folder / "identity.json").exists():
            raise error_named("not_found", f"there is no context '{self.context}'; `cluster context list` shows all")
        try:
            saved = json.loads((folder / "identity.json").read_bytes())
            hosts = [one.rpartition(":")[0] for one in saved.get("trust", {}).get("masters", []) + saved.get("seeds", [])]
        except (OSError, ValueError, TypeError, AttributeError) as error:
            raise error_named("invalid_argument", f"cannot read the context in {folder}: {error}") from error
        if not self.certificate:
            self.certificate, self.key = folder / "cert.pem", folder / "key.pem"
        self.authorities = self.authorities or folder / "ca.pem"
        self.urls = self.urls or [f"https://{host}:{self.port}" for host in hosts]
        if not self.urls:
            raise error_named("invalid_argument", f"the context '{self.context}' knows no masters; give URLs")
