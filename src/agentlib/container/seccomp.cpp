#include "agentlib/container/seccomp.hpp"

#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/net.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>

#include "agentlib/container/seccomp_calls.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

// All calls in this range are allowed. Their numbers are the same on every processor, and the
// installed libseccomp may not know their names. Examine each call before extending the range.
constexpr std::uint32_t first_recent_call = 444;  // landlock_create_ruleset
constexpr std::uint32_t last_known_call = 466;    // removexattrat
// 32-bit ARM has a few calls of its own from here on, without which no program starts.
constexpr std::uint32_t first_arm_call = 0xf0000;
constexpr std::uint32_t x86_socketcall = 102;
constexpr std::uint32_t x86_64_uretprobe = 335;
constexpr std::uint32_t last_known_family = 45;  // AF_MCTP

// libseccomp cannot express these rules, so they precede its program.
constexpr sock_filter seccomp_prologue[] = {
    // socketcall(SYS_SOCKET) has the family in memory, which a filter cannot read.
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, arch)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SCMP_ARCH_X86, 0, 5),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, x86_socketcall, 0, 3),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_SOCKET, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SCMP_ACT_ERRNO(EPERM)),
    // The kernel inserts uretprobe into programs that the machine's profilers trace.
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, arch)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SCMP_ARCH_X86_64, 0, 3),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, x86_64_uretprobe, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SCMP_ACT_ALLOW),
    // Recent calls are allowed. Later ones get ENOSYS, so that programs use older ones.
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, first_recent_call, 0, 6),
    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, last_known_call, 1, 0),
    BPF_STMT(BPF_RET | BPF_K, SCMP_ACT_ALLOW),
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
  // The kernel ignores the upper half of the arguments that these rules compare.
  const auto add = [&](std::uint32_t action, const char* names, std::uint32_t mask = 0,
                       std::uint32_t value = 0) {
    const scmp_arg_cmp first_argument{
        .arg = 0, .op = SCMP_CMP_MASKED_EQ, .datum_a = mask, .datum_b = value};
    std::istringstream words(names);
    for (std::string name; words >> name;) {
      const int code =
          seccomp_rule_add_array(filter, action, seccomp_syscall_resolve_name(name.c_str()),
                                 mask == 0 ? 0 : 1, &first_argument);
      if (code != 0) result = seccomp_failure("add a rule for " + name, code);
    }
  };
  // AF_VSOCK leads to the hypervisor, past all address filters, and AF_ALG to the kernel's crypto
  // code.
  for (std::uint32_t family = 0; family <= last_known_family; ++family) {
    if (family != AF_ALG && family != AF_VSOCK) add(SCMP_ACT_ALLOW, "socket", UINT32_MAX, family);
  }
  // Debuggers and sanitizers need ADDR_NO_RANDOMIZE. UINT32_MAX only reads the personality.
  constexpr auto harmless = std::uint32_t{PER_LINUX32} | UNAME26 | ADDR_NO_RANDOMIZE;
  add(SCMP_ACT_ALLOW, "personality", ~harmless, 0);
  add(SCMP_ACT_ALLOW, "personality", UINT32_MAX, UINT32_MAX);
  add(SCMP_ACT_ALLOW, unprivileged_calls);
  for (const PrivilegedCalls& group : privileged_calls) {
    if ((capabilities >> group.capability & 1) != 0) add(SCMP_ACT_ALLOW, group.names);
  }
  if ((capabilities >> CAP_SYS_ADMIN & 1) != 0) return result;
  // The flags of clone3 are in memory, which a filter can't read. The C library then uses clone.
  add(SCMP_ACT_ERRNO(ENOSYS), "clone3");
  constexpr std::uint32_t namespace_flags = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS |
                                            CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID |
                                            CLONE_NEWNET;
  add(SCMP_ACT_ALLOW, "clone", namespace_flags, 0);
  return result;
}

Result<std::string> export_seccomp_program(scmp_filter_ctx filter) {
  const OwnedFile file(::memfd_create("seccomp", MFD_CLOEXEC));
  if (const int code = file ? seccomp_export_bpf(filter, file.get()) : -errno; code != 0)
    return seccomp_failure("write the filter", code);
  std::string program(BPF_MAXINSNS * sizeof(sock_filter), '\0');
  const ssize_t size = ::pread(file.get(), program.data(), program.size(), 0);
  if (size < 0) return seccomp_failure("write the filter", -errno);
  return std::string(reinterpret_cast<const char*>(seccomp_prologue), sizeof seccomp_prologue)
      .append(program, 0, static_cast<std::size_t>(size));
}

}  // namespace

Result<std::string> default_seccomp_filter(std::uint64_t capabilities) {
  std::uint64_t relevant = 0;
  for (const PrivilegedCalls& group : privileged_calls)
    relevant |= capabilities & (std::uint64_t{1} << group.capability);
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
  const std::unique_ptr<void, void (*)(scmp_filter_ctx)> filter(seccomp_init(SCMP_ACT_ERRNO(EPERM)),
                                                                seccomp_release);
  if (!filter) return seccomp_failure("create a filter", -ENOMEM);
  Result<void> done = set_seccomp_architectures(filter.get(), architecture);
  if (done) done = add_seccomp_rules(filter.get(), capabilities);
  return done ? export_seccomp_program(filter.get()) : done.error();
}

}  // namespace cluster::agentlib
