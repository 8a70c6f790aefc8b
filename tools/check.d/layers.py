#!/usr/bin/env python3
"""Checks every #include against tools/layers.txt: a file may include only lower layers and its
own folder."""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tree

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"\n]+)[>"]', re.MULTILINE)

STANDARD = set("""
algorithm any array atomic barrier bit bitset cassert cctype cerrno cfenv cfloat charconv chrono
cinttypes climits clocale cmath codecvt compare complex concepts condition_variable coroutine csetjmp
csignal cstdarg cstddef cstdint cstdio cstdlib cstring ctime cuchar cwchar cwctype deque exception
execution filesystem forward_list fstream functional future initializer_list iomanip ios iosfwd
iostream istream iterator latch limits list locale map memory memory_resource mutex new numbers
numeric optional ostream print queue random ranges ratio regex scoped_allocator semaphore set shared_mutex
source_location span sstream stack stdexcept stop_token streambuf string string_view strstream
syncstream system_error thread tuple type_traits typeindex typeinfo unordered_map unordered_set
utility valarray variant vector version
""".split())


def expanded(word: str) -> list[str]:
    """Expands one pair of braces as a shell does."""
    braces = re.fullmatch(r"(.*)\{(.*)\}(.*)", word)
    return [braces[1] + part + braces[3] for part in braces[2].split(",")] if braces else [word]


def is_below(path: str, folders: list[str]) -> bool:
    return bool(tree.matches(path + "/", [folder + "/*" for folder in folders]))


def rank_of(path: str, parent: str, names: list[str]) -> int:
    """Returns the position of the deepest subfolder that holds the path."""
    ranks = {name: rank for rank, peers in enumerate(names) for name in peers.split("+")}
    holders = [name for name in ranks if is_below(path, [f"{parent}/{name}"])]
    return ranks[max(holders, key=lambda name: name.count("/"), default=".")]


class Table:
    def __init__(self, text):
        self.layers = {}   # folder -> patterns of folders
        self.sealed = {}   # folder -> patterns of folders
        self.orders = {}   # folder -> its subfolders, the lowest first
        self.denied = []   # (patterns of folders, patterns of folders)
        self.headers = []  # (patterns of headers, patterns of files)
        for line in re.sub(r"\n[ \t]+", " ", re.sub("#.*", "", text)).splitlines():
            words = [one for word in line.split() for one in expanded(word)]
            if not words:
                continue
            if words[0] not in ("layer", "sealed", "order", "deny", "header") or words.count(":") != 1:
                raise SystemExit(f"tools/layers.txt or tools/headers.txt: expected KIND NAMES : NAMES, found: {line}")
            colon = words.index(":")
            names, allowed = words[1:colon], [w for w in words[colon + 1:] if w != "-"]
            if words[0] == "layer":
                self.layers.update(dict.fromkeys(names, ["include/cluster", *allowed]))
            elif words[0] == "sealed":
                self.sealed[names[0]] = allowed
            elif words[0] == "order":
                self.orders[names[0]] = allowed
            elif words[0] == "deny":
                self.denied.append((names, allowed))
            else:
                self.headers.append((names, allowed))

    def objection(self, path: str, target: str) -> str | None:
        """Returns the rule that forbids an include which the layers allow."""
        for parent, names in self.orders.items():
            is_inside = path.startswith(parent + "/") and target.startswith(parent + "/")
            if is_inside and rank_of(path, parent, names) < rank_of(target, parent, names):
                return f"the order of {parent}"
        for folders, denied in self.denied:
            if is_below(target, denied) and is_below(path, folders):
                return "a deny rule"
        return None

    def layer_of(self, path):
        inside = [folder for folder in self.layers if path.startswith(folder + "/")]
        return max(inside, key=len, default=None)


def resolve(root, path, header):
    """The file that a quoted include names, from the root; None where the tree has none such."""
    beside = os.path.normpath(os.path.join(os.path.dirname(path), header))
    folders = ("include/", "src/", "apps/cluster/", "apps/cluster/common/", "apps/supervisor/", "")
    for name in (beside, *(folder + header for folder in folders)):
        if os.path.isfile(os.path.join(root, name)):
            return name
    if header.startswith("schema/") and header.endswith(".capnp.h"):
        return header  # A generated header.
    if header.startswith("client/json/generated/"):
        return "src/" + header  # The build writes it, and it belongs to that layer.
    return None


def hidden_header(root: str, table: Table, path: str, folders: list[str]) -> str | None:
    """Returns a header of these layers that the file includes, directly or through other headers."""
    reached = [path]
    for name in reached:
        if tree.matches(table.layer_of(name) or "", folders):
            return name
        if not os.path.isfile(os.path.join(root, name)):
            continue  # The build generates it.
        targets = {resolve(root, name, header) for _, header in INCLUDE.findall(tree.read(root, name))}
        reached += sorted(targets - {None, *reached})
    return None


def problems_of(root, table, path):
    layer = table.layer_of(path)
    if layer is None:
        yield f"{path}:1: no layer of tools/layers.txt holds this file"
        return
    text = tree.read(root, path)
    for match in INCLUDE.finditer(text):
        place = f"{path}:{tree.line_of(text, match.start())}"
        header = match.group(2)
        rule = next((r for r in table.headers if tree.matches(header, r[0])), None)
        target = None if rule else resolve(root, path, header)
        if rule:
            if not tree.matches(path, rule[1]):
                yield f"{place}: <{header}> belongs in {' '.join(rule[1]) or 'no file'} only"
        elif target:
            to = table.layer_of(target)
            if to != layer and not (to and tree.matches(to, table.layers[layer])):
                yield f"{place}: {layer} may not include {to or target} ({header})"
            elif objection := table.objection(path, target):
                yield f"{place}: {objection} in tools/layers.txt forbids {header}"
            elif to != layer and layer in table.sealed:
                if hidden := hidden_header(root, table, target, table.sealed[layer]):
                    yield f"{place}: {layer} may not include {hidden}, which {header} includes"
        elif header not in STANDARD:
            yield f"{place}: {header} is neither ours, nor standard, nor named in tools/headers.txt"


def check(root):
    table = Table(tree.read(root, "tools/layers.txt") + tree.read(root, "tools/headers.txt"))
    return [p for path in tree.cpp_files_to_check(root) for p in problems_of(root, table, path)]


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))
