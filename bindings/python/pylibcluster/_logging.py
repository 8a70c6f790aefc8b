"""Passes the library's log lines to a logger of the `logging` module."""
from __future__ import annotations

import logging
from typing import TYPE_CHECKING

from pylibcluster._library import lib, text

if TYPE_CHECKING:
    from pylibcluster._runtime import Event

_levels: dict[int, int] = {
    lib.CLUSTER_LEVEL_DEBUG: logging.DEBUG, lib.CLUSTER_LEVEL_INFO: logging.INFO,
    lib.CLUSTER_LEVEL_WARNING: logging.WARNING, lib.CLUSTER_LEVEL_ERROR: logging.ERROR}


def lowest_level(logger: logging.Logger) -> int:
    """Returns the lowest of the library's levels that the logger accepts, or 0 for none."""
    return min((own for own, level in _levels.items() if logger.isEnabledFor(level)), default=0)


def write_line(logger: logging.Logger, event: Event) -> None:
    if event.a:
        logger.warning("dropped log lines count=%d", event.a)
    line, = event.rows("cluster_log_line")
    fields = {text(line.fields[i].name): text(line.fields[i].value) for i in range(line.field_count)}
    logger.log(_levels.get(line.level, logging.ERROR), "%s: %s", text(line.part), text(line.text),
               extra={"part": text(line.part), "event": text(line.event), "fields": fields})
