#include "agentlib/identity/docker_sockets.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>
#include <vector>

#include "agentlib/identity/identity_mount.hpp"
#include "api/model/task_token.hpp"
#include "api/wire/member_messages.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/text.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration docker_status_timeout = std::chrono::seconds(3);

Result<http::RelayTarget> docker_api_of(const Endpoint& master, const wire::MasterStatus& status) {
  const auto api = std::ranges::find(status.apis, "docker", &wire::ApiListener::name);
  if (api == status.apis.end() || api->port == 0)
    return Error{Errc::unsupported,
                 "the cluster's Docker API is off; run `cluster apis enable docker`"};
  const auto server = parse_endpoint(api->url.substr(api->url.rfind('/') + 1));
  if (!server || api->is_port_taken)
    return Error{Errc::unreachable, "no master serves the Docker API: " + api->problem};
  const bool uses_tls = api->url.starts_with("https:");
  if (!uses_tls && !(is_loopback(*server) && is_loopback(master)))
    return Error{Errc::unsupported,
                 "the Docker socket needs masters with HTTPS, unless they listen on loopback"};
  return http::RelayTarget{.server = *server, .uses_tls = uses_tls};
}

}  // namespace

DockerSockets::DockerSockets(runtime::Host& host, const KnownMasters& masters)
    : host_(host),
      masters_(masters),
      client_(host, {}),
      relay_(host.transport().certificate_source()) {}

Result<void> DockerSockets::serve(const std::string& directory, const std::string& token) {
  if (!tokens_.contains(directory)) {
    const std::string link = directory + "/" + identity_docker_link;
    const std::string inside = std::string(identity_mount_target) + "/" + identity_docker_socket;
    if (::symlink(inside.c_str(), link.c_str()) != 0 && errno != EEXIST)
      return system_error("create " + link, errno);
    const std::string socket = directory + "/" + identity_docker_socket;
    auto opened = relay_.listen(socket, [this, directory](const http::TokenRelay::OnTarget& done) {
      host_.post(lifeline_.guard([this, directory, done] {
        ask_next({directory, done, preferred_});
      }));
    });
    if (!opened) return opened;
    ::chmod(socket.c_str(), 0666);
  }
  tokens_[directory] = token;
  return {};
}

void DockerSockets::close(const std::string& directory) {
  if (tokens_.erase(directory) > 0) relay_.close(directory + "/" + identity_docker_socket);
}

void DockerSockets::ask_next(Search search) {
  const std::vector<Endpoint> all = masters_.all();
  if (search.asked >= all.size()) return search.on_target(search.error);
  const Endpoint& master = all[(search.first + search.asked) % all.size()];
  const auto done =
      lifeline_.guard([this, master, open = std::move(search)](
                          const Result<wire::AdminBody>& body) { on_status(open, master, body); });
  client_.ask_at(master, wire::GetStatus(), docker_status_timeout)
      .then([&host = host_, done](Result<wire::AdminBody> result) {
        host.post([finish = done, response = std::move(result)]() mutable { finish(response); });
      });
}

void DockerSockets::on_status(Search search, const Endpoint& master,
                              const Result<wire::AdminBody>& body) {
  const auto token = tokens_.find(search.directory);
  // Without a token, the request would have the permissions of the agent's certificate.
  if (token == tokens_.end() || !is_task_token(token->second))
    return search.on_target(Error{Errc::permission, "the task has no token"});
  if (const auto* status = body ? body->get_if<wire::MasterStatus>() : nullptr) {
    auto target = docker_api_of(master, *status);
    if (target) {
      preferred_ = search.first + search.asked;
      target->token = token->second;
      return search.on_target(std::move(target));
    }
    search.error = target.error();
  }
  ++search.asked;
  ask_next(std::move(search));
}

}  // namespace cluster::agentlib
