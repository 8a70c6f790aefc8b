"""Writes the dataclasses and enums of pylibcluster.api, and the methods of Python's `Client`."""
import ast
import json
import keyword
import re
from typing import NamedTuple

import http_methods
from api_model import Api, Group, Member, Method, Type, reachable
from output_text import file_text, listed, wrapped

FOLDER = "pylibcluster"
# The annotation and the zero value of each kind.
SCALARS = {"bool": ("bool", "False"), "int": ("int", "0"), "int64": ("int", "0"), "uint64": ("int", "0"),
           "float": ("float", "0"), "duration": ("Seconds", "0"), "time": ("datetime | None", "None"),
           "string": ("str", '""'), "bytes": ("bytes", 'b""'), "resources": ("Resources", "None")}
FACTORIES = {"list": "list", "map": "dict", "resources": "dict"}
BASES = {"JobSpec": "(JobFile)"}  # These add handwritten methods.
IMPORTS = {"collections.abc": ["Mapping", "Sequence"], "dataclasses": ["dataclass", "field"], "datetime": ["datetime"],
           "pylibcluster": ["api"], "pylibcluster._caller": ["Caller", "Stream"],
           "pylibcluster._sync_caller": ["SyncCaller", "SyncStream"], "pylibcluster._groups": ["Accessor", "Group"],
           "pylibcluster._job_files": ["JobFile"], "pylibcluster._options": ["show_fields"],
           "pylibcluster._records": ["OpenEnum", "Resources", "Seconds", "as_bytes"]}
INDENT = "    "


class Style(NamedTuple):
    """What differs between the methods for asyncio and those that block."""
    package: str
    prefix: str  # Precedes the names `Caller` and `Stream`.
    define: str
    wait: str
    class_name: str
    comment: str


STYLES = (Style("_calls", "", "async def", "await ", "Calls", "The groups that `Client` and `HttpClient` inherit."),
          Style("_sync_calls", "Sync", "def", "", "SyncClient",
                "A client whose methods block: `SyncClient(run, client)` with a `Blocking` and a `Client` of its loop. "
                "Any thread may call. Ctrl-C cancels a call, but a change may have been applied by then."))


def name_of(member: Member) -> str:
    return member.name + "_" * keyword.iskeyword(member.name)


def annotation(one: Type, package: str = "") -> str:
    if one.kind in SCALARS:
        return SCALARS[one.kind][0]
    if not one.items:
        return package + one.name
    item = annotation(one.items[0], package).replace("datetime | None", "datetime")
    return {"list": f"list[{item}]", "map": f"dict[str, {item}]", "optional": f"{item} | None"}[one.kind]


def default(member: Member, package: str = "") -> str:
    if member.type.kind == "enum":
        name = next(value.name for value in member.type.values if value.word == member.default)
        return f"{package}{member.type.name}.{name.upper()}"
    if member.default is None:
        return SCALARS.get(member.type.kind, ("", "None"))[1]
    return json.dumps(member.default) if isinstance(member.default, str) else repr(member.default)


def docstring(comment: str, indent: str, members: list[Member]) -> list[str]:
    lines = wrapped('"""' + comment, indent)
    notes = [line for one in members if one.comment for line in wrapped(f"`{name_of(one)}`: {one.comment}", indent)]
    lines = [line.replace("\\", "\\\\") for line in lines + [""] * bool(notes) + notes]
    return [lines[0] + '"""'] if len(lines) == 1 and not comment.endswith('"') else [*lines, indent + '"""']


def definition(one: Type) -> list[str]:
    lines = [f"class {one.name}(OpenEnum):"] if one.kind == "enum" else [
        "@dataclass(slots=True, kw_only=True)", f"class {one.name}{BASES.get(one.name, '')}:"]
    if one.comment:
        lines += docstring(one.comment, INDENT, [])
    for value in one.values:
        lines += [*wrapped(value.comment, "    #: "), f'    {value.name.upper()} = "{value.word}"']
    for member in one.members:
        factory = member.type.name if member.type.kind == "record" else FACTORIES.get(member.type.kind)
        initial = f"field(default_factory={factory})" if factory else default(member)
        lines += [*wrapped(member.comment, "    #: "), f"    {name_of(member)}: {annotation(member.type)} = {initial}"]
    return ["", "", *lines]


def parameter(member: Member, is_required: bool) -> str:
    accepted = annotation(member.type, "api.").replace("list[", "Sequence[").replace("dict[", "Mapping[")
    if member.type.kind == "bytes":
        accepted += " | str"
    if is_required:
        return f"{name_of(member)}: {accepted}"
    initial = default(member, "api.")
    if initial == "None" and not accepted.endswith("None"):
        accepted += " | None"
    return f"{name_of(member)}: {accepted} = {initial}"


def result_of(method: Method) -> str:
    return annotation(method.result, "api.") if method.result else "None"


def function(api: Api, method: Method, style: Style) -> list[str]:
    comment = api.comment_of(method, lambda other: ("" if other.group == method.group else other.group + ".") + other.name_in_group)
    parameters = ["self", *(parameter(one, True) for one in method.required), "*",
                  *(parameter(one, False) for one in method.optional()), "timeout: Seconds | None = None"]
    arguments = [f'"{one.name}": ' + (f"as_bytes({name_of(one)})" if one.type.kind == "bytes" else name_of(one))
                 for one in method.required + method.optional()]
    result = result_of(method)
    if method.is_stream:
        start, returned, action = "def", f"{style.prefix}Stream[{result}]", f"return self._client._stream({result}"
    elif method.result:
        start, returned, action = style.define, result, f"return {style.wait}self._client._call({result}"
    else:
        start, returned, action = style.define, result, f"{style.wait}self._client._call(object"
    return ["", *listed(f"    {start} {method.name_in_group}(", parameters, f") -> {returned}:", INDENT),
            *docstring(comment, INDENT * 2, method.optional()),
            *listed(f'        {action}, "{method.name}", timeout, {{', arguments, "})", INDENT)]


def module(summary: str, lines: list[str], imports: dict[str, list[str]], exported: list[str] | None = None) -> str:
    """Adds those of the imports that the lines need."""
    used = {node.id for node in ast.walk(ast.parse("\n".join(lines))) if isinstance(node, ast.Name)}
    head = [f'"""{summary}"""', "from __future__ import annotations", "", *["import builtins"] * ("builtins" in used)]
    for source, names in (IMPORTS | imports).items():
        if needed := sorted(name for name in names if name in used or name in (exported or [])):
            parts = listed(f"from {source} import (", needed, ")", INDENT)
            head += parts if len(parts) > 1 else [f"from {source} import {', '.join(needed)}"]
    return file_text("#", head + lines)


def group_class(api: Api, group: Group, style: Style) -> list[str]:
    # In the class, `list` may be a method, so annotations need the type's qualified name.
    methods = [re.sub(r"(?<![\w.`])list\[", "builtins.list[", line) for method in group.methods for line in function(api, method, style)]
    return ["", "", f"class {style.prefix}{group.class_name}(Group[{style.prefix}Caller]):",
            *docstring(group.comment, INDENT, []), "", "    __slots__ = ()", *methods]


def call_modules(api: Api, style: Style) -> dict[str, str]:
    made, imports, accessors = {}, {}, [""]
    for group in api.groups:
        name = style.prefix + group.class_name
        imports[f"pylibcluster.{style.package}.{group.name}"] = [name]
        made[f"{style.package}/{group.name}"] = module(f"The calls of `client.{group.name}`.", group_class(api, group, style), {})
        accessors += [*wrapped(group.comment, "    #: "), f"    {group.name} = Accessor({name})"]
    made[f"{style.package}/__init__"] = module("Joins the groups of calls.", [
        "", "", f"class {style.class_name}({style.prefix}Caller):", *docstring(style.comment, INDENT, []), *accessors], imports)
    return made


def tables(api: Api) -> str:
    def table(name: str, entries: list[tuple[str, object]]) -> list[str]:
        return [*listed(name + " = {", [f"{key!r}: {value!r}".replace("'", '"') for key, value in entries], "}", INDENT), ""]

    return module("The error codes, and what tools/bindings.d/http_methods.py says about each method.", [
        *table("ERROR_CODES", [(word, (number, name)) for number, (word, name) in enumerate(api.error_codes())]),
        *table("METHOD_KINDS", [(method.name, http_methods.kind(method)) for method in api.methods]),
        *table("RESUMED", list(http_methods.RESUMED.items()))], {})


def files(api: Api) -> dict[str, str]:
    # Options are keyword arguments, so they need no classes.
    types = api.types_by_subject(reachable(
        [member.type for method in api.methods for member in method.required + method.optional()] +
        [method.result for method in api.methods if method.result]))
    made: dict[str, str] = {}
    records: dict[str, list[str]] = {}
    for subject, own in types.items():
        made[f"api/_{subject}"] = module(f"The records of {subject}.hpp.",
                                         [line for one in own for line in definition(one)], records)
        records[f"pylibcluster.api._{subject}"] = [one.name for one in own]
    names = sorted(["Resources", "Seconds", *(name for own in records.values() for name in own)])
    made["api/__init__"] = module("The records and enums that `Client` takes and returns.", [
        "", "__all__ = [", *wrapped(", ".join(map(json.dumps, names)), INDENT), "]", "",
        "show_fields({name: globals()[name] for name in __all__})"], records, names)
    for style in STYLES:
        made |= call_modules(api, style)
    made["_tables"] = tables(api)
    return {f"{FOLDER}/{name}.py": text for name, text in made.items()}
