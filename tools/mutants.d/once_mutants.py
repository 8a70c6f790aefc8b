"""Mutants of keys, entry times, queries and session stores. mutants.py explains the fields."""

SIMULATED = ("proposals",)
SCENARIO = ("sim/proposal_scenario_test",)
ONCE = ("shards/propose_once_test",)
QUERY = ("shards/state_query_test",)
TABLE_TEST = ("session_table_test",)
TABLE = "src/replog/sessions/session_table.cpp"
KEYS = "src/replog/sessions/key_table.cpp"
FORMATS = "src/replog/sessions/session_formats.cpp"
APPLIER = "src/replog/applier.cpp"

MUTANTS = [
    ("a known key is applied again", TABLE,
     "if (auto known = keys_.find(proposal)) return *std::move(known);", "", (), SIMULATED),
    ("a key accepts another command", KEYS,
     "known.digests.command != entry.key->command", "false", (), SIMULATED),
    ("a key without its result is applied again", KEYS,
     "outcome.status = ProposalStatus::result_lost;", "return std::nullopt;", (), SIMULATED),
    ("a young key is forgotten", KEYS,
     "clock_ms - oldest.added_ms <= limits.keep_ms", "false", (), SIMULATED),
    ("the keys of proposals are unbounded", KEYS,
     "keys_.size() <= limits.keys_max", "true", (), TABLE_TEST),
    ("a checkpoint lacks the keys", FORMATS,
     "if (is_plain())", "if (time_ms_ == 0)", (), SIMULATED),
    ("a changed session is not stored", TABLE,
     "  note_change(proposal.session);\n", "", (), SIMULATED),
    ("records that are left in a session store stay", FORMATS,
     "for (const SessionRecord& record : *left) {", "left->clear(); for (const SessionRecord& record : *left) {", (), TABLE_TEST),
    ("a commit stores all sessions in the store", FORMATS,
     "if (!stored_) {", "if (true) {", (), ONCE),
    ("an outdated session record is accepted", FORMATS,
     "records.checksum() != checksum", "checksum == 0", (), ONCE),
    ("the time of entries decreases", TABLE,
     "std::max(time_ms_, proposal.time_ms)", "proposal.time_ms", (), SCENARIO),
    ("a leader trusts its own wall clock", "src/replog/sessions/entry_clock.cpp",
     "if (voter == self ||", "if (self ||", (), SCENARIO),
    ("a member that is too old counts", "src/replog/own_ports.cpp",
     "envelope.version >= log_protocol_version_min", "true", (), SCENARIO),
    ("a query skips its barrier", "src/replog/driver/queries.cpp",
     "read_barrier(std::move(barrier), options);", "barrier.complete(Position(1));", (), SIMULATED),
    ("queries starve commands", APPLIER, "had_query_turn_ = true;", "", (), QUERY),
    ("commands starve queries", APPLIER,
     "if (!std::exchange(had_query_turn_, false))", "if (false)", (), QUERY),
    ("queries are not sent again to the next member", "src/replog/client/client_queries.cpp",
     "  sent_end_ = 0;\n", "", (), SIMULATED),
]
