// Requests that every master answers: about itself, the members of the log, and users' keys.
#include <string>
#include <variant>

#include "api/model/api_setting.hpp"
#include "api/model/caller.hpp"
#include "api/wire/member_messages.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/migration/permissions.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "registry/client/remote_keys.hpp"

namespace cluster::operators {
namespace {

// Returns the namespace that a request about keys uses or changes.
std::string namespace_of(const wire::AskKeys& ask) {
  const auto command = registry::decode_key_command(ask.command);
  if (!command) return {};
  if (const auto* set = std::get_if<registry::SetNamespace>(&command->body)) return set->name;
  if (const auto* remove = std::get_if<registry::RemoveNamespace>(&command->body))
    return remove->name;
  return command->space;
}

std::string namespace_of(const wire::WatchKeys& watch) {
  const auto request = registry::decode_key_watch_request(watch.what.view());
  return request ? request->space : std::string();
}

// Leases belong to no namespace, but only those who read their keys know their ids.
bool stays_in(const std::string& space, const wire::AskKeys& ask) {
  const auto command = registry::decode_key_command(ask.command);
  if (!command) return false;
  const auto is = [&]<class... Body>() {
    return (std::holds_alternative<Body>(command->body) || ...);
  };
  return is.operator()<registry::GrantLease, registry::KeepAlive, registry::RevokeLease>() ||
         (is.operator()<PutKey, DeleteKeys, Transaction>() && command->space == space);
}

bool stays_in(const std::string& space, const wire::WatchKeys& watch) {
  const auto request = registry::decode_key_watch_request(watch.what.view());
  return request && request->space == space;
}

// Returns the namespace of a copy that only works.
std::optional<std::string> work_space_of(const ClusterState& state, const Caller& caller) {
  constexpr std::string_view prefix = "agent:agent-";
  if (!caller.name.starts_with(prefix)) return std::nullopt;
  const auto identity = documents::identities.find(state, caller.name.substr(prefix.size()));
  return identity && !identity->info.is_revoked ? identity->space : std::nullopt;
}

template <class Use>
RequestNeeds needs_for_keys(const Context& context, const Use& use) {
  if (const auto space = work_space_of(context.state, context.request.caller);
      space && stays_in(*space, use))
    return {.what = "use keys"};
  if (!namespace_of(use).starts_with(api_namespace_prefix)) return needs("use keys", Right::keys);
  if (const auto* ask = context.request.body.get_if<wire::AskKeys>()) {
    RequestNeeds copy{.what = "copy the records of an API",
                      .needs = permissions_to_copy_records(*ask, context.state)};
    if (!copy.needs.empty()) return copy;
  }
  // The APIs act on these records with the permissions of other callers.
  return needs("use the records of an API", Right::permissions);
}

RequestNeeds needs_for(const Context&, const wire::AddMemberRequest& add) {
  return needs("add member " + to_string(add.newcomer.endpoint), Right::members);
}

RequestNeeds needs_for(const Context&, const wire::TransferLeadershipRequest& transfer) {
  return needs("make member " + std::to_string(transfer.to.value()) + " the leader",
               Right::members);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetStatus> handler) {
  return handler.by(AnsweredBy::service);
}
RequestKind handle_with(Handler<wire::GetMetrics> handler) {
  return handler.by(AnsweredBy::service);
}
RequestKind handle_with(Handler<wire::GetNode> handler) { return handler.by(AnsweredBy::nobody); }
RequestKind handle_with(Handler<wire::AskKeys> handler) {
  return handler.needs<needs_for_keys<wire::AskKeys>>().by(AnsweredBy::service);
}
RequestKind handle_with(Handler<wire::WatchKeys> handler) {
  return handler.needs<needs_for_keys<wire::WatchKeys>>().by(AnsweredBy::service);
}
RequestKind handle_with(Handler<wire::GetMembers> handler) { return handler.by(AnsweredBy::log); }
RequestKind handle_with(Handler<wire::ChangeMembersRequest> handler) {
  return handler.by(AnsweredBy::audited_log);
}
RequestKind handle_with(Handler<wire::AddMemberRequest> handler) {
  return handler.needs<needs_for>().by(AnsweredBy::audited_log);
}
RequestKind handle_with(Handler<wire::TransferLeadershipRequest> handler) {
  return handler.needs<needs_for>().by(AnsweredBy::audited_log);
}
RequestKind handle_with(Handler<wire::BeginBackup> handler) {
  return handler.by(AnsweredBy::audited_log);
}
RequestKind handle_with(Handler<wire::ReadSnapshot> handler) { return handler.by(AnsweredBy::log); }
RequestKind handle_with(Handler<wire::ReadEntries> handler) { return handler.by(AnsweredBy::log); }

}  // namespace cluster::operators
