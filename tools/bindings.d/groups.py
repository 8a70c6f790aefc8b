"""Reads groups.txt, which gives each method of `Client` a group and its name there."""
import keyword
import pathlib
import re
from collections.abc import Callable
from dataclasses import dataclass, field

from api_model import Api, Method, Unsupported

SOURCE = "tools/bindings.d/groups.txt"
# Python's keywords, and those of C++ that look like the name of a call.
RESERVED = (*keyword.kwlist, "default", "delete", "export", "new", "register", "switch", "template")


@dataclass
class Group:
    name: str  # That of its accessor, such as "job_api".
    comment: str
    methods: dict[str, Method] = field(default_factory=dict)  # By their names in the group.

    @property
    def class_name(self) -> str:
        return self.name.title().replace("_", "")


def read(root: pathlib.Path, api: Api) -> list[Group]:
    groups: list[Group] = []
    methods = {method.name: method for method in api.methods}
    owners: dict[str, str] = {}
    for number, line in enumerate((root / SOURCE).read_text().splitlines(), 1):
        place = f"{SOURCE}:{number}"
        if head := re.fullmatch(r"([a-z][a-z_]*): (.+)", line):
            name = head[1] + "_api"
            if name in methods or any(group.name == name for group in groups):
                raise Unsupported(f"{place}: Client already has a group or a method `{name}`; rename one")
            groups.append(Group(name, head[2]))
        elif groups and re.fullmatch(r"( +[a-z]\w*(=\w+)?)+", line):
            group = groups[-1]
            for entry in line.split():
                name, flat = entry.split("=")[0], entry.split("=")[-1]
                if flat not in methods:
                    raise Unsupported(f"{place}: Client has no method `{flat}`")
                if flat in owners:
                    raise Unsupported(f"{place}: `{flat}` is already in {owners[flat]}; a method has one group")
                if name in group.methods:
                    raise Unsupported(f"{place}: `{group.methods[name].name}` and `{flat}` are both {group.name}.{name}")
                if name in RESERVED:
                    raise Unsupported(f"{place}: `{name}` is a keyword of C++ or Python; choose another name")
                group.methods[name], owners[flat] = methods[flat], group.name
        elif line and not line.startswith("#"):
            raise Unsupported(f"{place}: write `GROUP: Comment.`, or indented entries `NAME=FLAT_NAME` below it")
    if missing := [f"`{name}`" for name in methods if name not in owners]:
        raise Unsupported(f"no group has {', '.join(missing)}; add each method of Client to {SOURCE}")
    return groups


def comment_of(method: Method, groups: list[Group], spelled: Callable[[str], str] = str, dot: str = "().") -> str:
    """Returns the method's comment, in which other methods have the names that their groups give them."""
    places = {one.name: (group.name, name) for group in groups for name, one in group.methods.items()}
    parameters = [member.name for member in method.required + method.optional()]

    def renamed(found: re.Match[str]) -> str:
        if found[2] not in places or found[2] in parameters:
            return found[0]
        group, name = places[found[2]]
        prefix = "" if group == places[method.name][0] else spelled(group) + dot
        return f"{'an entry of ' if found[1] else ''}`{prefix}{spelled(name)}`"

    # "The agent's `reservations`" and "of kind `service`" name no methods.
    return re.sub(r"(one of the )?(?<!'s )(?<!kind )`(\w+)`", renamed, method.comment)
