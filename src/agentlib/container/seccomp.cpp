#include "agentlib/container/seccomp.hpp"

#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

// Later system calls were not examined for this list. Programs that get ENOSYS use older ones.
constexpr std::uint32_t last_known_call = 462;  // mseal
// 32-bit ARM has a few calls of its own from here on, without which no program starts.
constexpr std::uint32_t first_arm_call = 0xf0000;

constexpr int always = -1;

struct RefusedCall {
  const char* name;
  int allowed_by;  // A capability, or `always` refused.

  std::uint64_t capability_mask() const {
    return allowed_by == always ? 0 : std::uint64_t{1} << allowed_by;
  }
};

// adjtimex also reads the clock's state, and the kernel demands CAP_SYS_TIME for changes.
constexpr RefusedCall refused_calls[] = {
    {"_sysctl", always},
    {"acct", CAP_SYS_PACCT},
    {"add_key", always},
    {"bpf", CAP_BPF},
    {"clock_settime", CAP_SYS_TIME},
    {"clock_settime64", CAP_SYS_TIME},
    {"create_module", always},
    {"delete_module", CAP_SYS_MODULE},
    {"fanotify_init", CAP_SYS_ADMIN},
    {"finit_module", CAP_SYS_MODULE},
    {"fsconfig", CAP_SYS_ADMIN},
    {"fsmount", CAP_SYS_ADMIN},
    {"fsopen", CAP_SYS_ADMIN},
    {"fspick", CAP_SYS_ADMIN},
    {"get_kernel_syms", always},
    {"init_module", CAP_SYS_MODULE},
    {"io_uring_enter", always},
    {"io_uring_register", always},
    {"io_uring_setup", always},
    {"ioperm", CAP_SYS_RAWIO},
    {"iopl", CAP_SYS_RAWIO},
    {"kcmp", CAP_SYS_PTRACE},
    {"kexec_file_load", CAP_SYS_BOOT},
    {"kexec_load", CAP_SYS_BOOT},
    {"keyctl", always},
    {"lookup_dcookie", CAP_SYS_ADMIN},
    {"mount", CAP_SYS_ADMIN},
    {"mount_setattr", CAP_SYS_ADMIN},
    {"move_mount", CAP_SYS_ADMIN},
    {"move_pages", CAP_SYS_NICE},
    {"name_to_handle_at", CAP_DAC_READ_SEARCH},
    {"nfsservctl", always},
    {"open_by_handle_at", CAP_DAC_READ_SEARCH},
    {"open_tree", CAP_SYS_ADMIN},
    {"perf_event_open", CAP_PERFMON},
    {"pivot_root", always},
    {"query_module", always},
    {"quotactl", CAP_SYS_ADMIN},
    {"quotactl_fd", CAP_SYS_ADMIN},
    {"reboot", CAP_SYS_BOOT},
    {"request_key", always},
    {"setns", CAP_SYS_ADMIN},
    {"settimeofday", CAP_SYS_TIME},
    {"stime", CAP_SYS_TIME},
    {"swapoff", always},
    {"swapon", always},
    {"sysfs", always},
    {"syslog", CAP_SYSLOG},
    {"umount", CAP_SYS_ADMIN},
    {"umount2", CAP_SYS_ADMIN},
    {"unshare", CAP_SYS_ADMIN},
    {"uselib", always},
    {"userfaultfd", CAP_SYS_PTRACE},
    {"ustat", always},
    {"vhangup", CAP_SYS_TTY_CONFIG},
    {"vm86", always},
    {"vm86old", always},
};

// libseccomp has no rule for a range of calls, so this precedes its program, as in runc.
constexpr sock_filter refuse_unknown_calls[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, last_known_call, 0, 4),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, first_arm_call, 0, 2),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, arch)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SCMP_ARCH_ARM, 1, 0),
    BPF_STMT(BPF_RET | BPF_K, SCMP_ACT_ERRNO(ENOSYS)),
};

Error seccomp_failure(const std::string& action, int code) {
  return {Errc::failed, "libseccomp cannot " + action + ": " + std::strerror(-code)};
}

// The kernel also runs programs for the 32-bit processors of the same family.
Result<void> set_seccomp_architectures(scmp_filter_ctx filter, std::uint32_t architecture) {
  if (architecture != SCMP_ARCH_X86_64 && architecture != SCMP_ARCH_AARCH64)
    return Error{Errc::unsupported, "there is no filter for this processor; set seccomp to 'none'"};
  int code =
      seccomp_arch_add(filter, architecture == SCMP_ARCH_X86_64 ? SCMP_ARCH_X86 : SCMP_ARCH_ARM);
  if (code == 0) code = seccomp_arch_remove(filter, SCMP_ARCH_NATIVE);
  if (code == 0) code = seccomp_arch_add(filter, architecture);
  if (code == 0) code = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ERRNO(ENOSYS));
  if (code != 0) return seccomp_failure("select the processor", code);
  return {};
}

Result<void> add_seccomp_rules(scmp_filter_ctx filter, std::uint64_t capabilities) {
  Result<void> result;
  const auto refuse = [&](const char* name, std::uint32_t error, std::uint64_t mask = 0,
                          std::uint64_t value = 0) {
    const scmp_arg_cmp first_argument{
        .arg = 0, .op = SCMP_CMP_MASKED_EQ, .datum_a = mask, .datum_b = value};
    const int code =
        seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(error), seccomp_syscall_resolve_name(name),
                               mask == 0 ? 0 : 1, &first_argument);
    if (code != 0) result = seccomp_failure(std::string("add a rule for ") + name, code);
  };
  for (const RefusedCall& call : refused_calls) {
    if ((capabilities & call.capability_mask()) == 0) refuse(call.name, EPERM);
  }
  // AF_VSOCK leads to the hypervisor, past all address filters, and AF_ALG to the kernel's crypto
  // code. The kernel ignores the upper half of the argument. For 32-bit x86, libseccomp also
  // refuses socketcall(SYS_SOCKET) as a whole, because there the family is in memory.
  for (const int family : {AF_ALG, AF_VSOCK})
    refuse("socket", EPERM, UINT32_MAX, static_cast<std::uint64_t>(family));
  if ((capabilities >> CAP_SYS_ADMIN & 1) != 0) return result;
  // The flags of clone3 are in memory, which a filter can't read. The C library then uses clone.
  refuse("clone3", ENOSYS);
  for (const int flag : {CLONE_NEWNS, CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWUSER,
                         CLONE_NEWPID, CLONE_NEWNET})
    refuse("clone", EPERM, static_cast<std::uint64_t>(flag), static_cast<std::uint64_t>(flag));
  return result;
}

Result<std::string> export_seccomp_program(scmp_filter_ctx filter) {
  const OwnedFile file(::memfd_create("seccomp", MFD_CLOEXEC));
  if (const int code = file ? seccomp_export_bpf(filter, file.get()) : -errno; code != 0)
    return seccomp_failure("write the filter", code);
  std::string program(BPF_MAXINSNS * sizeof(sock_filter), '\0');
  const ssize_t size = ::pread(file.get(), program.data(), program.size(), 0);
  if (size < 0) return seccomp_failure("write the filter", -errno);
  return std::string(reinterpret_cast<const char*>(refuse_unknown_calls),
                     sizeof refuse_unknown_calls)
      .append(program, 0, static_cast<std::size_t>(size));
}

}  // namespace

Result<std::string> default_seccomp_filter(std::uint64_t capabilities) {
  std::uint64_t relevant = 0;
  for (const RefusedCall& call : refused_calls) relevant |= capabilities & call.capability_mask();
  // Compiling would add to the time of each launch, and most tasks have the same capabilities.
  // The map is never destroyed, because agents may still launch tasks while the process exits.
  static auto& compiled = *new std::map<std::uint64_t, std::string>();
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  if (const auto found = compiled.find(relevant); found != compiled.end()) return found->second;
  auto program = compile_seccomp_filter(relevant, seccomp_arch_native());
  if (program) compiled.emplace(relevant, *program);
  return program;
}

Result<std::string> compile_seccomp_filter(std::uint64_t capabilities, std::uint32_t architecture) {
  const std::unique_ptr<void, void (*)(scmp_filter_ctx)> filter(seccomp_init(SCMP_ACT_ALLOW),
                                                                seccomp_release);
  if (!filter) return seccomp_failure("create a filter", -ENOMEM);
  Result<void> done = set_seccomp_architectures(filter.get(), architecture);
  if (done) done = add_seccomp_rules(filter.get(), capabilities);
  return done ? export_seccomp_program(filter.get()) : done.error();
}

}  // namespace cluster::agentlib
