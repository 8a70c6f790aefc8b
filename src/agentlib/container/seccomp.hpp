// The default filter of system calls for tasks in containers.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/result.hpp"

namespace cluster::agentlib {

// Returns a program of `sock_filter` instructions that allows only listed system calls and socket
// families. Some calls are allowed only for tasks with the capability that they need.
Result<std::string> default_seccomp_filter(std::uint64_t capabilities);

// The same without a cache, for AUDIT_ARCH_X86_64 or AUDIT_ARCH_AARCH64. Others are `unsupported`.
Result<std::string> compile_seccomp_filter(std::uint64_t capabilities, std::uint32_t architecture);

}  // namespace cluster::agentlib
