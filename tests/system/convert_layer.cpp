// Converts the owners of a writable layer, with a fault at one of its system calls on files.
//
//   convert_layer DIRECTORY ID STEP none|fail|full|crash|cancel
//
// It prints the number of such calls, and exits with 0 if the conversion reports success.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <stop_token>
#include <string_view>
#include <thread>
#include <vector>

#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/images/image/kept_layers.hpp"

namespace {

constexpr int exit_of_misuse = 2;
constexpr std::uint32_t file_calls[] = {
#ifdef SYS_mkdir
    SYS_mkdir,      SYS_rmdir,      SYS_link,       SYS_unlink,          SYS_symlink,
    SYS_readlink,   SYS_rename,     SYS_access,     SYS_chmod,           SYS_lchown,
#endif
    SYS_openat,     SYS_read,       SYS_write,      SYS_copy_file_range, SYS_getdents64,
    SYS_newfstatat, SYS_mkdirat,    SYS_mknodat,    SYS_linkat,          SYS_unlinkat,
    SYS_symlinkat,  SYS_readlinkat, SYS_renameat2,  SYS_faccessat,       SYS_fchmodat,
    SYS_fchownat,   SYS_utimensat,  SYS_llistxattr, SYS_lgetxattr,       SYS_lsetxattr,
    SYS_fsetxattr,  SYS_fsync,      SYS_syncfs};

struct Faults {
  long step = 0;
  std::string_view kind{};
  std::stop_source cancel{};
  std::atomic<int> listener = -1;
  std::atomic<long> calls = 0;
  std::atomic<bool> is_over = false;
};

// The calls of this thread and its children wait for a response on the returned descriptor.
int intercept_file_calls() {
  std::vector<sock_filter> rules{{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)}};
  for (const std::uint32_t call : file_calls) {
    rules.push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, call});
    rules.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_USER_NOTIF});
  }
  rules.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW});
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return static_cast<int>(
      ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter));
}

[[noreturn]] void respond(Faults& faults) {
  faults.listener.wait(-1);
  for (;;) {
    seccomp_notif call{};
    if (::ioctl(faults.listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) continue;
    seccomp_notif_resp response{};
    response.id = call.id;
    if (!faults.is_over && ++faults.calls >= faults.step) {
      if (faults.kind == "crash") ::_exit(1);
      if (faults.kind == "cancel") faults.cancel.request_stop();
      if (faults.kind == "full") response.error = -ENOSPC;
      if (faults.kind == "fail" && faults.calls == faults.step) response.error = -EIO;
    }
    // Real syncs would only take time.
    if (response.error == 0 && call.data.nr != SYS_syncfs && call.data.nr != SYS_fsync)
      response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    ::ioctl(faults.listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  }
}

}  // namespace

int main(int count, char** words) {
  if (count != 5 || !cluster::agentlib::has_subordinate_ids()) return exit_of_misuse;
  const auto id = static_cast<std::uint32_t>(std::strtoul(words[2], nullptr, 10));
  Faults faults{.step = std::strtol(words[3], nullptr, 10), .kind = words[4]};
  std::thread([&] { respond(faults); }).detach();
  faults.listener = intercept_file_calls();
  if (faults.listener < 0) ::_exit(exit_of_misuse);
  faults.listener.notify_one();
  const auto done = cluster::agentlib::convert_writable_layer(
      words[1], {}, {.user = id, .group = id}, faults.cancel.get_token());
  faults.is_over = true;
  std::printf("%ld %s\n", faults.calls.load(), done ? "" : done.error().context.c_str());
  std::fflush(stdout);
  ::_exit(done ? 0 : 1);
}
