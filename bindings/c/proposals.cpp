// Queries, and proposals alone and in groups that share one event.
#include "bindings/c/log.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

struct ProposalGroup {
  std::vector<Op<Bytes>> open;  // The proposals whose results are not collected yet.
  std::vector<cluster_result> rows;
  std::vector<Bytes> kept;  // Owns what `rows` point to.

  // Records the result of the proposal that was removed from `open` last.
  void record(Result<Bytes> result) {
    cluster_result& row = rows[open.size()];
    if (result) {
      kept.push_back(*std::move(result));
    } else {
      row.error = static_cast<std::int32_t>(result.error().code);
      row.outcome = static_cast<std::int32_t>(result.error().outcome);
      kept.emplace_back(ByteView(result.error().context));
    }
    row.data = slice(kept.back().view());
  }
};

// Waits for the last proposal first. The others are usually done by then, so the whole group needs
// one continuation.
void collect_results(const std::shared_ptr<Queue>& queue, std::uint64_t tag,
                     const std::shared_ptr<ProposalGroup>& group) {
  while (!group->open.empty()) {
    Op<Bytes> last = std::move(group->open.back());
    group->open.pop_back();
    if (!last.is_done()) {
      return last.then([queue, tag, group](Result<Bytes> result) {
        group->record(std::move(result));
        collect_results(queue, tag, group);
      });
    }
    group->record(last.get());
  }
  Pending pending = event_of(tag, CLUSTER_EVENT_RESULTS);
  set_items(pending, group, group->rows);
  queue->push(std::move(pending));
}

}  // namespace

int32_t cluster_log_propose(cluster_log* log, cluster_slice command, const cluster_call* given,
                            uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(log->queue, tag, log->log->propose(Bytes(view(command)), call->call));
}

int32_t cluster_log_propose_once(cluster_log* log, cluster_slice key, cluster_slice command,
                                 const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(
      log->queue, tag,
      log->log->propose_once(std::string(view(key)), Bytes(view(command)), call->call));
}

int32_t cluster_log_query(cluster_log* log, cluster_slice request, const cluster_call* given,
                          uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_bytes(log->queue, tag, log->log->query(Bytes(view(request)), call->call));
}

int32_t cluster_log_propose_all(cluster_log* log, const cluster_slice* commands, size_t count,
                                const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(log)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  if (commands == nullptr && count > 0) return refuse(Errc::invalid_argument, "`commands` is NULL");
  auto group = std::make_shared<ProposalGroup>();
  group->rows.resize(count);
  group->open.reserve(count);
  group->kept.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    group->open.push_back(log->log->propose(Bytes(view(commands[i])), call->call));
  }
  collect_results(log->queue, tag, group);
  return CLUSTER_OK;
}
