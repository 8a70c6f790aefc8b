"""Fails if a library among the arguments defines a symbol that a host's own copy of a dependency may define too."""
import re
import subprocess
import sys

# In a mangled name, an identifier follows its length. Ours are cluster_asio, fmt::cluster_private and so on.
SHARED = re.compile(r"^(asio|llhttp)_|^_Z[A-Z]*\d+asio_|NK?(4asio|8nlohmann|4toml|9protozero|3CLI|3fmt(?!15cluster_private))\d")


def symbols_of(library: str) -> list[str]:
    table = "--extern-only" if library.endswith(".a") else "--dynamic"
    listed = subprocess.run(["nm", "--defined-only", "--portability", "--no-sort", table, library], check=True,
                            capture_output=True, text=True).stdout
    return [line.split()[0] for line in listed.splitlines() if line and not line.endswith(":")]


def is_shared(library: str, symbol: str) -> bool:
    if library.endswith(".a"):
        return SHARED.search(symbol) is not None
    return not symbol.lower().startswith(("cluster_", "libcluster"))


def main() -> None:
    symbols = [(library, symbol) for library in sys.argv[1:] for symbol in symbols_of(library)]
    if not any("12cluster_asio" in symbol for _, symbol in symbols):
        sys.exit("no library contains the renamed Asio")
    shared = [f"{library}: {symbol}" for library, symbol in symbols if is_shared(library, symbol)]
    if shared:
        sys.exit("\n".join([f"{len(shared)} symbols may collide with a host's:", *shared[:20]]))


if __name__ == "__main__":
    main()
