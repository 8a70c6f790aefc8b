#include "bindings/c/client.hpp"

#include <stop_token>
#include <utility>

#include "bindings/c/handles.hpp"
#include "bindings/c/open_calls.hpp"
#include "cluster/client/json.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_stream {
  std::shared_ptr<Queue> queue;
  Stream<std::string> stream;
  std::shared_ptr<OpenCalls> calls = std::make_shared<OpenCalls>(queue);
};

namespace {

struct LimitedClient {
  Client client;
  Duration timeout;
};

Result<LimitedClient> client_for(const cluster_client& handle,
                                 const cluster_method_options* given) {
  auto options =
      taken(given, cluster_method_options CLUSTER_METHOD_OPTIONS_INIT, "cluster_method_options");
  if (!options) return std::move(options).error();
  auto timeout = taken_duration(options->timeout_ms, "cluster_method_options.timeout_ms");
  if (!timeout) return std::move(timeout).error();
  const Client client =
      options->project == nullptr ? handle.client : handle.client.with_project(options->project);
  if (options->token == nullptr) return LimitedClient{client, *timeout};
  return LimitedClient{client.with_token(options->token), *timeout};
}

// None marks the end of a stream.
Pending json_event(std::uint64_t tag, std::optional<std::string> json) {
  Pending pending = event_of(tag, CLUSTER_EVENT_JSON);
  if (!json) pending.event.flags = CLUSTER_FLAG_ENDED;
  set_text(pending, std::move(json).value_or(""));
  return pending;
}

template <class Text>
void answer_json(std::shared_ptr<OpenCalls> calls, std::uint64_t tag, std::stop_token call,
                 Op<Text> op) {
  op.then([calls, tag, call](Result<Text> result) {
    calls->end(call, result ? json_event(tag, *std::move(result))
                            : failure(tag, result.error(), CLUSTER_EVENT_JSON));
  });
}

}  // namespace

cluster_client* cluster::c::client_handle(std::shared_ptr<Queue> queue, Client client) {
  return new cluster_client{
      .queue = queue, .client = std::move(client), .calls = std::make_shared<OpenCalls>(queue)};
}

std::int32_t cluster::c::start_raw_call(cluster_client* client, std::uint64_t tag,
                                        const std::function<void(const RawCall&)>& start) {
  if (auto code = refusal_of(client)) return code;
  const std::stop_token call = client->calls->begin(tag);
  const auto end = [calls = client->calls, call](Pending event) {
    calls->end(call, std::move(event));
  };
  start({client->client.with({.cancel = call}), end});
  return CLUSTER_OK;
}

int32_t cluster_client_connect(cluster_runtime* runtime, const cluster_client_options* given,
                               cluster_client** out) {
  if (auto code = refusal_of(runtime)) return code;
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto known =
      taken(given, cluster_client_options CLUSTER_CLIENT_OPTIONS_INIT, "cluster_client_options");
  if (!known) return refuse(known.error());
  auto masters = taken_endpoints(known->masters, "cluster_client_options.masters");
  if (!masters) return refuse(masters.error());
  auto timeout = taken_duration(known->timeout_ms, "cluster_client_options.timeout_ms");
  if (!timeout) return refuse(timeout.error());
  ClientOptions options{
      .masters = *std::move(masters), .socket = text(known->socket), .token = text(known->token)};
  if (*timeout > Duration::zero()) options.timeout = *timeout;
  if (options.masters.empty() && runtime->credentials) {
    options.masters = runtime->credentials->masters();
  }
  auto client = Client::connect(*runtime->runtime, std::move(options));
  if (!client) return refuse(client.error());
  *out = client_handle(runtime->queue, *std::move(client));
  return CLUSTER_OK;
}

void cluster_client_close(cluster_client* client) {
  if (!is_usable(client)) return;
  client->calls->close();
  delete client;
}

int32_t cluster_client_call(cluster_client* client, const char* method, const char* arguments,
                            const cluster_method_options* options, uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto limited = client_for(*client, options);
  if (!limited) return refuse(limited.error());
  const std::stop_token call = client->calls->begin(tag);
  const Client caller = limited->client.with({.timeout = limited->timeout, .cancel = call});
  answer_json(client->calls, tag, call, call_json(caller, text(method), text(arguments)));
  return CLUSTER_OK;
}

void cluster_client_cancel(cluster_client* client, uint64_t tag) {
  if (is_usable(client)) client->calls->cancel(tag);
}

int32_t cluster_client_stream(cluster_client* client, const char* method, const char* arguments,
                              const cluster_method_options* options, cluster_stream** out) {
  if (auto code = refusal_of(client)) return code;
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto limited = client_for(*client, options);
  if (!limited) return refuse(limited.error());
  const Client caller = limited->client.with({.timeout = limited->timeout});
  auto stream = stream_json(caller, text(method), text(arguments));
  if (!stream) return refuse(stream.error());
  *out = new cluster_stream{.queue = client->queue, .stream = *std::move(stream)};
  return CLUSTER_OK;
}

int32_t cluster_stream_next(cluster_stream* stream, uint64_t tag) {
  if (auto code = refusal_of(stream)) return code;
  const std::stop_token call = stream->calls->begin(tag);
  answer_json(stream->calls, tag, call, stream->stream.next());
  return CLUSTER_OK;
}

void cluster_stream_close(cluster_stream* stream) {
  if (!is_usable(stream)) return;
  stream->calls->close();
  delete stream;
}
