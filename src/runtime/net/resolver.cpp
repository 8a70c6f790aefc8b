#include "runtime/net/resolver.hpp"

#include <netdb.h>

#include <cerrno>
#include <cstring>

namespace cluster::net {
namespace {

class SystemResolver final : public Resolver {
 public:
  Result<std::vector<SocketAddress>> resolve(const std::string& host) override {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    int failure = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
    if (failure != 0) {
      return Error{Errc::unreachable,
                   failure == EAI_SYSTEM ? describe_errno(errno) : gai_strerror(failure)};
    }
    std::vector<SocketAddress> addresses;
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
      SocketAddress address;
      address.size = one->ai_addrlen;
      std::memcpy(&address.storage, one->ai_addr, one->ai_addrlen);
      addresses.push_back(address);
    }
    ::freeaddrinfo(found);
    return addresses;
  }
};

}  // namespace

std::shared_ptr<Resolver> system_resolver() { return std::make_shared<SystemResolver>(); }

}  // namespace cluster::net
