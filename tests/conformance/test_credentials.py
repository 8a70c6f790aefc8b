"""Tests how frameworks of Mesos show who they are, and what they get once permissions are enforced."""
from __future__ import annotations

import base64
import unittest

from client import Connection, Message, Stream
from clusters import IS_SECURE, Cluster, main
from messages import JSON, PROTOBUF, Codec

CALL: Message = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "root", "name": "n", "role": "web"}}}


class CredentialTest(unittest.TestCase):
    def test_credentials(self) -> None:
        """12, 28, 29."""
        cluster = Cluster(has_certificates=True)
        self.addCleanup(cluster.remove)

        def subscribe(codec: Codec, secret: str, *headers: str, **info: str) -> Stream:
            call = {**CALL, "subscribe": {"framework_info": {**CALL["subscribe"]["framework_info"], **info}}}
            credential = base64.b64encode(f"anybody:{secret}".encode()).decode()
            connection = Connection(cluster.http("master-1"))
            self.addCleanup(connection.close)
            connection.send("POST", "/api/v1/scheduler", codec.encode(call, "scheduler.Call"),
                            f"Content-Type: {codec.media_type}", f"Accept: {codec.media_type}",
                            f"Authorization: Basic {credential}", *headers)
            return Stream(connection, codec, "scheduler.Event")
        # The account that runs a local master needs none.
        self.assertEqual(subscribe(JSON, "").response.status, 401 if IS_SECURE else 200)

        cluster("rights", "grant", "local", "admin", check=True)
        cluster("rights", "grant", "alice", "framework", "--role", "web", check=True)
        token = cluster("tokens", "make", "alice", check=True).stdout.strip()
        for codec in (JSON, PROTOBUF):
            refused = subscribe(codec, "wrong", "Forwarded: for=unknown").response
            self.assertEqual(refused.status, 401)
            self.assertIn("www-authenticate", refused.headers)
            # Unlike Mesos, the masters take any principal, which gives none of that user's permissions.
            self.assertTrue(subscribe(codec, token, principal="bob").next("SUBSCRIBED"))
            self.assertTrue(subscribe(codec, token, principal="local", role="db").next("ERROR"))
            self.assertTrue(subscribe(codec, token).next("SUBSCRIBED"))
            self.assertTrue(subscribe(codec, token, principal="alice").next("SUBSCRIBED"))
            # The token does not allow this role.
            self.assertTrue(subscribe(codec, token, role="db").next("ERROR"))


if __name__ == "__main__":
    main()
