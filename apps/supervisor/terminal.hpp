// Terminals of commands, whose other end the agent gets (agentlib/access/exec_link.hpp).
#pragma once

#include <sys/ioctl.h>

#include "agentlib/access/exec_link.hpp"

// Sends a report to the agent through the socket `link`, and a copy of the descriptor `file` unless
// it is -1.
void send_report(int link, const cluster::agentlib::ExecReport& report, int file = -1);

enum class TerminalUse { controlling, files_only };

// Creates a terminal inside the task's container, where programs find it by its name. It becomes
// the standard files of this process, which must lead its session to control it. The agent gets the
// other end. Returns nullptr, or what has failed ("open a terminal") and sets errno.
const char* open_terminal(int link, const winsize& size,
                          TerminalUse use = TerminalUse::controlling);
