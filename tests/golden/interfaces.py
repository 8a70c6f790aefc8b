"""Reduces each interface to the facts that its users depend on. A set that may grow is an object."""
import json
import re
import runpy
import subprocess
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]


def c_abi(source: Path) -> dict[str, Any]:
    header = re.sub(r"/\*.*?\*/", "", (source / "include/cluster/c.h").read_text(), flags=re.S)
    constants = dict(re.findall(r"^#define (CLUSTER_\w+) +(\(?(?:-?\d|U?INT).*?) *$", header, re.M))
    del constants["CLUSTER_ABI_VERSION"]
    header = " ".join(re.sub(r"^#(.*\\\n)*.*", "", header, flags=re.M).split())
    facts: dict[str, Any] = {"constants": constants | dict(re.findall(r"(CLUSTER_\w+) = (.*?) ?[,}]", header))}
    for name, body in re.findall(r"struct (\w+) \{(.*?)\}", header):
        members = [member.strip() for member in body.split(";")[:-1]]
        # Only a struct that begins with its own size may grow.
        facts[name] = {member: i for i, member in enumerate(members)} if members[0].endswith("size") else members
    blocks = re.findall(r"(CLUSTER_[\d.]+) \{(.*?)\}", (source / "bindings/c/cluster.map").read_text(), re.S)
    versions = {name: version for version, body in blocks for name in re.findall(r"cluster_\w+", body)}
    for result, name, parameters in re.findall(r"CLUSTER_API ([^;(]*?) ?(\w+)\(([^;]*)\);", header):
        types = (re.sub(r" \w+$", "", one.strip()) for one in parameters.split(","))
        facts[f"{name}@{versions[name]}"] = f"{result}({', '.join(types)})"
    return facts


def capnp_layouts(source: Path) -> dict[str, dict[str, str]]:
    """Returns the number, type, default and union tag of each field, which determine its encoding."""
    facts: dict[str, dict[str, str]] = {}
    for file in sorted((source / "schema").glob("*.capnp")):
        scope = [file.stem]
        for line in subprocess.check_output(["capnp", "compile", "-ocapnp", file],
                                            text=True).splitlines():
            code, _, comment = (part.strip() for part in line.partition("#"))
            if code.endswith("{"):
                scope.append(re.sub("^(struct|enum) ", "", code).split()[0])
            elif code == "}":
                scope.pop()
            elif field := re.fullmatch(r"(\w+) (@\d.*);", re.sub(r'import ".*?"\.', "", code)):
                tag = "".join(f" tag {number}" for number in re.findall(r"union tag = (\d+)", comment))
                facts.setdefault(".".join(scope), {})[field[1]] = field[2] + tag
    return facts


def command_line(program: Path) -> dict[str, Any]:
    read_help = runpy.run_path(str(ROOT / "tools/docs"))["read_help"]
    facts: dict[str, Any] = {}
    paths: list[list[str]] = [[]]
    for path in paths:
        found = read_help(program, path)
        paths += [[*path, name] for names in found.commands.values() for name in names]
        own: dict[str, Any] = {"required": []}
        for title, items in found.groups.items():
            for index, item in enumerate(items):
                names, _, value = item.split("`")[1].partition(" ")
                default = "".join(re.findall(r"=\S+", value))
                for name in [f"argument {index + 1}"] if title == "Positionals" else names.split(","):
                    own[name] = ("values" if "..." in value else "value" if value else "flag") + default
                    own["required"] += [name] if "REQUIRED" in value else []
        facts[" ".join(["cluster", *path])] = own
    return facts


def schema_facts(schema: dict[str, Any]) -> Any:
    if "$ref" in schema:
        return schema["$ref"].rpartition("/")[2]
    if "properties" in schema:
        return {name + ("" if name in schema.get("required", []) else "?"): schema_facts(field)
                for name, field in schema["properties"].items()}
    if "enum" in schema:
        return {"enum": dict.fromkeys(schema["enum"], 1)}
    if "anyOf" in schema:
        return {"anyOf": [schema_facts(one) for one in schema["anyOf"]]}
    if "items" in schema:
        return [schema_facts(schema["items"])]
    for key, name in (("additionalProperties", "map"), ("x-item-schema", "stream")):
        if schema.get(key):
            return {name: schema_facts(schema[key])}
    return schema.get("format", schema.get("type"))


def openapi(program: Path) -> dict[str, Any]:
    document = json.loads(subprocess.check_output([program, "openapi"]))
    components = document["components"]

    def resolved(value: dict[str, Any]) -> Any:
        return components[value["$ref"].split("/")[2]][schema_facts(value)] if "$ref" in value else value

    def contents(value: dict[str, Any]) -> dict[str, Any]:
        return {media: schema_facts(one["schema"]) for media, one in value.get("content", {}).items()}

    facts = {}
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            parameters = [resolved(one) for one in operation.get("parameters", [])]
            body = operation.get("requestBody", {})
            required = [one["name"] for one in parameters if one.get("required")]
            for one in body.get("content", {}).values():
                required += resolved(one["schema"]).get("required", [])
            facts[f"{method.upper()} {path}"] = {
                "id": operation["operationId"], "permission": operation.get("x-permission"),
                "required": sorted(required), "body": contents(body),
                "parameters": {one["name"]: schema_facts(one["schema"]) for one in parameters},
                "response": contents(operation["responses"].get("200", {}))}
    return facts | {name: schema_facts(schema) for name, schema in sorted(components["schemas"].items())}
