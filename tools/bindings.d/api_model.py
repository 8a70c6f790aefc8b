"""Reads the groups of `Client` with their methods, and the records and enums that they use, from the public headers."""
from __future__ import annotations

import json
import keyword
import math
import pathlib
import re
from collections.abc import Callable
from dataclasses import dataclass, field

import call_names
from declarations import Declaration, Unsupported, is_function, split

SCALARS = {
    "bool": "bool", "double": "float", "Scalar": "float", "Bytes": "bytes", "Duration": "duration",
    "WallTime": "time", "Resources": "resources", "std::string": "string", "Endpoint": "string", "Name": "string",
    "std::uint8_t": "int", "std::uint16_t": "int", "std::uint32_t": "int", "std::int32_t": "int", "int": "int",
    "std::int64_t": "int64", "std::uint64_t": "uint64", "std::size_t": "uint64", "Position": "uint64", "Id": "uint64"}
CONTAINERS = {"std::vector<": "list", "std::optional<": "optional", "std::map<std::string, ": "map"}
SECONDS = {"milliseconds": 0.001, "seconds": 1, "minutes": 60, "hours": 3600}

Default = bool | int | float | str | None  # None: zero or empty. Durations are seconds, and enums are words.


@dataclass
class Type:
    kind: str  # "record", "enum", or a value of SCALARS or CONTAINERS.
    cpp: str
    items: list[Type] = field(default_factory=list)  # A container has one.
    # The remaining fields are for records and enums.
    subject: str = ""  # The name of its header.
    comment: str = ""
    members: list[Member] = field(default_factory=list)
    values: list[EnumValue] = field(default_factory=list)

    @property
    def name(self) -> str:
        return self.cpp.replace("::", "")


@dataclass
class EnumValue:
    name: str
    word: str
    comment: str


@dataclass
class Member:
    name: str
    type: Type
    default: Default = None
    comment: str = ""


@dataclass
class Method:
    name: str  # In C and HTTP.
    group: str  # The name of its accessor, such as "job_api".
    name_in_group: str
    comment: str
    required: list[Member]
    options: list[Type]
    result: Type | None
    is_stream: bool
    route_verb: str = ""  # "GET" or "POST", if the descriptor of a request gives it a route.

    def parameter_types(self) -> list[Type]:
        return [parameter.type for parameter in self.required] + self.options

    def optional(self) -> list[Member]:
        members = [member for options in self.options for member in options.members]
        # Several records of options may have the call's one key.
        surplus = [id(member) for member in members if member.name == "idempotency_key"][:-1]
        return [member for member in members if id(member) not in surplus]


@dataclass
class Group:
    name: str  # That of its accessor, such as "job_api".
    class_name: str
    comment: str
    methods: list[Method]


def reachable(types: list[Type]) -> set[str]:
    """Returns the names of these types and of all that they contain."""
    names = {one.name for one in types}
    for one in types:
        names |= reachable(one.items + [member.type for member in one.members])
    return names


class Api:
    def __init__(self, root: pathlib.Path) -> None:
        self._root = root
        self._headers: dict[str, str] = {}  # Each follows those that it includes.
        self._declared: dict[str, tuple[str, Declaration]] = {}  # With the subject, by qualified name.
        self._types: dict[str, Type] = {}  # Each follows those that it contains.
        self._read_header("cluster/client.hpp")
        # The words of released enums are in private headers.
        texts = [*self._headers.values(), *(path.read_text() for path in root.glob("src/base/task/*.hpp"))]
        self._words = {name: re.findall(r'"([^"]*)"', words) for text in texts
                       for name, words in re.findall(r"struct [\w:]*Words<([\w:]+)> \{(.*?)\};", text, re.S)}
        self.groups = self._read_groups()
        self.methods = [method for group in self.groups for method in group.methods]
        verbs = {name: verb for path in root.glob("src/api/wire/*_messages.hpp")
                 for verb, name in re.findall(r'\.http =\s+"(\w+) [^"]*",\s+\.call = "(\w+)"', path.read_text())}
        for method in self.methods:
            method.route_verb = verbs.get(method.name, "")
        inputs = [one for method in self.methods for one in method.parameter_types()] + [self._type("JobFileOptions")]
        self.inputs = reachable(inputs)
        self.used = self.inputs | reachable([method.result for method in self.methods if method.result])
        # C++ programs can also convert the records that no method uses.
        self._type("Error")
        for name, (subject, declaration) in self._declared.items():
            if f"cluster/client/{subject}.hpp" in self._headers and "CLUSTER_FIELDS" in declaration.body:
                self._type(name)

    def types_by_subject(self, names: set[str] | None = None) -> dict[str, list[Type]]:
        """Returns all records and enums, or the named ones. Each follows those that it contains."""
        subjects: dict[str, list[Type]] = {pathlib.Path(header).stem: [] for header in self._headers}
        for one in self._types.values():
            if names is None or one.name in names:
                subjects[one.subject].append(one)
        return {subject: types for subject, types in subjects.items() if types}

    def error_codes(self) -> list[tuple[str, str]]:
        """Returns the word in JSON and the name in messages of each error code, by number."""
        names = {word: name for path in self._root.glob("src/base/result.cpp")
                 for word, name in re.findall(r'case Errc::(\w+): return "(.*)";', path.read_text())}
        return [(value.word, names.get(value.name, value.name)) for value in self._type("Errc").values]

    def comment_of(self, method: Method, spelled: Callable[[Method], str]) -> str:
        """Returns the method's comment, in which `spelled` names the methods that it mentions."""
        parameters = [member.name for member in method.required + method.optional()]
        mentioned = {f"{one.group}().{one.name_in_group}": one for one in self.methods}
        mentioned |= {one.name_in_group: one for one in self.methods
                      if one.group == method.group and one.name_in_group not in parameters}
        return re.sub(r"`([\w().]+)`", lambda found: f"`{spelled(mentioned[found[1]])}`" if found[1] in mentioned else found[0],
                      method.comment)

    def _read_header(self, header: str) -> None:
        text = (self._root / "include" / header).read_text()
        for included in re.findall(r'^#include "(.*)"', text, re.M):
            if included not in self._headers:
                self._read_header(included)
        self._headers[header] = text
        self._declare(text, pathlib.Path(header).stem, "")

    def _declare(self, text: str, subject: str, scope: str) -> None:
        for declaration in split(text):
            if found := re.match(r"(?:struct|class|enum class|using) ([\w:]+) [:{=]", declaration.code):
                self._declared[scope + found[1]] = subject, declaration
                if declaration.code.startswith("struct"):
                    self._declare(declaration.body, subject, f"{scope}{found[1]}::")

    def _type(self, text: str, scope: str = "") -> Type:
        if kind := SCALARS.get(text.split("<")[0]):
            return Type(kind, text)
        for start, kind in CONTAINERS.items():
            if text.startswith(start):
                return Type(kind, text, [self._type(text[len(start):-1], scope)])
        name = next((one for one in (f"{scope}::{text}", f"{scope.rpartition('::')[0]}::{text}", text)
                     if one in self._declared), None)
        if name is None or not re.match(r"struct \w+ \{|enum |using ", self._declared[name][1].code):
            raise Unsupported(f"{scope} uses {text}, which has no JSON form; see docs/internals/extending.md")
        subject, declaration = self._declared[name]
        if declaration.code.startswith("using "):
            meant = self._type(declaration.code.split(" = ")[1], scope)
            return meant if meant.subject else Type(meant.kind, name, meant.items)
        if name not in self._types:
            made = Type("record", name, subject=subject, comment=declaration.comment)
            if declaration.code.startswith("enum "):
                made.kind, made.values = "enum", self._values(name, declaration.body)
            else:
                made.members = self._members(name, declaration.body)
            self._types[name] = made
        return self._types[name]

    def _values(self, enum: str, body: str) -> list[EnumValue]:
        values: list[EnumValue] = []
        for declaration in split(body, ","):
            name, _, number = declaration.code.partition(" = ")
            if number not in ("", str(len(values))):
                raise Unsupported(f"{enum}::{name}: number the values from 0, without gaps")
            values.append(EnumValue(name, name, declaration.comment))
        words = self._words.get(enum, [value.name for value in values])
        if len(words) != len(values):
            raise Unsupported(f"Words<{enum}> has {len(words)} words for {len(values)} values")
        return [EnumValue(value.name, word, value.comment) for value, word in zip(values, words)]

    def _members(self, record: str, body: str) -> list[Member]:
        """Returns all data members but callbacks, so that a record survives a trip through a binding."""
        members = []
        for declaration in split(body):
            code = declaration.code
            if is_function(code) or code.startswith(("struct ", "enum ", "using ", "static ", "std::function<")):
                continue
            found = re.fullmatch(r"([^={]+) (\w+)(?:\{(.*)\}| = (.*))?", code)
            if not found:
                raise Unsupported(f"{record}: cannot read the member `{code}`")
            its_type = self._type(found[1], record)
            default = default_of(its_type, found[3] or found[4] or "", f"{record}::{found[2]}")
            members.append(Member(found[2], its_type, default, declaration.comment))
        return members

    def _public_part(self, name: str) -> list[Declaration]:
        return split(self._declared[name][1].body.split("public:")[1].split(" private:")[0])

    def _read_groups(self) -> list[Group]:
        names = call_names.read(self._root)
        groups = []
        for accessor in self._public_part("Client"):
            if found := re.fullmatch(r"(\w+Api) (\w+)\(\) const", accessor.code):
                cpp = "Client::" + found[1]
                methods = [self._method(found[2], one, names) for one in self._public_part(cpp)
                           if not one.code.startswith("explicit ")]
                groups.append(Group(found[2], found[1], self._declared[cpp][1].comment, methods))
        if names:
            raise Unsupported(f"{call_names.SOURCE}: there is no method `{'.'.join(min(names))}`")
        return groups

    def _method(self, group: str, declaration: Declaration, names: dict[tuple[str, str], str]) -> Method:
        """Takes the method's entry out of `names`."""
        found = re.fullmatch(r"(Op|Stream)<(.*?)> (\w+)\((.*)\) const", declaration.code)
        if not found or not declaration.comment:
            raise Unsupported(f"`{declaration.code}` must be const, return an Op or a Stream, and have a comment")
        place = f"{group}.{found[3]}"
        if keyword.iskeyword(found[3]):
            raise Unsupported(f"{place}: that is a keyword of Python; choose another name")
        if (group, found[3]) not in names:
            raise Unsupported(f"{place} has no name for C and HTTP, or is overloaded; see {call_names.SOURCE}")
        method = Method(names.pop((group, found[3])), group, found[3], declaration.comment, [], [],
                        None if found[2] == "void" else self._type(found[2], place), found[1] == "Stream")
        for text in filter(None, re.split(r"(?<!<std::string), ", found[4].strip())):
            parameter = re.fullmatch(r"(\w+Options) \w+ = \{\}|([^=]+) (\w+)", text)
            if not parameter:
                raise Unsupported(f"{place}: write `TYPE name` or `...Options name = {{}}`, not `{text}`")
            if parameter[1]:
                method.options.append(self._type(parameter[1], place))
            else:
                method.required.append(Member(parameter[3], self._type(parameter[2], place)))
        arguments = ["timeout"] + [member.name for member in method.required + method.optional()]
        if repeated := [name for name in arguments if arguments.count(name) > 1]:
            raise Unsupported(f"{place} would have two arguments named `{repeated[0]}`; rename one")
        return method


def default_of(its_type: Type, text: str, place: str) -> Default:
    if its_type.kind == "enum":
        return next(value.word for value in its_type.values if text.split("::")[-1] in (value.name, ""))
    text = re.sub(r"Scalar::whole\((\d+)\)", r"\1", text)
    if text in ("", "0", "false", '""'):
        return None
    if its_type.kind in ("bool", "string", "float") and re.fullmatch(r'true|".*"|-?[\d.]+', text):
        return json.loads(text) or None
    if "int" in its_type.kind and (found := re.fullmatch(r"(-?[\d']+)(?: << (\d+))?", text)):
        return int(found[1].replace("'", "")) << int(found[2] or 0)
    if its_type.kind == "duration" and (found := re.fullmatch(r"std::chrono::(\w+)\(([\d *]+)\)", text)):
        return SECONDS[found[1]] * math.prod(int(factor) for factor in found[2].split("*")) or None
    raise Unsupported(f"{place}: its default must be a literal, not `{text}`")
