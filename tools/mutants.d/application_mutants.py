"""Mutants of what keeps applications and private images apart. mutants.py explains the fields."""

PARTS = "src/client/applications/application_parts.cpp"
JUDGE = ("client/shared_project_test",)

MUTANTS = [
    ("another application's jobs are orphans", "src/client/applications/application_setup.cpp",
     "    if (run.foreign_jobs.contains(name)) continue;\n", "", (), JUDGE),
    ("an application replaces another's job", PARTS, "return part_conflict(run, job, owner);", "continue;", (), JUDGE),
    ("an application mounts another's volume", PARTS, "return part_conflict(run, part, owner);", "continue;", (), JUDGE),
    ("the volumes of an unclaimed service are free", PARTS, "    add_volume_parts(*spec, parts);\n", "", (), JUDGE),
    ("a private image is found by its digest", "src/agentlib/images/image/image_records.cpp",
     '"-" + sha256_hex(user_.owner)', "std::string()", (), ("images/image_cache_test",)),
]
