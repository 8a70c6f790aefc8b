#include "agentlib/limits/device_filter.hpp"

#include <fcntl.h>
#include <linux/bpf.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>

#include "agentlib/limits/cgroup.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

struct DeviceNumber {
  bool is_block = false;
  unsigned major = 0;
  unsigned minor = 0;
};

// Files that do not exist, or are no devices, need not be refused.
std::vector<DeviceNumber> numbers_of(const std::vector<std::string>& files) {
  std::vector<DeviceNumber> numbers;
  for (const std::string& file : files) {
    struct stat info {};
    if (::stat(file.c_str(), &info) != 0) continue;
    if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode)) continue;
    numbers.push_back({.is_block = S_ISBLK(info.st_mode),
                       .major = ::major(info.st_rdev),
                       .minor = ::minor(info.st_rdev)});
  }
  return numbers;
}

bpf_insn instruction(int code, int to, int from, int offset, unsigned value) {
  bpf_insn one{};
  one.code = static_cast<std::uint8_t>(code);
  one.dst_reg = static_cast<std::uint8_t>(to & 15);
  one.src_reg = static_cast<std::uint8_t>(from & 15);
  one.off = static_cast<std::int16_t>(offset);
  one.imm = static_cast<std::int32_t>(value);
  return one;
}

// The program gets a bpf_cgroup_dev_ctx in register 1. It returns 0 for this access to the given
// devices, and otherwise 1.
std::vector<bpf_insn> program_for(const std::vector<DeviceNumber>& devices, DeviceAccess access) {
  constexpr int load = BPF_LDX | BPF_MEM | BPF_W;
  constexpr int skip_if_other = BPF_JMP | BPF_JNE | BPF_K;
  constexpr int set = BPF_ALU64 | BPF_MOV | BPF_K;
  constexpr int leave = BPF_JMP | BPF_EXIT;
  std::vector<bpf_insn> program{
      instruction(load, 2, 1, offsetof(bpf_cgroup_dev_ctx, access_type), 0),
      instruction(BPF_ALU64 | BPF_AND | BPF_K, 2, 0, 0, 0xffff),  // The type; above it, the access.
      instruction(load, 3, 1, offsetof(bpf_cgroup_dev_ctx, major), 0),
      instruction(load, 4, 1, offsetof(bpf_cgroup_dev_ctx, minor), 0)};
  if (access != DeviceAccess::all) {
    const unsigned bit = access == DeviceAccess::read ? BPF_DEVCG_ACC_READ : BPF_DEVCG_ACC_WRITE;
    program.push_back(instruction(load, 5, 1, offsetof(bpf_cgroup_dev_ctx, access_type), 0));
    program.push_back(instruction(BPF_JMP | BPF_JSET | BPF_K, 5, 0, 2, bit << 16));
    program.push_back(instruction(set, 0, 0, 0, 1));
    program.push_back(instruction(leave, 0, 0, 0, 0));
  }
  for (const DeviceNumber& device : devices) {
    const unsigned type = device.is_block ? BPF_DEVCG_DEV_BLOCK : BPF_DEVCG_DEV_CHAR;
    program.push_back(instruction(skip_if_other, 2, 0, 4, type));
    program.push_back(instruction(skip_if_other, 3, 0, 3, device.major));
    program.push_back(instruction(skip_if_other, 4, 0, 2, device.minor));
    program.push_back(instruction(set, 0, 0, 0, 0));
    program.push_back(instruction(leave, 0, 0, 0, 0));
  }
  program.push_back(instruction(set, 0, 0, 0, 1));
  program.push_back(instruction(leave, 0, 0, 0, 0));
  return program;
}

int call_bpf(int command, bpf_attr& attributes) {
  return static_cast<int>(::syscall(SYS_bpf, command, &attributes, sizeof attributes));
}

Error refused(const std::string& group, int code) {
  return Error{Errc::unsupported, "cannot refuse devices to " + group + ": " + std::strerror(code)};
}

}  // namespace

Result<void> refuse_devices_v1(const std::string& group, const std::vector<std::string>& files,
                               DeviceAccess access) {
  const char* const letters = access == DeviceAccess::all    ? " rwm"
                              : access == DeviceAccess::read ? " r"
                                                             : " w";
  for (const DeviceNumber& device : numbers_of(files)) {
    const std::string rule = std::string(device.is_block ? "b " : "c ") +
                             std::to_string(device.major) + ":" + std::to_string(device.minor) +
                             letters;
    if (const int code = write_control(group, "devices.deny", rule)) return refused(group, code);
  }
  return {};
}

Result<void> refuse_devices_v2(const std::string& group, const std::vector<std::string>& files,
                               DeviceAccess access) {
  const std::vector<DeviceNumber> devices = numbers_of(files);
  if (devices.empty()) return {};
  const std::vector<bpf_insn> program = program_for(devices, access);
  bpf_attr load{};
  load.prog_type = BPF_PROG_TYPE_CGROUP_DEVICE;
  load.insns = reinterpret_cast<std::uintptr_t>(program.data());
  load.insn_cnt = static_cast<std::uint32_t>(program.size());
  load.license = reinterpret_cast<std::uintptr_t>("Apache-2.0");
  const OwnedFile filter(call_bpf(BPF_PROG_LOAD, load));
  if (!filter) return refused(group, errno);
  const OwnedFile directory(::open(group.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory) return refused(group, errno);
  bpf_attr attach{};
  attach.target_fd = static_cast<std::uint32_t>(directory.get());
  attach.attach_bpf_fd = static_cast<std::uint32_t>(filter.get());
  attach.attach_type = BPF_CGROUP_DEVICE;
  attach.attach_flags = BPF_F_ALLOW_MULTI;  // Filters of the groups around it also apply.
  // The group keeps the program.
  return call_bpf(BPF_PROG_ATTACH, attach) == 0 ? Result<void>() : refused(group, errno);
}

}  // namespace cluster::agentlib
