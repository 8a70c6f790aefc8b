#include "agentlib/files/file_access.hpp"

#include <linux/securebits.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "agentlib/container/borrowed_thread.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "base/check.hpp"

namespace cluster::agentlib {

bool can_set_owners() { return ::geteuid() == 0 || has_subordinate_ids(); }

void run_with_file_access(const std::function<void()>& work, IdView view) {
  thread_local bool is_working = false;
  if (is_working || !has_subordinate_ids()) return work();
  const SubordinateIds& ids = subordinate_ids();
  const int space = view == IdView::machine ? ids.machine_namespace : ids.portable_namespace;
  const pid_t parent = ::getpid();
  bool is_done = false;
  const pid_t child = lend_thread(CLONE_FILES, [&] {
    ::prctl(PR_SET_NAME, "cluster-files");
    if (::setns(space, CLONE_NEWUSER) != 0) return;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) return;
    ::prctl(PR_SET_SECUREBITS,
            SECBIT_NO_SETUID_FIXUP);  // Otherwise access(2) ignores capabilities.
    is_working = true;
    work();
    is_working = false;
    is_done = true;
  });
  if (child > 0) await_borrower(child);
  // It may have held locks, so it takes the process with it, as a killed thread does.
  CLUSTER_CHECK(!is_working, "the process cluster-files is not killed alone");
  if (!is_done) work();  // It reports the files for which it lacks permissions.
}

}  // namespace cluster::agentlib
