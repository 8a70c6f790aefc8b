// HTTP requests of the leading master: to approval URLs, metrics pages, Prometheus, and URLs that
// hear of failed jobs.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::services {

struct HttpRequest {
  std::string url{};        // "http://..." or "https://...".
  std::string json_body{};  // Empty: GET; otherwise POST.
  Duration timeout = std::chrono::seconds(5);
  bool is_remote_only = false;  // The URL must not lead to loopback or a metadata service.
};
struct HttpAnswer {
  int status = 0;
  std::string body{};
};

// Sends a request on a thread of its own and calls `done` once on the node thread, never inside the
// call. Hundreds of requests may be open at the same time. An error says in a few words what went
// wrong ("connection refused"), without the URL.
using HttpClient =
    std::function<void(HttpRequest, std::function<void(const Result<HttpAnswer>&)> done)>;

// Returns the host of a URL. The rest may have secrets, which do not belong into the log.
constexpr std::string_view host_of(std::string_view url) {
  url.remove_prefix(url.find("//") + 2);
  url = url.substr(0, url.find_first_of("/?#"));
  return url.substr(url.rfind('@') + 1);
}

}  // namespace cluster::services
