// Lists, enables and disables the optional APIs. Each master reports its listeners in its status.
#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/model/api_setting.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration api_poll_interval = std::chrono::milliseconds(20);
constexpr Duration api_status_timeout = std::chrono::seconds(2);
constexpr std::uint32_t api_ports_tried_max = 20;
constexpr std::uint32_t api_port_step = 2;  // Docker's clients use TLS at 2376, but not at 2375.

// The statuses of the masters that have responded, the most recent state first.
using ApiReports = std::vector<wire::MasterStatus>;

const wire::ApiListener* listener_of(const wire::MasterStatus& master, const std::string& name) {
  const auto found = std::ranges::find(master.apis, name, &wire::ApiListener::name);
  return found == master.apis.end() ? nullptr : &*found;
}

std::vector<wire::ApiListener> listeners_of(const ApiReports& reports, const std::string& name) {
  std::vector<wire::ApiListener> all;
  for (const wire::MasterStatus& master : reports) {
    if (const auto* listener = listener_of(master, name)) all.push_back(*listener);
  }
  return all;
}

std::map<std::string, std::string> api_environment(const std::string& name,
                                                   const std::string& url) {
  if (name == "ecs") return {{"AWS_ENDPOINT_URL_ECS", url}, {"AWS_DEFAULT_REGION", "us-east-1"}};
  if (name == "dcos") return {{"DCOS_URL", url}};
  std::map<std::string, std::string> variables{
      {"DOCKER_HOST", "tcp" + url.substr(std::min(url.find(':'), url.size()))}};
  if (url.starts_with("https:")) variables.emplace("DOCKER_TLS_VERIFY", "1");
  return variables;
}

OptionalApiInfo api_info(const ApiReports& reports, const std::string& name) {
  const auto listeners = listeners_of(reports, name);
  if (listeners.empty() || listeners.front().port == 0) return {.name = name};
  OptionalApiInfo info{.name = name, .is_enabled = true, .port = listeners.front().port};
  const auto is_served = [&](const std::string& url) {
    return std::ranges::count(info.urls, url) > 0;
  };
  for (const wire::ApiListener& one : listeners) {
    if (one.port == info.port && !one.url.empty() && !one.is_port_taken && !is_served(one.url))
      info.urls.push_back(one.url);
  }
  for (const wire::MasterStatus& master : reports) {
    const auto* one = listener_of(master, name);
    if (one != nullptr && (one->problem.empty() || (one->is_port_taken && is_served(one->url))))
      continue;
    info.problems.push_back(
        "master " + std::to_string(master.self.value()) + ": " +
        (one != nullptr ? one->problem : "it serves no HTTP, or its build lacks this API"));
  }
  std::ranges::sort(info.urls);
  if (!info.urls.empty()) info.environment = api_environment(name, info.urls.front());
  return info;
}

Op<void> collect_api_reports(Call call, ApiReports* reports) {
  // Only a leader responds to this. Before there is one, all masters may have outdated settings.
  const wire::CheckAccess check{};
  const auto led = co_await call.ask<void>(check);
  if (!led) co_return led;
  const wire::GetStatus request;
  const auto first = co_await call.ask<wire::MasterStatus>(request);
  if (!first) co_return first.error();
  std::vector<Response<wire::MasterStatus>> others;
  for (const wire::MasterRow& member : first->members) {
    if (member.id != first->self)
      others.push_back(
          call.ask_at<wire::MasterStatus>(member.endpoint, request, api_status_timeout));
  }
  reports->assign(1, *first);
  for (auto& response : others) {
    const auto status = co_await response;
    if (status && status->cluster == first->cluster) reports->push_back(*status);
  }
  std::iter_swap(reports->begin(),
                 std::ranges::max_element(*reports, {}, &wire::MasterStatus::applied));
  if (auto why = call.ended()) co_return *why;
  co_return Result<void>();
}

// Changes the setting, and waits until the masters have acted on it. One that lags for seconds is
// not awaited.
Op<void> set_api_and_wait(Call call, wire::SetApiRequest request, ApiReports* reports) {
  const ChangeOptions unconditional;
  auto done = co_await call.change<void>(request, unconditional);
  const Time deadline = call.host().now() + api_status_timeout;
  std::uint64_t committed = 0;
  while (done) {
    done = co_await collect_api_reports(call, reports);
    if (!done) break;
    if (committed == 0) committed = reports->front().applied;
    if (std::ranges::min(*reports, {}, &wire::MasterStatus::applied).applied >= committed ||
        call.host().now() >= deadline)
      break;
    done = co_await call.sleep(api_poll_interval);
  }
  co_return done;
}

Op<std::vector<OptionalApiInfo>> apis_call(Call call) {
  ApiReports reports;
  const auto collected = co_await collect_api_reports(call, &reports);
  if (!collected) co_return collected.error();
  std::vector<OptionalApiInfo> all;
  for (const KnownApi& known : known_apis) {
    const std::string name(known.name);
    if (!listeners_of(reports, name).empty()) all.push_back(api_info(reports, name));
  }
  co_return all;
}

// True if another program has the port, and not a master that is silent.
bool is_api_port_foreign(const ApiReports& reports, const std::string& name, bool was_enabled) {
  return (!was_enabled || reports.size() == reports.front().members.size()) &&
         std::ranges::all_of(listeners_of(reports, name), &wire::ApiListener::is_port_taken);
}

Op<OptionalApiInfo> enable_api_call(Call call, std::string name, OptionalApiOptions settings) {
  const auto known = find_known_api(name);
  if (!known) co_return known.error();
  ApiReports reports;
  auto done = co_await collect_api_reports(call, &reports);
  if (!done) co_return done.error();
  if (listeners_of(reports, name).empty()) {
    co_return Error{Errc::unsupported,
                    "no master can serve the API " + name +
                        ": it needs this version, built with CLUSTER_ADAPTERS=ON, and `--http`"};
  }
  const wire::SetApiRequest before{.name = name, .port = api_info(reports, name).port};
  wire::SetApiRequest request{.name = name,
                              .port = settings.port != 0 ? settings.port : before.port,
                              .sets_packages = settings.packages.has_value(),
                              .packages = settings.packages.value_or("")};
  if (request.port == 0) request.port = reports.front().is_https ? known->tls_port : known->port;
  OptionalApiInfo info;
  for (std::uint32_t tried = 0; tried < api_ports_tried_max;
       ++tried, request.port += api_port_step) {
    done = co_await set_api_and_wait(call, request, &reports);
    if (!done) co_return done.error();
    info = api_info(reports, name);
    if (!info.urls.empty()) co_return info;
    if (settings.port != 0 || !is_api_port_foreign(reports, name, before.port != 0)) break;
  }
  done = co_await set_api_and_wait(call, before, &reports);
  if (!done) co_return done.error();
  co_return Error{Errc::failed, "no master serves the API " + name +
                                    (info.problems.empty() ? "" : "; " + info.problems.front())};
}

Op<OptionalApiInfo> disable_api_call(Call call, std::string name) {
  ApiReports reports;
  const wire::SetApiRequest request{.name = name};
  const auto done = co_await set_api_and_wait(call, request, &reports);
  if (!done) co_return done.error();
  co_return api_info(reports, name);
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<OptionalApiInfo>> Client::MasterApi::list_apis() const {
  return calls::start(client_, calls::apis_call);
}

Op<OptionalApiInfo> Client::MasterApi::enable_api(std::string name,
                                                  OptionalApiOptions settings) const {
  return calls::start(client_, calls::enable_api_call, std::move(name), std::move(settings));
}

Op<OptionalApiInfo> Client::MasterApi::disable_api(std::string name) const {
  return calls::start(client_, calls::disable_api_call, std::move(name));
}

}  // namespace cluster
