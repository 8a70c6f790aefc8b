// Handles operators' commands, which can be given to any member. The member sends them to the
// leader, which carries them out once and answers.
//
// A command is sent like an append (`Forward`): it names the ballot of the intended leader and has
// a tag that its member never uses again. A leader carries out each tag once, and only at the named
// ballot. If a command is refused because its receiver does not lead, it waits for the next leader.
// If it is lost with a leader, its caller is told that it may have been carried out.
#include <algorithm>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {

void Core::on_command(Time now, std::uint64_t tag, CommandBody body, Effects& effects) {
  wake(now);
  if (is_removed()) {
    refuse(Origin{.member = options_.self, .tag = tag}, removal(), effects);
  } else if (role_ == Role::leader && lead_at_) {
    execute(now, Origin{options_.self, tag, true}, body, effects);
  } else {
    local_commands_.add(tag, std::move(body));
    send_commands(effects);
  }
  finish(effects);
}

void Core::send_commands(Effects& effects) {
  if (other_leader()) local_commands_.send(leader_, leader_ballot_, effects);
}

void Core::execute_waiting(Time now, Effects& effects) {
  for (auto& [tag, body] : local_commands_.take_all()) {
    if (role_ != Role::leader) {
      local_commands_.add(tag, std::move(body));
    } else {
      execute(now, Origin{options_.self, tag, true}, body, effects);
    }
  }
}

void Core::on(Time now, NodeId from, const Command& request, Effects& effects) {
  if (from == options_.self || request.ballot.member != options_.self) return;
  RequestTable& taken = commands_taken_[from];
  if (taken.state(request.tag) != RequestTable::RequestState::unseen) return;
  if (role_ != Role::leader || request.ballot != ballot_ || !lead_at_) {
    // This member may have carried it out before its restart, when it was that leader.
    bool is_from_before = request.ballot <= promised_at_start_;
    CommandResponse refusal{.tag = request.tag,
                            .errc = Errc::no_leader,
                            .outcome = is_from_before ? Outcome::maybe : Outcome::not_applied,
                            .context = "does not lead",
                            .position = {},
                            .ballot = request.ballot};
    effects.now.push_back(Send{from, std::move(refusal)});
    return;
  }
  taken.add(request.tag);
  execute(now, Origin{from, request.tag, true}, request.body, effects);
}

// Runs on the leader. Commands that need an entry are answered when that is chosen (`settle`) or
// the term ends (`stop_leading`).
void Core::execute(Time now, Origin origin, const CommandBody& body, Effects& effects) {
  std::visit([&](const auto& command) { execute_one(now, origin, command, effects); }, body);
}

void Core::execute_one(Time, Origin origin, const TruncateLog& command, Effects& effects) {
  Value value{Kind::truncate, encode_position(command.to), term_of(ballot_)};
  if (!pipeline_->enqueue(std::move(value), origin)) {
    return refuse(origin, Error{Errc::overloaded, "the leader's queue is full"}, effects);
  }
  propose(effects);
}

void Core::refuse(Origin origin, Error why, Effects& effects) {
  answer_command(origin,
                 CommandResponse{.tag = origin.tag,
                                 .errc = why.code,
                                 .outcome = why.outcome,
                                 .context = std::move(why.context)},
                 effects);
}

void Core::answer_command(Origin origin, CommandResponse response, Effects& effects) {
  if (origin.member == options_.self) {
    effects.now.push_back(CommandEnded{std::move(response)});
  } else if (origin.member) {
    response.ballot = ballot_;
    effects.now.push_back(Send{origin.member, std::move(response)});
  }
}

void Core::on(Time, NodeId from, const CommandResponse& response, Effects& effects) {
  if (!local_commands_.on(from, response, effects)) return;
  if (leader_ != from) return send_commands(effects);
  leader_ = NodeId{};
  tell_leadership(effects);
}

}  // namespace cluster::replog
