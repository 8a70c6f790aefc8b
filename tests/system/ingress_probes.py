"""Starts ingresses and services for tests, and sends requests through them."""

import http.client
import json
import pathlib
import subprocess

from harness import PROGRAM, free_ports

# Answers with its first argument, and with the path and the headers of the request.
ECHO = """
import http.server, json, os, socketserver, sys
port = int(os.environ["PORT_HTTP"])
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.endswith("/exit"):
            self.server.shutdown()
            self.server.socket.close()
        seen = {name.lower(): value for name, value in self.headers.items()}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(dict(seen, name=sys.argv[1], path=self.path, port=port)).encode())
socketserver.ThreadingTCPServer(("127.0.0.1", port), Handler).serve_forever()
"""


def deploy(cluster, name, routes, more="", command=None, check=True):
    """Deploys a service with one [[expose]] for each route."""
    path = pathlib.Path(cluster.base, name + ".toml")
    path.write_text(
        f'name = "{name}"\nkind = "service"\nmem = 128\n{more}\n'
        f"command = {json.dumps(command or ['python3', '-c', ECHO, name])}\n"
        'network = { ports = [{ name = "http" }, { name = "tls" }] }\n'
        + "".join(f"[[expose]]\n{route}\n" for route in routes))
    return cluster("deploy", str(path), check=check)


def self_signed(stem, name):
    """Writes the certificate STEM.pem and its key STEM.pem.key, and returns the path of the first."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=" + name, "-addext", f"subjectAltName=DNS:{name},IP:127.0.0.1",
                    "-keyout", stem + ".pem.key", "-out", stem + ".pem"], check=True, capture_output=True)
    return stem + ".pem"


class Ingress:
    def __init__(self, cluster, *options, port=None):
        self.port = port or free_ports(1)[0]
        self.state = f"{cluster.base}/ingress-{self.port}"
        self.log = pathlib.Path(f"{cluster.directory}/log/ingress-{self.port}.log")
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "ingress", "--dir", cluster.directory, "--state", self.state,
                 "--http", f"127.0.0.1:{self.port}", *options], stdout=log, stderr=log)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def get(self, url, headers=(), source="127.0.0.1", port=None):
        """Returns the status, the location, the body, and what ECHO has seen."""
        host, _, path = url.partition("/")
        connection = http.client.HTTPConnection("127.0.0.1", port or self.port, 10, (source, 0))
        try:
            connection.request("GET", "/" + path, headers={"Host": host, **dict(headers)})
            response = connection.getresponse()
            body = response.read().decode()
            seen = json.loads(body) if body.startswith("{") else {}
            return dict(seen, status=response.status, location=response.getheader("Location"), body=body)
        except OSError:
            return {"status": 0, "body": ""}
        finally:
            connection.close()

    def status(self, url, **options):
        return self.get(url, **options)["status"]
