// Process 1 of a container with `init`. The supervisor signals this process, whose number outside
// it knows. When this process ends, the kernel kills everything else in the namespace.
#pragma once

#include <signal.h>
#include <sys/types.h>

// Tells the task that process 1 holds nothing private any more, so that the command may start.
inline constexpr int init_ready_signal = SIGUSR1;

// Closes all descriptors except the output and `status`, which gets the command's status.
void keep_files_of_init(int status);

// Continues with `run_init` in fresh memory, without the supervisor's secrets. Returns on failure.
void execute_init(pid_t task, int stop_signal);

// Reaps orphans and forwards signals until `task` ends. All signals must be blocked.
[[noreturn]] void run_init(pid_t task, int stop_signal);
