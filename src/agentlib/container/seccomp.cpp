#include "agentlib/container/seccomp.hpp"

#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/syscall.h>

#include <cerrno>
#include <cstddef>
#include <vector>

namespace cluster::agentlib {

namespace {

// The kernel also runs programs for the 32-bit processors of the same family, whose system calls
// have other numbers.
#if defined(__x86_64__)
constexpr std::uint32_t architecture = AUDIT_ARCH_X86_64;
constexpr std::uint32_t small_architecture = AUDIT_ARCH_I386;
#elif defined(__aarch64__)
constexpr std::uint32_t architecture = AUDIT_ARCH_AARCH64;
constexpr std::uint32_t small_architecture = AUDIT_ARCH_ARM;
#else
constexpr std::uint32_t architecture = 0;
constexpr std::uint32_t small_architecture = 0;
#endif

// Later system calls were not examined for this list. Programs that get ENOSYS use older ones.
constexpr std::uint32_t last_known_call = 462;  // mseal

constexpr int always = -1;

struct RefusedCall {
  std::uint32_t number;
  std::uint32_t small_number;  // On the 32-bit processor.
  int allowed_by;              // A capability, or `always` refused.
};

constexpr std::uint32_t none = UINT32_MAX;  // The processor has no such call.

constexpr std::uint32_t of_small(std::uint32_t i386, std::uint32_t arm) {
  return small_architecture == AUDIT_ARCH_ARM ? arm : i386;
}

// adjtimex also reads the clock's state, and the kernel demands CAP_SYS_TIME for changes.
// Numbers from 403 on are the same for all processors, and not all system headers have them.
constexpr RefusedCall refused_calls[] = {
    {SYS_acct, of_small(51, 51), CAP_SYS_PACCT},
    {SYS_add_key, of_small(286, 309), always},
    {SYS_bpf, of_small(357, 386), CAP_BPF},
    {SYS_clock_settime, of_small(264, 262), CAP_SYS_TIME},
    {SYS_delete_module, of_small(129, 129), CAP_SYS_MODULE},
    {SYS_fanotify_init, of_small(338, 367), CAP_SYS_ADMIN},
    {SYS_finit_module, of_small(350, 379), CAP_SYS_MODULE},
    {SYS_init_module, of_small(128, 128), CAP_SYS_MODULE},
    {SYS_kcmp, of_small(349, 378), CAP_SYS_PTRACE},
    {SYS_kexec_load, of_small(283, 347), CAP_SYS_BOOT},
    {SYS_keyctl, of_small(288, 311), always},
    {SYS_lookup_dcookie, of_small(253, 249), CAP_SYS_ADMIN},
    {SYS_mount, of_small(21, 21), CAP_SYS_ADMIN},
    {SYS_move_pages, of_small(317, 344), CAP_SYS_NICE},
    {SYS_name_to_handle_at, of_small(341, 370), CAP_DAC_READ_SEARCH},
    {SYS_open_by_handle_at, of_small(342, 371), CAP_DAC_READ_SEARCH},
    {SYS_perf_event_open, of_small(336, 364), CAP_PERFMON},
    {SYS_pivot_root, of_small(217, 218), always},
    {SYS_quotactl, of_small(131, 131), CAP_SYS_ADMIN},
    {SYS_reboot, of_small(88, 88), CAP_SYS_BOOT},
    {SYS_request_key, of_small(287, 310), always},
    {SYS_setns, of_small(346, 375), CAP_SYS_ADMIN},
    {SYS_settimeofday, of_small(79, 79), CAP_SYS_TIME},
    {SYS_swapoff, of_small(115, 115), always},
    {SYS_swapon, of_small(87, 87), always},
    {SYS_syslog, of_small(103, 103), CAP_SYSLOG},
    {SYS_umount2, of_small(52, 52), CAP_SYS_ADMIN},
    {SYS_unshare, of_small(310, 337), CAP_SYS_ADMIN},
    {SYS_userfaultfd, of_small(374, 388), CAP_SYS_PTRACE},
    {SYS_vhangup, of_small(111, 111), CAP_SYS_TTY_CONFIG},
    {none, of_small(22, none), CAP_SYS_ADMIN},  // umount
    {none, of_small(25, none), CAP_SYS_TIME},   // stime
    {none, of_small(113, none), always},        // vm86old
    {none, of_small(166, none), always},        // vm86
    {none, 404, CAP_SYS_TIME},                  // clock_settime64
    {SYS_kexec_file_load, of_small(none, 401), CAP_SYS_BOOT},
    {SYS_nfsservctl, 169, always},
#ifdef __x86_64__
    {SYS__sysctl, 149, always},
    {SYS_create_module, 127, always},
    {SYS_get_kernel_syms, 130, always},
    {SYS_ioperm, 101, CAP_SYS_RAWIO},
    {SYS_iopl, 110, CAP_SYS_RAWIO},
    {SYS_query_module, 167, always},
    {SYS_sysfs, 135, always},
    {SYS_uselib, 86, always},
    {SYS_ustat, 62, always},
#else  // arm64 has these only for 32-bit programs.
    {none, 149, always},  // _sysctl
    {none, 135, always},  // sysfs
    {none, 86, always},   // uselib
    {none, 62, always},   // ustat
#endif
    {425, 425, always},         // io_uring_setup
    {426, 426, always},         // io_uring_enter
    {427, 427, always},         // io_uring_register
    {428, 428, CAP_SYS_ADMIN},  // open_tree
    {429, 429, CAP_SYS_ADMIN},  // move_mount
    {430, 430, CAP_SYS_ADMIN},  // fsopen
    {431, 431, CAP_SYS_ADMIN},  // fsconfig
    {432, 432, CAP_SYS_ADMIN},  // fsmount
    {433, 433, CAP_SYS_ADMIN},  // fspick
    {442, 442, CAP_SYS_ADMIN},  // mount_setattr
    {443, 443, CAP_SYS_ADMIN},  // quotactl_fd
};
constexpr std::uint32_t small_clone_call = 120;
// 32-bit ARM has a few calls of its own from here on, without which no program starts.
constexpr std::uint32_t first_arm_call = 0xf0000;
constexpr std::uint32_t clone3_call = 435;
constexpr std::uint32_t new_namespaces = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS |
                                         CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNET;

constexpr std::uint32_t refuse_with(int error) {
  return SECCOMP_RET_ERRNO | static_cast<std::uint32_t>(error);
}

// Writes instructions one after another.
class FilterProgram {
 public:
  void load(std::size_t offset) {
    program_.push_back(BPF_STMT(BPF_LD | BPF_W | BPF_ABS, static_cast<std::uint32_t>(offset)));
  }
  void finish(std::uint32_t action) { program_.push_back(BPF_STMT(BPF_RET | BPF_K, action)); }
  // Jumps over the following `skipped` instructions if the comparison is false.
  void compare(std::uint16_t how, std::uint32_t value, std::uint8_t skipped) {
    program_.push_back(
        BPF_JUMP(static_cast<std::uint16_t>(BPF_JMP | how | BPF_K), value, 0, skipped));
  }
  // Appends `part` and jumps over it unless the loaded value is `value`, which then stays loaded.
  void only_for(std::uint32_t value, const FilterProgram& part) {
    program_.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0));
    program_.push_back(
        BPF_STMT(BPF_JMP | BPF_JA, static_cast<std::uint32_t>(part.program_.size())));
    program_.insert(program_.end(), part.program_.begin(), part.program_.end());
  }
  std::string bytes() const {
    return {reinterpret_cast<const char*>(program_.data()), program_.size() * sizeof(sock_filter)};
  }

 private:
  std::vector<sock_filter> program_;
};

// Returns the instructions for the system calls of one processor.
FilterProgram filter_calls(std::uint64_t capabilities, std::uint32_t RefusedCall::*number,
                           std::uint32_t clone_call) {
  const auto has = [&](int capability) {
    return capability != always && (capabilities >> capability & 1) != 0;
  };
  FilterProgram program;
  program.load(offsetof(seccomp_data, nr));
  if (number == &RefusedCall::small_number && small_architecture == AUDIT_ARCH_ARM) {
    program.compare(BPF_JGE, first_arm_call, 1);
    program.finish(SECCOMP_RET_ALLOW);
  }
  program.compare(BPF_JGT, last_known_call, 1);
  program.finish(refuse_with(ENOSYS));
  for (const RefusedCall& call : refused_calls) {
    if (call.*number == none || has(call.allowed_by)) continue;
    program.compare(BPF_JEQ, call.*number, 1);
    program.finish(refuse_with(EPERM));
  }
  if (!has(CAP_SYS_ADMIN)) {
    // The flags of clone3 are in memory, which a filter can't read. The C library then uses clone.
    program.compare(BPF_JEQ, clone3_call, 1);
    program.finish(refuse_with(ENOSYS));
    program.compare(BPF_JEQ, clone_call, 3);
    program.load(offsetof(seccomp_data, args));
    program.compare(BPF_JSET, new_namespaces, 1);
    program.finish(refuse_with(EPERM));
  }
  program.finish(SECCOMP_RET_ALLOW);
  return program;
}

}  // namespace

std::string default_seccomp_filter(std::uint64_t capabilities) {
  if (architecture == 0) return {};
  FilterProgram program;
  program.load(offsetof(seccomp_data, arch));
  program.only_for(architecture, filter_calls(capabilities, &RefusedCall::number, SYS_clone));
  program.only_for(small_architecture,
                   filter_calls(capabilities, &RefusedCall::small_number, small_clone_call));
  program.finish(refuse_with(ENOSYS));
  return program.bytes();
}

}  // namespace cluster::agentlib
