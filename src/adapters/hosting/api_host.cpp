#include "adapters/hosting/api_host.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "adapters/hosting/enabled_api.hpp"
#include "adapters/hosting/project_access.hpp"
#include "cluster/text.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/own_address.hpp"
#include "runtime/net/port_beacon.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::hosting {
namespace {

constexpr Duration reconcile_interval = std::chrono::milliseconds(500);
constexpr Duration takeover_interval = std::chrono::milliseconds(50);
// A dying process closes its beacon and its port in any order.
constexpr Duration quick_takeover_interval = std::chrono::milliseconds(1);
constexpr Duration quick_takeover_time = std::chrono::milliseconds(100);
constexpr Duration clean_up_interval = std::chrono::seconds(3);
constexpr http::HttpLimits api_limits{.connections_max = 2 * requests_max,
                                      .body_size_max = 4u << 20,
                                      .stalled_max = std::chrono::minutes(10),
                                      .allows_upgrades = true,
                                      .keeps_alive_after_streams = true};

struct Listener {
  std::unique_ptr<OptionalApi> api;
  wire::ApiListener status;
  std::uint64_t revision = 0;  // The revision of the setting; 0: there is none.
  std::shared_ptr<EnabledApi> enabled{};
  std::unique_ptr<http::HttpServer> server{};
  net::Descriptor beacon{};
  std::unique_ptr<net::PortWatch> holder{};  // Watches the master that has the port.
  Time quick_until{};
  Time clean_up_at{};
};

std::string problem_of_packages(const ApiSetting& setting) {
  std::error_code ignored;
  if (setting.packages.empty() || std::filesystem::is_directory(setting.packages, ignored))
    return {};
  return "the directory of the packages did not exist when the API started";
}

class ApiHost final : public gateway::HttpApi {
 public:
  explicit ApiHost(OptionalApis apis) {
    for (auto& [name, api] : apis) listeners_.push_back({std::move(api), {.name = name}});
  }

  Result<void> open(const gateway::ApiContext& context) override {
    auto tls = gateway::server_tls(context.options, context.host);
    if (!tls) return tls.error();
    tls_ = *std::move(tls);
    context_ = &context;
    own_names_ = gateway::own_names(context.options);
    return {};
  }

  void close() override {
    while (const std::size_t count = *threads_) threads_->wait(count);
    master_.reset();
  }

  bool serves(const http::HttpRequest&) const override { return false; }
  void handle(http::HttpRequest, std::shared_ptr<http::HttpReply>) override {}
  void on_leader(const gateway::LeaderNews&) override {}
  void on_report(const TaskKey&, const TaskStatus&) override {}

  void serve(const gateway::MasterParts& parts) override {
    parts_.emplace(parts);
    serving_.emplace();
    master_.emplace(parts, context_->admission, tls_);
    alarm_ = parts.host.make_alarm([this] { reconcile(); });
    alarm_->set(parts.host.now());
    parts.operators.set_apis([this] {
      reconcile();
      std::vector<wire::ApiListener> all;
      for (const Listener& listener : listeners_) all.push_back(listener.status);
      return all;
    });
  }

  void leave() override {
    parts_->operators.set_apis(nullptr);
    alarm_.reset();
    serving_.reset();
    for (Listener& listener : listeners_) disable(listener);
    master_->leave();
    parts_.reset();
  }

 private:
  void reconcile() {
    Duration pause = reconcile_interval;
    for (Listener& listener : listeners_) {
      follow_setting(listener);
      if (!listener.enabled) continue;
      if (!listener.server) listen(listener);
      if (listener.status.is_port_taken) pause = std::min(pause, await_port(listener));
      if (listener.server && listener.beacon.get() < 0)
        listener.beacon = net::open_port_beacon(address_of(listener));
      if (parts_->master.is_leading()) clean_up_if_due(listener);
    }
    master_->close_idle_clients();
    alarm_->set(parts_->host.now() + pause);
  }

  Endpoint address_of(const Listener& listener) const {
    return {context_->server.endpoint().host, static_cast<std::uint16_t>(listener.status.port)};
  }

  // Returns the time until the next attempt. Polling alone is too slow for the AWS SDKs, which give
  // up after three attempts within 75 ms on average.
  Duration await_port(Listener& listener) {
    runtime::Host& host = parts_->host;
    if (host.now() < listener.quick_until) return quick_takeover_interval;
    if (listener.holder && listener.holder->has_beacon()) return takeover_interval;
    const auto take_over = serving_->guard([this, &listener] {
      listener.holder.reset();
      listener.quick_until = parts_->host.now() + quick_takeover_time;
      reconcile();
    });
    listener.holder = std::make_unique<net::PortWatch>(
        address_of(listener), [&host, take_over] { host.post(take_over); });
    return takeover_interval;
  }

  void follow_setting(Listener& listener) {
    const std::string name = listener.status.name;
    const auto setting = documents::apis.find(parts_->registry.state(), name);
    if (listener.revision == setting.revision()) return;
    disable(listener);
    if (!setting.exists()) return;
    listener.revision = setting.revision();
    if (!setting)
      return master_->logger().error("an API cannot start", "api", name, "why",
                                     setting.result().error().context);
    listener.status.port = setting->port;
    listener.enabled.reset(new EnabledApi{*master_, *listener.api, name, *setting});
  }

  static void disable(Listener& listener) {
    listener.server.reset();
    listener.beacon.close();
    listener.holder.reset();
    if (listener.enabled) std::exchange(listener.enabled, nullptr)->stop.request_stop();
    listener.revision = 0;
    listener.status = {.name = listener.status.name};
  }

  // Masters that share a machine all try this, so one of them takes over when another ends.
  void listen(Listener& listener) {
    wire::ApiListener& status = listener.status;
    const auto port = static_cast<std::uint16_t>(status.port);
    const auto told = parse_endpoint(parts_->operators.http_of(parts_->log.self()));
    status.url = (tls_ ? "https://" : "http://") +
                 to_string(Endpoint{told ? told->host : context_->http.host, port});
    const auto is_streamed = [&api = *listener.api](http::HttpRequest head) {
      take_project(head);
      return api.is_streamed(head);
    };
    const auto has_raw_input = [&api = *listener.api](http::HttpRequest head) {
      take_project(head);
      return api.has_raw_input(head);
    };
    auto server = http::HttpServer::start(
        {.listen = address_of(listener),
         .tls = tls_,
         .needs_certificate = context_->options.needs_certificate,
         .limits = api_limits,
         .logger = parts_->host.logger(),
         .is_streamed = is_streamed,
         .has_raw_input = has_raw_input},
        [this, enabled = listener.enabled](http::HttpRequest request,
                                           const std::shared_ptr<http::HttpReply>& reply) {
          accept(enabled, std::move(request), reply);
        });
    status.is_port_taken = !server && server.error().code == Errc::address_in_use;
    const std::string before = std::exchange(status.problem, server ? "" : server.error().context);
    if (server) {
      listener.server = *std::move(server);
      master_->logger().info("serving an API", "api", status.name, "at", status.url);
      status.problem = problem_of_packages(listener.enabled->setting);
      return;
    }
    if (!status.is_port_taken) status.url.clear();
    if (status.problem != before) {
      master_->logger().info("waiting for the port of an API", "api", status.name, "why",
                             status.problem);
    }
  }

  // Runs on the server's thread.
  void accept(const std::shared_ptr<EnabledApi>& enabled, http::HttpRequest request,
              const std::shared_ptr<http::HttpReply>& reply) {
    if (std::string problem = gateway::problem_of_origin(request, own_names_); !problem.empty())
      return reply->respond(
          enabled->api.error_response(403, {Errc::permission, std::move(problem)}));
    if (enabled->master.rules().needs_proof) gateway::recognize_owner(request);
    auto work = [enabled, received = std::move(request), reply]() mutable {
      serve_request(*enabled, std::move(received), reply);
      --enabled->requests;
    };
    if (++enabled->requests <= requests_max && start_thread(std::move(work))) return;
    --enabled->requests;
    reply->respond(enabled->api.error_response(
        503, {Errc::overloaded,
              "this master has too many open requests; use another one, or try later"}));
  }

  void clean_up_if_due(Listener& listener) {
    const Time now = parts_->host.now();
    // The pause begins when a cleanup ends, however long that takes.
    if (listener.enabled->is_cleaning) listener.clean_up_at = now + clean_up_interval;
    if (now < listener.clean_up_at) return;
    listener.clean_up_at = now + clean_up_interval;
    listener.enabled->is_cleaning = true;
    const bool has_started = start_thread([enabled = listener.enabled] {
      clean_up_projects(*enabled);
      enabled->is_cleaning = false;
    });
    if (!has_started) listener.enabled->is_cleaning = false;
  }

  bool start_thread(std::function<void()> work) {
    ++*threads_;
    const auto started = net::start_detached_thread(
        "cluster-api", [count = threads_, body = std::move(work)]() mutable {
          std::exchange(body, nullptr)();  // Its captures end before `close` continues.
          --*count;
          count->notify_all();
        });
    if (!started) --*threads_;
    return started.has_value();
  }

  const gateway::ApiContext* context_ = nullptr;
  std::optional<Tls> tls_;
  gateway::OwnNames own_names_;
  const std::shared_ptr<std::atomic<std::size_t>> threads_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  std::optional<MasterAccess> master_;

  // These are used on the node thread.
  std::optional<gateway::MasterParts> parts_;
  std::vector<Listener> listeners_;
  std::unique_ptr<runtime::Alarm> alarm_;
  std::optional<runtime::Lifeline> serving_;
};

}  // namespace

std::unique_ptr<gateway::HttpApi> make_api_host(OptionalApis apis) {
  return std::make_unique<ApiHost>(std::move(apis));
}

}  // namespace cluster::hosting
