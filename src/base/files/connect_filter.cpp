#include "base/files/connect_filter.hpp"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <latch>
#include <memory>

#include "base/files/address_range.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {
namespace {

// The filter applies only to the calling thread and to the processes that it starts.
OwnedFile listen_to_connects() {
  sock_filter steps[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_connect, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program{.len = std::size(steps), .filter = steps};
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return OwnedFile(static_cast<int>(
      ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program)));
}

bool is_blocked_connect(const seccomp_notif& call, pid_t process,
                        const std::vector<std::string>& ranges) {
  if (::syscall(SYS_tgkill, process, call.pid, 0) != 0) return false;  // A child is calling.
  sockaddr_in6 address{};  // IPv4 has its port at the same place.
  const std::size_t size = std::min<std::size_t>(call.data.args[2], sizeof address);
  const iovec to{.iov_base = &address, .iov_len = size};
  const iovec from{.iov_base = reinterpret_cast<void*>(call.data.args[1]), .iov_len = size};
  return ::process_vm_readv(process, &to, 1, &from, 1, 0) > 0 &&
         ntohs(address.sin6_port) != unblocked_port &&
         is_in_ranges(*reinterpret_cast<const sockaddr*>(&address), ranges);
}

void answer_connect(int listener, pid_t process, const std::vector<std::string>& ranges) {
  seccomp_notif call{};
  if (::ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) return;  // It was interrupted.
  seccomp_notif_resp response{};
  response.id = call.id;
  if (is_blocked_connect(call, process, ranges)) {
    response.error = -EPERM;
  } else {
    response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
  }
  ::ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

}  // namespace

std::jthread spawn_with_connect_filter(const std::vector<std::string>& blocked_ranges,
                                       const std::function<pid_t()>& spawn) {
  const auto spawned = std::make_shared<std::latch>(1);
  std::jthread thread =
      start_worker([blocked_ranges, spawned, &spawn](const std::stop_token& stop) {
        const OwnedFile listener = listen_to_connects();
        const OwnedFile stopped(::eventfd(0, EFD_CLOEXEC));
        const pid_t process = spawn();
        spawned->count_down();
        const std::stop_callback wake(stop, [&] { ::eventfd_write(stopped.get(), 1); });
        while (stopped && !stop.stop_requested()) {
          pollfd files[] = {{.fd = listener.get(), .events = POLLIN, .revents = 0},
                            {.fd = stopped.get(), .events = POLLIN, .revents = 0}};
          ::poll(files, std::size(files), -1);
          if ((files[0].revents & POLLIN) != 0)
            answer_connect(listener.get(), process, blocked_ranges);
        }
      });
  spawned->wait();
  return thread;
}

}  // namespace cluster::agentlib
