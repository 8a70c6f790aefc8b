#include "agentlib/network/proxy/ingress/login_queue.hpp"

#include <algorithm>
#include <utility>

#include "api/model/password_cost.hpp"
#include "base/check.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t logins_of_service_max = 8;
constexpr std::size_t logins_of_client_max = 2;
constexpr std::size_t requests_of_login_max = 32;

}  // namespace

std::optional<LoginAttempt> parse_login_attempt(std::string_view line) {
  if (line.find('\0') != line.npos) return std::nullopt;  // crypt(3) would ignore the rest.
  LoginAttempt attempt;
  for (std::string* word : {&attempt.service, &attempt.client, &attempt.hash}) {
    const std::size_t end = line.find(' ');
    if (end == line.npos) return std::nullopt;
    *word = line.substr(0, end);
    line.remove_prefix(end + 1);
  }
  if (!password_cost(attempt.hash)) return std::nullopt;
  attempt.password = line;
  return attempt;
}

bool LoginQueue::add(LoginAttempt attempt, int connection) {
  auto site = std::ranges::find(sites_, attempt.service, &Site::service);
  if (site == sites_.end()) site = sites_.insert(site, Site{.service = attempt.service});
  std::size_t of_client = 0;
  for (Check& check : site->checks) {
    if (check.attempt.client == attempt.client) ++of_client;
    if (check.attempt != attempt) continue;
    if (check.connections.size() == requests_of_login_max) return false;
    check.connections.push_back(connection);
    return true;
  }
  if (of_client == logins_of_client_max || site->checks.size() == logins_of_service_max)
    return false;
  site->checks.push_back({.attempt = std::move(attempt), .connections = {connection}});
  return true;
}

std::optional<LoginAttempt> LoginQueue::start_next() {
  const auto site = std::ranges::find(sites_, false, &Site::is_running);
  if (site == sites_.end()) return std::nullopt;
  site->is_running = true;
  return site->checks.front().attempt;
}

std::vector<int> LoginQueue::finish(const LoginAttempt& attempt) {
  const auto site = std::ranges::find(sites_, attempt.service, &Site::service);
  CLUSTER_CHECK(site != sites_.end() && site->is_running, "the check was started");
  std::vector<int> connections = std::move(site->checks.front().connections);
  site->checks.pop_front();
  site->is_running = false;
  if (site->checks.empty()) {
    sites_.erase(site);
  } else {
    sites_.splice(sites_.end(), sites_, site);
  }
  return connections;
}

}  // namespace cluster::proxy
