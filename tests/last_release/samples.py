"""Turns the code samples of a manual, most of which are fragments, into sources that compile."""
import re
import textwrap
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

CONTEXTS = tomllib.loads(Path(__file__).with_name("contexts.toml").read_text())
# A definition of a function or of a Go type, which may not be inside a function.
DEFINITION = re.compile(r"(?m)^(?:(?:static |bool |func )[^\n]*\{\n(?s:.*?)^\}|(?:func|type) .*\})$")


class Sample(NamedTuple):
    page: str
    line: int
    code: str


def blocks(root: Path, language: str) -> Iterator[Sample]:
    """Yields the code blocks of the pages for users."""
    for path in [root / "README.md", *sorted(root.glob("docs/**/*.md"))]:
        page, text = str(path.relative_to(root)), path.read_text(encoding="utf-8")
        if not page.startswith(("docs/adr/", "docs/internals/")):
            for found in re.finditer(rf"(?ms)^```{language}\n(.*?)^```", text):
                yield Sample(page, text.count("\n", 0, found.start(1)) + 1, found[1])


def own_samples(root: Path, language: str) -> list[Sample]:
    """Leaves out the excerpts of examples, which are tested whole."""
    examples = "".join("".join(path.read_text(encoding="utf-8").split())
                       for pattern in (f"examples/**/*.{language}", f"bindings/*/examples/**/*.{language[:2]}")
                       for path in root.glob(pattern))
    return [sample for sample in blocks(root, language)
            if not all("".join(part.split()) in examples for part in re.split(r"(?m)^ *// \.\.\.$", sample.code))]


def split(sample: Sample) -> tuple[str, str]:
    """Returns the definitions and the statements, without the dots that stand for omitted code."""
    code = re.sub(r"(?m)^(\.\.\.|#include.*)$|(?<=\{) \.\.\. (?=\})", "", sample.code).replace(") ...", ") {}")
    return "\n".join(DEFINITION.findall(code)), DEFINITION.sub("", code)


def c_source(root: Path, language: str) -> str:
    """Returns one translation unit with all samples in C or in C++."""
    contexts, found = CONTEXTS[language], own_samples(root, language)
    parts = [*(line for sample in found for line in re.findall(r"(?m)^#include.*", sample.code)), contexts["all"]]
    for number, sample in enumerate(found):
        definitions, statements = split(sample)
        result = "Op<void>" if "co_await" in statements else "void"
        code = (f'{contexts.get(sample.page, "")}\n#line {sample.line} "{sample.page}"\n'
                f"{definitions}{result} sample_{number}() {{ {statements}}}")
        parts.append(f"namespace page_{number} {{\n{code}\n}}" if language == "cpp" else code)
    return "\n".join(parts) + "\n"


def go_source(root: Path) -> str:
    parts = [CONTEXTS["go"]["all"]]
    for sample in own_samples(root, "go"):
        definitions, statements = split(sample)
        uses = "".join(f"var _ = []any{{{names}}}\n" for names in re.findall(r"(?m)^([\w, ]+) :=", statements))
        parts.append(f"//line {sample.page}:{sample.line}\n{definitions}\nfunc _() {{\n{statements}{uses}}}")
    return "\n".join(parts) + "\n"


def python_sources(root: Path) -> dict[str, str]:
    """Returns a module for each sample, by a name that tells its page and line."""
    contexts = CONTEXTS["python"]
    return {re.sub(r"\W", "_", f"{sample.page}_{sample.line}") + ".py":
            contexts["all"] + "async def sample() -> None:\n"
            + textwrap.indent(contexts.get(sample.page, "") + "\n" + sample.code, "    ")
            for sample in own_samples(root, "python")}
