"""The allocator, which needs no runtime."""
import pytest

import pylibcluster as cluster


@pytest.fixture
def allocator():
    made = cluster.Allocator()
    made.add_agent("a", "cpus:4")
    made.add_framework("f", "eng")
    return made


def test_agents_are_shared_by_weight(allocator):
    for name in "bcd":
        allocator.add_agent(name, "cpus:4")
    allocator.add_framework("g", "ops")
    allocator.set_weight("ops", 3)
    assert sorted(offer.framework for offer in allocator.allocate()) == ["f", "g", "g", "g"]
    assert (allocator.allocated("g")["cpus"], allocator.dominant_share("f")) == (12, 0.25)
    assert {use.role: use.share for use in allocator.role_uses()} == {"eng": 0.25, "ops": 0.75}
    assert "cluster_allocator_" in allocator.metrics()


def test_a_declined_offer_returns_when_its_filter_ends(allocator):
    allocator.allocate(1)
    allocator.recover("f", "a", "cpus:4", refuse_until=5.5)
    assert (allocator.allocate(2), allocator.deadline()) == ([], 5.5)
    assert allocator.explain("f")
    allocator.set_offer_size("f", most="cpus:1")
    assert (allocator.allocate(5.5), allocator.deadline()) == ([cluster.Allocation("f", "a", "cpus:1")], None)


@pytest.mark.parametrize("stop, resume", [
    (("suppress", "f"), ("revive", "f")),
    (("set_agent_active", "a", False), ("set_agent_active", "a", True)),
    (("set_framework_active", "f", False), ("set_framework_active", "f", True)),
    (("set_kept", "a", True), ("set_kept", "a", False)),
    (("set_offered_to", "a", ""), ("set_offered_to", "a", None)),
    (("remove_agent", "a"), ("add_agent", "a", "cpus:1")),
    (("remove_framework", "f"), ("add_framework", "f")),
    (("charge", "f", "a", "cpus:4"), ("recover", "f", "a", "cpus:4"))])
def test_offers_stop_and_resume(allocator, stop, resume):
    for offers, (method, *arguments) in enumerate((stop, resume)):
        getattr(allocator, method)(*arguments)
        assert len(allocator.allocate()) == offers


def test_claims_obey_quotas(allocator):
    allocator.set_quota("ops", guarantee={"cpus": 3})
    assert allocator.claim("f", "a", "cpus:2") is not None
    for dry_run in (True, False):
        assert allocator.claim("f", "a", "cpus:2", evictable=True, dry_run=dry_run) is None
    assert allocator.take_changed_rooms() == {"a": allocator.available("a")} == {"a": "cpus:2"}
    assert allocator.claim("f", "a", "cpus:3", role="ops").is_of_agent
    assert allocator.is_guaranteed("ops", "cpus:3", "eng") and allocator.can_spare("eng", "cpus:2", "ops")
    assert allocator.goes_before("ops", "eng") and not allocator.goes_before("eng", "ops")
    allocator.set_quota("ops", limit={"cpus": 0})
    assert "limit of 0 cpus" in allocator.claim("f", "a", "cpus:1", role="ops").why


def test_invalid_arguments_are_rejected(allocator):
    with pytest.raises(cluster.InvalidArgument, match="total"):
        allocator.add_agent("a", "cpus:many")
    with pytest.raises(cluster.InvalidArgument, match="above 0"):
        allocator.set_weight("eng", float("nan"))
    with pytest.raises(cluster.InvalidArgument, match="amount of cpus"):
        allocator.set_quota("eng", limit={"cpus": -1})
    assert allocator.allocate()[0].resources == "cpus:4"
