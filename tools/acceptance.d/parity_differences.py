"""The steps of parity_projects.py whose results differ from Docker's on purpose."""
from __future__ import annotations

from typing import NamedTuple


class Difference(NamedTuple):
    row: str  # Words from the first column of "Differences from Docker" in from-compose.md.
    docker: str
    here: str


ROLLBACK = "a failed update returns"
EXIT_CODE = "exits with 1"
LINKS = "`links`"
VOLUMES = "keeps anonymous volumes"

DIFFERENCES = {
    "broken/bad-migration": Difference(
        ROLLBACK,
        "app: stopping stopped; migrate: ran-v3; worker: stopping stopped started-v3; exit 1",
        "app: stopping stopped started-v1; migrate: ran-v3; "
        "worker: stopping stopped started-v3; exit 1"),
    "broken/bad-worker": Difference(
        ROLLBACK,
        "app: started-v4; migrate: ran-v4; worker: stopping stopped failed",
        "app: stopping stopped started-v4; migrate: ran-v4; "
        "worker: stopping stopped failed started-v3; exit 1"),
    "broken/edit": Difference(
        ROLLBACK,
        "app: stopping stopped started-v2; migrate: ran-v2; worker: started-v2",
        "app: stopping stopped started-v2; migrate: ran-v2; worker: stopping stopped started-v2"),
    "seed/deploy": Difference(
        EXIT_CODE,
        "db: started-v1; seed: failed",
        "db: started-v1; seed: failed; exit 1"),
    "seed/unchanged": Difference(EXIT_CODE, "seed: failed", "seed: failed; exit 1"),
    "seed/edit": Difference(
        EXIT_CODE,
        "db: stopping stopped started-v2; seed: failed",
        "db: stopping stopped started-v2; seed: failed; exit 1"),
    "seed/repair": Difference(
        EXIT_CODE,
        "db: started-v2; seed: failed",
        "db: started-v2; seed: failed; exit 1"),
    "unhealthy/deploy": Difference(
        EXIT_CODE,
        "client: started; web: started-v1",
        "client: started; web: started-v1; exit 1"),
    "names/edit": Difference(
        LINKS,
        "live: stopping stopped started-v2; shop: stopping stopped started",
        "live: stopping stopped started-v2"),
    "volumes/return": Difference(
        VOLUMES,
        "db: /named=5 /anonymous=1 /tmp=1 started-v2",
        "db: /named=5 /anonymous=5 /tmp=1 started-v2"),
}
