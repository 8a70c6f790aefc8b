#include "adapters/docker/engine/exec_requests.hpp"

#include <chrono>
#include <cstdint>

#include "adapters/docker/engine/container.hpp"

namespace cluster::docker {
namespace {

constexpr std::chrono::seconds exec_response_time_max{5};
constexpr std::chrono::seconds exec_watch_time{10};

std::string exec_request_key(const std::string& id) { return exec_key(id) + "/request"; }

Result<bool> await_acknowledgement(const Scope& scope, const std::string& id, std::uint64_t after) {
  const auto deadline = std::chrono::steady_clock::now() + exec_response_time_max;
  for (Duration left = exec_response_time_max; left > Duration();
       left = std::chrono::ceil<Duration>(deadline - std::chrono::steady_clock::now())) {
    const auto news = scope.records.changes(exec_key(id), after, left);
    if (!news) return news.error();
    for (const hosting::RecordChange& change : news->changes) {
      if (change.key == exec_key(id)) return false;  // The command has ended.
      if (!change.after) return true;
    }
    after = news->revision;
  }
  return false;
}

Result<void> serve_next_exec_request(const Scope& scope, const std::string& id,
                                     const ExecSession& session, const std::stop_token& stop) {
  const auto open = scope.records.list(exec_request_key(id));
  if (!open) return open.error();
  if (stop.stop_requested()) return {};
  if (open->records.empty()) {
    const auto news = scope.records.changes(exec_key(id), open->revision, exec_watch_time);
    return news ? Result<void>() : news.error();
  }
  const hosting::Record& record = open->records.front();
  if (const auto asked = parse_json(record.value); asked && asked->contains("rows")) {
    const TerminalSize size{static_cast<std::uint16_t>(number_in(*asked, "rows")),
                            static_cast<std::uint16_t>(number_in(*asked, "columns"))};
    static_cast<void>(scope.client.exec_api().resize(session, size).get());
  }
  const auto removed = scope.records.remove(record.key, record.revision);
  return removed || removed.error().code == Errc::conflict ? Result<void>() : removed.error();
}

}  // namespace

Result<bool> reach_exec(const Scope& scope, const std::string& id,
                        std::optional<TerminalSize> size) {
  Json asked = {{"changed", stamp_of(wall_now())}};
  if (size) asked.update({{"rows", size->rows}, {"columns", size->columns}});
  for (;;) {
    const auto stored = scope.records.list(exec_key(id));
    if (!stored) return stored.error();
    if (stored->records.empty()) return false;
    const hosting::Record& exec = stored->records.front();
    const auto json = parse_json(exec.value);
    if (!json || text_in(*json, "state") != "running") return false;
    // A mere probe shares an open request, because it must not overwrite a size.
    if (size || stored->records.size() == 1) {
      const auto sent = scope.records.put(exec_request_key(id), printed(asked),
                                          size ? std::nullopt : std::optional<std::uint64_t>(0));
      if (!sent && sent.error().code == Errc::conflict) continue;
      if (!sent) return sent.error();
    }
    return await_acknowledgement(scope, id, stored->revision);
  }
}

void serve_exec_requests(const Scope& scope, const std::string& id, const ExecSession& session,
                         const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    const auto served = serve_next_exec_request(scope, id, session, stop);
    if (served) continue;
    if (served.error().code == Errc::permission ||
        !pause_for(scope, std::chrono::milliseconds(200)))
      return;
  }
}

}  // namespace cluster::docker
