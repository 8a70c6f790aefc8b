// The gateway of a master: the web UI, its API and the metrics. The APIs that it was given get all
// other requests.
#include <utility>

#include "api/model/caller.hpp"
#include "cluster/gateway.hpp"
#include "cluster/text.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/forwarding/follower.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http_api.hpp"
#include "node/gateway/leader_watch.hpp"
#include "node/gateway/node_side.hpp"
#include "node/gateway/on_server.hpp"
#include "node/gateway/own_address.hpp"
#include "node/gateway/web/api.hpp"
#include "node/gateway/web/site.hpp"
#include "runtime/http/server.hpp"
#include "runtime/transport.hpp"

namespace cluster {
namespace gateway {
namespace {

class MasterGateway final : public Gateway {
 public:
  MasterGateway(GatewayOptions options, std::vector<std::unique_ptr<HttpApi>> apis)
      : options_(std::move(options)), apis_(std::move(apis)), own_names_(own_names(options_)) {}
  ~MasterGateway() override { close(); }

  Result<void> open(runtime::Host& host, const Endpoint& member) override {
    if (apis_.empty() && !options_.zookeeper.empty()) {
      return Error{Errc::unsupported,
                   "this build cannot register masters in ZooKeeper: it has no APIs of Mesos"};
    }
    node_ = std::make_shared<NodeSide>(host);
    runtime::run_on_node(host,
                         [&] { rules_.needs_proof = options_.tls || host.transport().uses_tls(); });
    const auto tls = server_tls(options_, host);
    if (!tls) return tls.error();
    auto server =
        http::HttpServer::start({.listen = options_.listen,
                                 .tls = *tls,
                                 .needs_certificate = options_.needs_certificate,
                                 .logger = host.logger()},
                                [this](HttpRequest request, std::shared_ptr<HttpReply> reply) {
                                  handle(std::move(request), std::move(reply));
                                });
    if (!server && options_.may_be_taken && server.error().code == Errc::address_in_use) {
      host.logger().with_part("gateway").warning(
          "no HTTP: no web UI, and nothing for Mesos' clients", "why", server.error().context);
      return {};
    }
    if (!server) return std::move(server).error();
    server_ = *std::move(server);
    address_ = told_address(options_, server_->endpoint());
    // Clients may be unable to resolve the machine's name.
    if (has_open_host(options_) && !member.host.empty() && !is_wildcard_host(member.host) &&
        !is_loopback(member))
      address_.host = member.host;
    start_forwarding(host, *tls);
    if (options_.oidc) {
      oidc_ = std::make_shared<OidcLogin>(OidcFlow(*options_.oidc,
                                                   make_fetch(options_.oidc->authorities_file),
                                                   [&host] { return host.wall_now(); }));
    }
    context_.emplace(ApiContext{.options = options_,
                                .admission = rules_,
                                .http = address_,
                                .host = host,
                                .server = *server_,
                                .node = node_});
    for (const auto& api : apis_) {
      if (auto opened = api->open(*context_); !opened) return opened;
    }
    server_->executor()->execute([this] { is_open_ = true; });
    host.logger().with_part("gateway").info(
        apis_.empty() ? "serving the web UI" : "serving the web UI and Mesos' clients", "at",
        server_->endpoint());
    return {};
  }

  Endpoint endpoint() const override { return server_ ? server_->endpoint() : options_.listen; }
  Metrics metrics() const override { return server_ ? server_->metrics() : Metrics(); }

  void serve(const MasterParts& parts) override {
    if (!server_) return;
    node_->begin(parts);
    web_ = std::make_unique<WebApi>(with_own_metrics(parts), web_settings(),
                                    [this] { return leader_ ? leader_->news() : LeaderNews(); });
    for (const auto& api : apis_) api->serve(parts);
    parts.operators.set_https(options_.tls.has_value());
    leader_ = std::make_unique<LeaderWatch>(parts, address_, has_open_host(options_),
                                            [this](const LeaderNews& news) {
                                              for (const auto& api : apis_) api->on_leader(news);
                                              server_->executor()->execute([this, news] {
                                                news_ = news;
                                                if (follower_) follower_->on_leader(news);
                                              });
                                            });
    parts.operators.after_start([node = node_] { node->open(); });
  }

  void leave() override {
    if (!leader_) return;
    leader_.reset();
    for (const auto& api : apis_) api->leave();
    web_.reset();
    node_->end();
  }

  void on_report(const TaskKey& task, const TaskStatus& status) override {
    if (!leader_) return;
    for (const auto& api : apis_) api->on_report(task, status);
  }

  void close() override {
    if (!server_) return;
    for (const auto& api : apis_) api->close();
    run_on_server(*server_, [this] { follower_.reset(); });
    oidc_.reset();
    server_.reset();
  }

 private:
  void start_forwarding(runtime::Host& host, const std::optional<Tls>& tls) {
    Follower::Parts parts{.server = *server_,
                          .is_https = tls.has_value(),
                          .certificates = tls ? tls->certificates : nullptr,
                          .serve = [this](HttpRequest request, std::shared_ptr<HttpReply> reply) {
                            HttpApi* api = api_for(request);
                            api->handle(std::move(request), std::move(reply));
                          }};
    if (!tls)
      runtime::run_on_node(host,
                           [&] { parts.certificates = host.transport().certificate_source(); });
    run_on_server(*server_, [&] { follower_ = std::make_unique<Follower>(parts); });
  }

  HttpApi* api_for(const HttpRequest& request) const {
    for (const auto& api : apis_) {
      if (api->serves(request)) return api.get();
    }
    return nullptr;
  }

  // The metrics of the process, with those of this server.
  MasterParts with_own_metrics(const MasterParts& parts) {
    MasterParts all = parts;
    all.metrics = [this, of_others = parts.metrics] {
      Metrics metrics = of_others();
      for (Metric& metric : server_->metrics()) metrics.push_back(std::move(metric));
      return metrics;
    };
    return all;
  }

  ReadJobFile job_reader() const {
    if (options_.read_job_with) return options_.read_job_with;
    if (!options_.read_job) return parse_posted_job;
    return [read = options_.read_job](std::string_view text, const auto& parameters) {
      if (parameters.empty()) return read(text);
      return Result<wire::DeployRequest>(
          Error{Errc::unsupported, "this master takes no parameters of job files"});
    };
  }

  WebSettings web_settings() const {
    WebSettings settings{.sessions = {.admission = rules_,
                                      .is_secure = options_.tls.has_value(),
                                      .cluster_name = options_.cluster_name,
                                      .oidc = oidc_},
                         .read_job = job_reader()};
    if (options_.oidc) {
      settings.sessions.lifetime = options_.oidc->session;
      settings.sessions.callback = options_.oidc->callback;
      settings.sessions.local_users = options_.oidc->local_users;
    }
    return settings;
  }

  void handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
    if (!is_open_) return reply->respond(refusal(503, "The master is starting"));
    if (std::string problem = problem_of_origin(request, own_names_); !problem.empty()) {
      return reply->respond(refusal(403, std::move(problem)));
    }
    if (rules_.needs_proof) recognize_owner(request);
    if (request.names.empty() || caller_of(request).members.empty())
      return route(std::move(request), std::move(reply));
    // Only the node thread knows whether the member has been removed.
    node_->run([this, request = std::move(request), reply = std::move(reply),
                loop = context_->server.executor()](const MasterParts* parts) mutable {
      if (parts == nullptr) return reply->respond(refusal(503, "The master is starting"));
      std::string why = refusal_of_removed(caller_of(request), parts->master.removed_members());
      if (!why.empty()) return reply->respond(refusal(403, std::move(why)));
      loop->execute([this, request = std::move(request), reply = std::move(reply)]() mutable {
        route(std::move(request), std::move(reply));
      });
    });
  }

  void route(HttpRequest request, std::shared_ptr<HttpReply> reply) {
    const bool is_secure = options_.tls.has_value();
    if (auto page = site_response(request, origins_of(news_.others, is_secure))) {
      // Only the leader has the data that the pages show.
      const bool is_elsewhere = !news_.is_self && news_.leader;
      if (is_elsewhere && page->content_type.starts_with("text/html")) {
        page = redirect(news_, request.target);
      }
      return reply->respond(*std::move(page));
    }
    if (request.path == "/metrics" || request.path.starts_with(web_api_path)) {
      return handle_web(std::move(request), std::move(reply));
    }
    if (HttpApi* api = api_for(request)) {
      if (!follower_ || api->shows_redirect(request))
        return api->handle(std::move(request), std::move(reply));
      return follower_->handle(std::move(request), std::move(reply));
    }
    if (request.path != "/health") return reply->respond(no_such_api(request));
    // The pages look for another master with this request if their own has gone.
    context_->host.post([node = node_, reply = std::move(reply)] {
      reply->respond(node->parts() ? HttpResponse() : refusal(503, "The master is starting"));
    });
  }

  void handle_web(HttpRequest request, std::shared_ptr<HttpReply> reply) {
    node_->run([this, request = std::move(request),
                reply = std::move(reply)](const MasterParts* parts) mutable {
      if (parts == nullptr) {
        return reply->respond(json_refusal({Errc::closed, "the master is starting"}, {}));
      }
      if (request.path == "/metrics") return web_->serve_metrics(std::move(request), reply);
      web_->handle(std::move(request), std::move(reply));
    });
  }

  const GatewayOptions options_;
  const std::vector<std::unique_ptr<HttpApi>> apis_;
  AdmissionRules rules_;
  const OwnNames own_names_;
  std::unique_ptr<http::HttpServer> server_;
  std::shared_ptr<OidcLogin> oidc_;  // None without a provider.
  std::shared_ptr<NodeSide> node_;
  Endpoint address_;  // Where others reach the server.
  std::optional<ApiContext> context_;

  // These are used on the node thread.
  std::unique_ptr<LeaderWatch> leader_;
  std::unique_ptr<WebApi> web_;

  // These are used on the server's thread.
  bool is_open_ = false;
  LeaderNews news_;
  std::unique_ptr<Follower> follower_;
};

}  // namespace

std::shared_ptr<Gateway> make_gateway(GatewayOptions options,
                                      std::vector<std::unique_ptr<HttpApi>> apis) {
  return std::make_shared<MasterGateway>(std::move(options), std::move(apis));
}

HttpResponse no_such_api(const HttpRequest& request) {
  return refusal(404, "There is no " + request.path +
                          ": this build has no APIs of other systems, such as Mesos and Marathon");
}

}  // namespace gateway
}  // namespace cluster
