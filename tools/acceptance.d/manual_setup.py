"""Runs the manual's commands on bare machines, with the tokens that `create` and `teams create` have printed."""
from __future__ import annotations

import re

import steps
from bare_machines import Machine


def block_of(page: str, text: str) -> str:
    """Returns the only code block of the page that contains the text."""
    block, = (one for one in (steps.ROOT / page).read_text().split("```")[1::2] if text in one)
    return block


class Reader:
    def __init__(self) -> None:
        self.tokens: dict[str, str] = {}

    def type(self, machine: Machine, command: str) -> str:
        """Returns the output."""
        kind = "user" if "login" in command else "master" if "--as master" in command else "agent"
        command = re.sub(r"\w*TOKEN\b", lambda _: self.tokens[kind], command)
        if "cluster create" in command:
            output = machine.start(command, last_words="cluster login")
        else:
            output = machine.start(command) if "cluster join " in command else machine.run(command)
        if re.search("cluster (teams )?create", command):
            self.tokens |= {kind: token for token, kind in re.findall(r"(cluster-(master|agent|user)-\S{20,})", output)}
        return output
