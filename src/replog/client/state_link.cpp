#include "replog/client/state_link.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

// The tolerated silence doubles with each member, because handshakes or commands may be slow.
constexpr Duration member_silence_min = std::chrono::seconds(2);
constexpr Duration member_silence_max = std::chrono::seconds(16);
constexpr Duration avoid_member_for = std::chrono::seconds(2);

}  // namespace

StateLink::StateLink(runtime::Host& host, ClientKnowledge& known, StateLinkUser& user)
    : host_(host),
      user_(user),
      link_(host, known, *this),
      silence_max_(member_silence_min),
      silence_alarm_(host.make_alarm([this] { on_silence(); })) {}

void StateLink::on_calls_opened() {
  if (!expects_outcome_) expect_outcome();
}

void StateLink::on_progress() {
  silence_max_ = member_silence_min;
  expect_outcome();
}

Error StateLink::timeout_error() const {
  if (is_usable()) return {Errc::timed_out, "no result came in time"};
  return {Errc::timed_out, "no member answered in time: " + link_.last_failure().message()};
}

void StateLink::on_welcome(const ClientWelcome& given) {
  welcome_ = given;
  std::erase_if(avoided_, [&](const auto& member) { return member.second <= host_.now(); });
  if (!link_.leader().host.empty() && !avoided_.contains(link_.leader())) {
    link_.move_to_leader();
    user_.on_left();
  } else if (given.command_bytes_max == 0 && !given.leads) {
    link_.lose({Errc::unreachable, to_string(link_.member()) + " is not ready, or has no state"});
  } else {
    user_.on_welcome();
    expect_outcome();
  }
}

void StateLink::on_response(std::uint64_t tag, ClientBody response) {
  user_.on_response(tag, std::move(response));
}

void StateLink::on_lost(const Error&) {
  avoided_[link_.member()] = host_.now() + avoid_member_for;
  user_.on_left();
}

// The wait outlasts calls that time out, so callers with short timeouts also get another member.
void StateLink::expect_outcome() {
  expects_outcome_ = user_.open_calls() != 0;
  silence_alarm_->set(expects_outcome_ ? host_.now() + silence_max_ : time_never);
}

void StateLink::on_silence() {
  if (!link_.is_resting()) {
    silence_max_ = std::min(silence_max_ * 2, member_silence_max);
    link_.lose({Errc::timed_out, to_string(link_.member()) + " reported no results"});
  }
  expect_outcome();
}

}  // namespace cluster::replog
