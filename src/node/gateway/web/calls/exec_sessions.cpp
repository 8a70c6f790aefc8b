#include "node/gateway/web/calls/exec_sessions.hpp"

#include <algorithm>
#include <utility>
#include "client/connection.hpp"
#include "client/start.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration exec_reader_wait_max = std::chrono::seconds(30);

}  // namespace

CallerClient::CallerClient(std::shared_ptr<calls::Connection> connection, Caller sender)
    : connection_(std::move(connection)),
      client_(ClientAccess::make(connection_)),
      sender_(std::move(sender)) {}

bool CallerClient::acts_for(const Caller& sender) const {
  Caller same = sender;
  same.from = sender_.from;
  return same == sender_;
}

void CallerClient::close() { connection_->close(); }

ExecSessions::ExecSessions(runtime::Host& host)
    : host_(host), alarm_(host.make_alarm([this] { expire(); })) {}

void ExecSessions::add(const std::string& id, std::shared_ptr<CallerClient> client,
                       registry::ShareHold share) {
  sessions_[id] = {std::move(client), host_.now() + exec_reader_wait_max, std::move(share)};
  expire();
}

Result<std::shared_ptr<CallerClient>> ExecSessions::join(const std::string& id,
                                                         const Caller& sender, bool is_reader) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end() || !found->second.client->acts_for(sender)) {
    return Error{Errc::not_found,
                 "the exec session has ended, or was started with other credentials; start one "
                 "with POST exec/TASK/start"};
  }
  if (is_reader && std::exchange(found->second.expires_at, time_never) == time_never)
    return Error{Errc::invalid_argument, "another request is reading the output of this command"};
  return found->second.client;
}

void ExecSessions::expire() {
  const Time now = host_.now();
  std::erase_if(sessions_, [&](const auto& entry) { return entry.second.expires_at <= now; });
  Time next = time_never;
  for (const auto& [id, entry] : sessions_) next = std::min(next, entry.expires_at);
  alarm_->set(next);
}

}  // namespace cluster::gateway
