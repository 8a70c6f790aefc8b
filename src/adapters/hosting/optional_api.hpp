// The interface between a master and an API that an operator enables, such as Docker's.
//
// Every master serves such an API on a separate port. Each request gets a thread, on which its
// handler may block, for example in `Op::get`. See docs/adr/0043-optional-apis.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "adapters/hosting/records.hpp"
#include "api/model/access.hpp"
#include "api/model/api_setting.hpp"
#include "cluster/client.hpp"
#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "runtime/http/http.hpp"

namespace cluster::hosting {

// Gives access to one project of the cluster. It is valid until the handler returns.
struct Scope {
  // It is limited to `project`, and its calls are cancelled by `stop`. For steps that must finish
  // after the client has left, give `Client::with` the token of another, living stop source.
  // Shutdown ends those too.
  Client client;
  Records& records;
  std::string project;   // "default" for the default project.
  std::stop_token stop;  // The client has left, the API was disabled, or the master stops.
};

// Says how to send a request to a gateway with the caller's permissions.
struct GatewayAccess {
  Endpoint endpoint{};
  std::optional<Tls> tls{};  // It has the master's certificate, so the token must be sent.
  std::string token{};
};

// One request and its response. One thread may read while others write.
class Exchange {
 public:
  virtual ~Exchange() = default;

  virtual const http::HttpRequest& request() const = 0;
  // Fails with `permission` unless the caller has this right for the whole project.
  virtual Result<void> require(Right) const = 0;
  // True if the caller has it for the project and for all of `records_of`. Nothing is audited.
  virtual bool has_right(Right) const = 0;
  // Fails with `unsupported` unless the masters and the client use only this machine's loopback,
  // and with `permission` unless the caller is an admin and the owner. Then the caller's code may
  // run on the master.
  virtual Result<void> require_local_admin() const = 0;
  // True if the client is a process of the master's own user, and does not act for a task.
  virtual bool is_from_owner() const = 0;
  // Opens the records of any project that the caller may view, until the handler returns.
  virtual Result<std::shared_ptr<Records>> records_of(const std::string& project) = 0;
  // Finds the gateway of the agent with this id, or that of the leader for an empty one.
  virtual Result<GatewayAccess> gateway_of(const std::string& agent) const = 0;
  virtual const ApiSetting& setting() const = 0;

  // A handler calls one of these three, once. The last two send the head at once: `begin_stream`
  // for a chunked body, and `upgrade` for raw bytes in both directions. `upgrade` sends status 101
  // with its two headers if the request has the header Upgrade, and else status 200.
  virtual void respond(http::HttpResponse) = 0;
  virtual void begin_stream(http::HttpResponse head) = 0;
  virtual void upgrade(http::HttpResponse head) = 0;

  // Blocks while the client reads too slowly. Returns false after `Scope::stop`.
  virtual bool write(std::string_view) = 0;
  // Waits for the next bytes of a streamed body or an upgraded connection. Returns "" at their end,
  // which includes a half-closed connection. Fails with `cancelled` after `cancel` or
  // `Scope::stop`.
  virtual Result<std::string> read(std::stop_token cancel = {}) = 0;
  // Closes the connection, so that the client sees an incomplete response.
  virtual void abort() = 0;
  // Ends a stream normally, as the handler's return does. This does not cause `Scope::stop`.
  virtual void end_stream() = 0;
};

// Returns the token of an AWS access key id, or "" unless that token is valid. It may block.
using AccessKeyLookup = std::function<Result<std::string>(const std::string& key_id)>;

struct RequestIdentity {
  // None: the usual headers have the token. Empty: the certificate, if any, names the caller.
  std::optional<std::string> token{};
  // Empty: the header Cluster-Project or the path prefix /projects/NAME selects it. Without those
  // it is the default project, or else the only one that the caller may use.
  std::string project{};
  // True: the scope has no project and no records, and the caller needs no right for one.
  bool is_unscoped = false;
};

// Each master has one object, whose methods are called from many threads at once.
class OptionalApi {
 public:
  virtual ~OptionalApi() = default;

  // True: the handler reads a body of any size with `Exchange::read`. Other bodies are in the
  // request, and limited to 4 MiB. It must not block.
  virtual bool is_streamed(const http::HttpRequest& /*head*/) const { return false; }
  // True: `Exchange::upgrade` gets input also without the header Upgrade. It must not block.
  virtual bool has_raw_input(const http::HttpRequest& /*head*/) const { return false; }
  // Reads credentials that have the API's own form.
  virtual Result<RequestIdentity> identify(const http::HttpRequest&, const AccessKeyLookup&) {
    return RequestIdentity();
  }
  // Responds to a request that needs no caller, such as a ping. It is called before `identify`.
  virtual std::optional<http::HttpResponse> respond_to_anyone(const http::HttpRequest&) {
    return std::nullopt;
  }
  // Serves a caller who may view the project. The scope's client has the caller's permissions.
  virtual void handle(Exchange&, const Scope&) = 0;
  // Formats an error of `identify` or of the master. `status` is the usual one. It must not block.
  virtual http::HttpResponse error_response(int status, const Error&) const = 0;

  // The leader calls this every few seconds for each project that has records. The scope's client
  // can only read, stop and remove things of that project; it cannot start anything.
  virtual void clean_up(const Scope&) {}
};

int http_status_of(const Error&);

}  // namespace cluster::hosting
