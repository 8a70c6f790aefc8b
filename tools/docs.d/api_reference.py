"""A MkDocs hook that replaces `<!-- api-reference: LANGUAGE -->` with the public declarations of the source."""
import ast
import copy
import functools
import re
import shutil
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/bindings.d"))

import api_model  # noqa: E402
import declarations  # noqa: E402
import python_output  # noqa: E402

GENERATED_PYTHON = python_output.files(api_model.Api(ROOT))

CPP_TYPE = re.compile(r"(?:template <.*?> )?(class|struct|enum)(?: class)? (?:\[\[.*?\]\] )?([\w:]+)[^{(]*(?=\{)")
CPP_INTERNALS = re.compile(r"^namespace ([\w:]*(?:detail|internal|std)) \{$.*?^\}  // namespace \1$", re.M | re.S)
CPP_BODY = re.compile(r" : \w+[({].*|(?<!=) \{( .*)?\}$")
CPP_UNLISTED = re.compile(r"(template <.*> )?(class|struct) \w+$|CLUSTER_FIELDS|static_assert|friend (class|struct)")


def block(language: str, code: str) -> str:
    return f"```{language}\n{code.strip()}\n```"


def cpp_lines(one: declarations.Declaration, indent: str = "", end: str = ";") -> Iterator[str]:
    yield from textwrap.wrap(one.comment, 100, initial_indent=indent + "// ", subsequent_indent=indent + "// ")
    head = CPP_TYPE.match(one.code)
    if head is None:
        code = CPP_BODY.sub("", one.code) if declarations.is_function(one.code) else one.code
        yield from textwrap.wrap(code + end, 100, initial_indent=indent, subsequent_indent=indent + "    ")
        return
    yield f"{indent}{head[0]}{{{' public:' if head[1] == 'class' else ''}"
    is_public, section, separator = head[1] != "class", "", "," if head[1] == "enum" else ";"
    for member in declarations.split(one.body, separator):
        if member.code in ("public:", "private:"):
            is_public = member.code == "public:"
        elif is_public and not CPP_UNLISTED.match(member.code):
            if member.section != section:
                section = member.section
                yield "\n" + textwrap.indent(textwrap.fill(section, 94), indent + "  // ") + "\n"
            yield from cpp_lines(member, indent + "  ", separator)
    yield indent + "};"


def cpp_reference() -> Iterator[str]:
    written = {str(path.relative_to(ROOT / "include")): path.read_text() for path in ROOT.glob("include/**/*.hpp")}
    for header, source in sorted(written.items()):
        introduction, _, text = source.partition("#pragma once")
        text = CPP_INTERNALS.sub("", text).replace(" protected:", " private:")
        yield f"## {header}"
        yield block("text", re.sub(r"(?m)^// ?", "", introduction))
        for title, pattern in (("Namespaces", r"(?m)^namespace ([\w:]+) \{"), ("Macros", r"(?m)^#define (\w+)")):
            if names := dict.fromkeys(re.findall(pattern, text)):
                yield f"{title}: {', '.join(f'`{name}`' for name in names)}."
        for one in declarations.split(text):
            if head := CPP_TYPE.match(one.code):
                yield f"### {head[2]}"
            if not CPP_UNLISTED.match(one.code):
                yield block("cpp", "\n".join(cpp_lines(one)))


def c_reference() -> Iterator[str]:
    text = re.sub(r"(?ms)^#if.*?^#endif\n\n?", "", (ROOT / "include/cluster/c.h").read_text())
    parts = ["Conventions", *re.split(r"(?m)^/\* ---- (.*) ---- \*/$", text)]
    for title, code in zip(parts[::2], parts[1::2]):
        yield f"## {title}"
        yield block("c", code)


@functools.cache
def python_source(module: str) -> str:
    stem = module.replace(".", "/")
    for name in (stem + ".py", stem + "/__init__.py"):
        if name in GENERATED_PYTHON:
            return GENERATED_PYTHON[name]
        if (path := ROOT / "bindings/python" / name).exists():
            return path.read_text()
    raise ModuleNotFoundError(module)


@functools.cache
def python_module(module: str) -> ast.Module:
    return ast.parse(python_source(module))


def defined_name(node: ast.stmt) -> str:
    if isinstance(node, (ast.Assign, ast.AnnAssign)):
        return ast.unparse(node.targets[0] if isinstance(node, ast.Assign) else node.target)
    return getattr(node, "name", "")


def python_definitions(module: str, name: str) -> Iterator[tuple[str, ast.stmt]]:
    """Follows imports, because importing the package would need its compiled library."""
    for node in python_module(module).body:
        if defined_name(node) == name:
            yield module, node
        elif isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("pylibcluster."):
            for alias in node.names:
                if (alias.asname or alias.name) == name:
                    yield from python_definitions(node.module, alias.name)


def python_stub(node: ast.stmt, lines: list[str]) -> str:
    """Leaves out function bodies and private members, and keeps the comments of fields."""
    bare = copy.copy(node)
    if isinstance(bare, (ast.FunctionDef, ast.AsyncFunctionDef)):
        bare.body = bare.body[:1] if ast.get_docstring(bare) else ast.parse("...").body
        return "\n" + textwrap.indent(ast.unparse(bare), " " * node.col_offset)
    if isinstance(bare, ast.ClassDef):
        members = [python_stub(member, lines) for member in bare.body if not re.match("_[^_]", defined_name(member))]
        bare.body = []
        return "\n".join([ast.unparse(bare), *members])
    first = node.lineno - 1
    while lines[first - 1].lstrip().startswith("#"):
        first -= 1
    return "\n".join(lines[first:node.end_lineno])


def python_sections(module: str, name: str, shown: set[ast.stmt]) -> Iterator[str]:
    """Yields a definition with its base classes and groups, which have the calls of the clients."""
    for origin, node in python_definitions(module, name):
        if node not in shown:
            shown.add(node)
            yield f"### {name}"
            yield block("python", python_stub(node, python_source(origin).splitlines()))
            for group in re.findall(r"= Accessor\((\w+)\)", ast.unparse(node)):
                yield from python_sections(origin, group, shown)
            for base in getattr(node, "bases", []):
                yield from python_sections(origin, ast.unparse(base).partition("[")[0], shown)


def python_reference() -> Iterator[str]:
    shown: set[ast.stmt] = set()
    for module in ("pylibcluster", "pylibcluster.api", "pylibcluster.dask", "pylibcluster.parsl", "pylibcluster.testing"):
        yield f"## {module}"
        yield block("text", ast.get_docstring(python_module(module)) or "")
        [(_, exported)] = python_definitions(module, "__all__")
        assert isinstance(exported, ast.Assign)
        for name in sorted(ast.literal_eval(exported.value)):
            yield from python_sections(module, name, shown)


def go_reference() -> Iterator[str]:
    go = shutil.which("go") or shutil.which("/usr/local/go/bin/go")
    if go is None:
        yield "Go was not installed when this site was built."
        return
    text = subprocess.check_output([go, "doc", "-all"], cwd=ROOT / "bindings/go", text=True)
    for part in re.split(r"(?m)^(?=type [A-Z])", text):
        name = re.match(r"type (\w+)", part)
        yield f"## {name[1] if name else 'Package'}"
        yield block("text", part)


LANGUAGES = {"cpp": cpp_reference, "c": c_reference, "python": python_reference, "go": go_reference}


def on_page_markdown(markdown: str, **_: Any) -> str:
    return re.sub(r"<!-- api-reference: (\w+) -->", lambda mark: "\n\n".join(LANGUAGES[mark[1]]()), markdown)
