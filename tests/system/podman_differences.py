"""The known differences between our containers and podman's, for test_podman_parity.py."""
import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Difference:
    name: str  # A regular expression for the names of observations.
    here: str | None  # None: the probe prints no such line.
    podman: str | None
    reason: str
    scenarios: str = ".*"
    modes: tuple = ("root", "rootless")
    varies: bool = False  # It depends on the kernel or on podman's version, so it is never stale.

    def explains(self, scenario, name, here, podman):
        return ((here, podman) == (self.here, self.podman) and re.fullmatch(self.name, name)
                and re.fullmatch(self.scenarios, scenario))


ROOT, ROOTLESS = ("root",), ("rootless",)
DIFFERENCES = [
    Difference("user_namespace", "yes", "no", "Only containers that need the machine lose this protection (ADR 0047).",
               scenarios="(?!host).*", modes=ROOT),
    Difference("mknod", "no", "yes", "Mounts with nodev replace an allowlist of devices.", modes=ROOT),
    Difference("unshare", "no", "yes", "Like Docker's, our seccomp filter forbids new user namespaces."),
    Difference("call:(clone3?|unshare|setns|mount|umount2|fs(open|config|mount|pick)|open_tree|move_mount|mount_setattr|syslog)",
               "refused", "allowed", "They need SYS_ADMIN under Docker too.", scenarios="calls"),
    Difference("call:(keyctl|pivot_root|reboot)", "refused", "allowed", "Docker refuses them too."),
    Difference("call:(io_pgetevents|vmsplice)", "allowed", "refused", "Docker allows them too."),
    Difference("call:quotactl_fd", "allowed", "refused", "Docker allows it too.", scenarios="admin_calls", varies=True),
    Difference("call:(futex_.*|set_mempolicy_home_node|cachestat|fchmodat2|map_shadow_stack|(stat|list)mount|lsm_.*|mseal|.*xattrat)",
               "allowed", "refused", "Older versions of podman do not know these calls.", varies=True),
    Difference("family:(38|40)", "refused", "allowed", "Docker refuses AF_ALG and AF_VSOCK too.", varies=True),
    Difference("family:(46|47)", "refused", "allowed", "A future family is refused until it has been examined."),
    Difference("shm_64m", "no", "yes", "The memory limit covers /dev/shm, and 64 MiB are too little for databases."),
    Difference("dockerenv", "yes", "no", "Images look for Docker's marker."),
    Difference("mount:/run/.containerenv", None, "rw", "This is podman's marker."),
    Difference("mount:/run/.containerenv", None, "ro", "This is podman's marker.", scenarios="locked"),
    Difference("mount:/run/podman-init", None, "ro", "Our init process needs no file in the image.", scenarios="init"),
    Difference("mount:/sandbox", "rw", None, "It has the task's downloads and outputs."),
    Difference("mount:/(sys/dev/block|sys/kernel)", None, "ro", "Docker does not mask these either.", varies=True),
    Difference("mount:/sys", "tmpfs ro", "sysfs ro", "A bind mount would bring the machine's cgroups, which break the JVM.",
               scenarios="host", modes=ROOTLESS),
    Difference("mount:/sys/[a-z]+", "ro", None, "These are the directories of that tmpfs.", scenarios="host", modes=ROOTLESS),
    Difference("mount:/proc/interrupts", None, "rw", "Only newer versions of podman mask it.", varies=True),
    Difference("mount:/sys/devices/virtual/powercap", "ro", None, "Docker masks this side channel too.", varies=True),
    Difference("device:/dev/core", None, "symbolic link 0:0 777", "It leads to the masked /proc/kcore.", varies=True),
    Difference("device:/dev/console", "symbolic link 0:0 777", "character special file 88:0 620",
               "It leads to the same terminal, which is created after the mounts.", scenarios="user|init"),
]
