"""A bank on a replicated log, and its test on failing machines. Run it with: pytest
simulated_bank.py

A customer who gets no answer to a deposit repeats it, and the repetition must not count twice. With
BUGGY=1 it may.
"""
import asyncio
import json
import os
from typing import Sequence

import pylibcluster as cluster
from pylibcluster import testing

is_buggy = "BUGGY" in os.environ


class Bank(cluster.StateMachine):
    def __init__(self) -> None:
        # The balance and the number of the last deposit.
        self.accounts: dict[str, tuple[int, int]] = {}

    def apply(self, entries: Sequence[cluster.Entry]) -> None:
        for entry in entries:
            customer, number = json.loads(entry.data)
            balance, last = self.accounts.get(customer, (0, 0))
            if number > last or is_buggy:
                self.accounts[customer] = (balance + 1, number)

    def snapshot(self) -> bytes:
        return json.dumps(self.accounts).encode()

    def restore(self, snapshot: bytes) -> None:
        self.accounts = {name: (balance, last)
                         for name, (balance, last) in json.loads(snapshot).items()}


async def scenario(sim: testing.Cluster) -> None:
    banks: dict[int, Bank] = {}
    deposits = [0] * len(sim.nodes)  # The deposits that were confirmed to each customer.

    async def program(node: testing.Node) -> None:
        bank = banks[node.index] = Bank()
        async with cluster.Runtime(secret=os.environ.get("CLUSTER_SECRET")) as runtime, cluster.Log.open(
                runtime, "bank", machine=bank, **node.log_options()) as log:
            while True:
                number = deposits[node.index] + 1
                try:
                    await log.append(json.dumps([f"customer {node.index}", number]).encode(), timeout=1)
                    deposits[node.index] = number
                except cluster.ClusterError:
                    pass  # The outcome is unknown, so the customer repeats the deposit.
                await asyncio.sleep(0.02)

    sim.start_all(program)
    await asyncio.sleep(20)
    sim.end_faults()
    await sim.until(lambda: min(deposits) > 10, "the bank does not serve all its customers")
    for bank in banks.values():
        for customer, (balance, last) in bank.accounts.items():
            assert balance == last, f"{customer} made {last} deposits and has {balance}"


def test_bank() -> None:
    testing.explore(scenario, seeds=range(20), faults=testing.Faults.all())
