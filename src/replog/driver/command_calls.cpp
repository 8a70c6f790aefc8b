#include "replog/driver/command_calls.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {

CommandCalls::CommandCalls(CoreRunner& runner, std::uint64_t first_tag)
    : runner_(runner),
      next_tag_(first_tag),
      commands_(runner.calls(),
                [this](std::uint64_t tag, Errc why) {
                  return runner_.given_up(why, runner_.core().forget_command(tag));
                }),
      changes_(runner.calls(),
               [this](Position, Errc why) { return runner_.given_up(why, Outcome::maybe); }),
      transfers_(runner.calls(), [this](const Transfer& transfer, Errc why) {
        // Take back its command too, if it has not been sent yet.
        auto command = commands_.take([&](std::uint64_t tag) { return tag == transfer.command; });
        Outcome outcome =
            command ? runner_.core().forget_command(transfer.command) : Outcome::maybe;
        return runner_.given_up(why, outcome);
      }) {}

std::uint64_t CommandCalls::command(CommandBody body, Promise<CommandResponse> promise,
                                    const runtime::CallTerms& terms) {
  std::uint64_t tag = next_tag_++;
  if (runner_.has_failed()) {
    promise.complete(*runner_.status().failure);
  } else if (terms.cancel.stop_requested()) {
    promise.complete(runtime::cancelled_error(Outcome::not_applied));
  } else {
    commands_.add(tag, std::move(promise), terms);
    runner_.step([&](Core& core, Effects& effects) {
      core.on_command(runner_.host().now(), tag, std::move(body), effects);
    });
  }
  return tag;
}

void CommandCalls::on_ended(CommandResponse&& response) {
  auto promise = commands_.take([&](std::uint64_t tag) { return tag == response.tag; });
  if (!promise) return;
  if (response.errc == Errc::ok) return promise->complete(std::move(response));
  promise->complete(Error{response.errc, std::move(response.context), response.outcome});
}

void CommandCalls::truncate(Position to, Promise<Position> promise, const CallOptions& options) {
  if (has_state(runner_.options())) {
    return promise.complete(Error{Errc::unsupported,
                                  "a log with a state machine shortens itself after each snapshot; "
                                  "call take_snapshot()"});
  }
  if (!to) return promise.complete(Error{Errc::invalid_argument, "positions start at 1"});
  Promise<CommandResponse> commanded;
  commanded.op().then([to, promise = std::move(promise)](Result<CommandResponse> response) mutable {
    if (!response) return promise.complete(std::move(response).error());
    promise.complete(std::min(to, response->position));
  });
  command(TruncateLog{to}, std::move(commanded), runner_.terms_of(options));
}

void CommandCalls::change(std::vector<MemberEdit> edits, Promise<Position> promise,
                          const CallOptions& options) {
  if (auto refusal = runner_.refusal()) return promise.complete(*std::move(refusal));
  const runtime::CallTerms terms = runner_.terms_of(options);
  Promise<CommandResponse> commanded;
  commanded.op().then(lifeline_.guard(
      [this, terms, promise = std::move(promise)](Result<CommandResponse> response) mutable {
        if (!response) return promise.complete(std::move(response).error());
        changes_.add(response->position, std::move(promise), terms);
        on_chosen(runner_.core().chosen_end());
      }));
  command(ChangeMembers{std::move(edits)}, std::move(commanded), terms);
}

void CommandCalls::on_chosen(Position end) {
  changes_.settle([&](Position at) -> std::optional<Result<Position>> {
    return at < end ? std::optional<Result<Position>>(at) : std::nullopt;
  });
}

void CommandCalls::change_members(std::vector<MemberEdit> edits, Promise<Members> promise,
                                  const CallOptions& options) {
  Promise<Position> changed;
  changed.op().then([this, promise = std::move(promise)](Result<Position> at) mutable {
    if (!at) return promise.complete(std::move(at).error());
    promise.complete(runner_.core().members(runner_.host().now()));
  });
  change(std::move(edits), std::move(changed), options);
}

void CommandCalls::add_member(AddMember newcomer, Promise<JoinToken> promise,
                              const CallOptions& options) {
  Promise<Position> changed;
  changed.op().then([this, promise = std::move(promise),
                     endpoint = newcomer.endpoint](Result<Position> at) mutable {
    if (!at) return promise.complete(std::move(at).error());
    auto token = open_token(runner_.identity(), runner_.core().configuration(), endpoint);
    if (token) return promise.complete(*std::move(token));
    promise.complete(
        Error{Errc::closed, "the newcomer was changed again meanwhile", Outcome::maybe});
  });
  change({std::move(newcomer)}, std::move(changed), options);
}

void CommandCalls::transfer_leadership(NodeId to, Promise<Leadership> promise,
                                       const CallOptions& options) {
  if (auto refusal = runner_.refusal()) return promise.complete(*std::move(refusal));
  const Leadership& leadership = runner_.status().leadership;
  // A follower asks its leader, which may have failed a moment ago.
  if (leadership.leader == to && leadership.is_self) {
    promise.complete(leadership);
    // The leader must know that it is wanted, or balancing and priorities may move the leadership.
    const bool has_priorities =
        std::ranges::any_of(runner_.core().members(runner_.host().now()).members,
                            [](const MemberInfo& member) { return member.priority != 1; });
    if (runner_.log_id() || has_priorities)
      command(TransferLeadership{to}, Promise<CommandResponse>(), runner_.terms_of(options));
    return;
  }
  if (options.cancel.stop_requested()) {
    return promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  std::uint64_t tag = next_tag_;
  transfers_.add({to, tag}, std::move(promise), runner_.terms_of(options));
  Promise<CommandResponse> commanded;
  commanded.op().then(lifeline_.guard([this, tag](Result<CommandResponse> response) {
    if (response) return on_leadership(runner_.status().leadership);  // It may have led already.
    // If the command may have been carried out, wait for the change of leadership itself.
    if (response.error().outcome == Outcome::maybe) return;
    auto refused = transfers_.take([&](const Transfer& one) { return one.command == tag; });
    if (refused) refused->complete(std::move(response).error());
  }));
  command(TransferLeadership{to}, std::move(commanded), runtime::CallTerms{});
}

void CommandCalls::on_leadership(const Leadership& leadership) {
  transfers_.settle([&](const Transfer& transfer) -> std::optional<Result<Leadership>> {
    if (transfer.to != leadership.leader) return std::nullopt;
    return leadership;
  });
}

void CommandCalls::fail(const Error& why) {
  commands_.fail(why);
  changes_.fail(why);
  transfers_.fail(why);
}

std::optional<JoinToken> open_token(const Identity& identity, const Configuration& members,
                                    const Endpoint& endpoint) {
  JoinToken token{.cluster = identity.cluster,
                  .id = {},
                  .secret = 0,
                  .members = {},
                  .content = identity.content};
  for (const Member& member : members.all()) {
    if (member.endpoint == endpoint) {
      token.id = member.id;
      token.secret = member.join_secret;
    } else if (member.incarnation != 0) {
      token.members.push_back(member.endpoint);
    }
  }
  return token.secret == 0 ? std::nullopt : std::optional(std::move(token));
}

}  // namespace cluster::replog
