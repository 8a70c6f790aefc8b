#include "agentlib/files/web_request.hpp"

#include <utility>

#include "agentlib/files/subprocess.hpp"
#include "agentlib/network/address_range.hpp"

namespace cluster::agentlib {

net::WebRequest request_for(std::string url) {
  auto environment = tool_environment();
  return {.url = std::move(url),
          .authorities_file = environment["SSL_CERT_FILE"],
          .authorities_directory = environment["SSL_CERT_DIR"]};
}

void block_ranges(net::WebRequest& request, const std::vector<std::string>& ranges) {
  request.is_blocked = [ranges](const sockaddr& address) { return is_in_ranges(address, ranges); };
}

}  // namespace cluster::agentlib
