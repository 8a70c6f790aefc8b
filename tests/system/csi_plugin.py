"""A CSI plug-in for tests, which keeps volumes in directories and mounts them with bind mounts.

    csi_plugin.py STORAGE NODE SOCKET [--plain] [--zone-b] [--strict] [--node-only]

One process is the plug-in of one machine, and all share the directory STORAGE:

    state.json   volumes, and where each is attached and mounted
    calls        a line for each call that concerns a volume: "NODE METHOD STATUS"
    violations   a line for each call that breaks the order that the specification demands
    fail-METHOD  while this file exists, the method fails with the status that it names

With --plain it can only create, delete and mount volumes. With --zone-b the machine is in zone b instead
of a. With --strict it detaches only from a named node, and reports a volume that is attached elsewhere
as INTERNAL. With --node-only its controller runs elsewhere. It needs Debian's python3-grpcio.
"""
import fcntl
import functools
import json
import os
import shutil
import subprocess
import sys
from concurrent import futures
from typing import Any, NoReturn

import grpc  # type: ignore

DRIVER = "disks.example.org"
ONE_WRITER = 1
Json = dict[str, Any]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: int | str | bytes) -> bytes:
    """Encodes a field of Protocol Buffers."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def entries(number: int, values: dict[str, str]) -> bytes:
    return b"".join(field(number, field(1, key) + field(2, value)) for key, value in values.items())


def capabilities(*types: int) -> bytes:
    return b"".join(field(1, field(1, field(1, one))) for one in types)


class Message:
    """The fields of a request, by their numbers."""

    def __init__(self, data: bytes) -> None:
        self.rest = data
        self.fields: dict[int, list[Any]] = {}
        while self.rest:
            tag, value = self.take_varint(), self.take_varint()
            if tag & 7 == 2:
                self.fields.setdefault(tag >> 3, []).append(self.rest[:value])
                self.rest = self.rest[value:]
            else:
                self.fields.setdefault(tag >> 3, []).append(value)

    def take_varint(self) -> int:
        byte, self.rest = self.rest[0], self.rest[1:]
        return byte if byte < 128 else byte & 127 | self.take_varint() << 7

    def number(self, number: int) -> int:
        return int(self.fields.get(number, [0])[-1])

    def texts(self, number: int) -> list[str]:
        return [one.decode() for one in self.fields.get(number, [])]

    def text(self, number: int) -> str:
        return "".join(self.texts(number))

    def message(self, number: int) -> "Message":
        return Message(self.fields.get(number, [b""])[-1])

    def map(self, number: int) -> dict[str, str]:
        return {one.text(1): one.text(2) for one in map(Message, self.fields.get(number, []))}


class Refusal(Exception):
    """Its arguments are the name of a status and a message."""


class Plugin:
    """Its methods with capital letters are the calls of the specification."""

    def __init__(self, storage: str, node: str, options: tuple[str, ...]) -> None:
        self.storage = storage
        self.node = node
        self.is_plain = "--plain" in options
        self.is_strict = "--strict" in options
        self.topology = {"zone": "b" if "--zone-b" in options else "a"}
        self.state: Json = {}

    def append(self, name: str, line: str) -> None:
        with open(f"{self.storage}/{name}", "a", encoding="utf-8") as file:
            file.write(line + "\n")

    def serve(self, method: str, request: bytes, context: Any) -> bytes:
        status, text, response = "OK", "", b""
        path = self.storage + "/state.json"
        with open(self.storage + "/lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.state = {"volumes": {}, "snapshots": {}, "made": 0}
            if os.path.exists(path):
                with open(path, encoding="utf-8") as file:
                    self.state = json.load(file)
            try:
                self.fail_if_told(method)
                response = getattr(self, method)(Message(request))
            except Refusal as refusal:
                status, text = refusal.args
            with open(path + ".new", "w", encoding="utf-8") as file:
                json.dump(self.state, file)
            os.replace(path + ".new", path)
            if "Get" not in method:
                self.append("calls", f"{self.node} {method} {status}")
        if status != "OK":
            context.abort(getattr(grpc.StatusCode, status), text)
        return response

    def fail_if_told(self, method: str) -> None:
        try:
            with open(f"{self.storage}/fail-{method}", encoding="utf-8") as file:
                raise Refusal(file.read(), "the test says so: 100 % größer")
        except FileNotFoundError:
            pass

    def violate(self, rule: str) -> NoReturn:
        self.append("violations", f"{self.node}: {rule}")
        raise Refusal("FAILED_PRECONDITION", rule)

    def demand(self, condition: object, rule: str) -> None:
        if not condition:
            self.violate(rule)

    def volume(self, request: Message) -> Json:
        volume: Json | None = self.state["volumes"].get(request.text(1))
        if volume is None:
            raise Refusal("NOT_FOUND", "there is no volume " + request.text(1))
        return volume

    def files(self, name: str) -> str:
        return f"{self.storage}/files/{name}"

    def GetPluginInfo(self, _: Message) -> bytes:
        return field(1, DRIVER) + field(2, "1.0")

    def GetPluginCapabilities(self, _: Message) -> bytes:
        offline_expansion = field(1, field(2, field(1, 2)))
        return capabilities(1) if self.is_plain else capabilities(1, 2) + offline_expansion

    def ControllerGetCapabilities(self, _: Message) -> bytes:
        return capabilities(1) if self.is_plain else capabilities(1, 2, 5, 9)

    def NodeGetCapabilities(self, _: Message) -> bytes:
        return b"" if self.is_plain else capabilities(1, 2, 3)

    def NodeGetInfo(self, _: Message) -> bytes:
        return field(1, self.node) + (b"" if self.is_plain else field(3, entries(1, self.topology)))

    def CreateVolume(self, request: Message) -> bytes:
        name, size = request.text(1), request.message(2).number(1)
        self.demand(0 < len(name) <= 128 and request.message(3).message(3).number(1),
                    "a new volume has a name and an access mode")
        self.demand(request.message(7).message(1).map(1) == ({} if self.is_plain else self.topology),
                    "a new volume is where the node is")
        volumes = self.state["volumes"]
        known = next((key for key, one in volumes.items() if one["name"] == name), None)
        if known is None:
            snapshot = request.message(6).message(1).text(1)
            if snapshot and snapshot not in self.state["snapshots"]:
                raise Refusal("NOT_FOUND", "there is no snapshot " + snapshot)
            self.state["made"] += 1
            known = f"vol-{self.state['made']}"
            volumes[known] = {"name": name, "size": size or 1 << 20, "node_size": size or 1 << 20,
                              "parameters": request.map(4), "nodes": [], "staged": {}, "targets": {}}
            if snapshot:
                shutil.copytree(self.files(snapshot), self.files(known))
            os.makedirs(self.files(known), exist_ok=True)
        if size > volumes[known]["size"]:
            raise Refusal("ALREADY_EXISTS", "it is smaller")
        topology = b"" if self.is_plain else field(5, entries(1, self.topology))
        return field(1, field(1, volumes[known]["size"]) + field(2, known) + entries(3, {"of": known}) + topology)

    def DeleteVolume(self, request: Message) -> bytes:
        if request.text(1) in self.state["volumes"]:
            volume = self.volume(request)
            self.demand(not volume["nodes"] and not volume["targets"], "a deleted volume is unused")
            del self.state["volumes"][request.text(1)]
            shutil.rmtree(self.files(request.text(1)))
        return b""

    def ControllerPublishVolume(self, request: Message) -> bytes:
        volume, node = self.volume(request), request.text(2)
        self.demand(node == self.node and not request.number(4), "it is attached here, for writing")
        others = [one for one in volume["nodes"] if one != node]
        if others and request.message(3).message(3).number(1) == ONE_WRITER:
            raise Refusal("INTERNAL" if self.is_strict else "FAILED_PRECONDITION", "it is attached to " + others[0])
        volume["nodes"] = others + [node]
        return entries(1, {"device": "of " + node})

    def ControllerUnpublishVolume(self, request: Message) -> bytes:
        volume, node = self.volume(request), request.text(2)
        if self.is_strict and not node:
            raise Refusal("INVALID_ARGUMENT", "name a node")
        # A lost machine cannot unstage anything.
        self.demand(node != self.node or node not in volume["staged"], "a volume is unstaged before it is detached")
        volume["nodes"] = [one for one in volume["nodes"] if node not in ("", one)]
        return b""

    def ControllerExpandVolume(self, request: Message) -> bytes:
        volume = self.volume(request)
        if volume["nodes"] and request.message(2).number(1) > volume["size"]:
            raise Refusal("FAILED_PRECONDITION", "it is attached")
        volume["size"] = max(volume["size"], request.message(2).number(1))
        return field(1, volume["size"]) + field(2, 1)

    def CreateSnapshot(self, request: Message) -> bytes:
        self.volume(request)
        snapshot = "snap-" + request.text(2)
        is_ready = snapshot in self.state["snapshots"]  # It is ready when it is asked for again.
        if not is_ready:
            shutil.copytree(self.files(request.text(1)), self.files(snapshot))
            self.state["snapshots"][snapshot] = request.text(1)
        return field(1, field(2, snapshot) + field(3, request.text(1)) + field(5, is_ready))

    def NodeStageVolume(self, request: Message) -> bytes:
        volume, path = self.volume(request), request.text(3)
        self.demand(self.node in volume["nodes"], "a volume is attached before it is staged")
        self.demand(request.map(2) == {"device": "of " + self.node}, "the attachment's context returns")
        self.demand(os.path.isdir(path), "the staging directory exists")
        if self.node not in volume["staged"]:
            subprocess.run(["mount", "--bind", self.files(request.text(1)), path], check=True)
        volume["staged"][self.node] = path
        return b""

    def NodeUnstageVolume(self, request: Message) -> bytes:
        volume = self.volume(request)
        self.demand(self.node not in volume["targets"], "a volume is unpublished before it is unstaged")
        if volume["staged"].pop(self.node, None):
            subprocess.run(["umount", request.text(2)], check=True)
        return b""

    def NodePublishVolume(self, request: Message) -> bytes:
        volume, target = self.volume(request), request.text(4)
        self.demand(request.text(3) == volume["staged"].get(self.node, ""), "the staging path is right")
        self.demand(self.is_plain or request.text(3), "a volume is staged before it is published")
        self.demand(request.map(8) == {"of": request.text(1)}, "the volume's context returns")
        mount = request.message(5).message(2)
        volume["mount"] = {"file_system": mount.text(1), "options": mount.texts(2),
                           "mode": request.message(5).message(3).number(1),
                           "read_only": bool(request.number(6))}
        if self.node not in volume["targets"]:
            os.mkdir(target)
            subprocess.run(["mount", "--bind", self.files(request.text(1)), target], check=True)
        volume["targets"][self.node] = target
        return b""

    def NodeUnpublishVolume(self, request: Message) -> bytes:
        if self.volume(request)["targets"].pop(self.node, None):
            subprocess.run(["umount", request.text(2)], check=True)
            os.rmdir(request.text(2))
        return b""

    def NodeExpandVolume(self, request: Message) -> bytes:
        volume = self.volume(request)
        self.demand(request.text(2) == volume["targets"].get(self.node), "an expanded volume is mounted")
        volume["node_size"] = request.message(3).number(1)
        return field(1, volume["node_size"])

    def NodeGetVolumeStats(self, request: Message) -> bytes:
        size = self.volume(request)["node_size"]
        used = sum(one.stat().st_size for one in os.scandir(request.text(2)))
        return field(1, field(1, max(size - used, 0)) + field(2, size) + field(3, used) + field(4, 1))


def service_of(method: str) -> str:
    if method.startswith("GetPlugin"):
        return "Identity"
    return "Node" if method.startswith("Node") else "Controller"


def main(storage: str, node: str, socket: str, *options: str) -> None:
    plugin = Plugin(storage, node, options)
    server = grpc.server(futures.ThreadPoolExecutor(max_workers=1))
    for method in (name for name in dir(Plugin) if name[0].isupper()):
        if "--node-only" in options and service_of(method) == "Controller":
            continue
        handler = grpc.unary_unary_rpc_method_handler(functools.partial(plugin.serve, method))
        server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("csi.v1." + service_of(method), {method: handler})])
    server.add_insecure_port("unix:" + socket)
    server.start()
    server.wait_for_termination()


if __name__ == "__main__":
    main(*sys.argv[1:])
