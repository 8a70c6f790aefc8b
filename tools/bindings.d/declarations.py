"""Splits C++ headers, as this project formats them, into declarations with their comments."""
import re
from dataclasses import dataclass

TOKEN = re.compile(r'//.*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\])\'|CLUSTER_FIELDS\((?:[^()]|\([^()]*\))*\)'
                   r"|\b(?:public|private):|\s+|\w+|.")
IGNORED = re.compile(r"^(#(.*\\\n)*.*|namespace [\w:]+ \{|\}  // namespace.*)$", re.M)


class Unsupported(Exception):
    """A header declares something that the bindings cannot express."""


@dataclass
class Declaration:
    code: str  # On one line, without comments and without the final semicolon.
    body: str  # The original text between its braces.
    comment: str  # The comment above it, followed by the one beside it.
    section: str  # The latest comment that stands alone.


def is_function(code: str) -> bool:
    while (shorter := re.sub(r"<[^<>]*>", "", code)) != code:
        code = shorter
    return re.match(r"[^={]*(\(|\boperator\b)", code) is not None


def split(text: str, separator: str = ";") -> list[Declaration]:
    """Takes a header, or the body of a struct or an enum."""
    text = IGNORED.sub("", text) + "\n" + separator
    found: list[Declaration] = []
    code = body = comment = section = ""
    depth = body_start = 0
    trailing_column = -1  # A comment beside a declaration may continue below, in the same column.
    for match in TOKEN.finditer(text):
        token = match[0]
        if token.startswith("//"):
            before = text[text.rfind("\n", 0, match.start()) + 1:match.start()]
            if found and not code and (before.strip() or len(before) == trailing_column):
                found[-1].comment = (found[-1].comment + " " + token[2:].strip()).strip()
                trailing_column = len(before)
            elif depth == 0:
                comment += " " + token[2:]
            continue
        if token.isspace() and not code:
            if token.count("\n") > 1 and comment:
                section, comment = comment.strip(), ""
            continue
        code += token
        depth += (token == "{") - (token == "}")
        if token == "{" and depth == 1:
            body_start = match.end()
        if depth > 0:
            continue
        if token == "}":
            body = text[body_start:match.start()]
        ends_function = token == "}" and code.count("(") == code.count(")") and is_function(code)
        if ends_function or token.startswith((separator, "CLUSTER_FIELDS(", "public:", "private:")):
            if line := " ".join(code.removesuffix(separator).split()):
                found.append(Declaration(line, body, " ".join(comment.split()), section))
            code = body = comment = ""
    return found
