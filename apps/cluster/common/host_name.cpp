#include "host_name.hpp"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/utsname.h>

#include <array>
#include <chrono>
#include <fstream>
#include <future>
#include <sstream>
#include <thread>

namespace cluster::app {
namespace {

std::string machine_name() {
  utsname system{};
  return ::uname(&system) == 0 && system.nodename[0] != '\0' ? system.nodename : "localhost";
}

std::optional<bool> look_up_host(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failure = ::getaddrinfo(name.c_str(), nullptr, &hints, &found);
  if (failure == 0) ::freeaddrinfo(found);
  // Without a name server, short names are mostly those that people have invented.
  const bool is_short = name.find('.') == std::string::npos;
  if (failure == EAI_NONAME || failure == EAI_NODATA || (failure == EAI_AGAIN && is_short))
    return false;
  return failure == 0 ? std::optional(true) : std::nullopt;
}

std::string default_interface() {
  std::ifstream routes("/proc/net/route");
  for (std::string line; std::getline(routes, line);) {
    std::string name, destination;
    std::istringstream(line) >> name >> destination;
    if (destination == "00000000") return name;
  }
  return {};
}

}  // namespace

std::string own_address() {
  std::string best = "127.0.0.1";
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return best;
  const std::string preferred = default_interface();
  int best_rank = 0;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || (one->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) continue;
    const bool is_ipv4 = one->ifa_addr->sa_family == AF_INET;
    const socklen_t size = is_ipv4 ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ifa_addr, size, text.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST) !=
        0)
      continue;
    const std::string address = text.data();
    const int rank = (is_ipv4 ? 2 : 1) + (one->ifa_name == preferred ? 2 : 0);
    if (rank <= best_rank || address.starts_with("fe80:")) continue;
    best = address;
    best_rank = rank;
  }
  ::freeifaddrs(all);
  return best;
}

std::string own_host_name() {
  static const std::string name =
      resolves(machine_name()).value_or(true) ? machine_name() : "localhost";
  return name;
}

std::optional<bool> resolves(const std::string& name) {
  std::promise<std::optional<bool>> answer;
  auto known = answer.get_future();
  std::thread([answer = std::move(answer), asked = name.empty() ? machine_name() : name]() mutable {
    answer.set_value(look_up_host(asked));
  }).detach();
  const bool is_answered = known.wait_for(std::chrono::seconds(1)) == std::future_status::ready;
  return is_answered ? known.get() : std::nullopt;
}

}  // namespace cluster::app
