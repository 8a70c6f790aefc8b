// `cluster-supervisor exec RUN_DIRECTORY WAY ROWS COLUMNS ARGUMENTS...` runs a command inside a
// running task, in the same namespaces and cgroups and as the same user as the task itself. The
// agent starts it (src/agentlib/access/exec_link.hpp).
#pragma once

// Takes the arguments of `main`. Returns the process's exit code.
int run_in_task(int count, char** arguments);
