"""Writes the public headers with the groups of C++'s `Client`."""
from api_model import Api, Method, Type
from groups import Group, comment_of
from output_text import WIDTH, file_text, wrapped

STANDARD = {"std::uint": "cstdint", "std::int": "cstdint", "std::map": "map", "std::optional": "optional",
            "std::string": "string", "std::enable_if": "type_traits", "std::move": "utility", "std::vector": "vector"}
OURS = {"defaults_of<": "cluster/client/defaults.hpp", "Stream<": "cluster/client/stream.hpp", "Op<": "cluster/op.hpp"}


def with_arguments(start: str, items: list[str], end: str) -> list[str]:
    line = start + ", ".join(items) + end
    if len(line) <= WIDTH or not items:
        return [line]
    margin = " " * (len(start) - len(start.lstrip()) + 4)
    return [start, *(f"{margin}{item}," for item in items[:-1]), margin + items[-1] + end]


def owns_memory(one: Type) -> bool:
    return (one.kind in ("string", "bytes", "resources", "list", "map")
            or any(map(owns_memory, one.items + [member.type for member in one.members])))


def function(name: str, method: Method, comment: str) -> list[str]:
    result = f"{'Stream' if method.is_stream else 'Op'}<{method.result.cpp if method.result else 'void'}>"
    names = [text.split(" = ")[0].split()[-1] for text in method.cpp_parameters]
    passed = [f"std::move({each})" if owns_memory(one) else each for each, one in zip(names, method.parameter_types())]
    return [*wrapped(comment, "  // "), *with_arguments(f"  {result} {name}(", method.cpp_parameters, ") const {"),
            *with_arguments(f"    return client_.{method.cpp_name}(", passed, ");"), "  }"]


def deferred_results(group: Group) -> list[str]:
    lines = ["  // Results depend on `Owner`, or else the compiler would instantiate those of unused calls."]
    for name in sorted({"Stream" if method.is_stream else "Op" for method in group.methods.values()}):
        lines += ["  template <class Value>",
                  f"  using {name} = std::enable_if_t<std::is_class_v<Owner>, cluster::{name}<Value>>;"]
    return lines


def header(introduction: str, included: set[str], lines: list[str]) -> str:
    code = "\n".join(line for line in lines if not line.lstrip().startswith("//"))
    standard = sorted({f"#include <{name}>" for use, name in STANDARD.items() if use in code})
    ours = sorted(included | {name for use, name in OURS.items() if use in code})
    return file_text("//", [
        *wrapped(introduction, "// "), "#pragma once", "// clang-format off", "", *standard, *[""] * bool(standard),
        *(f'#include "{name}"' for name in ours), "", "namespace cluster::cluster_groups {", "", *lines, "",
        "}  // namespace cluster::cluster_groups"])


def group_header(api: Api, group: Group, groups: list[Group]) -> str:
    included = {name for method in group.methods.values() for one in [*method.parameter_types(), method.result]
                if one for name in api.headers_of(one)}
    return header(f"The calls of `Client::{group.name}()`. Programs include cluster/client.hpp.", included, [
        *wrapped(group.comment, "// "), "template <class Owner>", f"class {group.class_name} {{",
        *deferred_results(group), "", " public:",
        f"  explicit {group.class_name}(Owner client) : client_(std::move(client)) {{}}", "",
        *(line for name, method in group.methods.items() for line in function(name, method, comment_of(method, groups))),
        "", " private:", "  Owner client_;", "};"])


def accessors(groups: list[Group]) -> list[str]:
    lines = ["template <class Owner>", "class ClientGroups {", " public:",
             *(f"  using {group.class_name} = cluster_groups::{group.class_name}<Owner>;" for group in groups), ""]
    for group in groups:
        lines += [*wrapped(group.comment, "  // "),
                  f"  {group.class_name} {group.name}() const {{",
                  f"    return {group.class_name}(static_cast<const Owner&>(*this));", "  }"]
    return [*lines, "", " private:", "  friend Owner;", "  ClientGroups() = default;", "};"]


def files(api: Api, groups: list[Group]) -> dict[str, str]:
    made = {f"cluster/client/groups/{group.name}.hpp": group_header(api, group, groups) for group in groups}
    made["cluster/client/groups.hpp"] = header(
        "The groups of calls that `Client` inherits. A group, such as `Client::JobApi`, holds a copy of its client. "
        "They are templates, so that a program compiles and links only the calls that it makes.",
        set(made), accessors(groups))
    return made
