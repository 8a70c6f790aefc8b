"""Mutants of the copies of states between members; mutants.py describes the fields."""

SIM = ("shards/copies_test",)
REAL = ("shards/real_copies_test",)
CORE = "src/replog/protocol/core/core_copy.cpp"
SENDER = "src/replog/copy/copy_sender.cpp"
RECEIVER = "src/replog/copy/copy_receiver.cpp"
INSTALLER = "src/replog/copy/copy_installer.cpp"
REPLACEMENT = "src/replog/copy/state_replacement.cpp"
FILES = "src/replog/copy/transfer_directory.cpp"
BUDGET = "src/replog/copy/transfer_budget.cpp"

MUTANTS = [
    ("an incomplete directory is adopted", "src/replog/copy/transfer_directory.cpp",
     "!std::ranges::equal(*entries, expected_, is_same)", "false", (), ("shards/copies_test",)),
    ("a leader overlooks a lost state", "src/replog/protocol/pipeline.cpp",
     "!is_late && chosen_end == Position(1)", "false", (), ("shards/copies_test",)),
    ("the last member with the state may leave", "src/replog/protocol/core/core_members.cpp",
     "!uses_snapshots() || !loses_state", "true", (), ("shards/copies_test",)),
    ("a copy passes through a file at its sender", CORE, "!options_.has_durable_state ||", "true ||", (), SIM),
    ("a failed sender is asked again", CORE, "pass_over(retry_at, sender);", "", (), SIM),
    ("a silent member is asked for ever", CORE, "now - asked_.since >= source_patience()", "false", (), SIM),
    ("a failed copy is repeated at once", CORE, "copy_sender_ || now < fetch_at_", "copy_sender_", (), SIM),
    ("a removed member asks for a copy", CORE, "!members.has(options_.self)", "false", (), SIM),
    ("a lost chunk is not sent again", SENDER, "fetch.is_repeat &&", "false &&", (), SIM),
    ("a sender keeps its view on a full disk", SENDER, "disk.free < out.free_at_start / 4 * 3", "false", (), SIM),
    ("the entries after a copy are not kept",
     [(SENDER, "reserve(out_->id, head.place.end)", "reserve(out_->id)"), (SENDER, "if (served.end)", "if (false)")], (), SIM),
    ("a hung sender is awaited", RECEIVER, "sender_hang_timeouts = 10;", "sender_hang_timeouts = 10000;", (), REAL),
    ("a restarted sender is passed over", RECEIVER, "!in_->stays_with_sender", "true", (), SIM),
    ("a stream is never staged", INSTALLER, "fits_twice && !needs_no_staging", "false && fits_twice && !needs_no_staging", (), SIM),
    ("a stream is always staged", INSTALLER, "history_.cannot_stage = true", "history_.cannot_stage = false", (), SIM),
    ("a state is discarded although there is room", INSTALLER, "if (plan->missing <= spare) return go_on(true);",
     "if (plan->missing <= spare) return discard(go_on);", (), SIM),
    ("a hopeless stream replaces a state", INSTALLER, "!is_in_the_way && is_usable)",
     "!is_in_the_way && !is_usable)", (), SIM),
    ("a state is discarded in vain", INSTALLER, "plan->missing - spare <= freed", "freed != 0", (), SIM),
    ("a half restored state is used after a restart", REPLACEMENT, "mark_state_incomplete(true)",
     "mark_state_incomplete(false)", (), SIM),
    ("a broken stream stops its receiver", REPLACEMENT, "restored.stream && why.code", "why.code", (), SIM),
    ("a direct restore fills the disk", REPLACEMENT, "spare < chunk.data.size() &&", "false &&", (), SIM),
    ("files are compared by size", FILES, "sum.add(part->view());", "sum.add(std::to_string(size));", (), SIM),
    ("equal files are fetched", FILES, "sizes.contains(entry.size)", "false", (), SIM),
    ("a partial file is fetched from its start", FILES, "if (theirs[i].is_partial)", "if (false)", (), SIM),
    ("fetched files are not synced", FILES, "tree_.flush(path)", "Result<void>{}", (), SIM),
    ("fetched files fill the disk", FILES, "bytes.size() > room", "false", (), SIM),
    ("a file's name may leave its directory", "src/replog/copy/copy_head.cpp", ', "/../"', "", (), REAL),
    ("a snapshot fills the disk", "src/replog/storage/space_guard.cpp", "if (bytes > allowed_)", "if (false)", (), SIM),
    ("a host runs all transfers at once", BUDGET, "transfers_max_ != 0 &&", "false &&", (), SIM),
    ("a host's transfers have no common rate", BUDGET, "if (rate_ != 0)", "if (false)", (), SIM),
    ("a hung transfer keeps its place", BUDGET, "std::chrono::seconds(3)", "std::chrono::hours(3)", (), SIM),
]
