#include "host_name.hpp"

#include <netdb.h>
#include <sys/utsname.h>

#include <chrono>
#include <future>
#include <thread>

namespace cluster::app {
namespace {

std::string machine_name() {
  utsname system{};
  return ::uname(&system) == 0 && system.nodename[0] != '\0' ? system.nodename : "localhost";
}

bool is_unknown(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failure = ::getaddrinfo(name.c_str(), nullptr, &hints, &found);
  if (failure == 0) ::freeaddrinfo(found);
  // Without a name server, short names are mostly those that people have invented.
  const bool is_short = name.find('.') == std::string::npos;
  return failure == EAI_NONAME || failure == EAI_NODATA || (failure == EAI_AGAIN && is_short);
}

}  // namespace

std::string own_host_name() {
  static const std::string name = resolves(machine_name()) ? machine_name() : "localhost";
  return name;
}

bool resolves(const std::string& name) {
  std::promise<bool> answer;
  std::future<bool> known = answer.get_future();
  std::thread([answer = std::move(answer), asked = name.empty() ? machine_name() : name]() mutable {
    answer.set_value(!is_unknown(asked));
  }).detach();
  const bool is_answered = known.wait_for(std::chrono::seconds(1)) == std::future_status::ready;
  return !is_answered || known.get();
}

}  // namespace cluster::app
