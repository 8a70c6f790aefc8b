"""Mutants of proposals and their sessions. mutants.py explains the fields."""

SIMULATED = ("proposals",)
TABLE_TEST = ("session_table_test",)
PROPOSE_TEST = ("propose_test",)
TABLE = "src/replog/sessions/session_table.cpp"
PROPOSER = "src/replog/sessions/proposer.cpp"

MUTANTS = [
    ("a duplicate proposal is applied", TABLE,
     "if (proposal.sequence < session.next) return", "if (false) return", (), SIMULATED),
    ("an early proposal is applied", TABLE,
     "if (proposal.sequence > session.next) {", "if (false) {", (), SIMULATED),
    ("the result of an awaited proposal is dropped", TABLE,
     "session.first_kept() < proposal.awaited", "session.first_kept() <= proposal.awaited", (), SIMULATED),
    ("a session waits for an abandoned proposal", TABLE,
     "  session.next = std::max(session.next, proposal.awaited);\n", "", (), SIMULATED),
    ("a delayed request revives a proposal session", TABLE,
     "request + position.value();", "request + 1;", (), TABLE_TEST),
    ("proposal sessions are unbounded", TABLE,
     "if (sessions_.size() >= limits_.sessions_max) {", "if (false) {", (), TABLE_TEST),
    ("results of proposals are unbounded", TABLE,
     "if (result_bytes_ > limits_.result_bytes_max)", "if (false)", (), TABLE_TEST),
    ("kept results move without their offsets", "src/replog/sessions/kept_results.cpp",
     "  for (Place& place : places_) place.offset -= offset;\n", "", (), TABLE_TEST),
    ("the results of a batch overlap", "src/replog/sessions/outcome_batch.cpp",
     "    offset += one.size;\n", "", (), PROPOSE_TEST),
    ("one late proposal expires all other sessions", TABLE,
     "session.used_ms + step);", "session.used_ms + age_ms);", (), TABLE_TEST),
    ("a proposal of unknown outcome moves to a new session", PROPOSER,
     "  uncertain_end_ = sent_end_;\n", "", (), SIMULATED),
    ("a proposal that was sent fails as not applied", PROPOSER,
     "sequence < sent_end_ ?", "sequence < round_end_ ?", (), SIMULATED),
    ("an early proposal is not sent again", PROPOSER,
     "return on_failed(outcome.number);", "return;", (), SIMULATED),
    ("proposals are not sent again after a restore", "src/replog/driver/proposals.cpp",
     "  if (proposer_) proposer_->on_gap();\n", "", (), SIMULATED),
    ("proposals are not sent again to the next member", "src/replog/client/client_proposals.cpp",
     "proposer_.on_gap();", "", (), SIMULATED),
    ("proposals stay with a silent member", "src/replog/client/state_link.cpp",
     "if (!link_.is_resting())", "if (false)", (), PROPOSE_TEST),
]
