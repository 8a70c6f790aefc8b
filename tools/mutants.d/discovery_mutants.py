"""Mutants of the agents' discovery. mutants.py explains the fields."""

TESTS = ("operator/discovery_test",)
CHANGES = "src/master/operator/changes/"
MIRROR = "src/master/operator/mirror/discovery_mirror.cpp"
MIRROR_TESTS = ("operator/mirror_test",)

MUTANTS = [
    ("only its project learns of a published port", CHANGES + "audiences.cpp",
     " || !row.publish.empty()", "", (), TESTS),
    ("other machines do not learn of a task with allow_from", CHANGES + "audiences.cpp",
     "  if (!task.allow_from.empty()) return {};\n", "", (), TESTS),
    ("an agent does not follow projects that admit its tasks", CHANGES + "discovery_table.cpp",
     "  std::ranges::for_each(own, add_admitting);\n", "", (), TESTS),
    ("the tasks of an absent agent stay unknown", CHANGES + "discovery_table.cpp",
     "!sources.has_reported(id)", "false", (), TESTS),
    ("a probe is answered from a pass that began before it", CHANGES + "discovery_polls.cpp",
     "    if (poll.pass > pass_) return false;\n", "", (), TESTS),
    ("a new leader sends instances before agents have reported", CHANGES + "discovery_waits.cpp",
     "? settled_at : now", "? std::min(settled_at, now) : now", (), TESTS),
    ("a new leader leaves removed buckets with an agent", CHANGES + "topic_table.cpp",
     "if (!topic.buckets.contains(index))", "if (false)", (), TESTS),
    ("an agent keeps its topics under an older leader", "src/agentlib/network/dns/instance_follower.cpp",
     "  forget_topics();\n  const bool is_news", "  const bool is_news", (), TESTS),
    ("a mirror serves an agent of a later term", MIRROR, " || request.term > term_", "", (), MIRROR_TESTS),
    ("a mirror sends instances before agents have reported", MIRROR,
     "is_held_ ? now + limits_.wait_max : now", "now", (), MIRROR_TESTS),
]
