#include "sim/link_plan.hpp"

#include <chrono>

namespace cluster::sim {

void LinkPlan::narrow(LogMember& member) {
  cluster_.coverage().count("a link was narrow");
  const bool is_outgoing = cluster_.random().chance(1, 2);
  for (const LogMember& other : cluster_.members()) {
    const LogMember& from = is_outgoing ? member : other;
    const LogMember& to = is_outgoing ? other : member;
    cluster_.network().narrow(from.process.id, to.process.id,
                              one_of(cluster_.random(), {3'000, 20'000, 100'000}));
  }
}

std::string LinkPlan::demand_progress(const Append& append) {
  using std::chrono::milliseconds;
  World& world = cluster_.world();
  Random& random = cluster_.random();
  for (const LogMember& from : cluster_.members()) {
    for (const LogMember& to : cluster_.members()) {
      cluster_.network().narrow(from.process.id, to.process.id,
                                one_of(random, {50'000, 50'000, 100'000, 1'000'000}));
    }
  }
  cluster_.coverage().count("a large value crossed narrow links");
  LogMember& any = cluster_.any_member();
  LogMember* writer = cluster_.is_member(any) ? &any : cluster_.leader();
  if (writer != nullptr)
    cluster_.append(*writer, std::string(150'000, 'v'), 0, [](const Result<Position>&) {});
  if (!cluster_.step_until(world.now() + between(random, milliseconds(100), milliseconds(4000))))
    return "";
  if (LogMember* leader = cluster_.leader(); leader != nullptr && random.chance(1, 2)) {
    cluster_.coverage().count("a leader crashed behind narrow links");
    cluster_.crash(*leader);
    if (!cluster_.step_until(world.now() + between(random, milliseconds(1), milliseconds(2000))))
      return "";
    if (leader->is_down) cluster_.start(*leader);  // An earlier restart may have been due.
  }
  // The value needs at most 3 s for each of its ways: to the leader, to a candidate, and back.
  const Time limit = world.now() + std::chrono::seconds(30);
  for (LogMember& member : cluster_.members()) {
    if (!cluster_.is_member(member)) continue;
    if (const std::string answer = append(member, limit); !answer.empty())
      return name_of(member) + " cannot append although all links carry bytes: " + answer;
  }
  cluster_.network().heal();
  return "";
}

}  // namespace cluster::sim
