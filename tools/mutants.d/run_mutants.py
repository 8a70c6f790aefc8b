"""Mutants of runs, and of the journal's stamps. mutants.py explains the fields."""

SIMULATED = ("proposals",)
RUN_TEST = ("run_test",)
JOURNAL = ("journal_crash_test", "journal_store_test", "journal_stamps_test")
GROUP = "src/replog/protocol/value_group.cpp"
OUTBOX = "src/replog/driver/outbox.cpp"
PIPELINE = "src/replog/protocol/pipeline.cpp"
STAMPS = "src/replog/journal/journal_stamps.cpp"
STORE = "src/replog/journal/journal_store.cpp"
RECOVERY = "src/replog/journal/journal_recovery.cpp"

MUTANTS = [
    ("the entries of a run have one number", GROUP, "  entry.sequence += index;\n", "", (), SIMULATED),
    ("the rest of a run is numbered from its start", GROUP,
     "if (head) head->sequence +=", "if (false) head->sequence +=", (), RUN_TEST),
    ("a part of a run is sent as the whole", GROUP, "  part.is_run_ = false;\n", "", (), RUN_TEST),
    ("a part of a run keeps the checksum of the whole", GROUP, "  part.checksum_.reset();\n", "", (), RUN_TEST),
    ("an old member gets a large value after the envelope", GROUP, "  same.checksum_.reset();\n", "", (), RUN_TEST),
    ("the entries of a run get the checksum of the whole", "src/replog/journal/journal_format.cpp",
     "group.values.run() == nullptr ? group", "group.values.size() != 0 ? group", (), JOURNAL),
    ("a message overtakes the Accepts that wait for a spare member", OUTBOX,
     "if (std::ranges::contains(held_, to, &Outgoing::to))", "if (false)", (), ("outbox_test",)),
    ("a follower takes the chosen end of another ballot for an overtaken Accept",
     "src/replog/protocol/core/core_learning.cpp",
     "last_told_ = std::max(last_told_, {ballot, chosen_end});",
     "last_told_ = {ballot, std::max(last_told_.second, chosen_end)};", (), ("outbox_test",)),
    ("a run of appends mixes terms", GROUP, " && view.term == views.front().term;", ";", (), RUN_TEST),
    ("the commands of a run are applied under one number", "src/replog/state/state_calls.cpp",
     "    head->sequence += 1;\n", "", (), SIMULATED),
    ("a run ends when its first command is chosen", PIPELINE,
     "flights_.front().positions.end <= end", "flights_.front().positions.first < end", (), RUN_TEST),
    ("a run takes a command with a key", "src/replog/sessions/proposer.cpp",
     " || call.key || ", " || ", (), ("propose_test",)),
    ("a run takes a command that was given up", "src/replog/sessions/proposer.cpp",
     "call.verb != SessionVerb::command || ", "", (), SIMULATED),
    ("a run is forwarded to an old leader", "src/replog/protocol/core/core_learning.cpp",
     "if (!knows_runs(leader_))", "if (false)", (), RUN_TEST),
    ("a damaged run loses only its first entry", "src/replog/journal/journal_scan.cpp",
     "lost.push_back(rows[index].positions());",
     "lost.push_back({Position(rows[index].position), Position(rows[index].position + 1)});", (), JOURNAL),
    ("a run is written into a journal of format 1", "src/replog/journal/journal_format.cpp",
     "run != nullptr && has_stamps_", "run != nullptr", (), JOURNAL),
    ("a stale sector of a journal counts as written", RECOVERY,
     "if (read && header.version > 1)", "if (false)", (), JOURNAL),
    ("a damaged stamp makes its sector stale", STAMPS,
     " && found.check == stamp_of(found.sequence, at).check", "", (), JOURNAL),
    ("a segment without stamps is reused without zeroing", STORE,
     ".is_reusable = version > 1", ".is_reusable = true", (), JOURNAL),
    ("a journal returns to format 1", STORE,
     "options_.version : unsealed_.back().version;", "options_.version : 1;", (), JOURNAL),
]
