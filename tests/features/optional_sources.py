"""Finds the sources of optional features among those of a build's targets."""
import json
import pathlib
import re

FEATURES = "services|schedules|images|backups|volumes|volume_backups|network|ca|pki|pools|teams|migration"
OPTIONAL = re.compile(rf"^src/((master/controllers|client|agentlib)/({FEATURES})|node/(features|gateway)|adapters|sim)/")
ROOT = pathlib.Path(__file__).resolve().parents[2]


def sources_of(build, targets):
    sources = set()
    for entry in json.loads(pathlib.Path(build, "compile_commands.json").read_text()):
        if re.search(r" -o \S*?([\w-]+)\.dir/", entry["command"])[1] not in targets:
            continue
        file = pathlib.Path(entry["file"])
        sources.update(re.findall(r'#include "(.*)"', file.read_text()) if file.parent.name == "Unity" else [str(file)])
    return {name.removeprefix(f"{ROOT}/") for name in sources}


def optional_among(sources):
    return sorted(filter(OPTIONAL.match, sources))
