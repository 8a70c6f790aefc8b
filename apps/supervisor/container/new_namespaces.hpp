// Creates namespaces, and prepares them for their first process.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "launch_report.hpp"

// Forks with flags of clone(2), such as CLONE_NEWPID. Returns -1 and sets errno on failure.
pid_t clone_process(unsigned long flags);
// Says that namespaces could not be created, and if the kernel forbids them.
std::string why_no_namespaces(int error);

// Maps the ids of a process's new user namespace. Returns false and sets errno on failure.
bool write_id_maps(pid_t process, const std::vector<cluster::agentlib::IdRange>& users,
                   const std::vector<cluster::agentlib::IdRange>& groups);

// Starts the loopback interface of a new network namespace, and lets every user listen on all
// ports.
void start_loopback(const LaunchReport& report);
