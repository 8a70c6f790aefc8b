"""Mutants of the rules that keep one team from taking another's disk space."""

QUOTAS = "src/master/parts/disk_quotas.cpp"
TESTS = ("master/disk_quotas_test",)

MUTANTS = [
    ("any task displaces backups that have a quota", "src/master/controllers/volume_backups/retention.cpp",
     "!has_quota", "(has_quota || newer > 0)", (), ("backups/retention_test",)),
    ("each sub-role restores up to the whole limit", QUOTAS, "rules::is_role_within(other, around)", "other == role", (), TESTS),
    ("restores that are under way need no room", QUOTAS, "bytes += found->second", "bytes += 0", (), TESTS),
]
