"""Mutants of migrations, and of the numbered steps that carry their volumes."""

MASTER = "src/master/controllers/migration/requests/"
STEPS = "src/agentlib/volumes/operations/numbered_steps.cpp"
PROTOCOL = ("migration/protocol_test",)
WINDOW = ("migration/window_test",)

MUTANTS = [
    ("a restored volume is not copied again", MASTER + "transition.cpp",
     "before.generation < now.generation", "false", (), PROTOCOL),
    ("an abort remembers that the tasks had ended", MASTER + "transition.cpp",
     "record.has_stopped = false;", "", (), PROTOCOL),
    ("a silent agent is ignored before all tasks have ended", MASTER + "contents.cpp",
     "return !record.has_stopped ||", "return", (), PROTOCOL),
    ("a silent agent with a volume is ignored", MASTER + "contents.cpp",
     "agent.value(), &MigratedVolume::from) > 0", "agent.value(), &MigratedVolume::to) > 0", (), PROTOCOL),
    ("a step takes effect out of order", STEPS, "step.number != done_ + open_.size() + 1 || ", "", (), WINDOW),
]
