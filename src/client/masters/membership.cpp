// The calls of `Client` for the members of the masters' log.
//
// Any master accepts these requests and forwards them to the leader. The log does not recognize a
// repeated request, so after a lost response the client looks at the members.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/masters/reports.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration member_retry_pause = std::chrono::milliseconds(200);
// A script may add a member in the background, and promote it at once.
constexpr Duration new_member_timeout = std::chrono::seconds(2);

// Asks the leader once, or any master that is up if there is no leader.
Op<wire::AdminBody> ask_one_master(Call call, wire::AdminBody request) {
  const Duration timeout = std::min(call.timeout(), report_timeout);
  const auto reports = co_await ask_all_members(call, timeout);
  if (!reports) co_return reports.error();
  const MasterReport* master = best_informed(*reports);
  if (master == nullptr) {
    co_return Error{Errc::unreachable,
                    "no master answers; name one that runs with --master HOST:PORT"};
  }
  co_return co_await call.ask_at<wire::AdminBody>(master->address, std::move(request));
}

Op<MembershipInfo> ask_for_members(Call call, wire::AdminBody request) {
  auto body = co_await ask_one_master(call, std::move(request));
  auto answer = admin::expect<wire::MembersAnswer>(std::move(body));
  if (!answer) co_return std::move(answer).error();
  co_return MembershipInfo{.members = std::move(answer->members.members), .leader = answer->leader};
}

Result<void> check_member_endpoint(const Endpoint& endpoint) {
  if (endpoint.host.empty())
    return Error{Errc::invalid_argument, "a master's endpoint needs a host"};
  if (endpoint.port != 0) return {};
  return Error{Errc::invalid_argument, to_string(endpoint) + ": a master's port cannot be 0"};
}

Result<wire::ChangeMembersRequest> members_request(const MemberChange& change) {
  wire::ChangeMembersRequest request;
  for (const NodeId id : change.promote) {
    request.edits.emplace_back(SetMemberRole{.id = id, .role = MemberRole::voter});
  }
  for (const NodeId id : change.remove) request.edits.emplace_back(RemoveMember{.id = id});
  for (const MemberAddress& moved : change.move) {
    if (auto valid = check_member_endpoint(moved.endpoint); !valid) return valid.error();
    request.edits.emplace_back(SetMemberEndpoint{.id = moved.id, .endpoint = moved.endpoint});
  }
  return request;
}

const MemberInfo* find_member(const MembershipInfo& now, NodeId id) {
  const auto member = std::ranges::find(now.members, id, &MemberInfo::id);
  return member == now.members.end() ? nullptr : &*member;
}

bool all_have_role(const MembershipInfo& now, const std::vector<NodeId>& ids, MemberRole role) {
  return std::ranges::all_of(ids, [&](NodeId id) {
    const MemberInfo* member = find_member(now, id);
    return member != nullptr && member->role == role;
  });
}

bool has_taken_effect(const MemberChange& change, const MembershipInfo& now) {
  const auto is_removed = [&](NodeId id) { return find_member(now, id) == nullptr; };
  const auto has_moved = [&](const MemberAddress& moved) {
    const MemberInfo* member = find_member(now, moved.id);
    return member != nullptr && member->endpoint == moved.endpoint;
  };
  return now.leader && all_have_role(now, change.promote, MemberRole::voter) &&
         std::ranges::all_of(change.remove, is_removed) &&
         std::ranges::all_of(change.move, has_moved);
}

// True if a promotion that was refused may succeed later.
bool may_become_voters(const MembershipInfo& now, const std::vector<NodeId>& ids,
                       Duration elapsed) {
  return std::ranges::all_of(ids, [&](NodeId id) {
    if (const MemberInfo* member = find_member(now, id)) return member->role == MemberRole::learner;
    return elapsed < new_member_timeout &&
           std::ranges::all_of(now.members, [&](const MemberInfo& other) { return other.id < id; });
  });
}

bool is_transient_for_members(const Error& error) {
  return error.outcome == Outcome::maybe || error.code == Errc::no_leader ||
         error.code == Errc::overloaded;
}

// Repeating the edits is safe, because each names a final state and ids are never reused.
Op<MembershipInfo> edit_members(Call call, MemberChange change) {
  const auto request = members_request(change);
  if (!request) co_return request.error();
  const Time began = call.host().now();
  Outcome outcome = Outcome::not_applied;
  while (true) {
    auto changed = co_await ask_for_members(call, *request);
    if (changed) co_return changed;
    Error error = std::move(changed).error();
    const bool is_transient = is_transient_for_members(error);
    error.outcome = outcome = std::max(outcome, error.outcome);
    const Duration elapsed = call.host().now() - began;
    bool retries = is_transient && elapsed < std::max(call.timeout(), change.catch_up_timeout);
    const bool may_be_behind = error.code == Errc::invalid_argument && !change.promote.empty() &&
                               elapsed < change.catch_up_timeout;
    if (outcome == Outcome::maybe || may_be_behind) {
      auto now = co_await ask_for_members(call, wire::GetMembers());
      if (now && outcome == Outcome::maybe && has_taken_effect(change, *now)) co_return now;
      retries |= now && may_be_behind && may_become_voters(*now, change.promote, elapsed);
    }
    if (!retries) co_return error;
    const auto slept = co_await call.sleep(member_retry_pause);
    if (!slept) co_return Error{slept.error().code, slept.error().context, outcome};
  }
}

// Returns the member that was added at this endpoint since `before`, and has not joined.
NodeId unclaimed_member(const MembershipInfo& before, const MembershipInfo& now,
                        const Endpoint& endpoint) {
  const auto member = std::ranges::find(now.members, endpoint, &MemberInfo::endpoint);
  if (member == now.members.end() || member->has_joined) return {};
  return find_member(before, member->id) == nullptr ? member->id : NodeId();
}

// Only the response has the join token. If it is lost, the new member is removed and added again.
Op<NewMember> invite_member(Call call, Endpoint endpoint, NewMemberOptions settings) {
  if (auto valid = check_member_endpoint(endpoint); !valid) co_return valid.error();
  const MemberRole role = settings.is_witness ? MemberRole::witness : MemberRole::learner;
  const wire::AddMemberRequest request{{.endpoint = endpoint, .role = role}};
  const auto before = co_await ask_for_members(call, wire::GetMembers());
  const Time deadline = call.host().now() + call.timeout();
  Outcome outcome = Outcome::not_applied;
  while (true) {
    auto body = co_await ask_one_master(call, request);
    const auto answer = admin::expect<wire::JoinTokenAnswer>(std::move(body));
    if (answer) {
      co_return NewMember{.id = answer->token.id,
                          .endpoint = endpoint,
                          .role = role,
                          .join_token = to_string(answer->token)};
    }
    Error error = answer.error();
    bool retries = is_transient_for_members(error);
    error.outcome = outcome = std::max(outcome, error.outcome);
    if (before && outcome == Outcome::maybe) {
      const auto now = co_await ask_for_members(call, wire::GetMembers());
      if (const NodeId lost = now ? unclaimed_member(*before, *now, endpoint) : NodeId()) {
        const MemberChange removal{.remove = {lost}};
        const auto removed = co_await edit_members(call, removal);
        retries = removed.has_value();
      }
    }
    if (!retries || call.host().now() >= deadline) co_return error;
    const auto slept = co_await call.sleep(member_retry_pause);
    if (!slept) co_return Error{slept.error().code, slept.error().context, outcome};
  }
}

Op<void> hand_over_leadership(Call call, NodeId member) {
  const wire::TransferLeadershipRequest request{.to = member};
  auto body = co_await ask_one_master(call, request);
  const auto answer = admin::expect<wire::LeaderAnswer>(std::move(body));
  if (!answer) co_return answer.error();
  if (answer->leader == member) co_return Result<void>();
  co_return Error{Errc::failed, fmt::format("member {} was elected instead of {}",
                                            answer->leader.value(), member.value())};
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<MembershipInfo> Client::MasterApi::members() const {
  return calls::start(client_, calls::ask_for_members, wire::GetMembers());
}

Op<NewMember> Client::MasterApi::add_member(Endpoint endpoint, NewMemberOptions settings) const {
  return calls::start(client_, calls::invite_member, std::move(endpoint), settings);
}

Op<MembershipInfo> Client::MasterApi::change_members(MemberChange change) const {
  return calls::start(client_, calls::edit_members, std::move(change));
}

Op<void> Client::MasterApi::transfer_leadership(NodeId member) const {
  return calls::start(client_, calls::hand_over_leadership, member);
}

}  // namespace cluster
