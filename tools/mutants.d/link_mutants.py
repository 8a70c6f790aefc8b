"""Mutants of the rules for narrow links; mutants.py describes the fields."""

NARROW = ("sim/narrow_link_test",)
RUNNER = "src/replog/driver/core_runner.cpp"
CORE = "src/replog/protocol/core/core_transit.cpp"

MUTANTS = [
    ("what is in transit is sent again", RUNNER, "is_tracked && sent_bytes != 0", "false && is_tracked", (), NARROW),
    ("entries are taught while their Accept is in transit", "src/replog/driver/transit.cpp",
     "load->key.content == Content::learned &&", "false &&", (), NARROW),
    ("bytes in transit do not delay an election", CORE, "member == options_.self) return;", "member) return;", (), NARROW),
    ("a leader hears nothing from followers that wait", CORE,
     "if (!configuration_.has_voter(options_.self)) return;", "if (ballot.member) return;", (), NARROW),
    ("a large append is forwarded again at once", "src/replog/protocol/local_appends.cpp",
     "forward_delays_max = 20", "forward_delays_max = 1", (), NARROW),
]
