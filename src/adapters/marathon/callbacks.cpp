#include "adapters/marathon/callbacks.hpp"

#include <algorithm>
#include <utility>

#include "api/model/project.hpp"
#include "master/state/revoked_users.hpp"

namespace cluster::marathon {
namespace {

constexpr Duration answer_max = std::chrono::seconds(5);
constexpr std::size_t waiting_bytes_max = 1u << 20;
constexpr Duration rest_min = std::chrono::seconds(1);
constexpr Duration rest_max = std::chrono::minutes(1);

}  // namespace

std::vector<Callback> active_callbacks(const ClusterState& state, WallTime now) {
  std::vector<Callback> all = documents::marathon_callbacks.find(state).or_empty();
  std::erase_if(all, [&](const Callback& one) {
    if (!one.project_id.empty() &&
        documents::projects.find(state, one.project).or_empty().id != one.project_id)
      return true;
    const Caller subscriber{.name = one.principal, .groups = one.groups};
    if (!registry::AccessControl(state).rights_of(subscriber).allows_some(Right::run)) return true;
    if (one.token.empty())
      return state.documents().contains(registry::revoked_user_document(one.principal));
    const TokenRecord* token = state.tokens().get(one.token);
    return token == nullptr || token->expires_at <= now;
  });
  return all;
}

EventCallbacks::EventCallbacks(runtime::Host& host, services::HttpClient http)
    : host_(host), logger_(host.logger().with_part("marathon")), http_(std::move(http)) {}

void EventCallbacks::set(const std::vector<Callback>& callbacks, const RightsOf& rights_of,
                         bool enforces_host) {
  if (!http_) return;
  std::map<std::string, Target> before = std::exchange(targets_, {});
  for (const Callback& callback : callbacks) {
    Target& target = targets_[callback.url];
    if (const auto known = before.find(callback.url); known != before.end()) {
      target = std::move(known->second);
    }
    target.rights = rights_of(callback);
    target.is_remote_only = enforces_host && !target.rights.allows_some(Right::host);
    target.project = callback.project;
  }
}

std::set<std::string> EventCallbacks::projects() const {
  std::set<std::string> all;
  for (const auto& [url, target] : targets_) all.insert(target.project);
  return all;
}

void EventCallbacks::send(const std::string& text,
                          const std::function<bool(const registry::CallerRights&)>& may_see,
                          const std::string& project) {
  for (auto& [url, target] : targets_) {
    if (target.project != project || target.resting_until > host_.now() || !may_see(target.rights))
      continue;
    if (target.waiting_bytes + text.size() > waiting_bytes_max) {
      logger_.warning("event dropped: a callback is too slow", "host", services::host_of(url),
                      "waiting", target.waiting.size());
      continue;
    }
    target.waiting.push_back(text);
    target.waiting_bytes += text.size();
    if (!target.is_busy) send_next(url, target);
  }
}

void EventCallbacks::send_next(const std::string& url, Target& target) {
  target.is_busy = !target.waiting.empty();
  if (!target.is_busy) return;
  std::string text = std::move(target.waiting.front());
  target.waiting.pop_front();
  target.waiting_bytes -= text.size();
  http_({.url = url,
         .json_body = std::move(text),
         .timeout = answer_max,
         .is_remote_only = target.is_remote_only},
        lifeline_.guard(
            [this, url](const Result<services::HttpAnswer>& answer) { on_answer(url, answer); }));
}

// Whatever the status of an answer is, the event has arrived.
void EventCallbacks::on_answer(const std::string& url, const Result<services::HttpAnswer>& answer) {
  const auto found = targets_.find(url);
  if (found == targets_.end()) return;  // It was removed meanwhile.
  Target& target = found->second;
  if (answer) {
    target.rest = {};
    return send_next(url, target);
  }
  target.rest = std::clamp(2 * target.rest, rest_min, rest_max);
  target.resting_until = host_.now() + target.rest;
  logger_.warning("a callback gets no events for a while", "host", services::host_of(url), "why",
                  answer.error().context, "dropped", target.waiting.size() + 1);
  target.waiting.clear();
  target.waiting_bytes = 0;
  target.is_busy = false;
}

}  // namespace cluster::marathon
