#include "agentlib/container/capabilities.hpp"

#include <linux/capability.h>

#include <algorithm>
#include <string_view>

#include "base/files/whole_file.hpp"
#include "base/task/capability_names.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

static_assert(std::size(capability_names) == CAP_CHECKPOINT_RESTORE + 1);

constexpr std::uint64_t bit(int capability) { return std::uint64_t{1} << capability; }

}  // namespace

std::uint64_t default_capabilities() {
  return bit(CAP_CHOWN) | bit(CAP_DAC_OVERRIDE) | bit(CAP_FSETID) | bit(CAP_FOWNER) |
         bit(CAP_MKNOD) | bit(CAP_NET_RAW) | bit(CAP_SETGID) | bit(CAP_SETUID) | bit(CAP_SETFCAP) |
         bit(CAP_SETPCAP) | bit(CAP_NET_BIND_SERVICE) | bit(CAP_SYS_CHROOT) | bit(CAP_KILL) |
         bit(CAP_AUDIT_WRITE);
}

Result<std::uint64_t> parse_capabilities(const std::vector<std::string>& names) {
  std::uint64_t all = 0;
  for (const std::string& given : names) {
    std::string name = upper_case(given);
    if (name.starts_with("CAP_")) name.erase(0, 4);
    const auto* found = std::ranges::find(capability_names, name);
    if (name == "ALL") {
      all |= bit(std::size(capability_names)) - 1;
    } else if (found != std::end(capability_names)) {
      all |= bit(static_cast<int>(found - capability_names.begin()));
    } else {
      return Error{Errc::invalid_argument,
                   "there is no capability '" + given + "'; capabilities(7) lists them"};
    }
  }
  return all;
}

std::uint64_t own_capabilities() {
  const std::string status = read_file("/proc/self/status").value_or(std::string());
  constexpr std::string_view name = "\nCapPrm:\t";
  const std::size_t at = status.find(name);
  if (at == status.npos) return 0;
  std::string_view rest = std::string_view(status).substr(at + name.size());
  return take_number<std::uint64_t>(rest, 16).value_or(0);
}

}  // namespace cluster::agentlib
