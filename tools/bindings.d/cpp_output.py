"""Writes the descriptions of types and the table of methods that src/client/json/table.cpp includes."""
import json
import textwrap

import http_methods
from api_model import Api, Group, Method, Type, reachable
from output_text import WIDTH, file_text, listed

FOLDER = "client/json/generated"
# Calls keep these records in receipts, so src/client/json/noted_records.cpp describes them for the client's core.
NOTED = ("AgentInfo", "AuthorityInfo", "GrantRecord", "JobHandle", "TaskInfo", "VolumeMoveInfo", "VolumeRef",
         "VolumeResult")


def with_comment(start: str, comment: str) -> list[str]:
    """Completes a call whose last argument is the comment."""
    line = f"{start}, {json.dumps(comment)});"
    if len(line) <= WIDTH:
        return [line]
    parts = [f"      {json.dumps(part)}" for part in textwrap.wrap(comment, WIDTH - 14, drop_whitespace=False) or [""]]
    return [start + ",", *parts[:-1], parts[-1] + ");"]


def description(one: Type, linkage: str = "static ") -> list[str]:
    if one.kind == "enum":
        meanings = [f"`{value.word}`: {value.comment}" for value in one.values if value.comment]
        return [f"{linkage}void describe(Type& type, const {one.cpp}&) {{",
                *listed("  static constexpr std::string_view words[] = {",
                        [json.dumps(value.word) for value in one.values], "};", "    "),
                *with_comment(f'  set_enum(type, words, "{one.name}"', " ".join([one.comment, *meanings]).strip()),
                "}", ""]
    lines = [f"{linkage}void describe(Type& type, const {one.cpp}& plain) {{",
             *with_comment(f'  set_record(type, "{one.name}"', one.comment)]
    for member in one.members:
        lines += with_comment(f'  add(type, plain.{member.name}, "{member.name}"', member.comment)
    return lines + ["}", ""]


def entry(api: Api, method: Method) -> list[str]:
    lines = with_comment(f'  method = &add_method(table, "{method.name}", subject',
                         api.comment_of(method, lambda other: other.name))
    lines += [f'  add_parameter<{one.type.cpp}>(*method, "{one.name}");' for one in method.required]
    lines += [f"  add_parameter<{one.cpp}>(*method);" for one in method.options]
    if method.result:
        lines.append(f"  method->result = &type_of<{method.result.cpp}>();")
    taken = ", ".join(f"take<{one.cpp}>(given, {i})" for i, one in enumerate(method.parameter_types()))
    parameters = "const Client& client, Arguments&" + (" given" if taken else "")
    if method.is_stream:
        lines += [f"  method->open = []({parameters}) {{",
                  f"    return encode_values(client.{method.group}().{method.name_in_group}({taken}));"]
    else:
        lines += [f"  method->call = []({parameters}, Promise<std::string>& done) {{",
                  f"    encode_result(client.{method.group}().{method.name_in_group}({taken}), done);"]
    return ["", *lines, "  };"]


def http_entry(method: Method) -> str:
    fields = {"name": method.name, "refusal": http_methods.refusal(method),
              "local_options": " ".join(one.name for one in method.optional() if one.name in http_methods.LOCAL_OPTIONS),
              "job_argument": next((one.name for one in [*method.required, *method.optional()]
                                    if any(kind.name == "JobSpec" for kind in [one.type, *one.type.items])), "")}
    return "{" + ", ".join(f".{name} = {json.dumps(text)}" for name, text in fields.items() if text) + "},"


def public_shapes(types: list[Type]) -> list[str]:
    return [f"template const Shape& public_shape<{one.cpp}>();" for one in types if one.kind == "record"]


def calls_of(api: Api, group: Group) -> list[str]:
    return [f"static void add_{group.name}_calls(std::vector<Method>& table) {{",
            f'  const char* const subject = "{group.name}";', "  Method* method = nullptr;",
            *(line for method in group.methods for line in entry(api, method)), "}", ""]


def with_shapes(lines: list[str], types: list[Type]) -> list[str]:
    return ["namespace cluster::client_json {", "", *lines, "}  // namespace cluster::client_json", "",
            "namespace cluster::cluster_detail {", "", *public_shapes(types), "", "}  // namespace cluster::cluster_detail"]


def files(api: Api) -> dict[str, str]:
    """Returns the texts by the names under which sources include them. src/client/json/call_table.cmake lists these."""
    every = [one for types in api.types_by_subject().values() for one in types]
    noted_names = reachable([one for one in every if one.name in NOTED])
    noted = [one for one in every if one.name in noted_names]
    others = [one for one in every if one.name not in noted_names]
    declarations = [*(f"void describe(Type&, const {one.cpp}&);" for one in noted), ""]
    table = [*(line for one in others for line in description(one)),
             *(line for group in api.groups for line in calls_of(api, group)),
             "static std::vector<Method> make_table() {", "  std::vector<Method> table;",
             *(f"  add_{group.name}_calls(table);" for group in api.groups), "  return table;", "}", ""]
    noted_lines = [line for one in noted for line in description(one, linkage="")]
    parts = {"all": with_shapes(declarations + table, others),
             "noted_records": with_shapes(declarations + noted_lines, noted),
             "http_methods": [http_entry(method) for method in api.methods]}  # The gateway includes this one.
    return {f"{FOLDER}/{name}.inc": file_text("//", ["", *lines]) for name, lines in parts.items()}
