"""Mutants of stall detection, flow control and kept entries; mutants.py describes the fields."""

SIMULATED = ("shards/flow_test",)
THREADS = ("state_stall_test",)
FLOW = "src/replog/driver/flow_control.cpp"
HEALTH = "src/replog/driver/replica_health.cpp"
CORE = "src/replog/protocol/core/core_flow.cpp"
SPACE = "src/replog/state/entry_space.cpp"
COMPACTOR = "src/replog/state/compactor.cpp"
SHARED = "src/replog/journal/shared_space.cpp"

MUTANTS = [
    ("shares ignore the size of the disk", "src/replog/journal/shared_space.cpp",
     "std::max(disk_room_.load(), disk_limit_min)", "usage.bytes_max", (), ("shared_store_test",)),
    ("a hung state is not noticed", FLOW, "calls_.on_tick(is_called", "calls_.on_tick(false && is_called", (), SIMULATED),
    ("a slow state counts as stalled", FLOW, "has_stepped_ = true;\n    calls_.on_progress();", "", (), SIMULATED),
    ("a busy delivery thread stalls a state machine", FLOW, "threads.calls().is_entered()", "true", (), THREADS),
    ("a stalled member is fit to lead", HEALTH, " || flow_.is_stalled();", ";", (), SIMULATED),
    ("a stalled leader seeks no successor", CORE, "if (yield_at_ == time_never) yield_at_ = now;", "", (), SIMULATED),
    ("the leadership circles among slow states", CORE, "request.stalled_ms != 0", "false", (), SIMULATED),
    ("a leader without space keeps leading", FLOW, "is_blocked = has_no_room()", "is_blocked = false", (), SIMULATED),
    ("unapplied entries are not limited", FLOW, "unapplied_bytes_ += chosen;", "", (), SIMULATED),
    ("a full store takes more entries", FLOW, "for_space || is_backlogged()", "is_backlogged()", (), SIMULATED),
    ("entries in flight may exceed the store", "src/replog/driver.cpp",
     "if (!has_state(options)) return limits;", "if (true) return limits;", (), SIMULATED),
    ("a shard's share ignores the other shards", SHARED, "std::min(3 * eighth, others)", "0 * others", (), SIMULATED),
    ("entries in flight ignore the disk", SPACE, "disk_free_ = disk.free;", "disk_free_ = UINT64_MAX;", (), SIMULATED),
    ("entries in flight ignore the share", SPACE, "std::min(on_disk, share / flights_per_share)", "on_disk", (), SIMULATED),
    ("a shard's unsynced entries take no space", SPACE, "space.held += own;", "", (), SIMULATED),
    ("other shards' unsynced entries take no space", SPACE, "(all - own) / 2", "0 * all", (), SIMULATED),
    ("a follower takes a burst beyond its share", FLOW, "cost() > room) {", "cost() > room && false) {", (), SIMULATED),
    ("a follower learns beyond its share", FLOW, "entries.resize(count);", "", (), SIMULATED),
    ("a follower refuses the oldest open entries", FLOW, "plus(kept) > needed", "plus(kept) >= needed", (), SIMULATED),
    ("a late state is not noticed", FLOW, "if (is_called) lag_", "if (false) lag_", (), SIMULATED),
    ("a late leader keeps leading", FLOW, "is_stalled() || is_late_ ?", "is_stalled() ?", (), SIMULATED),
    ("the leadership circles among late states", FLOW, "lagging_.on_tick_after(lag_as_pause());", "", (), SIMULATED),
    ("a stopped second log is live", HEALTH, " && now != Condition::superseded", "", (), ("shards/second_log_test",)),
    ("a call blames the majority for priorities of 0", "src/replog/driver/core_runner.cpp",
     "core_.priority() == 0", "false", (), ("shards/priority_test",)),
    ("the entries of hung shards are not moved", SHARED, "if (!is_worth_it) {", "if (true) {", (), SIMULATED),
    ("a hung state keeps its worker", FLOW, "applier_->threads().replace_worker();", "{}", (), THREADS),
    ("a hung snapshot job keeps its thread", FLOW, "threads.background()->replace_thread();", "", (), THREADS),
    ("the size of a state does not decide what is kept", COMPACTOR,
     "estimate != 0 ? estimate : measured", "measured", (), SIMULATED),
    ("followers do not learn which entries are needed", "src/replog/protocol/core/core_learning.cpp",
     "if (beat.needed_from) needed_from_", "if (false) needed_from_", (), SIMULATED),
    ("a restart drops the entries of an absent member", COMPACTOR,
     "how < Compaction::tight", "how == Compaction::usual", (), SIMULATED),
    ("a reported chosen end counts as stored", CORE, "->previous_end_of(", "->chosen_end_of(", (), SIMULATED),
    ("entries are kept for a member that needs a copy", CORE, "needs_copy && !is_heard", "false", (), SIMULATED),
    ("kept entries take the last free space", SPACE, "spare == 0 ? 0 :", "spare == 0 ? space.share :", (), SIMULATED),
    ("the journal takes the last free space", SPACE, "if (is_short && space.held", "if (false && space.held", (), SIMULATED),
    ("writers wait for a snapshot that has no space", FLOW, "compactor.is_failing()", "false", (), SIMULATED),
    ("a priority returns the leadership to a stalling state", "src/replog/protocol/core/core_profiles.cpp",
     "!was_state_slow()", "true", (), SIMULATED),
    ("a barrier waits for an endless restore", HEALTH, "if (!replacing_since_) return", "if (true) return", (), THREADS),
]
