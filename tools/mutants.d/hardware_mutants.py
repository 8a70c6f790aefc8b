"""Mutants of the rules for narrow links, hung disks and power cuts; mutants.py describes the fields."""

NARROW = ("sim/narrow_link_test",)
OUTBOX = "src/replog/driver/outbox.cpp"
CORE = "src/replog/protocol/core/core_transit.cpp"
RESULTS = "src/agentlib/process/task_result.cpp"
LOG = ("harder",)
TASKS = ("harder", "tasks")

MUTANTS = [
    ("what is in transit is sent again", OUTBOX, "is_tracked && sent_bytes != 0", "false && is_tracked", (), NARROW),
    ("entries are taught while their Accept is in transit", "src/replog/driver/transit.cpp",
     "load->key.content == Content::learned &&", "false &&", (), ("outbox_test",)),
    ("bytes in transit do not delay an election", CORE, "member == options_.self) return;", "member) return;", (), NARROW),
    ("a leader hears nothing from followers that wait", CORE,
     "if (!configuration_.has_voter(options_.self)) return;", "if (ballot.member) return;", (), NARROW),
    ("a large append is forwarded again at once", "src/replog/protocol/local_appends.cpp",
     "forward_delays_max = 20", "forward_delays_max = 1", (), NARROW),
    ("hardware: the log knows nothing of bytes in transit",
     [(OUTBOX, "is_tracked && sent_bytes != 0", "false && is_tracked"),
      (CORE, "member == options_.self) return;", "member) return;")], (), LOG),
    ("hardware: outputs are not synced", RESULTS,
     "facts.has_outputs ? AfterSuccess::seal : AfterSuccess::report", "AfterSuccess::report", (), TASKS),
    ("hardware: an agent does not report its disk", "src/agentlib/core.cpp",
     "if (disk_fault_) all.push_back(*disk_fault_);", "", (), TASKS),
    ("hardware: staging tasks wait for a hung disk", "src/master/parts/agents_disks.cpp",
     "if (fault == nullptr) {", "if (fault == nullptr || link.reconciled) {", (), TASKS),
]
