"""Writes the records and the methods of Go's `Client`, in the format of gofmt."""
import json
import re

import http_methods
from api_model import Api, Group, Member, Method, Type
from output_text import file_text, listed, wrapped

SCALARS = {"bool": "bool", "int": "int", "int64": "int64", "uint64": "uint64", "float": "float64", "string": "string",
           "bytes": "[]byte", "duration": "time.Duration", "time": "time.Time"}
CONTAINERS = {"list": "[]", "map": "map[string]", "optional": "*"}
INITIALISMS = {word.lower(): word for word in
               "API CNI CPU CPUs CSI DNS GPU GPUs HTTP HTTPS ID IDs IO IP IPC JSON PID SHA256 TCP TLS URL UTS".split()}
IMPORTS = {"context.Context": "context", "time.": "time"}
# The package has other types with these names.
RENAMED = {"NodeStatus": "NodeInfo", "Leadership": "LeadershipInfo", "EventBatch": "StateChanges",
           "RowChange": "StateRow", "Error": "ErrorInfo"}
NUMBERED = ("TaskState", "NodeState")  # The package defines these enums, with the numbers of C++.
# Programs may compare these with ==, which a slice would forbid.
COMPARABLE = ("SecretUse", "ConfigTemplate", "RestartPolicy")


def exported(name: str) -> str:
    return "".join(INITIALISMS.get(word, word.title()) for word in name.split("_"))


def local(name: str) -> str:
    first, _, rest = name.partition("_")
    return first + exported(rest)


def type_text(one: Type) -> str:
    if one.items:
        return CONTAINERS[one.kind] + type_text(one.items[0])
    return SCALARS.get(one.kind, RENAMED.get(one.name, one.name))


def aligned(rows: list[tuple[str, list[str]]]) -> list[str]:
    """Takes a comment and the cells of each row. As in gofmt, a comment starts new columns."""
    runs: list[tuple[str, list[list[str]]]] = []
    for comment, cells in rows:
        if comment or not runs:
            runs.append((comment, []))
        runs[-1][1].append(cells)
    lines = []
    for comment, run in runs:
        widths = [max(map(len, column)) for column in zip(*run)]
        lines += wrapped(comment, "\t// ")
        lines += ["\t" + " ".join(map(str.ljust, cells, widths)).rstrip() for cells in run]
    return lines


def field_row(owner: str, member: Member, is_input: bool) -> tuple[str, list[str]]:
    """A zero value selects the default, so a field with another default needs a pointer."""
    comment, text = member.comment, type_text(member.type)
    if text == "TypedReason":  # Its map would keep programs from comparing released records with ==.
        text = "*" + text
    is_input = is_input and text not in NUMBERED
    if is_input and member.type.kind == "enum":
        comment += f' Empty: "{member.default}".'
    elif is_input and member.default is not None:
        comment += f" Nil: {json.dumps(member.default)}{' s' if member.type.kind == 'duration' else ''}."
        text = "*" + text
    elif owner in COMPARABLE and member.type.kind in ("list", "map"):
        text = "*" + text
    return comment.strip(), [exported(member.name), text, f'`json:"{member.name}"`']


def definition(one: Type, is_input: bool) -> list[str]:
    if one.name in NUMBERED:
        return ["", f"func ({one.name}) words() []string {{",
                *listed("\treturn []string{", [json.dumps(value.word) for value in one.values], "}", "\t"), "}"]
    lines = ["", *wrapped(one.comment, "// ")]
    if one.kind == "enum":
        rows = [(value.comment, [one.name + exported(value.name), one.name, f'= "{value.word}"'])
                for value in one.values]
        return [*lines, f"type {one.name} string", "", "const (", *aligned(rows), ")"]
    rows = [field_row(one.name, each, is_input) for each in one.members]
    return [*lines, f"type {type_text(one)} struct {{", *aligned(rows), "}"]


def option_type(method: Method) -> str:
    return method.options[0].name if len(method.options) == 1 else exported(method.name) + "Option"


def option_interface(method: Method) -> list[str]:
    name = option_type(method)
    lines = ["", f"// {name} is {' or '.join(one.name for one in method.options)}.",
             f"type {name} interface {{", f"\tis{name}()", "}"]
    for one in method.options:
        lines += ["", f"func ({one.name}) is{name}() {{}}"]
    return lines


def function_head(api: Api, method: Method) -> list[str]:
    def spelled(other: Method) -> str:
        return ("" if other.group == method.group else exported(other.group) + "().") + exported(other.name_in_group)

    name, comment = exported(method.name_in_group), api.comment_of(method, spelled)
    parameters = ["ctx context.Context", *(f"{local(one.name)} {type_text(one.type)}" for one in method.required)]
    if method.options:
        parameters.append(f"options ...{option_type(method)}")
    result = type_text(method.result) if method.result else ""
    returned = f"(*Stream[{result}], error)" if method.is_stream else f"({result}, error)" if result else "error"
    verb = "" if re.match(r"\w+s\b", comment) else "is "
    return ["", *wrapped(f"{name} {verb}{comment[0].lower()}{comment[1:]}", "// "),
            *listed(f"func (g {exported(method.group)}) {name}(", parameters, f") {returned} {{", "\t")]


def function(api: Api, method: Method) -> list[str]:
    given = "arguments{" + ", ".join(f'"{one.name}": {local(one.name)}' for one in method.required) + "}"
    if method.options:
        given = f"withOptions({given}, options)"
    call = f'(ctx, g.client, "{method.name}", given)'
    if method.result:
        body = [f"\treturn {'openStream' if method.is_stream else 'invoke'}[{type_text(method.result)}]{call}"]
    else:
        body = [f"\t_, err := invoke[any]{call}", "\treturn err"]
    return [*function_head(api, method), f"\tgiven := {given}", *body, "}"]


def group_type(api: Api, group: Group) -> list[str]:
    kind = exported(group.name)
    return ["", *wrapped(f"{kind} has the calls for {group.comment[0].lower()}{group.comment[1:]}", "// "),
            f"type {kind} struct{{ client *Client }}", "",
            f"// {kind} returns that group of calls, with this client's token and project.",
            f"func (c *Client) {kind}() {kind} {{ return {kind}{{c}} }}",
            *(line for method in group.methods for line in function(api, method))]


def tables(api: Api) -> list[str]:
    lines = ["", "var methods = map[string]methodTraits{"]
    width = max(len(method.name) for method in api.methods) + len('"":')
    for method in api.methods:
        fields = [f"kind: {http_methods.kind(method)}Method"]
        fields += map('{}: "{}"'.format, ("resumeArgument", "resumeField"), http_methods.RESUMED.get(method.name, ()))
        lines.append("\t" + f'"{method.name}":'.ljust(width) + " {" + ", ".join(fields) + "},")
    return [*lines, "}", "", "// The index is the Code.", "var errorCodes = []struct{ word, name string }{",
            *(f'\t{{"{word}", "{name}"}},' for word, name in api.error_codes()), "}"]


def source(lines: list[str]) -> str:
    code = "\n".join(line for line in lines if not line.lstrip().startswith("//"))
    imports = [f'\t"{path}"' for use, path in IMPORTS.items() if use in code]
    return file_text("//", ["", "package cluster", *(["", "import (", *imports, ")"] if imports else []), *lines])


def files(api: Api) -> dict[str, str]:
    made = {f"records_{subject}": source([line for one in types for line in definition(one, one.name in api.inputs)])
            for subject, types in api.types_by_subject(api.used).items()}
    made["records_call_options"] = source(
        [line for method in api.methods if len(method.options) > 1 for line in option_interface(method)])
    for group in api.groups:
        made[f"group_{group.name}"] = source(group_type(api, group))
    made["client_tables"] = source(tables(api))
    return {f"bindings/go/{name}.go": text for name, text in made.items()}
