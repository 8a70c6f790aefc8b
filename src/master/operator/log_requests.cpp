#include "master/operator/log_requests.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/file_messages.hpp"
#include "master/authority/secrets_keys.hpp"
#include "registry/digests/digest_watch.hpp"
#include "replog/open.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint32_t response_size_max = 4u << 20;
constexpr Duration backup_state_wait = std::chrono::seconds(1);

// Returns a continuation that responds with `to_body(value)`, or with the error.
template <class F>
auto respond(const Reply& reply, F to_body) {
  return [reply, to_body](auto result) {
    if (!result) return reply(wire::Failure{std::move(result).error()});
    reply(to_body(*std::move(result)));
  };
}

}  // namespace

bool LogRequests::on(const wire::AdminBody& request, const Reply& reply) {
  const auto respond_members = [this, reply](Result<Members> members) {
    if (!members) return reply(wire::Failure{std::move(members).error()});
    reply(wire::MembersAnswer{*std::move(members), log_.leadership().leader});
  };
  if (request.is<wire::GetMembers>()) {
    respond_members(log_.members());
  } else if (const auto* change = request.get_if<wire::ChangeMembersRequest>()) {
    log_.change_members(change->edits).then(lifeline_.guard(respond_members));
  } else if (const auto* add = request.get_if<wire::AddMemberRequest>()) {
    log_.add_member(add->newcomer).then(respond(reply, [](JoinToken token) {
      return wire::JoinTokenAnswer{std::move(token)};
    }));
  } else if (const auto* transfer = request.get_if<wire::TransferLeadershipRequest>()) {
    log_.transfer_leadership(transfer->to).then(respond(reply, [](const Leadership& now) {
      return wire::LeaderAnswer{.leader = now.leader, .term = now.term};
    }));
  } else if (request.is<wire::BeginBackup>()) {
    begin_backup(reply);
  } else if (const auto* snapshot = request.get_if<wire::ReadSnapshot>()) {
    read(*snapshot, reply);
  } else if (const auto* entries = request.get_if<wire::ReadEntries>()) {
    read(*entries, reply);
  } else {
    return false;
  }
  return true;
}

// Catches up first, so that the backup contains everything that its caller has seen completed.
void LogRequests::begin_backup(const Reply& reply) {
  log_.catch_up().then(lifeline_.guard([this, reply](Result<LogRange> range) {
    if (!range) return reply(wire::Failure{std::move(range).error()});
    // A replica whose state lags behind its log still serves the backup.
    log_.read_barrier({.timeout = backup_state_wait})
        .then(lifeline_.guard([this, reply, chosen = *range](const Result<Position>& applied) {
          reply(describe_backup(chosen, applied.has_value()));
        }));
  }));
}

wire::BackupBegun LogRequests::describe_backup(LogRange range, bool is_applied) const {
  wire::BackupBegun begun{.cluster = replog::cluster_of(log_),
                          .member = log_.self(),
                          .first = range.first,
                          .end = range.end,
                          .term = log_.leadership().term};
  if (auto snapshot = replog::newest_snapshot(log_)) {
    begun.first = snapshot->end;
    begun.end = std::max(begun.end, snapshot->end);
    begun.snapshot = {.id = snapshot->id, .size = snapshot->size, .checksum = snapshot->checksum};
  }
  if (is_applied) {
    // The backup reaches as far as the state whose keys it names.
    begun.end = std::max(begun.end, std::min(replica_.applied().next(), log_.range().end));
    begun.secrets_keys = secrets_keys_of(replica_.state());
  }
  return begun;
}

void LogRequests::read(const wire::ReadSnapshot& request, const Reply& reply) {
  wire::ReadSnapshot bounded = request;
  bounded.size_max = std::clamp(request.size_max, 1u, response_size_max);
  auto done = respond(reply, [offset = request.offset](Bytes bytes) {
    const bool ended = bytes.empty();
    return wire::LogChunk{.data = std::move(bytes), .offset = offset, .ended = ended};
  });
  // Snapshots of the log have random ids; only one in billions looks like an id of a compared
  // state.
  const std::uint64_t mark = registry::compared_state_id(Position{});
  const bool is_compared =
      read_state_ && (request.id & mark) != 0 && (request.id & ~mark) < log_.range().end.value();
  if (is_compared) return read_state_(bounded, std::move(done));
  replog::read_snapshot(log_, request.id, request.offset, bounded.size_max, std::move(done));
}

void LogRequests::read(const wire::ReadEntries& request, const Reply& reply) {
  const std::uint32_t size = std::clamp(request.size_max, 1u, response_size_max);
  log_.read(request.from, request.to, size).then(respond(reply, [](std::vector<Entry> entries) {
    return wire::LogEntries{std::move(entries)};
  }));
}

}  // namespace cluster::operators
