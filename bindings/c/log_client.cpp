// A log for processes that are not its members.
#include "cluster/log_client.hpp"

#include "bindings/c/log.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_log_client {
  std::shared_ptr<Queue> queue;
  LogClient client;
};

int32_t cluster_log_client_open(cluster_runtime* runtime, const cluster_log_client_options* given,
                                cluster_log_client** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (auto code = refusal_of(runtime)) return code;
  auto known = taken(given, cluster_log_client_options CLUSTER_LOG_CLIENT_OPTIONS_INIT,
                     "cluster_log_client_options");
  if (!known) return refuse(known.error());
  auto members = taken_endpoints(known->members, "members");
  if (!members) return refuse(members.error());
  auto timeout = taken_duration(known->request_timeout_ms, "request_timeout_ms");
  if (!timeout) return refuse(timeout.error());
  LogClientOptions options{.cluster = ClusterUid(known->cluster), .members = *std::move(members)};
  if (known->log != 0 || known->is_hosted != 0) options.log = LogId(known->log);
  if (*timeout != Duration::zero()) options.request_timeout = *timeout;
  set_given(options.queue_bytes_max, known->queue_bytes_max);
  auto client = LogClient::open(*runtime->runtime, std::move(options));
  if (!client) return refuse(client.error());
  *out = new cluster_log_client{runtime->queue, *std::move(client)};
  return CLUSTER_OK;
}

void cluster_log_client_close(cluster_log_client* client) {
  if (is_usable(client)) delete client;
}

int32_t cluster_log_client_propose(cluster_log_client* client, cluster_slice command,
                                   const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(client->queue, tag, client->client.propose(Bytes(view(command)), call->call));
}

int32_t cluster_log_client_propose_once(cluster_log_client* client, cluster_slice key,
                                        cluster_slice command, const cluster_call* given,
                                        uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(
      client->queue, tag,
      client->client.propose_once(std::string(view(key)), Bytes(view(command)), call->call));
}

int32_t cluster_log_client_query(cluster_log_client* client, cluster_slice request,
                                 const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(client->queue, tag, client->client.query(Bytes(view(request)), call->call));
}

int32_t cluster_log_client_append(cluster_log_client* client, cluster_slice data,
                                  const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_number(client->queue, tag, client->client.append(Bytes(view(data)), call->call));
}

int32_t cluster_log_client_read(cluster_log_client* client, uint64_t from, uint64_t to,
                                size_t bytes_max, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_entries(client->queue, tag,
                        client->client.read(Position(from), Position(to), bytes_max, call->call));
}

int32_t cluster_log_client_catch_up(cluster_log_client* client, const cluster_call* given,
                                    uint64_t tag) {
  if (auto code = refusal_of(client)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_range(client->queue, tag, client->client.catch_up(call->call));
}

size_t cluster_log_client_metrics(cluster_log_client* client, char* to, size_t capacity) {
  return is_usable(client) ? give_text(to_prometheus(client->client.metrics()), to, capacity) : 0;
}
