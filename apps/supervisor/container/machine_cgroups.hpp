// Removes the machine's cgroup mounts from a container's /sys. Covering them is not enough: the JVM
// takes the first mount of each controller in /proc/self/mountinfo, and fails if it is the
// machine's.
#pragma once

#include "launch_report.hpp"

// Call it in the container's root, when nothing else has been mounted within /sys.
void remove_machine_cgroups(const LaunchReport& report);
