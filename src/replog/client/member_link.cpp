#include "replog/client/member_link.hpp"

#include <algorithm>
#include <utility>

#include "replog/protocol/outdated_member.hpp"

namespace cluster::replog {
namespace {

constexpr Duration backoff_min = std::chrono::milliseconds(20);
constexpr Duration backoff_max = std::chrono::seconds(1);
constexpr std::size_t known_members_max = 16;

}  // namespace

MemberLink::MemberLink(runtime::Host& host, ClientKnowledge& known, MemberLinkUser& user)
    : host_(host),
      known_(known),
      options_(known.options),
      user_(user),
      log_(host.logger().with_part("log client")),
      random_(host.random_seed()),
      next_member_(random_.below(options_.members.size())),
      backoff_(backoff_min),
      alarm_(host.make_alarm([this] { dial(); })) {
  alarm_->set(host.now());
}

void MemberLink::send(const ClientMessage& message) {
  host_.transport().send(session_, encode(message));
}

void MemberLink::remember(const Endpoint& member) {
  std::vector<Endpoint>& all = known_.members;
  if (all.size() < known_members_max && std::ranges::count(all, member) == 0) all.push_back(member);
}

void MemberLink::move_to_leader() {
  remember(leader_);
  moves_ += 1;
  hang_up();
  dial();
}

void MemberLink::lose(const Error& why) {
  hang_up();
  log_.info("lost member", "member", member_, "why", why.message());
  last_failure_ = why;
  leader_ = {};
  auto pause = static_cast<std::uint64_t>(backoff_.count());
  alarm_->set(host_.now() + Duration(pause / 2 + random_.below(pause / 2 + 1)));
  backoff_ = std::min(backoff_ * 2, backoff_max);
  user_.on_lost(why);
}

void MemberLink::dial() {
  const auto take_turn = [this] { return known_.members[next_member_++ % known_.members.size()]; };
  const Endpoint next = leader_.host.empty() ? take_turn() : std::exchange(leader_, {});
  member_ = next == member_ ? take_turn() : next;
  dials_ += 1;
  session_ = host_.transport().dial(member_, runtime::Lane::log_client, *this);
}

void MemberLink::hang_up() {
  is_open_ = false;
  if (session_) host_.transport().close(std::exchange(session_, {}));
}

void MemberLink::on_open(runtime::SessionId session, const Endpoint&) {
  if (session == session_) send({0, ClientHello{options_.cluster, options_.log.value_or(LogId{})}});
}

void MemberLink::on_message(runtime::SessionId session, Bytes bytes) {
  if (session != session_) return;
  auto message = decode_client_message(bytes);
  if (!message) return lose(message.error());
  if (message->tag == 0) {
    if (const auto* welcome = std::get_if<ClientWelcome>(&message->body))
      return on_welcome(*welcome);
    // Another member may accept us.
    if (const auto* refusal = std::get_if<Error>(&message->body)) return lose(*refusal);
  }
  user_.on_response(message->tag, std::move(message->body));
}

void MemberLink::on_close(runtime::SessionId session, const Error& why) {
  if (session != session_) return;
  session_ = {};
  lose(why);
}

void MemberLink::on_welcome(const ClientWelcome& welcome) {
  if (welcome.version < log_client_version_min)
    return lose({Errc::unsupported, outdated_member_refusal(to_string(member_))});
  if (welcome.generation < known_.generation) {
    return lose({Errc::wrong_cluster,
                 to_string(member_) + " has the log from before a recovery that this client has "
                                      "seen; remove that replica, or open a new client"});
  }
  known_.generation = welcome.generation;
  if (welcome.leads && !welcome.members.empty()) known_.members = options_.members;
  for (const std::string& text : welcome.members) {
    if (const auto member = parse_endpoint(text)) remember(*member);
  }
  if (!std::exchange(is_open_, true))
    log_.info("serves us", "member", member_, "leads", welcome.leads);
  leader_ = welcome.leads || welcome.leader == member_ ? Endpoint{} : welcome.leader;
  user_.on_welcome(welcome);
  if (!is_resting()) backoff_ = backoff_min;
}

}  // namespace cluster::replog
