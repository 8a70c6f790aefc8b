"""Runs the Go package's own tests with the library of this build: gofmt, go vet, and go test,
with the race detector if this Go has it. Exits with 77 (skipped) if Go is not installed. With arguments
for go test, only those tests run."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import zlib

source, scratch, library, *test_arguments = sys.argv[1:]
package = pathlib.Path(source).resolve() / "bindings" / "go"
library = pathlib.Path(library).resolve()
known = [*os.environ["PATH"].split(":"), "/usr/local/go/bin"]
go = os.environ.get("CLUSTER_GO") or shutil.which("go", path=":".join(known))
if go is None:
    print("skipped: no Go is installed; bindings/go was not tried")
    sys.exit(77)

# The same file as for an installed package, but with the paths of this build.
package_config = pathlib.Path(scratch).resolve() / "pkgconfig"
package_config.mkdir(parents=True, exist_ok=True)
(package_config / "cluster.pc").write_text(f"""Name: cluster
Description: the library of this build
Version: 0
Libs: -lcluster
Cflags: -I"{pathlib.Path(source).resolve()}/include"
""")
environment = {**os.environ, "PKG_CONFIG_PATH": str(package_config), "CGO_ENABLED": "1",
               "GOTOOLCHAIN": "local", "GOPROXY": "off",
               "GOFLAGS": "-mod=readonly " + os.environ.get("CLUSTER_GOFLAGS", ""),
               # Its examples' test calls it, too.
               "PATH": os.path.dirname(go) + ":" + os.environ["PATH"]}
# Go takes what it compiled before while these are the same, whatever pkg-config and the header say by now.
header = zlib.crc32((pathlib.Path(source) / "include/cluster/c.h").read_bytes())
environment["CGO_CFLAGS"] = f"-O2 -g -DCLUSTER_HEADER={header}"
environment["CGO_LDFLAGS"] = f"'-L{library.parent}' '-Wl,-rpath,{library.parent}'"
environment.setdefault("HOME", str(package_config.parent))  # Of its cache.


def run(*command, **options):
    return subprocess.run(command, cwd=package, env=environment, **options)


def has_race_detector():
    """Debian has it in a package of its own."""
    probe = package_config.parent / "race"
    probe.mkdir(exist_ok=True)
    (probe / "main.go").write_text("package main\n\nfunc main() {}\n")
    return run(go, "build", "-race", "-o", str(probe / "race"), str(probe / "main.go"),
               capture_output=True).returncode == 0


def print_events(lines):
    """Prints the output of `go test -json` as text, with a line for each skipped test."""
    last_message = {}
    for line in lines:
        event = json.loads(line) if line.startswith("{") else {"Output": line + "\n"}
        test, output = event.get("Test"), event.get("Output", "")
        if output and not output.lstrip().startswith(("=== ", "--- PASS", "--- SKIP")):
            print(output, end="")
            last_message[test] = output.strip()
        # TestExecutorProgram is no test, but a program that another test launches.
        if event.get("Action") == "skip" and test not in (None, "TestExecutorProgram"):
            print(f"skipped: {test}: {last_message.get(test, 'no reason given')}")


def check_source():
    formatter = pathlib.Path(go).parent / "gofmt"
    ill = run(str(formatter), "-l", ".", capture_output=True, text=True, check=True).stdout
    if ill:
        sys.exit(f"gofmt would change:\n{ill}")
    run(go, "vet", "./...", check=True)
    native = run(go, "list", "-tags=cluster_pure", "-f={{.CgoFiles}}", capture_output=True, text=True, check=True).stdout
    if native.strip() != "[]":
        sys.exit(f"these files need the line `//go:build cgo && !cluster_pure`: {native}")
    run(go, "build", "-tags=cluster_pure", check=True)


print(run(go, "version", capture_output=True, text=True, check=True).stdout.strip(), flush=True)
if has_race_detector():
    # For all commands, also those of the examples' tests, so that Go compiles each package once.
    environment["GOFLAGS"] += " -race"
else:
    print("skipped: data races: this Go has no race detector", flush=True)
if not test_arguments:
    check_source()
tests = run(go, "test", "-json", "-vet=off", "-count=1", "-timeout=300s", *(test_arguments or ["./..."]),
            stdout=subprocess.PIPE, text=True)
print_events(tests.stdout.splitlines())
sys.exit(tests.returncode)
