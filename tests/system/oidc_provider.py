"""A login provider for tests: OpenID Connect on loopback, for one user who needs no password. It
signs with the program `openssl`."""
from __future__ import annotations

import base64
import hashlib
import http.server
import json
import subprocess
import threading
import time
import urllib.parse
from typing import Any


def text_of(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


SCOPES = ["openid", "email", "profile"]


class Provider:
    """`claims` may be changed between logins. `info` has further ones, which only UserInfo tells."""

    def __init__(self, directory: str, client: str, secret: str) -> None:
        self.key = directory + "/provider.pem"
        self.client, self.secret = client, secret
        self.claims: dict[str, Any] = {}
        self.info: dict[str, Any] = {}
        self.logins: dict[str, dict[str, str]] = {}  # By code: the parameters with which the browser came.
        self.replace_key({"kid": "1"})
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:  # pylint: disable=invalid-name
                provider.get(self)

            def do_POST(self) -> None:  # pylint: disable=invalid-name
                provider.post(self)

            def log_message(self, format: str, *args: Any) -> None:  # pylint: disable=redefined-builtin
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.issuer = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def replace_key(self, label: dict[str, str]) -> None:
        self.label = label
        subprocess.run(["openssl", "genrsa", "-out", self.key, "2048"], check=True,
                       capture_output=True)
        modulus = subprocess.run(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"],
                                 check=True, capture_output=True, text=True).stdout
        self.modulus = bytes.fromhex(modulus.strip().partition("=")[2])

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    @staticmethod
    def answer(request: http.server.BaseHTTPRequestHandler, status: int,
               body: dict[str, Any]) -> None:
        data = json.dumps(body).encode()
        request.send_response(status)
        request.send_header("Content-Length", str(len(data)))
        request.end_headers()
        request.wfile.write(data)

    def get(self, request: http.server.BaseHTTPRequestHandler) -> None:
        if request.path == "/.well-known/openid-configuration":
            self.answer(request, 200, {"issuer": self.issuer,
                                       "authorization_endpoint": self.issuer + "/auth",
                                       "token_endpoint": self.issuer + "/token",
                                       "userinfo_endpoint": self.issuer + "/userinfo",
                                       "scopes_supported": SCOPES,
                                       "jwks_uri": self.issuer + "/keys"})
        elif request.path == "/userinfo":
            if request.headers["Authorization"] != "Bearer an access token":
                self.answer(request, 401, {})
            else:
                self.answer(request, 200, {"sub": "7", **self.info})
        elif request.path == "/keys":
            self.answer(request, 200, {"keys": [{"kty": "RSA", **self.label, "n": text_of(self.modulus),
                                                 "e": "AQAB"}]})
        else:
            self.answer(request, 404, {})

    def log_in(self, url: str) -> str:
        """Does what the provider's page does, and returns where it sends the browser."""
        parameters = dict(urllib.parse.parse_qsl(urllib.parse.urlparse(url).query))
        unknown = set(parameters["scope"].split()) - set(SCOPES)
        assert not unknown, f"invalid_scope: {unknown}"
        code = f"code-{len(self.logins)}"
        self.logins[code] = parameters
        back = urllib.parse.urlencode({"code": code, "state": parameters["state"]})
        return parameters["redirect_uri"] + "?" + back

    def post(self, request: http.server.BaseHTTPRequestHandler) -> None:
        form = dict(urllib.parse.parse_qsl(
            request.rfile.read(int(request.headers["Content-Length"])).decode()))
        # RFC 6749, 2.3.1: both are encoded like a form.
        parts = [urllib.parse.quote(part, safe="") for part in (self.client, self.secret)]
        known = base64.b64encode(":".join(parts).encode()).decode()
        login = self.logins.pop(form["code"], {})
        verifier = text_of(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (request.headers["Authorization"] != "Basic " + known or not login
                or login["code_challenge"] != verifier or login["code_challenge_method"] != "S256"
                or login["redirect_uri"] != form["redirect_uri"]):
            self.answer(request, 400, {"error": "invalid_grant"})
            return
        claims = {"iss": self.issuer, "aud": self.client, "exp": int(time.time()) + 60,
                  "nonce": login["nonce"], "sub": "7", **self.claims}
        parts = [text_of(json.dumps(part).encode()) for part in ({"alg": "RS256", **self.label}, claims)]
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", self.key], check=True,
                                   input=".".join(parts).encode(), capture_output=True).stdout
        self.answer(request, 200, {"id_token": ".".join(parts + [text_of(signature)]),
                                   "access_token": "an access token"})
