"""Keys, transactions, watches, leases, locks and elections."""
import asyncio
import gc
import time
import warnings

import pytest

import pylibcluster as cluster
from pylibcluster import Compare, Delete, Put, Read


def with_registry(run, alone, body):
    async def opened(runtime):
        await body(await cluster.Registry.open(runtime, **alone))

    run(opened)


def test_keys_are_put_read_listed_and_deleted(run, alone):
    async def body(registry):
        first = await registry.put("a/1", b"one")
        assert await registry.put("a/2", b"t\0wo") == first + 1
        await registry.put("b", b"")
        found = await registry.get("a/2")
        assert (found.value, found.version, found.lease) == (b"t\0wo", 1, None)
        assert (await registry.get("b")).value == b""
        assert await registry.get("missing") is None
        listed = await registry.range("a/")
        assert [key.key for key in listed.keys] == ["a/1", "a/2"] and not listed.has_more
        assert (await registry.range("a/", at=first)).count == 1
        assert (await registry.range("a/", limit=1)).has_more
        assert [key.value for key in (await registry.range("a/", keys_only=True)).keys] == [b"", b""]
        assert await registry.delete(prefix="a/") == 2
        assert await registry.delete("nothing") == 0
        with pytest.raises(cluster.InvalidArgument):
            await registry.put("", b"x")

    with_registry(run, alone, body)


def test_a_transaction_moves_what_its_condition_allows(run, alone):
    async def body(registry):
        await registry.put("from", b"5")

        async def move():
            return await registry.transact(
                [Compare.value_is("from", b"5"), Compare.missing("lock")],
                [Put("from", b"0"), Put("to", b"5"), Read("to")],
                [Read(prefix="f"), Delete("nothing")])

        moved = await move()
        assert moved.succeeded and moved.results[2].keys[0].value == b"5"
        again = await move()
        assert not again.succeeded and again.results[0].keys[0].value == b"0"

    with_registry(run, alone, body)


def test_a_watch_tells_each_change_once_and_in_order(run, alone):
    async def body(registry):
        start = await registry.put("w/0", b"0")
        with registry.watch("w/", start=start, wants_previous=True) as watch:
            for i in range(1, 40):
                await registry.put(f"w/{i}", str(i).encode())
            await registry.put("elsewhere", b"x")
            await registry.delete("w/7")
            changes = []
            async for batch in watch:
                changes += batch.changes
                if len(changes) == 41:
                    break
        assert [change.now.value for change in changes[:40]] == [str(i).encode() for i in range(40)]
        assert changes[40].is_deleted and changes[40].before.value == b"7"

        await registry.compact(start + 5)
        with registry.watch("w/", start=start) as watch:
            with pytest.raises(cluster.Truncated) as caught:
                await anext(watch)
        assert caught.value.resume_from > start

    with_registry(run, alone, body)


def test_a_lease_takes_its_keys_along(run, alone):
    async def body(registry):
        lease = await registry.grant_lease(60)
        await registry.put("leased", b"x", lease=lease)
        assert (await registry.transact([Compare.lease_is("leased", lease)], [])).succeeded
        assert not (await registry.transact([Compare.created_is("leased", 0)], [])).succeeded
        assert (await registry.get("leased")).lease == lease
        await registry.renew_lease(lease)
        await registry.revoke_lease(lease)
        assert await registry.get("leased") is None
        with pytest.raises(cluster.NotFound):
            await registry.renew_lease(lease)

    with_registry(run, alone, body)


def test_one_at_a_time_holds_a_lock_and_tokens_grow(run, alone):
    async def body(registry):
        tokens = []
        inside = 0

        async def work():
            nonlocal inside
            async with registry.lock("job") as lock:
                inside += 1
                assert inside == 1
                tokens.append(lock.token)
                await registry.get("anything")
                inside -= 1

        await asyncio.gather(*(work() for _ in range(8)))
        assert tokens == sorted(set(tokens)) and len(tokens) == 8

        async with registry.lock("job"):
            with pytest.raises(cluster.TimedOut):
                async with registry.lock("job", patience=0.05):
                    raise AssertionError("two hold it")
            waiting = asyncio.create_task(registry.lock("job").acquire())
            await registry.get("anything")
            waiting.cancel()
            with pytest.raises(asyncio.CancelledError):
                await waiting

    with_registry(run, alone, body)


def test_who_loses_the_lease_is_cancelled_and_told(run, alone):
    async def body(registry):
        reached_end = False
        with pytest.raises(cluster.LeaseLost):
            async with registry.election("chief", b"me") as term:
                assert await registry.leader("chief") == (b"me", term.token)
                revoking = asyncio.create_task(registry.revoke_lease(term.lease))
                await asyncio.Event().wait()
                reached_end = True
        assert not reached_end
        await revoking
        assert not asyncio.current_task().cancelling()
        assert await registry.leader("chief") is None

    with_registry(run, alone, body)


def test_namespaces_keep_keys_apart(run, alone):
    async def body(registry):
        with pytest.raises(cluster.NotFound):
            await registry.put("key", b"x", space="team")
        await registry.set_namespace("team", keys_max=1)
        await registry.put("key", b"x", space="team")
        with pytest.raises(cluster.ClusterError, match="team"):
            await registry.put("other", b"x", space="team")
        assert await registry.get("key") is None

    with_registry(run, alone, body)


def test_a_process_that_is_no_member_uses_the_keys_of_those_that_are(run, alone):
    async def opened(runtime):
        member = await cluster.Registry.open(runtime, **alone, serve_clients=True)
        client = await cluster.Registry.connect(runtime, list(alone["members"].values()))
        await client.put("a", b"one")
        assert (await member.get("a")).value == b"one"
        async with client.lock("l"):
            assert len((await member.range("lock/l/")).keys) == 1
        with pytest.raises(cluster.Unsupported):
            client.status()
        with pytest.raises(cluster.InvalidArgument):
            await cluster.Registry.connect(runtime, [])

    run(opened)


def test_a_counter_adds_what_each_has_added(run, alone):
    async def body(registry):
        counter = cluster.Counter(registry, "n")
        added = await asyncio.gather(*(counter.add() for _ in range(20)))
        assert sorted(added) == list(range(1, 21))
        assert await counter.add(-20) == 0 and (await registry.get("n")).value == b"0"
        await registry.put("n", b"many")
        with pytest.raises(cluster.InvalidArgument, match="no number"):
            await counter.get()

    with_registry(run, alone, body)


def test_each_tick_comes_once_and_again_to_the_next_when_it_was_not_done(run, alone):
    async def body(registry):
        done = []

        async def work(until):
            async for due in cluster.ticks(registry, "t", every=60):
                if len(done) == until:
                    return  # The tick has begun and is not done.
                done.append(round(due / 60))

        last = int(time.time()) // 60 - 10  # No copy ran for ten ticks.
        await registry.put("ticks/t", str(last).encode())
        await work(3)
        await work(9)
        assert done == list(range(last + 1, last + 10))

    with_registry(run, alone, body)


def test_more_keys_than_one_answer_holds_are_scanned(run, alone):
    async def body(registry):
        for number in range(5):
            await registry.put(f"large/{number}", bytes(400_000))
        await registry.put("larger", b"")
        await registry.put("large\u00ff", b"")
        page = await registry.range("large/")
        assert page.has_more and len(page.keys) < 5
        scanned = []
        async for key in registry.scan("large/"):
            scanned.append(key.key)
            await registry.put("large/9", b"")  # Comes after the scan's revision.
        assert scanned == [f"large/{number}" for number in range(5)]
        assert len([key async for key in registry.scan()]) == 8

    with_registry(run, alone, body)


def test_who_follows_keys_has_them_as_they_are_however_slow(run, alone):
    async def body(registry):
        for name in ("f/a", "f/b", "f/c"):
            await registry.put(name, b"1")
        seen = {}
        async for change in registry.follow("f/"):
            if change.is_deleted:
                del seen[change.now.key]
            else:
                seen[change.now.key] = change.now.value
            # It has read the keys but does not watch yet.
            if change.now.value == b"1" and len(seen) == 3:
                await registry.delete("f/b")
                await registry.compact(await registry.put("f/c", b"2"))
            if seen == {"f/a": b"1", "f/c": b"2"}:
                await registry.put("f/d", b"3")  # It watches from here on.
            if b"3" in seen.values():
                return

    with_registry(run, alone, body)


def test_what_does_no_harm_twice_is_asked_until_it_is_answered(run, alone):
    async def body(registry):
        failures = [cluster.NoLeader("an election began"), cluster.TimedOut("it took long"),
                    cluster.TooLarge("it is too large")]

        async def ask():
            if len(failures) > 1:
                raise failures.pop(0)
            return await registry.put("a", b"b")

        assert await cluster.until_answered(ask) == (await registry.get("a")).modified
        failures.append(failures[0])
        with pytest.raises(cluster.TooLarge):
            await cluster.until_answered(ask)

    with_registry(run, alone, body)


def test_who_holds_a_lock_for_no_time_leaves_nothing_behind(run, alone):
    async def body(registry):
        with warnings.catch_warnings(record=True) as warned:
            async with registry.lock("l"):
                pass
            gc.collect()
        assert not warned

    with_registry(run, alone, body)


def test_a_fence_lets_the_newest_owner_write_and_no_other(run, alone):
    async def body(registry):
        old = await cluster.Fence.claim(registry, "shard", 99)
        assert await old.write([Put("shard/count", b"1")])
        assert not await old.write([Put("shard/count", b"2")], [Compare.missing("shard/count")])
        # As text, it would be smaller than the earlier token.
        now = await cluster.Fence.claim(registry, "shard", 100)
        with pytest.raises(cluster.Fenced):
            await old.write([Put("shard/count", b"3")])
        with pytest.raises(cluster.Fenced):
            await cluster.Fence.claim(registry, "shard", 99)
        assert await now.write([Put("shard/count", b"4")])
        assert (await registry.get("shard/count")).value == b"4"
        assert await registry.delete_all("shard") == 2

    with_registry(run, alone, body)
