"""Writes the manual's table of the client's calls."""
from api_model import Api
from go_output import exported
from output_text import NOTICE

INTRODUCTION = """# Client calls

Each call of the [client](../library/client.md) is a method of one group. C, HTTP and error messages have no groups, and
name a call with one word.

| language | stopping a job |
|---|---|
| C++ | `client.job_api().stop(id)` |
| Python | `client.job_api.stop(id)` |
| Go | `client.JobAPI().Stop(ctx, id)` |
| C and HTTP | `stop_job` |"""


def files(api: Api) -> dict[str, str]:
    lines = [INTRODUCTION.replace("\n", f"\n\n<!-- {NOTICE} -->\n", 1)]
    for group in api.groups:
        lines += ["", f"## {group.name}", "", f"{group.comment} Go: `{exported(group.name)}()`.", "",
                  "| method | in C and HTTP |", "|---|---|",
                  *(f"| `{method.name_in_group}` | `{method.name}` |" for method in group.methods)]
    return {"docs/reference/client-calls.md": "\n".join(lines) + "\n"}
