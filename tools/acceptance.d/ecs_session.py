"""Runs aws-cli and boto3 against a local cluster, and compares boto3's raw responses with botocore's shapes."""
from __future__ import annotations

import collections.abc
import importlib
import json
import os
import pathlib
import subprocess
import sys
from typing import Any

import local_mesos
from local_mesos import Failure

JSON_TYPES: dict[str, tuple[type, ...]] = {
    "structure": (dict,), "map": (dict,), "list": (list,), "string": (str,), "boolean": (bool,), "integer": (int,),
    "long": (int,), "double": (int, float), "timestamp": (int, float)}


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"line {sys._getframe(1).f_lineno}: expected {wanted}, found {found}")


def expect_error(code: str, call: collections.abc.Callable[..., object], **parameters: object) -> None:
    try:
        found = call(**parameters)
    except importlib.import_module("botocore.exceptions").ClientError as error:
        if error.response["Error"]["Code"] == code:
            return
        found = error
    raise Failure(f"expected {code} for {parameters}, found {found}")


def validate(value: Any, shape: Any, place: str) -> None:
    """Unlike botocore's parser, it also rejects unknown fields, nulls and unknown values of enums."""
    if type(value) not in JSON_TYPES[shape.type_name] or (getattr(shape, "enum", []) and value not in shape.enum):
        raise Failure(f"{place} is {value!r}, which is no {shape.name}")
    if shape.type_name == "structure":
        if wrong := (set(value) - set(shape.members)) | (set(shape.required_members) - set(value)):
            raise Failure(f"{place} has unknown or missing fields: {wrong}")
        for name, member in value.items():
            validate(member, shape.members[name], f"{place}.{name}")
    elif shape.type_name == "list":
        for item in value:
            validate(item, shape.member, f"{place}[]")


class Session:
    def __init__(self, cluster: local_mesos.Cluster, installed: pathlib.Path) -> None:
        self.cluster = cluster
        self.operator = local_mesos.Operator(cluster)
        self.installed = installed
        self.validated: list[str] = []
        sys.path.insert(0, str(next(installed.glob("lib/python3*/site-packages"))))
        for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
            del os.environ[name]
        os.environ.update(json.loads(self.operator.run("apis", "enable", "ecs", "--json"))["environment"],
                          HOME=cluster.directory, AWS_EC2_METADATA_DISABLED="true")
        exports = self.operator.run("tokens", "make", "--aws").split()[1:]
        os.environ.update(word.partition("=")[::2] for word in exports)
        self.ecs = self.client()

    def client(self, **keys: str) -> Any:
        def check(http_response: Any, model: Any, **_: object) -> None:
            if http_response.status_code == 200:
                validate(json.loads(http_response.content), model.output_shape, model.name)
                self.validated.append(model.name)

        client = importlib.import_module("boto3").client("ecs", **keys)
        client.meta.events.register("after-call", check)
        return client

    def aws(self, words: str, *more: str) -> Any:
        print(f"aws ecs {words}", flush=True)
        done = subprocess.run([self.installed / "bin/aws", "ecs", *words.split(), *more], capture_output=True,
                              text=True, timeout=200, check=False)
        if done.returncode != 0:
            raise Failure(f"aws ecs {words}: {done.stderr}")
        return json.loads(done.stdout or "null")

    def wait(self, waiter: str, **parameters: object) -> None:
        self.ecs.get_waiter(waiter).wait(**parameters, WaiterConfig={"Delay": 0.3, "MaxAttempts": 300})
