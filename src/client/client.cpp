// Creates and copies `Client`. Its calls are in the folders beside this file, by subject.
#include "cluster/client.hpp"

#include <filesystem>
#include <utility>

#include "client/network_backend.hpp"
#include "client/start.hpp"
#include "cluster/text.hpp"
#include "cluster/workload_identity.hpp"
#include "runtime/transport.hpp"

namespace cluster {
namespace {

Endpoint endpoint_of_socket(const std::string& where) {
  // The path is made absolute, because the node that receives it runs in another directory.
  std::error_code ignored;
  const std::string path = std::filesystem::absolute(where, ignored).string();
  return unix_endpoint(std::filesystem::is_directory(path, ignored) ? path + "/socket" : path);
}

Result<Client> connect_as_task(Runtime& runtime, ClientOptions options) {
  const auto identity = find_workload_identity();
  if (!identity && identity.error().code != Errc::not_found) return identity.error();
  if (!identity || identity->masters.empty()) {
    return Error{Errc::invalid_argument,
                 "a client needs the address of a master in `masters`, or the directory of a node "
                 "in `socket`, unless it runs in a task with identity = true"};
  }
  if (const auto* tls = std::get_if<Tls>(&identity->security)) {
    runtime::Host& host = runtime.host();
    runtime::run_on_node(host, [&] { host.transport().use_certificates(tls->certificates); });
  }
  options.masters = identity->masters;
  if (options.token_file.empty()) options.token_file = identity->token_file;
  auto client = Client::connect(runtime, std::move(options));
  if (!client) return client;
  return client->with_project(identity->project);
}

}  // namespace

struct Client::Impl {
  explicit Impl(std::shared_ptr<calls::Connection> opened) : connection(std::move(opened)) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    if (is_owner) connection->close();
  }

  std::shared_ptr<calls::Connection> connection;
  bool is_owner = true;
};

Client::Client(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)), token_(impl_->connection->options().token) {}

Result<Client> Client::connect(Runtime& runtime, ClientOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (options.masters.empty() && options.socket.empty())
    return connect_as_task(runtime, std::move(options));
  std::optional<Endpoint> socket;
  if (!options.socket.empty()) {
    socket = endpoint_of_socket(options.socket);
  } else if (unix_path(options.masters.front())) {
    socket = options.masters.front();
  }
  if (socket) options.masters.clear();
  auto connection =
      std::make_shared<calls::Connection>(runtime.host(), options, [&](runtime::Host& host) {
        return std::make_unique<calls::NetworkBackend>(host, options.masters, socket);
      });
  connection->must_check_release() = true;
  return ClientAccess::make(std::move(connection));
}

Client Client::with(CallOptions options) const {
  Client copy = *this;
  if (options.timeout != Duration{}) copy.options_.timeout = options.timeout;
  if (options.cancel.stop_possible()) copy.options_.cancel = std::move(options.cancel);
  return copy;
}

Client Client::with_token(std::string token) const {
  Client copy = *this;
  // No master accepts this token. An empty one would give the permissions of the certificate.
  copy.token_ = token.empty() ? "empty" : std::move(token);
  return copy;
}

Client Client::with_project(std::string project) const {
  Client copy = *this;
  copy.project_ = std::move(project);
  return copy;
}

Client ClientAccess::make(std::shared_ptr<calls::Connection> connection) {
  return Client(std::make_shared<Client::Impl>(std::move(connection)));
}

Client ClientAccess::borrow(const Client& client, std::stop_token stop) {
  Client copy = client;
  copy.impl_ = std::make_shared<Client::Impl>(client.impl_->connection);
  copy.impl_->is_owner = false;
  copy.options_.timeout = {};
  copy.options_.cancel = std::move(stop);
  return copy;
}

calls::Call ClientAccess::call_of(const Client& client) {
  return {client.impl_->connection, client.options_, client.token_, client.project_};
}

runtime::Host& ClientAccess::host_of(const Client& client) {
  return client.impl_->connection->outer();
}

}  // namespace cluster
