#include "adapters/docker/api.hpp"

#include <utility>

#include "adapters/docker/common/attached_streams.hpp"
#include "adapters/docker/common/body_schema.hpp"
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/routes.hpp"
#include "api/model/hidden_values.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

class DockerApi final : public hosting::OptionalApi {
 public:
  DockerApi() {
    for (const Routes& some :
         {container_routes(), connection_routes(), process_routes(), image_archive_routes(),
          stream_routes(), exec_routes(), archive_routes(), image_routes(), system_routes(),
          network_routes(), volume_routes(), swarm_routes()})
      routes_.insert(routes_.end(), some.begin(), some.end());
  }

  bool is_streamed(const http::HttpRequest& head) const override {
    return (head.method == "PUT" && head.path.ends_with("/archive")) ||
           (head.method == "POST" &&
            (head.path.ends_with("/build") || head.path.ends_with("/images/load") ||
             (head.path.ends_with("/images/create") && head.parameters.contains("fromSrc"))));
  }

  bool has_raw_input(const http::HttpRequest& head) const override {
    const std::string_view path = without_version(head.path);
    return head.method == "POST" &&
           (match_path("/containers/*/attach", path) || match_path("/exec/*/start", path));
  }

  std::optional<Reply> respond_to_anyone(const http::HttpRequest& request) override {
    const std::string_view path = without_version(request.path);
    if (path == "/version") return version_reply();
    if (path != "/_ping") return std::nullopt;
    // With the builder 1, clients send /build instead of trying BuildKit.
    return Reply{.content_type = "text/plain; charset=utf-8",
                 .body = "OK",
                 .headers = {{"Api-Version", api_version},
                             {"Ostype", "linux"},
                             {"Builder-Version", "1"},
                             {"Docker-Experimental", "false"},
                             {"Swarm", "active/manager"}}};
  }

  void handle(hosting::Exchange& exchange, const Scope& scope) override {
    auto reply = dispatch(exchange, scope);
    if (!reply) return exchange.respond(error_response(status_of(reply.error()), reply.error()));
    if (exchange.request().method == "GET" && reply->content_type == "application/json" &&
        !exchange.has_right(Right::exec))
      reply->body = json_without_values(reply->body);
    if (reply->status != streamed_reply().status) exchange.respond(*std::move(reply));
  }

  Reply error_response(int status, const Error& error) const override {
    return error_reply(status, error.context);
  }

  void clean_up(const Scope& scope) override {
    clean_up_volumes(scope);
    clean_up_containers(scope);
    clean_up_execs(scope);
    clean_up_events(scope);
  }

 private:
  Result<Reply> dispatch(hosting::Exchange& exchange, const Scope& scope) {
    const http::HttpRequest& head = exchange.request();
    std::string_view path = without_version(head.path);
    if (path.ends_with('/')) path.remove_suffix(1);
    for (const Route& route : routes_) {
      auto name = route.method == head.method ? match_path(route.path, path) : std::nullopt;
      if (!name) continue;
      const std::string_view text = without_spaces(head.body);
      auto body = parse_json(text.empty() || text == "null" ? "{}" : text);
      if (!body) return Error{Errc::invalid_argument, "invalid JSON: " + body.error().context};
      if (!body->is_object())
        return Error{Errc::invalid_argument, "the body must be a JSON object"};
      Request request{scope,           exchange,         attached_,
                      head.parameters, *std::move(name), canonical_body(route.path, *body)};
      return route.handle(request);
    }
    return Error{Errc::not_found, "page not found: this cluster does not serve " + head.method +
                                      " " + std::string(path)};
  }

  Routes routes_;
  AttachedStreams attached_;
};

}  // namespace

std::unique_ptr<hosting::OptionalApi> make_api() { return std::make_unique<DockerApi>(); }

}  // namespace cluster::docker
