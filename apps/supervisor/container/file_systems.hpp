// Creates mounts that are not attached anywhere yet.
#pragma once

#include "agentlib/container/plan.hpp"
#include "launch_report.hpp"

// Creates a file system without a source, such as a tmpfs. Returns its mount, or -1 if it is
// optional and the kernel refuses it.
int make_file_system(const cluster::agentlib::MountPlan& mount, const LaunchReport& report);

// Replaces the mount of a device by that of a new node with the same number, owner and mode, so
// that chmod and chown do not change the machine's node. Needs the machine's root.
int copy_device_node(int tree, const cluster::agentlib::MountPlan& mount,
                     const LaunchReport& report);
