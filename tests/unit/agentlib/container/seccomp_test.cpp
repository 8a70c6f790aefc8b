// Interprets the filter for every system call of four processors, and compares its decisions with
// a table of the kernel's numbers.
#include "agentlib/container/seccomp.hpp"

#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/net.h>
#include <linux/seccomp.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <map>
#include <vector>

#include "tests/catch.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::array<std::uint32_t, 4> filtered_processors{AUDIT_ARCH_X86_64, AUDIT_ARCH_I386,
                                                           AUDIT_ARCH_AARCH64, AUDIT_ARCH_ARM};
constexpr std::array clone_numbers{56, 120, 220, 120};

struct ExpectedRefusal {
  std::array<int, 4> numbers;  // -1: this processor has no such call.
  int capability;              // -1: none allows it.
  int other_capability = -1;
};
constexpr ExpectedRefusal expected_refusals[] = {
    {{156, 149, -1, 149}, -1},                           // _sysctl
    {{163, 51, 89, 51}, CAP_SYS_PACCT},                  // acct
    {{248, 286, 217, 309}, -1},                          // add_key
    {{321, 357, 280, 386}, CAP_BPF, CAP_SYS_ADMIN},      // bpf
    {{161, 61, 51, 61}, CAP_SYS_CHROOT, CAP_SYS_ADMIN},  // chroot
    {{227, 264, 112, 262}, CAP_SYS_TIME},                // clock_settime
    {{-1, 404, -1, 404}, CAP_SYS_TIME},                  // clock_settime64
    {{174, 127, -1, -1}, -1},                            // create_module
    {{176, 129, 106, 129}, CAP_SYS_MODULE},              // delete_module
    {{300, 338, 262, 367}, CAP_SYS_ADMIN},               // fanotify_init
    {{313, 350, 273, 379}, CAP_SYS_MODULE},              // finit_module
    {{431, 431, 431, 431}, CAP_SYS_ADMIN},               // fsconfig
    {{432, 432, 432, 432}, CAP_SYS_ADMIN},               // fsmount
    {{430, 430, 430, 430}, CAP_SYS_ADMIN},               // fsopen
    {{433, 433, 433, 433}, CAP_SYS_ADMIN},               // fspick
    {{177, 130, -1, -1}, -1},                            // get_kernel_syms
    {{175, 128, 105, 128}, CAP_SYS_MODULE},              // init_module
    {{426, 426, 426, 426}, -1},                          // io_uring_enter
    {{427, 427, 427, 427}, -1},                          // io_uring_register
    {{425, 425, 425, 425}, -1},                          // io_uring_setup
    {{173, 101, -1, -1}, CAP_SYS_RAWIO},                 // ioperm
    {{172, 110, -1, -1}, CAP_SYS_RAWIO},                 // iopl
    {{312, 349, 272, 378}, CAP_SYS_PTRACE},              // kcmp
    {{320, -1, 294, 401}, CAP_SYS_BOOT},                 // kexec_file_load
    {{246, 283, 104, 347}, CAP_SYS_BOOT},                // kexec_load
    {{250, 288, 219, 311}, -1},                          // keyctl
    {{212, 253, 18, 249}, CAP_SYS_ADMIN},                // lookup_dcookie
    {{256, 294, 238, 400}, CAP_SYS_NICE},                // migrate_pages
    {{165, 21, 40, 21}, CAP_SYS_ADMIN},                  // mount
    {{442, 442, 442, 442}, CAP_SYS_ADMIN},               // mount_setattr
    {{429, 429, 429, 429}, CAP_SYS_ADMIN},               // move_mount
    {{279, 317, 239, 344}, CAP_SYS_NICE},                // move_pages
    {{180, 169, 42, 169}, -1},                           // nfsservctl
    {{304, 342, 265, 371}, CAP_DAC_READ_SEARCH},         // open_by_handle_at
    {{428, 428, 428, 428}, CAP_SYS_ADMIN},               // open_tree
    {{298, 336, 241, 364}, CAP_PERFMON, CAP_SYS_ADMIN},  // perf_event_open
    {{155, 217, 41, 218}, -1},                           // pivot_root
    {{440, 440, 440, 440}, CAP_SYS_PTRACE},              // process_madvise
    {{178, 167, -1, -1}, -1},                            // query_module
    {{179, 131, 60, 131}, CAP_SYS_ADMIN},                // quotactl
    {{443, 443, 443, 443}, CAP_SYS_ADMIN},               // quotactl_fd
    {{169, 88, 142, 88}, CAP_SYS_BOOT},                  // reboot
    {{249, 287, 218, 310}, -1},                          // request_key
    {{171, 121, 162, 121}, CAP_SYS_ADMIN},               // setdomainname
    {{170, 74, 161, 74}, CAP_SYS_ADMIN},                 // sethostname
    {{308, 346, 268, 375}, CAP_SYS_ADMIN},               // setns
    {{164, 79, 170, 79}, CAP_SYS_TIME},                  // settimeofday
    {{-1, 25, -1, -1}, CAP_SYS_TIME},                    // stime
    {{168, 115, 225, 115}, -1},                          // swapoff
    {{167, 87, 224, 87}, -1},                            // swapon
    {{139, 135, -1, 135}, -1},                           // sysfs
    {{103, 103, 116, 103}, CAP_SYSLOG, CAP_SYS_ADMIN},   // syslog
    {{-1, 22, -1, -1}, CAP_SYS_ADMIN},                   // umount
    {{166, 52, 39, 52}, CAP_SYS_ADMIN},                  // umount2
    {{272, 310, 97, 337}, CAP_SYS_ADMIN},                // unshare
    {{134, 86, -1, 86}, -1},                             // uselib
    {{323, 374, 282, 388}, CAP_SYS_PTRACE},              // userfaultfd
    {{136, 62, -1, 62}, -1},                             // ustat
    {{153, 111, 58, 111}, CAP_SYS_TTY_CONFIG},           // vhangup
    {{-1, 166, -1, -1}, -1},                             // vm86
    {{-1, 113, -1, -1}, -1},                             // vm86old
};

// Returns the numbers that are unassigned, or whose calls are obsolete or were never implemented.
std::vector<int> unused_call_numbers(std::size_t index) {
  const std::array<std::vector<int>, 4> single{{
      {181, 182, 183, 184, 185, 236},
      {17, 18,  28,  31,  32,  35,  44,  53,  56,  58,  59,  68,  69, 84,
       98, 109, 112, 134, 137, 188, 189, 222, 223, 251, 273, 285, 415},
      {244, 245, 246, 247, 248, 249, 250, 251, 252, 253, 254, 255, 256, 257, 258, 259},
      {7,   13,  17,  18,  22,  25,  27,  28,  30,  31,  32,  35,  44,  48,  53,  56,  58,
       59,  68,  69,  76,  82,  84,  89,  90,  98,  101, 102, 109, 110, 112, 113, 117, 123,
       127, 130, 134, 137, 166, 167, 188, 189, 222, 223, 254, 255, 313, 402, 415},
  }};
  constexpr int ranges[4][2] = {{336, 424}, {387, 393}, {295, 424}, {271, 274}};
  std::vector<int> numbers = single[index];
  for (int number = ranges[index][0]; number < ranges[index][1]; ++number)
    numbers.push_back(number);
  return numbers;
}

// Returns the errno of the call, 0 if it is allowed, or -1 for anything else.
int filter_decision(const std::string& program, std::uint32_t processor, int number,
                    std::uint64_t argument = 0) {
  const seccomp_data call{
      .nr = number, .arch = processor, .instruction_pointer = 0, .args = {argument}};
  std::uint32_t value = 0;
  for (std::size_t at = 0;; ++at) {
    sock_filter step{};
    std::memcpy(&step, &program.at(at * sizeof step), sizeof step);
    switch (step.code) {
      case BPF_LD | BPF_ABS:
        std::memcpy(&value, reinterpret_cast<const char*>(&call) + step.k, sizeof value);
        break;
      case BPF_ALU | BPF_AND: value &= step.k; break;
      case BPF_JMP | BPF_JA: at += step.k; break;
      case BPF_JMP | BPF_JEQ: at += value == step.k ? step.jt : step.jf; break;
      case BPF_JMP | BPF_JGT: at += value > step.k ? step.jt : step.jf; break;
      case BPF_JMP | BPF_JGE: at += value >= step.k ? step.jt : step.jf; break;
      case BPF_RET:
        return step.k == SECCOMP_RET_ALLOW ? 0 : static_cast<int>(step.k ^ SECCOMP_RET_ERRNO);
      default: return -1;
    }
  }
}

TEST_CASE("the seccomp filter decides each call by the task's capabilities",
          "[container][seccomp]") {
  const std::size_t index = GENERATE(0U, 1U, 2U, 3U);
  const std::uint32_t processor = filtered_processors[index];
  for (int capability = 0; capability <= CAP_LAST_CAP; ++capability) {
    CAPTURE(index, capability);
    const std::string program =
        compile_seccomp_filter(std::uint64_t{1} << capability, filtered_processors[index / 2 * 2])
            .value();
    std::map<int, int> expected{{467, ENOSYS}};
    for (const int number : unused_call_numbers(index)) expected[number] = EPERM;
    if (capability != CAP_SYS_ADMIN) expected[435] = ENOSYS;  // clone3
    for (const ExpectedRefusal& call : expected_refusals) {
      if (call.numbers[index] >= 0 && call.capability != capability &&
          call.other_capability != capability)
        expected[call.numbers[index]] = EPERM;
    }
    std::string wrong;
    for (int number = 0; number <= 467; ++number) {
      if (filter_decision(program, processor, number) != expected[number])
        wrong += " " + std::to_string(number);
    }
    REQUIRE(wrong == "");

    std::uint64_t refused_flags = 0;
    for (std::uint64_t flag = 1; flag != 0; flag <<= 1) {
      if (filter_decision(program, processor, clone_numbers[index], flag | 17) == EPERM)
        refused_flags |= flag;
    }
    REQUIRE(refused_flags == (capability == CAP_SYS_ADMIN ? 0U : 0x7e020000U));  // CLONE_NEW*
    const bool is_arm = processor == AUDIT_ARCH_ARM;
    REQUIRE(filter_decision(program, processor, 0xf0005) == (is_arm ? 0 : ENOSYS));  // set_tls
    for (const int number : {0x400000a5, -1})  // The first is x32's mount.
      REQUIRE(filter_decision(program, processor, number) == (is_arm ? EPERM : ENOSYS));
    REQUIRE(filter_decision(program, filtered_processors[index ^ 2], 1) == ENOSYS);
  }
}

TEST_CASE("the seccomp filter refuses every way to a socket of AF_VSOCK or AF_ALG",
          "[container][seccomp]") {
  constexpr std::array socket_numbers{41, 359, 198, 281};
  constexpr int socketcall = 102;
  const std::size_t index = GENERATE(0U, 1U, 2U, 3U);
  const std::uint64_t capabilities = GENERATE(std::uint64_t{0}, UINT64_MAX);
  const std::uint32_t processor = filtered_processors[index];
  const std::string program =
      compile_seccomp_filter(capabilities, filtered_processors[index / 2 * 2]).value();
  for (std::uint64_t family = 0; family < 64; ++family) {
    for (const std::uint64_t upper : {0U, 1U, UINT32_MAX}) {
      CAPTURE(index, capabilities, family, upper);
      CHECK(filter_decision(program, processor, socket_numbers[index], upper << 32 | family) ==
            (family == AF_VSOCK || family == AF_ALG || family > 45 ? EPERM : 0));
    }
  }
  CHECK(filter_decision(program, processor, 425) == EPERM);  // io_uring_setup
  if (processor != AUDIT_ARCH_I386) return;
  for (std::uint64_t call = SYS_SOCKET; call <= SYS_SENDMMSG; ++call) {
    CAPTURE(call);
    CHECK(filter_decision(program, processor, socketcall, call) ==
          (call == SYS_SOCKET ? EPERM : 0));
  }
  CHECK(filter_decision(program, processor, socketcall, std::uint64_t{1} << 32 | SYS_SOCKET) ==
        EPERM);
}

TEST_CASE("the seccomp filter allows only harmless personalities", "[container][seccomp]") {
  constexpr std::array numbers{135, 136, 92, 136};
  const std::size_t index = GENERATE(0U, 1U, 2U, 3U);
  const std::string program = compile_seccomp_filter(0, filtered_processors[index / 2 * 2]).value();
  const auto decision = [&](std::uint64_t argument) {
    return filter_decision(program, filtered_processors[index], numbers[index], argument);
  };
  constexpr std::uint32_t harmless = 0x60008;  // ADDR_NO_RANDOMIZE, UNAME26 and PER_LINUX32.
  for (std::uint32_t flag = 1; flag != 0; flag <<= 1)
    CHECK(decision(flag) == ((flag & harmless) != 0 ? 0 : EPERM));
  CHECK(decision(harmless) == 0);
  CHECK(decision(UINT32_MAX) == 0);
  CHECK(decision(UINT64_MAX) == 0);
}

TEST_CASE("a cached seccomp filter is not used for other capabilities", "[container][seccomp]") {
  const std::string plain = default_seccomp_filter(0).value();
  CHECK(default_seccomp_filter(1U << CAP_SYS_ADMIN).value() != plain);
  CHECK(default_seccomp_filter(1U << CAP_CHOWN).value() == plain);
  CHECK(compile_seccomp_filter(0, AUDIT_ARCH_S390X).error().code == Errc::unsupported);
}

}  // namespace
}  // namespace cluster::agentlib
