// A supervisor runs one task as described by the file `order` in its run directory, and records how
// the task ended. It outlives the agent that started it, and is small so that a thousand
// supervisors cost little. src/agentlib/process/run_files.hpp describes the files that it reads and
// writes.
//
//   agent -> cluster-supervisor serve -> supervisor (detached) -> task
//
// The detached process is the reaper of everything that the task starts: nothing survives the task.
// It also copies the task's output to its files.
//
// `cluster-supervisor DIRECTORY` starts a single supervisor, and exits once the task runs. Agents
// use it to try what their machine supports.
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "container/init_process.hpp"
#include "exec.hpp"
#include "network/router_command.hpp"
#include "network/task_resolver.hpp"
#include "scope.hpp"
#include "serve.hpp"
#include "supervisor.hpp"

namespace {

using namespace cluster::agentlib;

void reset_dispositions() {
  for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
}

// Runs in the first process: waits for the answer of the detached one, and then exits.
int wait_for_answer(int pipe) {
  unsigned char answer = 0;
  ssize_t n = 0;
  while ((n = ::read(pipe, &answer, 1)) < 0 && errno == EINTR) {
  }
  return n == 1 ? answer : 1;
}

}  // namespace

int main(int argc, char** argv) {
  reset_dispositions();
  if (argc > 2 && std::string_view(argv[1]) == "exec") {
    const int code = run_in_task(argc, argv);
    // This skips LeakSanitizer's check, which hangs once children start in another PID namespace.
    std::fflush(nullptr);
    std::_Exit(code);
  }
  if (argc > 2 && std::string_view(argv[1]) == "router") std::_Exit(run_router_command(argv + 2));
  // Signals to a supervisor stay pending until it reads them.
  sigset_t all;
  ::sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  if (argc > 2 && std::string_view(argv[1]) == "serve") return serve(argc, argv);
  if (argc == 4 && std::string_view(argv[1]) == "init")
    run_init(std::atoi(argv[2]), std::atoi(argv[3]));
  if (argc == 3 && std::string_view(argv[1]) == "hold") return hold_scope(argv[2]);
  if (argc == 4 && std::string_view(argv[1]) == "resolve")
    return resolve_for_task(argv[2], argv[3]);
  if (argc != 2 || argv[1][0] != '/') {
    std::fprintf(stderr,
                 "cluster-supervisor runs one task for a cluster agent, which starts it.\n"
                 "usage: cluster-supervisor /DIRECTORY\n");
    return 64;
  }
  const bool has_secrets = ::fcntl(secrets_file, F_GETFD) >= 0;
  const SecretTexts secrets = take_secrets(has_secrets ? secrets_file : -1);
  int answer[2];
  if (::pipe2(answer, O_CLOEXEC) != 0) return 1;
  const pid_t child = ::fork();
  if (child < 0) return 1;
  if (child > 0) {
    ::close(answer[1]);
    return wait_for_answer(answer[0]);
  }
  ::close(answer[0]);
  return run_detached(argv[1], secrets, answer[1]);
}
