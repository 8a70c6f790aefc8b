"""Writes the manual's table of the client's groups and flat names."""
from go_output import exported
from groups import Group
from output_text import NOTICE

INTRODUCTION = """# Client calls

Each call of the [client](../library/client.md) has a name in its group and a flat name, which take the same arguments.
C, calls by name with JSON, and error messages use the flat names.

| language | in its group | flat |
|---|---|---|
| C++ | `client.job_api().stop(id)` | `client.stop_job(id)` |
| Python | `client.job_api.stop(id)` | `client.stop_job(id)` |
| Go | `client.JobAPI().Stop(ctx, id)` | `client.StopJob(ctx, id)` |"""


def files(groups: list[Group]) -> dict[str, str]:
    lines = [INTRODUCTION.replace("\n", f"\n\n<!-- {NOTICE} -->\n", 1)]
    for group in groups:
        lines += ["", f"## {group.name}", "", f"{group.comment} Go: `{exported(group.name)}()`.", "",
                  "| method | flat name |", "|---|---|"]
        for name, method in group.methods.items():
            overload = f" (C++: `{method.cpp_name}`)" if method.cpp_name != method.name else ""
            lines.append(f"| `{name}` | `{method.name}`{overload} |")
    return {"docs/reference/client-calls.md": "\n".join(lines) + "\n"}
